//! Exponential backoff with jitter, for a clerk that finds no leader or finds the leader busy.
//!
//! The first pause is very short, since a leader that hands over has a successor within milliseconds. Each further
//! pause is twice as long, up to a cap, so that a long outage costs few calls. The jitter keeps clerks that were
//! refused together from returning together.

use labsim::time::Duration;
use labsim::{rand, thread};

const FIRST_PAUSE: Duration = Duration::from_millis(2);

/// The longest pause between retries. It is far below an election timeout, so a clerk soon finds a new leader.
const PAUSE_MAX: Duration = Duration::from_millis(50);

pub(crate) struct Backoff {
    next_pause: Duration,
}

impl Backoff {
    pub(crate) fn new() -> Self {
        Self { next_pause: FIRST_PAUSE }
    }

    /// Sleeps before a retry, for a random time between 50 and 100 % of the current pause. Then doubles the pause for
    /// the next retry, up to `PAUSE_MAX`.
    pub(crate) fn sleep(&mut self) {
        thread::sleep(rand::between(self.next_pause / 2..self.next_pause));
        self.next_pause = PAUSE_MAX.min(2 * self.next_pause);
    }
}
