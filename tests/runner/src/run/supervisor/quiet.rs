//! How long a process has sent nothing, in time that it was free to use.
//!
//! A run has a limit on the clock. On a busy machine its process waits for a processor, and that
//! time does not count (`labsim::load`): a run that sleeps or spins reaches its limit a little
//! later, and a correct one can finish. Only a process that gets almost no processor time for the
//! whole limit is ended without a verdict.
//!
//! `mod.rs` decides which processes are ended for it.

use std::time::Duration;

/// Most runs are over by then. Until then all time counts, and the system need not be asked.
const MOMENT: Duration = Duration::from_millis(200);

/// If a process could use less than one part in this number of its limit, for as long as the limit
/// is, it is being kept from running.
const STARVED_PARTS: u32 = 1000;

/// The time of a process since its last message.
#[derive(Debug, Default)]
pub(super) struct Quiet {
    /// Time that it could use, up to the last check.
    pub(super) free: Duration,
    /// Clock time since it last had a notable amount of processor time, and the amount that it has had since.
    starving: Duration,
    had: Duration,
}

/// The state of a limit on the clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Time {
    Remains,
    /// It could use all of its time, and has.
    IsUsedUp,
    /// It had no processor.
    WasDenied,
}

impl Quiet {
    /// True if the system must be asked from now on how busy it is.
    pub(super) fn is_long(&self) -> bool {
        self.free >= MOMENT
    }

    /// This much time has passed, of which the process could use `free`. What is left of `limit`?
    pub(super) fn pass(&mut self, passed: Duration, free: Duration, limit: Duration) -> Time {
        self.free += free;
        self.starving += passed;
        self.had += free;
        if self.had >= limit / STARVED_PARTS {
            (self.starving, self.had) = (Duration::ZERO, Duration::ZERO);
        }

        if self.free > limit {
            Time::IsUsedUp
        } else if self.starving > limit {
            Time::WasDenied
        } else {
            Time::Remains
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(60);
    const LOOK: Duration = Duration::from_millis(50);

    /// After how many seconds a process that can use one part in `parts` of its time is ended, and
    /// for which reason.
    fn ended(parts: u32) -> (u64, Time) {
        let mut quiet = Quiet::default();
        let mut passed = Duration::ZERO;
        loop {
            passed += LOOK;
            let time = quiet.pass(LOOK, LOOK / parts, LIMIT);
            if time != Time::Remains {
                return (passed.as_secs(), time);
            }
        }
    }

    #[test]
    fn only_time_that_could_be_used_counts() {
        assert_eq!(ended(1), (60, Time::IsUsedUp));
        assert_eq!(ended(50), (3000, Time::IsUsedUp), "slow, and it gets on");
        assert_eq!(ended(5000), (60, Time::WasDenied));
    }
}
