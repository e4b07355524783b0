//! Remembers what each thread has read in its latest turns, to find the values that have changed since.

use std::collections::BTreeMap;

use crate::ledger::{Ledger, Site};
use crate::protocol::{MissedChange, Point};

/// The most places that are remembered for one thread.
const READS_MAX: usize = 64;

/// The reads of each thread whose latest turn is kept, by the thread's serial number.
#[derive(Default)]
pub(crate) struct LastReads(BTreeMap<u32, Vec<(Point, Site)>>);

impl LastReads {
    pub(crate) fn add(&mut self, read: Point, site: &Site) {
        if site.is_local || site.text.whole().is_none() || read.turn.copy != 0 {
            return;
        }
        let reads = self.0.entry(read.turn.thread).or_default();
        reads.retain(|(_, other)| other.bytes != site.bytes);
        if reads.len() == READS_MAX {
            reads.remove(0);
        }
        reads.push((read, site.clone()));
    }

    pub(crate) fn forget(&mut self, thread: u32) {
        self.0.remove(&thread);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the values that another thread has changed since they were read.
    pub(crate) fn missed_changes(&self, ledger: &Ledger) -> Vec<MissedChange> {
        let change_of = |(read, site): &(Point, Site)| {
            let write = ledger.candidate(site, read.turn.thread, read.order).filter(|it| it.is_exact)?.write;
            let is_later = write.since.order > read.order && write.since.turn.thread != read.turn.thread;
            let is_missed = is_later && write.site.bytes == site.bytes && !write.site.text.equals(&site.text)?;
            is_missed.then_some(MissedChange { read: *read, write: write.since, text: write.site.text.shown()? })
        };
        self.0.values().flatten().filter_map(change_of).collect()
    }
}
