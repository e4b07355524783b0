//! Stores the settings of the network links between nodes, and draws each message's loss or delay.

use std::any::Any;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::ids::NodeId;
use crate::base::link::{Fate, Link};
use crate::base::random_stream::Stream;

/// The network links between the nodes of a run. Only links whose settings were ever changed have an entry.
#[derive(Debug, Default)]
pub(crate) struct LinkTable {
    /// Whether any link has been changed. Until then, there is no need to lock or read `entries`.
    touched: AtomicBool,
    entries: Mutex<Entries>,
    /// The mutex and condition variable that delivery threads wait on while a link is held. They are stored as `Any`,
    /// because this module must not depend on labsim's lock types.
    pub(crate) gate: OnceLock<Box<dyn Any + Send + Sync>>,
}

#[derive(Debug, Default)]
struct LinkEntry {
    link: Link,
    /// How many messages were sent on the link since its settings were first changed. Each message's number seeds the
    /// random choice of its loss or delay.
    sent: u64,
}

/// The entries, indexed by sender and then sorted by receiver. Every message needs several lookups, and a short list per
/// sender is faster to search than one map of all pairs.
#[derive(Debug, Default)]
struct Entries(Vec<Vec<(NodeId, LinkEntry)>>);

impl Entries {
    fn find(&mut self, from: NodeId, to: NodeId) -> Option<&mut LinkEntry> {
        let entries = self.0.get_mut(from.0 as usize)?;
        let at = Self::position(entries, to).ok()?;
        Some(&mut entries[at].1)
    }

    fn find_or_add(&mut self, from: NodeId, to: NodeId) -> &mut LinkEntry {
        let sender = from.0 as usize;
        if sender >= self.0.len() {
            self.0.resize_with(sender + 1, Vec::new);
        }
        let entries = &mut self.0[sender];
        let at = Self::position(entries, to).unwrap_or_else(|at| {
            entries.insert(at, (to, LinkEntry::default()));
            at
        });
        &mut entries[at].1
    }

    fn position(entries: &[(NodeId, LinkEntry)], to: NodeId) -> Result<usize, usize> {
        entries.binary_search_by_key(&to, |(receiver, _)| *receiver)
    }
}

impl LinkTable {
    /// Calls `f` with the settings of the link from `from` to `to`, which default to `Link::PERFECT`.
    pub(crate) fn with_link<R>(&self, from: NodeId, to: NodeId, f: impl FnOnce(&Link) -> R) -> R {
        static PERFECT: Link = Link::PERFECT;
        if !self.touched.load(Ordering::Relaxed) {
            return f(&PERFECT);
        }
        f(self.entries.lock().find(from, to).map_or(&PERFECT, |entry| &entry.link))
    }

    pub(crate) fn send(&self, seed: u64, from: NodeId, to: NodeId) -> Fate {
        if from == to || !self.touched.load(Ordering::Relaxed) {
            return Fate::AT_ONCE;
        }
        let mut entries = self.entries.lock();
        let Some(entry) = entries.find(from, to) else { return Fate::AT_ONCE };
        // Count every message, even a dropped one, so that removing a cut from a run does not change the fates of later
        // messages.
        entry.sent += 1;
        let owner = (u64::from(from.0) << 32) | u64::from(to.0);
        entry.link.fate(|| Stream::new(seed, "link", owner, entry.sent))
    }

    /// Returns the sequence number of the latest message on the link from `from` to `to`, and that link's minimum
    /// delay. Both are zero for a link whose settings were never changed.
    pub(crate) fn last_sent(&self, from: NodeId, to: NodeId) -> (u64, Duration) {
        self.entries.lock().find(from, to).map(|entry| (entry.sent, entry.link.delay.start)).unwrap_or_default()
    }

    /// Sets the link from `from` to `to`, and returns its previous settings.
    pub(crate) fn replace(&self, from: NodeId, to: NodeId, link: Link) -> Link {
        self.touched.store(true, Ordering::Relaxed);
        std::mem::replace(&mut self.entries.lock().find_or_add(from, to).link, link)
    }
}
