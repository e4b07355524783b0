//! Exponential backoff with jitter, used when a clerk cannot find a leader or the leader is busy.
//!
//! The first pause is very short, because a leadership transfer takes only milliseconds. The pause then doubles each
//! time, up to a cap, so that a long outage causes few RPCs. The jitter keeps clerks that were rejected at the same
//! time from retrying in lockstep.

use labsim::time::Duration;
use labsim::{rand, thread};

const FIRST_PAUSE: Duration = Duration::from_millis(2);

/// The maximum pause between retries. It is much shorter than an election timeout, so a clerk finds a new leader
/// quickly.
const PAUSE_MAX: Duration = Duration::from_millis(50);

pub(crate) struct Backoff {
    next_pause: Duration,
}

impl Backoff {
    pub(crate) fn new() -> Self {
        Self { next_pause: FIRST_PAUSE }
    }

    /// Sleeps for a random time between 50% and 100% of the current pause, then doubles the pause for the next retry,
    /// up to `PAUSE_MAX`.
    pub(crate) fn sleep(&mut self) {
        thread::sleep(rand::between(self.next_pause / 2..self.next_pause));
        self.next_pause = PAUSE_MAX.min(2 * self.next_pause);
    }
}
