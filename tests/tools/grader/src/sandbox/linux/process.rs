//! Monitors a sandboxed program until it exits, and then kills any processes that it started.

use std::io::Read;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use plumbing::process_status::ProcessStatus;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions};

use super::NOT_CONFINED;
use crate::interrupt::interrupted;
use crate::sandbox::{Finished, Limit};

/// The limit on a program's standard output. Exceeding it is reported, whereas standard error is only truncated.
const STDOUT_BYTES_MAX: u64 = 64 << 20;
const STDERR_BYTES_KEPT: u64 = 32 << 10;
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The unit of the CPU times in `/proc`, which is the same on all systems that seccompiler supports.
const TICK: Duration = Duration::from_millis(10);

/// Runs the command as `user`, in its own process group.
pub(in crate::sandbox) fn run(
    mut command: Command,
    user: Option<u32>,
    memory_mib: u64,
    deadline: Instant,
) -> Result<Finished, String> {
    if let Some(user) = user {
        command.uid(user).gid(user);
    }
    command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let failed = |error: std::io::Error| format!("cannot start a sandboxed program: {error}");
    let mut child = command.spawn().map_err(failed)?;
    let (pid, stdout, stderr) = (Pid::from_child(&child), child.stdout.take(), child.stderr.take());
    let (exceeded, cpu, stdout, stderr) = std::thread::scope(|scope| {
        let stdout = scope.spawn(|| read_beginning(stdout, STDOUT_BYTES_MAX + 1));
        let stderr = scope.spawn(|| read_beginning(stderr, STDERR_BYTES_KEPT));
        let exceeded = watch(pid, memory_mib, deadline);
        // The child has not been reaped yet, so its process group ID cannot have been reused.
        let cpu = cpu_time(pid);
        let _ = rustix::process::kill_process_group(pid, Signal::KILL);
        (exceeded, cpu, stdout.join().unwrap_or_default(), stderr.join().unwrap_or_default())
    });
    let (status, stderr) = (child.wait().map_err(failed)?, String::from_utf8_lossy(&stderr).into_owned());
    if interrupted().is_some() {
        return Err("the grader was interrupted".to_owned());
    }
    if status.code() == Some(NOT_CONFINED.0.into()) && stderr.starts_with(NOT_CONFINED.1) {
        return Err(stderr.trim_end().to_owned());
    }
    let exceeded = exceeded.or((stdout.len() as u64 > STDOUT_BYTES_MAX).then_some(Limit::Output));
    Ok(Finished { status, exceeded, stdout, stderr, cpu })
}

/// Waits until the process has ended or has exceeded a limit, or until the grader is interrupted.
fn watch(pid: Pid, memory_mib: u64, deadline: Instant) -> Option<Limit> {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    while interrupted().is_none() && matches!(rustix::process::waitid(WaitId::Pid(pid), options), Ok(None)) {
        if Instant::now() > deadline {
            return Some(Limit::Time);
        }
        if ProcessStatus::of(pid.as_raw_nonzero().get().unsigned_abs()).anonymous_kib > memory_mib << 10 {
            return Some(Limit::Memory);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    None
}

/// Sums fields 14 to 17 of proc_pid_stat(5). Parsing starts after the last `)`, since the name can contain anything.
fn cpu_time(pid: Pid) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace().skip(11).take(4);
    TICK * fields.filter_map(|ticks| ticks.parse::<u32>().ok()).sum::<u32>()
}

/// Drains a pipe, and returns at most its first `bytes_max` bytes.
fn read_beginning(pipe: Option<impl Read>, bytes_max: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(mut pipe) = pipe {
        let _ = pipe.by_ref().take(bytes_max).read_to_end(&mut bytes);
        let _ = std::io::copy(&mut pipe, &mut std::io::sink());
    }
    bytes
}
