//! Implements the `std::sync::mpsc` API on top of labsim's `channel`, with a single receiver and std's error types.

use std::sync::mpsc::{RecvError, RecvTimeoutError, SendError, TryRecvError, TrySendError};
use std::time::Duration;

use crate::channel::{self, IntoIter, Iter, TryIter};
use crate::sync::opaque;

/// The sending end of a [`channel()`].
pub struct Sender<T>(channel::Sender<T>);

/// The sending end of a [`sync_channel`].
pub struct SyncSender<T>(channel::Sender<T>);

/// The receiving end of a channel. Receiving fails once the channel is empty and every sender is dropped.
pub struct Receiver<T>(channel::Receiver<T>);

/// Creates an unbounded channel.
#[track_caller]
pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    let (tx, rx) = channel::unbounded();
    (Sender(tx), Receiver(rx))
}

/// Creates a channel that holds at most `bound` messages. Unread messages are dropped with the receiver.
#[track_caller]
pub fn sync_channel<T>(bound: usize) -> (SyncSender<T>, Receiver<T>) {
    let (tx, rx) = channel::bounded_as_in_std(bound);
    (SyncSender(tx), Receiver(rx))
}

macro_rules! senders {
    ($($sender:ident)*) => {$(
        impl<T> $sender<T> {
            /// Sends a message, blocking while the channel is full. If the receiver has been dropped, returns an error
            /// containing the message.
            #[track_caller]
            pub fn send(&self, message: T) -> Result<(), SendError<T>> {
                self.0.send(message).map_err(|error| SendError(error.0))
            }
        }

        impl<T> Clone for $sender<T> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }
    )*};
}
senders!(Sender SyncSender);

impl<T> SyncSender<T> {
    /// Sends a message without waiting. Fails if the channel is full or the receiver is gone.
    #[track_caller]
    pub fn try_send(&self, message: T) -> Result<(), TrySendError<T>> {
        self.0.try_send(message).map_err(|error| match error {
            channel::TrySendError::Full(back) => TrySendError::Full(back),
            channel::TrySendError::Disconnected(back) => TrySendError::Disconnected(back),
        })
    }
}

impl<T> Receiver<T> {
    /// Receives the oldest message, blocking while the channel is empty.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        self.0.recv().map_err(|_| RecvError)
    }

    /// Receives the oldest message without blocking. Fails if the channel is empty.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|error| if error.is_empty() { TryRecvError::Empty } else { RecvError.into() })
    }

    /// Receives the oldest message, waiting up to `timeout` for one to arrive.
    #[track_caller]
    pub fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        self.0
            .recv_timeout(timeout)
            .map_err(|error| if error.is_timeout() { RecvTimeoutError::Timeout } else { RecvError.into() })
    }

    /// Returns an iterator that waits for each message, and ends once the channel is empty and disconnected.
    pub fn iter(&self) -> Iter<'_, T> {
        self.0.iter()
    }

    /// Returns a non-blocking iterator over the queued messages.
    pub fn try_iter(&self) -> TryIter<'_, T> {
        self.0.try_iter()
    }
}

impl<T> IntoIterator for Receiver<T> {
    type Item = T;
    type IntoIter = IntoIter<T>;
    fn into_iter(self) -> IntoIter<T> {
        self.0.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a Receiver<T> {
    type Item = T;
    type IntoIter = Iter<'a, T>;
    fn into_iter(self) -> Iter<'a, T> {
        self.iter()
    }
}

opaque!(Sender<T>, SyncSender<T>, Receiver<T>);
