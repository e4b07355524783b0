//! Reads from the OS how much memory and CPU time the process uses, and whether a debugger is attached.
//!
//! `failure_diagnosis.rs` interprets these values.

use std::fs;
use std::time::Duration;

/// Returns the total CPU time of all threads in the process. This is available on every system.
pub(super) fn cpu_time_of_process() -> Duration {
    cpu_time::ProcessTime::try_now().map_or(Duration::ZERO, |time| time.as_duration())
}

/// Returns the process's resident memory in bytes, or 0 if it is unknown.
pub(super) fn memory_in_use() -> u64 {
    // The value is in KiB, regardless of the page size.
    status("VmRSS").and_then(|size| size.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) << 10
}

/// Returns true if a debugger is attached, or `LAB_WATCHDOG=off` turns the watchdog off.
pub(crate) fn is_traced() -> bool {
    if std::env::var_os("LAB_WATCHDOG").is_some_and(|value| value == "off") {
        return true;
    }
    status("TracerPid").is_some_and(|tracer| tracer != "0")
}

/// Returns one field of `/proc/self/status` on Linux.
fn status(field: &str) -> Option<String> {
    let text = fs::read_to_string("/proc/self/status").ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
    value.map(|value| value.trim().to_owned())
}
