//! The limits on the connections and the memory that clients may take from a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::frame::BYTES_MAX;

/// The largest size of a message that counts as small. Large messages cannot use up the memory for small ones.
pub(super) const SMALL_BYTES: usize = 16 << 10;

/// A server's limits on connections and memory. A caller counts as a client unless its [`Pass`](super::Pass) makes it a
/// peer, which is another server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The maximum number of client connections, including those still in their handshake. A further connection
    /// replaces the one whose last request is oldest. Each connection takes one file descriptor and two threads.
    pub clients: usize,
    /// The maximum number of connections from peers (other servers). Only another peer can displace one.
    pub peers: usize,
    /// The maximum size of the arguments of a client's request. A larger request is
    /// [refused](crate::CallError::Refused) and discarded.
    pub request_bytes: usize,
    /// The maximum total size of all clients' unanswered requests. Large requests may fill only half of this limit. A
    /// request that does not fit waits for up to a second, and is then [lost](crate::CallError::Lost).
    pub open_bytes: usize,
    /// The maximum total size of the replies that clients have not read yet. A large reply that does not fit closes its
    /// connection.
    pub unread_bytes: usize,
    /// The time limit for a connection's handshake. If memory is limited (`open_bytes`, `unread_bytes`), a client also
    /// has four times this long to finish sending a large request, and to resume reading its replies.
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

/// A memory budget that many connections share. It counts the bytes that are in use.
#[derive(Default)]
pub(super) struct Budget(AtomicUsize);

/// A reservation of bytes in a server's memory budget. Dropping it frees the bytes.
pub(super) struct Share {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Budget {
    /// Reserves `bytes` of the budget. Returns None if the limit of `most` bytes is already reached. The last
    /// reservation may overshoot, so even a message larger than the budget can pass.
    #[allow(deprecated, reason = "Rust 1.89 lacks `try_update`, the new name of `fetch_update`")]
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
