//! Measures a run's wall-clock time, excluding the time that its process spends waiting for a CPU.
//!
//! Every run has a wall-clock limit. Excluding CPU waits (see `labsim::load`) lets a correct run finish on a busy
//! machine, while a run that sleeps or spins still reaches the limit, only a little later. If a process gets almost no
//! CPU time for the full duration of the limit, it is killed and its run has no verdict.

use std::time::Duration;

/// How long a run lasts before the stopwatch begins to subtract the time that its process waits for a CPU. Most runs
/// are over by then, and need no such measurement.
const SHORT_RUN: Duration = Duration::from_millis(200);

/// A worker counts as starved if, over a period as long as its time limit, it could use less than `1 / STARVED_PARTS`
/// of that time.
const STARVED_PARTS: u32 = 1000;

/// Times a worker process against its wall-clock limit, since its last message. Time in which the process waits for a
/// CPU does not count.
#[derive(Debug, Default)]
pub(super) struct Stopwatch {
    /// The wall time up to the last check, without the time that the process waited for a processor.
    pub(super) usable: Duration,
    /// The wall time for which the process has had almost no CPU time. If this exceeds the time limit, the process
    /// counts as starved.
    starving: Duration,
    /// The time that the process did not spend waiting for a CPU during the period that `starving` measures. Both
    /// fields are reset when this reaches `1 / STARVED_PARTS` of the time limit.
    usable_while_starving: Duration,
}

/// Whether a worker process is still within its wall-clock limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeLeft {
    Some,
    UsedUp,
    /// The process has had almost no processor time.
    Starved,
}

impl Stopwatch {
    /// True if the run has lasted so long that the caller has to measure the machine's load, so that the time spent
    /// waiting for a CPU can be subtracted.
    pub(super) fn needs_load(&self) -> bool {
        self.usable >= SHORT_RUN
    }

    /// Advances the stopwatch, and returns whether the process is within the time limit `limit`, over it, or starved of
    /// CPU. `passed` is the wall time since the last call, and `usable` is the part of it not spent waiting for a CPU.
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

    /// Feeds a stopwatch as if a process got only `1 / parts` of a CPU. Returns after how many seconds that process
    /// would be killed, and why.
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
