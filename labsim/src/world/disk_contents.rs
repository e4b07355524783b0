//! Simulates a node's disk by keeping its files in memory and tracking which contents would survive a crash.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::disk_image::Image;
use crate::base::decision::{Drawn, Kind, Name};
use crate::base::event::Value;
use crate::base::ids::NodeId;
use crate::base::random_stream::{between_once, is_no_delay};
use crate::base::shared_sort;

#[derive(Debug, Default)]
pub(crate) struct DiskEntry {
    /// The files as the running node reads them, including writes that are not synced yet.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// The files as a crash would leave them.
    pub(crate) durable: Image,
    /// For each file, the length of the prefix that is unchanged since the last sync, or `None` if the file has not
    /// been written since then. A sync only has to copy the bytes after this prefix.
    kept: BTreeMap<String, Option<usize>>,
    pub(crate) written: u64,
    /// For each file, how many of the `written` bytes were spent replacing it with identical contents.
    pub(crate) rewritten: BTreeMap<String, u64>,
    /// A counter that changes whenever the durable files may have changed: at each sync that has something to write,
    /// and each time the disk is restored from an image.
    pub(crate) version: u64,
    pub(crate) sync_delay: Range<Duration>,
    /// The source location of the last completed sync.
    pub(crate) last_sync: Option<&'static std::panic::Location<'static>>,
    syncs: u64,
}

/// Calls `change` on the map's value for `name`, inserting a default if needed. Only an insert allocates the key.
fn update<V: Default, R>(files: &mut BTreeMap<String, V>, name: &str, change: impl FnOnce(&mut V) -> R) -> R {
    match files.get_mut(name) {
        Some(value) => change(value),
        None => change(files.entry(name.to_owned()).or_default()),
    }
}

impl DiskEntry {
    /// Edits the content of `file` with the closure `change`, and returns the file's old and new length. The caller
    /// promises that the first `kept` bytes stay the same, so the next sync need not copy them. If `kept` is 0,
    /// `change` receives an empty vector.
    pub(crate) fn write(&mut self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) -> (usize, usize) {
        let (before, after, is_rewrite) = update(&mut self.files, file, |content| {
            let before = content.len();
            // A full replacement does not need the old contents, so move them out to compare them with the new ones.
            let replaced = (kept == 0).then(|| std::mem::take(content));
            change(content);
            (before, content.len(), replaced.as_ref() == Some(content))
        });
        if is_rewrite {
            update(&mut self.rewritten, file, |bytes| *bytes += after as u64);
        }
        let kept = kept.min(before);
        update(&mut self.kept, file, |known| *known = Some(kept.min(known.unwrap_or(kept))));
        self.written += after.saturating_sub(kept) as u64;
        (before, after)
    }

    /// Makes all previous writes durable. Returns the disk's version, which is incremented if there was anything to
    /// write.
    pub(crate) fn sync(&mut self) -> u64 {
        if self.kept.values().all(Option::is_none) {
            return self.version;
        }
        let durable = Arc::make_mut(&mut self.durable.files);
        for (name, kept) in &mut self.kept {
            let Some(kept) = kept.take() else { continue };
            let content = &self.files[name];
            update(durable, name, |durable| match Arc::get_mut(durable) {
                Some(durable) => {
                    durable.truncate(kept);
                    durable.extend_from_slice(&content[durable.len()..]);
                }
                None => *durable = Arc::new(content.clone()), // An image still shares the old contents.
            });
        }
        self.version += 1;
        self.version
    }

    /// Returns the names of the files that were written since the last sync, as `Value`s for an event in the run's
    /// record.
    pub(crate) fn unsynced(&self) -> Vec<Value> {
        self.kept.iter().filter(|(_, kept)| kept.is_some()).map(|(name, _)| name.clone().into()).collect()
    }

    pub(crate) fn restore(&mut self, image: &Image) {
        self.durable = image.clone();
        self.files = shared_sort::collect(image.files().map(|(name, bytes)| (name.to_owned(), bytes.to_vec())));
        self.kept.clear();
        self.version += 1;
    }

    /// Undoes all writes since the last sync, as a crash does.
    pub(crate) fn lose_unsynced(&mut self) {
        for (name, _) in std::mem::take(&mut self.kept).into_iter().filter(|(_, kept)| kept.is_some()) {
            match self.durable.read(&name) {
                Some(durable) => self.files.insert(name, durable.to_vec()),
                None => self.files.remove(&name),
            };
        }
    }

    pub(crate) fn draw_sync_delay(&mut self, seed: u64, node: NodeId) -> Option<Drawn> {
        self.syncs += 1;
        if is_no_delay(&self.sync_delay) {
            return None;
        }
        let delay = between_once(seed, "sync", u64::from(node.0), self.syncs, self.sync_delay.clone());
        Some(Drawn { name: Name(Kind::SlowSync, node.0.into(), self.syncs), delay, least: self.sync_delay.start })
    }
}
