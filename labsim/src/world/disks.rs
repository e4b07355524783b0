//! The disk of a node in a world: its files in memory, and what a crash would leave of them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::image::Image;
use crate::base::decision::{Drawn, Kind, Name};
use crate::base::event::Value;
use crate::base::ids::NodeId;
use crate::base::stream::between_once;

#[derive(Debug, Default)]
pub(crate) struct DiskEntry {
    /// The files as the running life sees them.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// The files as a crash would leave them.
    pub(crate) durable: Image,
    /// For each file written since the last sync: how many of its first bytes are still those of
    /// the durable one. A sync copies only the rest.
    pub(crate) kept: BTreeMap<String, usize>,
    pub(crate) written: u64,
    /// Counts the syncs that had something to do.
    pub(crate) version: u64,
    pub(crate) sync_delay: Range<Duration>,
    syncs: u64,
}

impl DiskEntry {
    /// Changes a file whose first `kept` bytes stay as they are. Returns its length
    /// before and after.
    pub(crate) fn write(&mut self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) -> (usize, usize) {
        let content = match self.files.get_mut(file) {
            Some(content) => content,
            None => self.files.entry(file.to_owned()).or_default(),
        };
        let before = content.len();
        let kept = kept.min(before);
        let known = self.kept.entry(file.to_owned()).or_insert(kept);
        *known = kept.min(*known);
        change(content);
        self.written += content.len().saturating_sub(kept) as u64;
        (before, content.len())
    }

    /// Returns the version of what is durable now.
    pub(crate) fn sync(&mut self) -> u64 {
        if self.kept.is_empty() {
            return self.version;
        }
        let durable = Arc::make_mut(&mut self.durable.files);
        for (name, kept) in std::mem::take(&mut self.kept) {
            let content = &self.files[&name];
            let durable = durable.entry(name).or_default();
            match Arc::get_mut(durable) {
                Some(durable) => {
                    durable.truncate(kept);
                    durable.extend_from_slice(&content[durable.len()..]);
                }
                None => *durable = Arc::new(content.clone()), // An image has the former bytes.
            }
        }
        self.version += 1;
        self.version
    }

    /// The files that were written since the last sync, as an event has them.
    pub(crate) fn unsynced(&self) -> Vec<Value> {
        self.kept.keys().map(|name| name.clone().into()).collect()
    }

    pub(crate) fn restore(&mut self, image: &Image) {
        self.durable = image.clone();
        self.files = image.files().map(|(name, bytes)| (name.to_owned(), bytes.to_vec())).collect();
        self.kept.clear();
        self.version += 1;
    }

    /// A crash: undoes all writes since the last sync.
    pub(crate) fn lose_unsynced(&mut self) {
        for name in std::mem::take(&mut self.kept).into_keys() {
            match self.durable.read(&name) {
                Some(durable) => self.files.insert(name, durable.to_vec()),
                None => self.files.remove(&name),
            };
        }
    }

    pub(crate) fn draw_sync_delay(&mut self, seed: u64, node: NodeId) -> Option<Drawn> {
        self.syncs += 1;
        if self.sync_delay.is_empty() {
            return None;
        }
        let delay = between_once(seed, "sync", u64::from(node.0), self.syncs, self.sync_delay.clone());
        Some(Drawn { name: Name(Kind::SlowSync, node.0.into(), self.syncs), delay, least: self.sync_delay.start })
    }
}
