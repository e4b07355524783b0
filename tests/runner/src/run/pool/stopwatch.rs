//! Measures the wall time of a run, without the time that its process waited for a processor.
//!
//! A run has a limit on the clock. On a busy machine its process waits for a processor, and that
//! time does not count (`labsim::load`): a run that sleeps or spins reaches its limit a little
//! later, and a correct one can finish. Only a process that gets almost no processor time for the
//! whole limit is ended without a verdict.

use std::time::Duration;

/// Most runs are over after this time. Until then all time counts, and the system is not asked about its load.
const SHORT_RUN: Duration = Duration::from_millis(200);

/// If a process could use less than one part in this number of its limit, for as long as the limit
/// is, it is being kept from running.
const STARVED_PARTS: u32 = 1000;

/// The time of a process since its last message.
#[derive(Debug, Default)]
pub(super) struct Stopwatch {
    /// The time that the process could use, up to the last check.
    pub(super) usable: Duration,
    /// The wall time since the process last had a notable amount of processor time.
    starving: Duration,
    /// The usable time within `starving`.
    usable_while_starving: Duration,
}

/// The state of a limit on the clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeLeft {
    Some,
    /// The process has had all of its time.
    UsedUp,
    /// The process has had almost no processor time.
    Starved,
}

impl Stopwatch {
    /// True if the system must be asked from now on how busy it is.
    pub(super) fn needs_load(&self) -> bool {
        self.usable >= SHORT_RUN
    }

    /// Adds wall time, of which the process could use `usable`, and tells what is left of `limit`.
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

    /// After how many seconds a process that can use one part in `parts` of its time is ended, and
    /// for which reason.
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
