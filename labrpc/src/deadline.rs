//! Implements timeouts for simulated calls by ending every wait at the call's deadline.

use std::time::Duration;

use labsim::node::Node;
use labsim::time::Instant;
use labsim::{links, record, thread};

/// The time at which a call times out, measured on the caller's clock, or `None` if the call has no timeout.
#[derive(Clone, Copy)]
pub(crate) struct Deadline(Option<Instant>);

impl Deadline {
    pub(crate) const NEVER: Self = Self(None);

    /// Returns a deadline that is `timeout` from now. If that time would overflow, the deadline never expires.
    pub(crate) fn after(timeout: Duration) -> Self {
        Self(Instant::now().checked_add(timeout))
    }

    /// Returns true if the deadline is at or before `moment`.
    pub(crate) fn expires_by(self, moment: Instant) -> bool {
        self.0.is_some_and(|deadline| deadline <= moment)
    }

    /// Returns `moment` or the deadline, whichever is earlier.
    pub(crate) fn limit(self, moment: Instant) -> Instant {
        self.0.map_or(moment, |deadline| deadline.min(moment))
    }

    /// Sleeps for a network delay of `duration`. If the deadline expires first, stops early and returns false.
    #[track_caller]
    pub(crate) fn sleep(self, duration: Duration) -> bool {
        match self.0 {
            Some(deadline) if links::travel_time_until(deadline) < duration => {
                record::quietly(|| thread::sleep_until(deadline));
                false
            }
            _ => {
                links::travel(duration);
                true
            }
        }
    }

    /// Waits for a message to arrive: first for `delay`, then for as long as the link is held. If the deadline expires
    /// first, stops early and returns false. Calls `on_hold` if the link is held.
    #[inline]
    pub(crate) fn wait_for_arrival(self, from: Node, to: Node, delay: Duration, on_hold: &dyn Fn()) -> bool {
        if !delay.is_zero() {
            let is_in_time = self.sleep(delay);
            if !is_in_time {
                return false;
            }
        }
        links::is_instant(from, to) || links::wait_while_held(from, to, self.0, on_hold)
    }
}
