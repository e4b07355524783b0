//! Tests the `cluster` program as real processes on 127.0.0.1. Run `cargo test -p cluster --test real`, which needs
//! Linux and `cc`.
//!
//! The timeouts in these tests exist only to keep a failing test from hanging.

#![cfg(target_os = "linux")]

mod backups;
mod cluster_fixture;
mod commands;
mod connection_limits;
mod cuttable_proxy;
mod data_folders;
mod forming;
mod full_disks;
mod identity_checks;
mod linearizability_under_faults;
mod metrics_endpoint;
mod server_process_fixture;
mod session_expiry;
mod shutdown;
mod status_reports;
mod tls;
mod value_input;

use std::io::Write;
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

const PROGRAM: &str = env!("CARGO_BIN_EXE_cluster");
/// How long a test waits for anything. At the lowest priority, on a saturated machine, a process gets 1.5% of a processor.
const PATIENCE: Duration = Duration::from_secs(900);
/// The flag that makes a command wait for as long.
const PATIENT: &str = "--timeout=900";

/// Runs the `cluster` program with these arguments and this stdin. Returns its output, as an `Err` unless the exit code
/// is 0.
fn run(words: &[&str], input: &str) -> Result<String, String> {
    let mut command = Command::new("timeout");
    command.arg((2 * PATIENCE).as_secs().to_string()).arg(PROGRAM).args(words);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = command.spawn().unwrap();
    process.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = process.wait_with_output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    std::assert_matches!(output.status.code(), Some(0..=2), "{words:?}: {}: {text}", output.status);
    if output.status.success() { Ok(text) } else { Err(text) }
}

#[track_caller]
fn eventually<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

/// Finds 20 consecutive free ports below the system's ephemeral range, and returns the first.
fn ports() -> u16 {
    static BLOCKS: AtomicU16 = AtomicU16::new(0);
    eventually("free ports", || {
        let first = 10_000 + BLOCKS.fetch_add(1, Ordering::Relaxed) % 500 * 21;
        let mut taken: Vec<_> =
            (first..=first + 20).map(|port| TcpListener::bind(("127.0.0.1", port)).ok()).collect::<Option<_>>()?;
        std::mem::forget(taken.pop()); // Keep a 21st port bound, so that other test processes skip this block.
        Some(first)
    })
}
