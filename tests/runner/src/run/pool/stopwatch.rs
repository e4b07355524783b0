//! Measures the wall time of a run, without the time that its process waited for a processor.
//!
//! A run has a limit on the clock. On a busy machine its process waits for a processor, and that
//! time does not count (`labsim::load`): a run that sleeps or spins reaches its limit a little
//! later, and a correct one can finish. Only a process that gets almost no processor time for the
//! whole limit is ended without a verdict.

use std::time::Duration;

/// How long a run is timed before its waits for a processor are measured and subtracted. Most runs are over by then.
const SHORT_RUN: Duration = Duration::from_millis(200);

/// A process counts as starved if, for a whole time limit, it could use less than the limit divided by this number.
const STARVED_PARTS: u32 = 1000;

/// Measures how much time a worker process could use since its last message.
#[derive(Debug, Default)]
pub(super) struct Stopwatch {
    /// The wall time up to the last check, without the time that the process waited for a processor.
    pub(super) usable: Duration,
    /// The wall time since the process last had a notable amount of processor time.
    starving: Duration,
    /// How much of the time in `starving` the process did not spend waiting for a processor.
    usable_while_starving: Duration,
}

/// Whether a worker process is still within its wall-clock limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeLeft {
    Some,
    /// The process has used up its wall-clock limit.
    UsedUp,
    /// The process has had almost no processor time.
    Starved,
}

impl Stopwatch {
    /// True if the run has lasted long enough that waits for a processor must be measured and subtracted.
    pub(super) fn needs_load(&self) -> bool {
        self.usable >= SHORT_RUN
    }

    /// Adds `passed` wall time, of which the process could use `usable`, and returns whether `limit` is exceeded.
    pub(super) fn advance(&mut self, passed: Duration, usable: Duration, limit: Duration) -> TimeLeft {
        self.usable += usable;
        self.starving += passed;
        self.usable_while_starving += usable;
        if self.usable_while_starving >= limit / STARVED_PARTS {
            (self.starving, self.usable_while_starving) = (Duration::ZERO, Duration::ZERO);
        }

        if self.usable > limit {
            TimeLeft::UsedUp
        } else if self.starving > limit {
            TimeLeft::Starved
        } else {
            TimeLeft::Some
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(60);
    const INTERVAL: Duration = Duration::from_millis(50);

    /// Returns after how many seconds, and why, a process is stopped if it gets only `1 / parts` of a processor.
    fn ended(parts: u32) -> (u64, TimeLeft) {
        let mut stopwatch = Stopwatch::default();
        let mut passed = Duration::ZERO;
        loop {
            passed += INTERVAL;
            let time = stopwatch.advance(INTERVAL, INTERVAL / parts, LIMIT);
            if time != TimeLeft::Some {
                return (passed.as_secs(), time);
            }
        }
    }

    #[test]
    fn only_time_that_could_be_used_counts() {
        assert_eq!(ended(1), (60, TimeLeft::UsedUp));
        assert_eq!(ended(50), (3000, TimeLeft::UsedUp), "slow, and it gets on");
        assert_eq!(ended(5000), (60, TimeLeft::Starved));
    }
}
