//! Determines the outcome of a run whose process crashed or was killed, based on the exit status and the last output.

use std::process::ExitStatus;

use super::Setting;
use crate::run::Output;
use crate::units::size;
use grading::check::{Code, Finding, Kind};

/// Why the pool has killed a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum KillReason {
    Timeout,
    /// The run got almost no CPU time for the whole length of its time limit.
    Starved,
    Memory,
    Output,
    /// The worker process was unresponsive: it did not begin a requested run in time, or it closed its output pipe
    /// without exiting.
    Silent,
}

/// If the OOM killer ends a worker that used less than `1 / SMALL_PART` of its memory limit, the host machine is to
/// blame, and the run has no verdict.
const SMALL_PART: u64 = 4;

const SIGKILL: i32 = 9;
const SIGSEGV: i32 = 11;
/// The number of SIGBUS, which some systems send for an access to a stack's guard page.
const SIGBUS: i32 = if cfg!(target_os = "linux") { 7 } else { 10 };

/// Returns why a run has no verdict, if the host machine is to blame for its end. `out_of_memory_at` is the worker's
/// memory in KiB, if the OOM killer has ended some process.
pub(super) fn machine_fault(
    status: ExitStatus,
    killed: Option<KillReason>,
    out_of_memory_at: Option<u64>,
    Setting { limits, mode, .. }: &Setting,
) -> Option<String> {
    if killed == Some(KillReason::Starved) {
        return Some(format!("the run got no CPU time for {} s", limits.wall_of(*mode).as_secs_f64()));
    }
    let was_killed = killed.is_none() && signal(status) == Some(SIGKILL);
    let kib = out_of_memory_at.filter(|kib| was_killed && *kib < limits.memory_kib / SMALL_PART)?;
    Some(format!("the system ran out of memory and killed the run, which was using {}", size(kib >> 10 << 10)))
}

/// Returns the finding that explains why a worker process died, or why the pool killed it.
pub(super) fn finding(status: ExitStatus, killed: Option<KillReason>, output: &Output, setting: &Setting) -> Finding {
    let Setting { limits, mode, .. } = setting;
    match killed {
        Some(KillReason::Timeout) => Finding::quoting(
            Code::ThreadStuck,
            format!(
                "the run did not finish within {} s of wall time (excluding waits for a CPU)\nthe code is either \
                 too slow or blocked on something outside labsim",
                limits.wall_of(*mode).as_secs_f64()
            ),
        ),
        Some(KillReason::Memory) => limit("memory", format!("used more than {} of memory", size(limits.memory_kib))),
        Some(KillReason::Output) => limit("output", format!("printed more than {}", size(limits.output_kib))),
        Some(KillReason::Silent) => {
            let mut finding =
                Finding::quoting(Code::OutsideWorld, "the program closed its output streams but kept running");
            finding.kind = Kind::Stuck;
            finding
        }
        Some(KillReason::Starved) | None => finding_of_exit(status, output),
    }
}

fn limit(resource: &str, message: String) -> Finding {
    let mut finding = Finding::quoting(Code::MachineLimit, message);
    finding.figure = Some(resource.to_owned());
    finding
}

/// Explains the death of a process that the pool did not kill, from its exit status and std's last messages.
fn finding_of_exit(status: ExitStatus, output: &Output) -> Finding {
    let outside = |message: String| Finding::quoting(Code::OutsideWorld, message);
    if output.contains("memory allocation of") {
        return limit("memory", "ran out of memory: an allocation failed".to_owned());
    }
    if output.contains("stack overflow") || output.contains("has overflowed its stack") {
        let message = "stack overflow: a thread recursed too deeply or stored too much data on its stack";
        return Finding::quoting(Code::Panic, message);
    }
    match (status.code(), signal(status)) {
        (Some(code), _) => outside(format!(
            "the program exited with code {code}\nsomething called `process::exit` or otherwise ended the process; \
             to stop a server, return from its threads instead"
        )),
        (None, Some(SIGKILL)) => limit(
            "memory",
            "the program was killed by an external SIGKILL, which usually means that the system is low on memory"
                .to_owned(),
        ),
        // labsim catches a stack overflow in a simulated thread, so these signals have another cause.
        (None, Some(SIGBUS | SIGSEGV)) => {
            let message = format!(
                "the program was killed by {}: unsafe code accessed invalid memory, or an OS thread overflowed its \
                 stack",
                describe(status)
            );
            Finding::quoting(Code::Panic, message)
        }
        (None, _) => outside(format!("the program was killed by {}", describe(status))),
    }
}

