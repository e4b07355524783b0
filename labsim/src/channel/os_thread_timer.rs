//! The implementation of a [`Timer`](super::Timer) for OS threads, outside of simulations.
//!
//! No thread sends its tick. The alarm stores only when the tick is due, and a thread that waits for it wakes by itself
//! at that moment. A reset wakes a waiting thread with a *nudge*, so that the thread reads the new moment. A nudge is
//! no tick: only the stored moment says whether there is one, so no tick is left over from before a reset.
//!
//! The waiting is in `select.rs`.

use std::time::Duration;

use crossbeam_channel::{Receiver, Sender};
use parking_lot::Mutex;

use crate::real;
use crate::time::Instant;

pub(super) struct Alarm {
    /// When the tick is due, on the clock of the node. None if the timer is stopped, or its tick was received.
    due: Mutex<Option<Instant>>,
    nudge: Sender<()>,
    /// The channel that a thread waits on while it waits for this timer. A message on it is no tick: it only tells the
    /// thread to check the timer again, for example after a reset.
    pub(super) nudges: Receiver<()>,
}

impl Alarm {
    pub(super) fn stopped() -> Self {
        let (nudge, nudges) = crossbeam_channel::bounded(1);
        Self { due: Mutex::new(None), nudge, nudges }
    }

    /// Sets when the tick is due, or stops the timer with None. Returns whether an earlier tick was still pending.
    pub(super) fn set(&self, due: Option<Instant>) -> bool {
        let before = std::mem::replace(&mut *self.due.lock(), due);
        self.nudge();
        before.is_some()
    }

    /// Wakes one of the threads that wait for this timer, so that it reads the expiry time again. One is enough, since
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

    /// If the timer has expired, stops it and returns the time at which it expired. Otherwise returns None.
    pub(super) fn take(&self) -> Option<Instant> {
        let now = Instant::now(); // Read before the lock is taken: a paused thread stops there.
        self.due.lock().take_if(|due| *due <= now)
    }
}
