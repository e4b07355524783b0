//! The limits on the connections and the memory that clients may take from a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::frame::BYTES_MAX;

/// A message up to this size is small. Large messages never keep small messages out.
pub(super) const SMALL_BYTES: usize = 16 << 10;

/// The limits of a server. Every caller is a client unless its [`Pass`](super::Pass) makes it a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The most connections of clients, with those that have not greeted yet. A further connection replaces the
    /// connection whose last request is oldest. Each has one file descriptor and two threads.
    pub clients: usize,
    /// The most connections of peers, which only other peers displace.
    pub peers: usize,
    /// A client's request with more bytes of arguments is [refused](crate::CallError::Refused), and is not kept.
    pub request_bytes: usize,
    /// The bytes of all clients' requests that are not answered yet. Large requests may take half of them. A further
    /// request waits for up to a second, and is then [lost](crate::CallError::Lost).
    pub open_bytes: usize,
    /// The bytes of all replies that clients have not read yet. A further large reply ends its connection.
    pub unread_bytes: usize,
    /// A connection ends if its greeting takes longer. A client has four times as long to send a request that counts
    /// against `open_bytes`, and to go on reading.
    pub greeting_time: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            clients: 4096,
            peers: 64,
            request_bytes: BYTES_MAX,
            open_bytes: usize::MAX,
            unread_bytes: usize::MAX,
            greeting_time: Duration::from_secs(5),
        }
    }
}

/// A count of bytes that many connections add to.
#[derive(Default)]
pub(super) struct Budget(AtomicUsize);

/// Bytes that were taken from a budget. They return to the budget when the share is dropped.
pub(super) struct Share {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Budget {
    /// Takes bytes while fewer than `most` are taken. So a message that is larger than the budget passes alone.
    pub(super) fn take(self: &Arc<Self>, bytes: usize, most: usize) -> Option<Share> {
        let add = |taken: usize| (taken < most).then(|| taken + bytes);
        self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, add).ok()?;
        Some(Share { budget: Arc::clone(self), bytes })
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.0.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