#[cfg(unix)]
fn signal(status: ExitStatus) -> Option<i32> {
    std::os::unix::process::ExitStatusExt::signal(&status)
}

#[cfg(not(unix))]
fn signal(_status: ExitStatus) -> Option<i32> {
    None
}

/// Describes how a process ended: by its exit code, or by the signal that ended it.
pub(super) fn describe(status: ExitStatus) -> String {
    let signal = match (status.code(), signal(status)) {
        (Some(code), _) => return format!("code {code}"),
        (None, Some(signal)) => signal,
        (None, None) => return "an unknown cause".to_owned(),
    };
    signal_hook::low_level::signal_name(signal)
        .map_or(format!("signal {signal}"), |name| format!("{name}, signal {signal}"))
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    fn judged(raw_status: i32, printed: &str) -> (Kind, String) {
        let mut output = Output::default();
        printed.lines().for_each(|line| output.add(line.as_bytes()));
        let status = ExitStatus::from_raw(raw_status);
        let finding = finding(status, None, &output, &Setting::of(1));
        (finding.kind, finding.message())
    }

    #[test]
    fn each_way_to_die_has_its_name() {
        let rows = [
            (3 << 8, "", Kind::Panic, "exited with code 3"),
            (0, "", Kind::Panic, "exited with code 0"),
            (6, "", Kind::Panic, "SIGABRT"),
            (6, "thread 'main' has overflowed its stack", Kind::Panic, "stack overflow"),
            (6, "memory allocation of 99 bytes failed", Kind::Limit, "out of memory"),
            (11, "", Kind::Panic, "unsafe code accessed invalid memory"),
            (9, "", Kind::Limit, "low on memory"),
            (15, "", Kind::Panic, "SIGTERM"),
        ];
        for (status, printed, kind, part) in rows {
            let (found, message) = judged(status, printed);
            assert_eq!(found, kind, "{status}: {message}");
            assert!(message.lines().next().is_some_and(|line| line.contains(part)), "{status}: {message}");
        }
    }

    #[test]
    fn what_we_killed_it_for_counts_more_than_how_it_died() {
        let says = |killed| {
            let status = ExitStatus::from_raw(9);
            let finding = finding(status, Some(killed), &Output::default(), &Setting::of(1));
            (finding.kind, finding.sentence())
        };
        let late = "the run did not finish within 60 s of wall time (excluding waits for a CPU)";
        assert_eq!(says(KillReason::Timeout), (Kind::Stuck, late.to_owned()));
        assert_eq!(says(KillReason::Memory), (Kind::Limit, "used more than 2 GiB of memory".to_owned()));
        assert_eq!(says(KillReason::Output), (Kind::Limit, "printed more than 4 MiB".to_owned()));
        assert_eq!(says(KillReason::Silent).0, Kind::Stuck);
    }

    /// A run has no verdict only if the host machine ended it, and not if the program is to blame.
    #[test]
    fn only_the_machine_makes_a_run_unknown() {
        let says = |raw_status, killed, memory| {
            machine_fault(ExitStatus::from_raw(raw_status), killed, memory, &Setting::of(1))
        };
        assert_eq!(says(9, Some(KillReason::Starved), None).as_deref(), Some("the run got no CPU time for 60 s"));
        let small = Some(34 << 10);
        assert_eq!(
            says(9, None, small).as_deref(),
            Some("the system ran out of memory and killed the run, which was using 34 MiB")
        );
        assert_eq!(says(9, None, None), None, "nobody was ended for want of memory");
        assert_eq!(says(9, None, Some(Setting::of(1).limits.memory_kib / 2)), None, "it is what the memory went to");
        assert_eq!(says(9, Some(KillReason::Memory), small), None);
        assert_eq!(says(9, Some(KillReason::Timeout), small), None);
        assert_eq!(says(15, None, small), None);
    }
}
