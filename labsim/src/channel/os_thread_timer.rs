//! The implementation of a [`Timer`](super::Timer) for OS threads, outside simulations.
//!
//! No thread sends the tick. An `Alarm` stores only a deadline, and a waiting thread sleeps until that deadline.
//! Resetting the timer sends a *nudge*, which wakes a waiting thread so that it reads the new deadline. Only the stored
//! deadline determines whether a tick is available, so a stale tick can never be received after a reset.
//!
//! The wait loop is in `select.rs`.

use std::time::Duration;

use crossbeam_channel::{Receiver, Sender};
use parking_lot::Mutex;

use crate::real;
use crate::time::Instant;

pub(super) struct Alarm {
    /// The time on the node's clock when the tick is due. `None` if the timer is stopped or its tick has been received.
    due: Mutex<Option<Instant>>,
    /// For a repeating timer, the time from receiving one tick until the next is due.
    period: Option<Duration>,
    nudge: Sender<()>,
    /// The channel that a thread blocks on while waiting for this timer. A message on it does not mean that the timer
    /// has expired, only that the thread should check the timer again, for example after a reset.
    pub(super) nudges: Receiver<()>,
}

impl Alarm {
    pub(super) fn new(due: Option<Instant>, period: Option<Duration>) -> Self {
        let (nudge, nudges) = crossbeam_channel::bounded(1);
        Self { due: Mutex::new(due), period, nudge, nudges }
    }

    /// Sets the deadline, or stops the timer if `due` is `None`. Returns whether an earlier tick was still pending.
    pub(super) fn set(&self, due: Option<Instant>) -> bool {
        let before = std::mem::replace(&mut *self.due.lock(), due);
        self.nudge();
        before.is_some()
    }

    /// Wakes one thread that is waiting for this timer, so that it rereads the deadline. Waking one is enough, because
    /// each thread wakes the next when it stops waiting.
    pub(super) fn nudge(&self) {
        let _ = self.nudge.try_send(());
    }

    /// Returns the real time until the tick is due, or `Duration::MAX` if the timer is stopped.
    pub(super) fn time_left(&self) -> Duration {
        let due = *self.due.lock();
        due.map_or(Duration::MAX, |due| real::machine_time(due - Instant::now()))
    }

    pub(super) fn is_due(&self) -> bool {
        self.time_left().is_zero()
    }

    /// If the timer has expired, stops it or starts its next period, and returns the time at which it expired.
    /// Otherwise returns `None`.
    pub(super) fn take(&self) -> Option<Instant> {
        let now = Instant::now(); // Read the clock before locking, because this call blocks a paused thread.
        let mut due = self.due.lock();
        let expired = due.take_if(|due| *due <= now)?;
        *due = self.period.and_then(|period| now.checked_add(period));
        Some(expired)
    }
}
