//! Defines the resource limits for a run, and reads the number of processes that Linux's out-of-memory killer has
//! terminated.

use std::time::Duration;

use grading::suites::RunLimits;

use crate::run::Mode;

/// The resources that a run may use before its process is ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The wall-clock limit of a simulated run, not counting waits for a processor. A run on OS threads gets more: see
    /// `wall_of`.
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
    pub(crate) fn wall_of(&self, mode: Mode) -> Duration {
        match mode {
            // In `Mode::Twice`, each of the two runs has this time.
            Mode::Simulated | Mode::Recorded | Mode::Twice => self.wall,
            // The test's own time limit is then measured in wall time too, and must be reached first.
            Mode::Real => RunLimits::longest_time() + self.wall,
        }
    }
}

/// Returns how many processes the OOM killer has ended since boot, or 0 if the system does not report it.
pub(super) fn oom_kills() -> u64 {
    let counts = std::fs::read_to_string("/proc/vmstat").unwrap_or_default();
    counts.lines().find_map(|line| line.strip_prefix("oom_kill ")?.trim().parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_in_real_time_reaches_its_own_limit_first() {
        let limits = Limits::default();
        assert!(limits.wall_of(Mode::Real) > RunLimits::USUAL.time + Duration::from_secs(30));
        assert_eq!(limits.wall_of(Mode::Simulated), Duration::from_secs(60));
    }
}
