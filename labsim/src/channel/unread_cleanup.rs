//! Makes a bounded crossbeam channel drop its unread messages when its receiver is dropped, as std's `sync_channel`
//! does.
//!
//! Crossbeam keeps them until the last sender is gone too. The receiver cannot simply take them out, since each message
//! that it takes makes room for a sender that should fail. So each send passes a gate that the receiver closes first.

use std::collections::VecDeque;

use crossbeam_channel::{Receiver, SendTimeoutError, Sender, select_biased};
use parking_lot::{Mutex, RwLock};

use super::{drop_unread, mode_outside};
use crate::base::execution_mode::Mode;
use crate::sync::Timeout;
use crate::{dispatch, real};

pub(super) struct Gate {
    /// Signals that the channel's receiver is still there, and carries no messages. It is dropped with the receiver,
    /// which disconnects `closed` and so makes all sends fail.
    open: Mutex<Option<Sender<()>>>,
    closed: Receiver<()>,
    /// Each sender holds this lock for reading while it sends. Dropping the receiver takes it for writing, to wait for
    /// those sends before it discards the unread messages.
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
            default(timeout.in_machine_time()) => Err(SendTimeoutError::Timeout(message)),
        };
        drop(sending); // A paused sender must not keep the receiver waiting.
        if waits_in_world { real::stay(sent) } else { sent }
    }

    /// Makes every send fail from now on, and drops the messages that are in the channel.
    pub(super) fn close<T>(&self, rx: &Receiver<T>) {
        drop(self.open.lock().take());
        drop(self.sending.write()); // Waits for the sends that have found the gate open.
        drop_unread(VecDeque::from_iter(rx.try_iter()));
    }
}
