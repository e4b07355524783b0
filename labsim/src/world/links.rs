//! The table of links.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::ids::NodeId;
use crate::base::link::{Fate, Link};
use crate::base::stream::Stream;

/// The links of a world. Only those that were ever changed have an entry.
#[derive(Debug, Default)]
pub(crate) struct LinkTable {
    /// False while no link was ever changed: then the entries need not be read.
    touched: AtomicBool,
    entries: Mutex<BTreeMap<(NodeId, NodeId), LinkEntry>>,
    /// What held messages wait on. It is made of locks, which this layer does not know.
    pub(crate) gate: OnceLock<Box<dyn Any + Send + Sync>>,
}

#[derive(Debug, Default)]
struct LinkEntry {
    link: Link,
    /// Messages sent since the link was first changed. The n-th one has the n-th
    /// stream.
    sent: u64,
}

impl LinkTable {
    /// Calls `f` with the link; with a perfect one if it was never changed.
    pub(crate) fn with_link<R>(&self, from: NodeId, to: NodeId, f: impl FnOnce(&Link) -> R) -> R {
        static PERFECT: Link = Link::PERFECT;
        if !self.touched.load(Ordering::Relaxed) {
            return f(&PERFECT);
        }
        f(self.entries.lock().get(&(from, to)).map_or(&PERFECT, |entry| &entry.link))
    }

    pub(crate) fn send(&self, seed: u64, from: NodeId, to: NodeId) -> Fate {
        if from == to || !self.touched.load(Ordering::Relaxed) {
            return Fate::AT_ONCE;
        }
        let mut entries = self.entries.lock();
        let Some(entry) = entries.get_mut(&(from, to)) else { return Fate::AT_ONCE };
        // Every message has a number, whatever becomes of it: removing a cut from a run does not
        // change the fates of later messages.
        entry.sent += 1;
        let owner = (u64::from(from.0) << 32) | u64::from(to.0);
        entry.link.fate(|| Stream::new(seed, "link", owner, entry.sent))
    }

    /// The number of the last message of a link, and the least time that it could take.
    pub(crate) fn last_sent(&self, from: NodeId, to: NodeId) -> (u64, Duration) {
        self.entries.lock().get(&(from, to)).map(|entry| (entry.sent, entry.link.delay.start)).unwrap_or_default()
    }

    /// Returns the former link.
    pub(crate) fn replace(&self, from: NodeId, to: NodeId, link: Link) -> Link {
        self.touched.store(true, Ordering::Relaxed);
        std::mem::replace(&mut self.entries.lock().entry((from, to)).or_default().link, link)
    }
}
