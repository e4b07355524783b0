//! Makes a bounded crossbeam channel drop its unread messages when its receiver is dropped, as std's `sync_channel`
//! does.
//!
//! Crossbeam keeps unread messages until the last sender is dropped too. Draining the channel is not enough, because
//! each removed message would make room for a send that ought to fail. Instead, every send goes through a `Gate`, which
//! the receiver closes before it drains the channel.

use std::collections::VecDeque;

use crossbeam_channel::{Receiver, SendTimeoutError, Sender, select_biased};
use parking_lot::{Mutex, RwLock};

use super::{drop_unread, mode_outside};
use crate::base::execution_mode::Mode;
use crate::sync::Timeout;
use crate::{dispatch, real};

pub(super) struct Gate {
    /// A sender that never sends and is dropped along with the channel's receiver. Dropping it disconnects `closed`,
    /// which makes all sends fail.
    open: Mutex<Option<Sender<()>>>,
    closed: Receiver<()>,
    /// Each sender holds a read lock while sending. The receiver's destructor acquires the write lock in order to wait
    /// for those sends before discarding the unread messages.
    sending: RwLock<()>,
}

impl Gate {
    pub(super) fn new() -> Self {
        let (open, closed) = crossbeam_channel::bounded(0);
        Self { open: Mutex::new(Some(open)), closed, sending: RwLock::new(()) }
    }

    /// Sends `message` on `tx`, and waits for at most `timeout` if the channel is full. Fails once the receiver has
    /// been dropped.
    #[track_caller]
    pub(super) fn send<T>(&self, tx: &Sender<T>, message: T, timeout: Timeout) -> Result<(), SendTimeoutError<T>> {
        let waits_in_world = mode_outside() == Mode::Real && timeout != Timeout::Zero;
        dispatch::check();
        let cancelled = if waits_in_world { real::cancellation() } else { crossbeam_channel::never() };
        let sending = self.sending.read();
        let sent = select_biased! {
            recv(self.closed) -> _ => Err(SendTimeoutError::Disconnected(message)),
            send(tx, message) -> sent => sent.map_err(SendTimeoutError::from),
            recv(cancelled) -> _ => { real::die(); Err(SendTimeoutError::Disconnected(message)) }
            default(timeout.in_real_time()) => Err(SendTimeoutError::Timeout(message)),
        };
        drop(sending); // Unlock before this thread can be paused, so that it does not block the receiver.
        if waits_in_world { real::stay(sent) } else { sent }
    }

    /// Makes every send fail from now on, and drops the messages that are in the channel.
    pub(super) fn close<T>(&self, rx: &Receiver<T>) {
        drop(self.open.lock().take());
        drop(self.sending.write()); // Wait for any sends that started before the gate was closed.
        drop_unread(VecDeque::from_iter(rx.try_iter()));
    }
}
