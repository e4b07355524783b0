//! Limits on the connections and memory that clients can use on a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::frame::BYTES_MAX;

/// Messages up to this size count as small. Larger messages cannot use the memory reserved for small ones.
pub(super) const SMALL_BYTES: usize = 16 << 10;

/// A server's limits on connections and memory. A caller counts as a client unless its [`Pass`](super::Pass) marks it
/// as a peer (another server).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The maximum number of client connections, including those with a handshake in progress. At the limit, a new
    /// connection evicts the one whose last request is oldest. Each uses one file descriptor and two threads.
    pub clients: usize,
    /// The maximum number of connections from peers (other servers). A peer can be evicted only by another peer.
    pub peers: usize,
    /// The maximum size of the arguments of a client's request. A larger request is
    /// [refused](crate::CallError::Refused) and discarded.
    pub request_bytes: usize,
    /// Once all clients' unanswered requests reach this total size, a new request waits for up to a second, and is then
    /// [lost](crate::CallError::Lost). For large requests, the threshold is half of this size. The total can exceed the
    /// threshold by one request, so also set `request_bytes`.
    pub open_bytes: usize,
    /// Once the replies that clients have not read reach this total size, another large reply closes its client's
    /// connection. The total can exceed this size by one reply.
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
pub(super) struct Reservation {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Budget {
    /// Reserves `bytes` from the budget, or returns `None` if usage has already reached `limit`. The last reservation
    /// may exceed the limit, so even a message larger than the whole budget can get through.
    pub(super) fn reserve(self: &Arc<Self>, bytes: usize, limit: usize) -> Option<Reservation> {
        let add = |used: usize| (used < limit).then(|| used + bytes);
        self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, add).ok()?;
        Some(Reservation { budget: Arc::clone(self), bytes })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.0.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
