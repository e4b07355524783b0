//! Tracks a server's open connections, and picks the one to close when the server is full.
//!
//! If a full server rejected new connections, idle clients could lock everyone else out. Instead, the server closes the
//! connection that has been idle the longest. That client reconnects on its next call.

use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

#[derive(Default)]
pub(super) struct Connections {
    entries: Mutex<Vec<Entry>>,
    /// A counter that advances with each new connection. Each request stamps its connection with the current value,
    /// which is precise enough to find the connection that has been idle longest.
    clock: AtomicU64,
}

struct Entry {
    /// The socket. Its file descriptor is released once the connection's threads have dropped it.
    stream: Weak<TcpStream>,
    last_used: Arc<AtomicU64>,
    kind: ConnectionKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionKind {
    /// A client's connection, or a connection that has not finished its handshake yet.
    Client,
    Peer,
    /// A closed connection whose threads have not exited yet.
    Closed,
}

/// The logical time of the last request on a connection. A ping does not count.
pub(super) struct LastUse(Arc<AtomicU64>);

impl Connections {
    pub(super) fn add(&self, stream: &Arc<TcpStream>) -> LastUse {
        // Advance the clock past this connection's timestamp, so that any later request counts as more recent.
        let last_used = Arc::new(AtomicU64::new(self.clock.fetch_add(2, Ordering::Relaxed) + 1));
        let entry =
            Entry { stream: Arc::downgrade(stream), last_used: Arc::clone(&last_used), kind: ConnectionKind::Client };
        self.entries.lock().push(entry);
        LastUse(last_used)
    }

    pub(super) fn touch(&self, last_use: &LastUse) {
        last_use.0.store(self.clock.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    pub(super) fn mark_as_peer(&self, last_use: &LastUse) {
        let is_target =
            |entry: &&mut Entry| entry.kind == ConnectionKind::Client && Arc::ptr_eq(&entry.last_used, &last_use.0);
        self.entries.lock().iter_mut().filter(is_target).for_each(|entry| entry.kind = ConnectionKind::Peer);
    }

    pub(super) fn count(&self, kind: ConnectionKind) -> usize {
        let mut entries = self.entries.lock();
        entries.retain(|entry| entry.stream.strong_count() > 0);
        entries.iter().filter(|entry| entry.kind == kind).count()
    }

    pub(super) fn close_longest_idle(&self, kind: ConnectionKind) {
        let mut entries = self.entries.lock();
        let open = entries.iter_mut().filter(|entry| entry.kind == kind && entry.stream.strong_count() > 0);
        if let Some(entry) = open.min_by_key(|entry| entry.last_used.load(Ordering::Relaxed)) {
            entry.close();
        }
    }

    pub(super) fn close_all(&self) {
        self.entries.lock().iter_mut().for_each(Entry::close);
    }
}

impl Entry {
    fn close(&mut self) {
        self.kind = ConnectionKind::Closed;
        // The socket may already be closed.
        let _ = self.stream.upgrade().map(|stream| stream.shutdown(Shutdown::Both));
    }
}
