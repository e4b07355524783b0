//! Defines the resource limits of a run, and reads a process's memory use and status from `/proc`.

use std::time::Duration;

use grading::harness::TIME_LIMIT;

use crate::run::Mode;

/// The resources that a run may use before its process is ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The wall-clock limit of a simulated run, not counting waits for a processor. A run on OS threads gets more: see
    /// [`Limits::wall_of`].
    pub wall: Duration,
    /// The limit on the worker process's resident memory, in KiB. It is enforced only on Linux.
    pub memory_kib: u64,
    /// The limit on what a run prints to standard output and standard error together, in KiB.
    pub output_kib: u64,
}

impl Default for Limits {
    /// Allows 60 seconds, 2 GiB of memory and 4 MiB of output.
    fn default() -> Self {
        Self { wall: Duration::from_secs(60), memory_kib: 2 << 20, output_kib: 4 << 10 }
    }
}

impl Limits {
    /// Returns the wall-clock limit for one run in `mode`.
    pub fn wall_of(&self, mode: Mode) -> Duration {
        match mode {
            // In `Mode::Twice`, each of the two runs has this time.
            Mode::Simulated | Mode::Recorded | Mode::Twice => self.wall,
            // Such a run has its own limit on the same clock, and must be able to reach it.
            Mode::Real => TIME_LIMIT + self.wall,
        }
    }
}

/// The facts about a process that are read from `/proc/PID/status` on Linux.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Status {
    /// The resident memory of the process, in KiB.
    pub(super) resident_kib: u64,
    /// True if a debugger is attached, which may pause the process for any length of time.
    pub(super) is_traced: bool,
}

/// Returns how many processes the OOM killer has ended since boot, or 0 if the system does not report it.
pub(super) fn oom_kills() -> u64 {
    let counts = std::fs::read_to_string("/proc/vmstat").unwrap_or_default();
    counts.lines().find_map(|line| line.strip_prefix("oom_kill ")?.trim().parse().ok()).unwrap_or(0)
}

/// Returns the status of a process, by default of this process. All values are zero if the system is not Linux, and for
/// a process that has just ended.
pub(super) fn status(pid: Option<u32>) -> Status {
    let name = pid.map_or("self".to_owned(), |pid| pid.to_string());
    parse(&std::fs::read_to_string(format!("/proc/{name}/status")).unwrap_or_default())
}

fn parse(text: &str) -> Status {
    let number = |field: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok())
    };
    Status { resident_kib: number("VmRSS").unwrap_or(0), is_traced: number("TracerPid").is_some_and(|pid| pid != 0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_linux_says_is_read() {
        let text = "Name:\tlab\nTracerPid:\t17\nVmPeak:\t 9 kB\nVmRSS:\t    5120 kB\nRssAnon:\t 1 kB\n";
        assert_eq!(parse(text), Status { resident_kib: 5120, is_traced: true });
        assert_eq!(parse(&text.replace("17", "0")), Status { resident_kib: 5120, is_traced: false });
        assert_eq!(parse(""), Status::default());
        if cfg!(target_os = "linux") {
            assert!(status(None).resident_kib > 100);
        }
    }

    #[test]
    fn a_run_in_real_time_reaches_its_own_limit_first() {
        let limits = Limits::default();
        assert!(limits.wall_of(Mode::Real) > TIME_LIMIT + Duration::from_secs(30));
        assert_eq!(limits.wall_of(Mode::Simulated), Duration::from_secs(60));
    }
}
