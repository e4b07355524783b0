//! Reads from the OS how much memory and CPU time the process uses, and whether a debugger is attached.
//!
//! `failure_diagnosis.rs` decides what follows from these values.

use std::fs;
use std::time::Duration;

/// The CPU time that all threads of the process have used. Every system reports it.
pub(super) fn cpu_time_of_process() -> Duration {
    cpu_time::ProcessTime::try_now().map_or(Duration::ZERO, |time| time.as_duration())
}

/// Bytes of memory that the process has in use; 0 if that is not known.
pub(super) fn memory_in_use() -> u64 {
    // In KiB, whatever the size of a page is.
    status("VmRSS").and_then(|size| size.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) << 10
}

/// True if a debugger is attached, or `LAB_WATCHDOG=off` turns the watchdog off.
pub(in crate::sim) fn is_traced() -> bool {
    if std::env::var_os("LAB_WATCHDOG").is_some_and(|value| value == "off") {
        return true;
    }
    status("TracerPid").is_some_and(|tracer| tracer != "0")
}

/// The value of one field in Linux's report on this process.
fn status(field: &str) -> Option<String> {
    let text = fs::read_to_string("/proc/self/status").ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
    value.map(|value| value.trim().to_owned())
}
