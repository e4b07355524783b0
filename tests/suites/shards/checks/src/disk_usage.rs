//! Checks that groups delete the shards that they give away, by comparing disk usage before and after the moves.
//!
//! Each implementation chooses its own encoding and per-clerk state, so the baseline is its own disk usage before the
//! moves. If values are stored in a recognizable form, growth alone does not fail the check: a group's disks must also
//! still contain values from a shard that the group no longer owns.

use std::collections::BTreeMap;

use grading::harness::RaftGroup;
use shard_config::{GroupId, shard_of};
use testbed::check::{Code, Finding};

use crate::cluster::SERVERS;
use crate::driver::Driver;
use crate::watch::remark;

/// How much disk usage may grow, in percent. A join that deletes nothing adds 50%. The handout documents this limit.
const GROWTH_PERCENT: usize = 30;
/// The length of the prefix that identifies a value on disk. The prefix includes the value's sequence number.
const MARK_BYTES: usize = 24;

/// The files that are measured.
#[derive(Clone, Copy)]
pub(crate) enum Files {
    /// The largest snapshot in each group.
    OneSnapshotOfEachGroup,
    /// All files of all servers.
    All,
}

/// The size of the disks before any shard has moved.
pub(crate) struct DiskUsage {
    files: Files,
    bytes: usize,
    /// The keys and their values at that time.
    values: BTreeMap<String, String>,
}

impl Files {
    fn bytes(self, store: &Driver) -> usize {
        let of_group = |group: &RaftGroup| match self {
            Self::OneSnapshotOfEachGroup => (0..SERVERS).map(|server| group.snapshot_bytes(server)).max().unwrap_or(0),
            Self::All => (0..SERVERS).map(|server| group.state_bytes(server) + group.snapshot_bytes(server)).sum(),
        };
        store.rafts().iter().map(of_group).sum()
    }

    /// Returns the contents of a group's files as one string that can be searched for values.
    fn contents(self, group: &RaftGroup) -> String {
        let mut contents = String::new();
        for disk in (0..SERVERS).map(|server| group.node(server).disk()) {
            for (name, _) in disk.files().iter().filter(|(name, _)| matches!(self, Self::All) || name == "snapshot") {
                contents += &String::from_utf8_lossy(&disk.read(name));
            }
        }
        contents
    }
}

impl DiskUsage {
    pub(crate) fn measure(store: &Driver, files: Files) -> Self {
        Self { files, bytes: files.bytes(store), values: store.values.clone() }
    }

    /// Fails the run if disk usage has grown because groups still store shards that have moved away.
    pub(crate) fn check_moved_shards_are_gone(&self, store: &Driver) {
        let (what, copies) = match self.files {
            Files::OneSnapshotOfEachGroup => ("the groups' snapshots", 1),
            Files::All => ("the files on all servers", SERVERS),
        };
        let bytes = self.files.bytes(store);
        let allowed = allowed_bytes(self.bytes, copies * self.values.values().map(String::len).sum::<usize>());
        if bytes <= allowed {
            return;
        }
        let config = store.query();
        let contents = Vec::from_iter(store.rafts().iter().map(|group| self.files.contents(group)));
        let is_readable = contents.iter().any(|text| store.values.values().any(|value| has_value(text, value)));
        let kept_by = |(group, text): (GroupId, &String)| {
            let foreign = self.values.iter().filter(|(key, _)| config.owners[shard_of(key)] != group);
            let kept = Vec::from_iter(foreign.filter(|(_, value)| has_value(text, value)).map(|(key, _)| key));
            let (count, key) = (kept.len(), kept.first()?);
            let (shard, owner) = (shard_of(key), config.owners[shard_of(key)]);
            Some(format!(
                "g{group} still stores the values of {count} keys that it no longer owns, such as {key} in shard \
                 {shard}, which moved to g{owner}"
            ))
        };
        let kept = Vec::from_iter((1..).zip(&contents).filter_map(kept_by));
        if is_readable && kept.is_empty() {
            return;
        }
        let text = format!("{what} grew from {} bytes to {bytes} during the moves; the limit is {allowed}", self.bytes);
        let moments = store.with_watcher(|watcher| watcher.moments_of_change(config.number));
        let moments = moments.into_iter().chain([remark(|| text.clone())]);
        let mut finding = Finding::quoting(Code::MovedShardKept, text).evidence(moments).by_omission();
        finding.notes = kept;
        store.end(finding);
    }
}

/// Returns the size limit for files that initially took `before` bytes. The initial snapshot may have been out of date,
/// so the baseline is at least the total size of the values.
fn allowed_bytes(before: usize, value_bytes: usize) -> usize {
    before.max(value_bytes) * (100 + GROWTH_PERCENT) / 100
}

fn has_value(contents: &str, value: &str) -> bool {
    contents.contains(&value[..value.len().min(MARK_BYTES)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_follows_the_size_before_the_moves() {
        let passes = |before, after| after <= allowed_bytes(before, 60_000);
        assert!(passes(60_700, 72_800), "each shard keeps a reply with a value");
        assert!(passes(240_000, 250_000), "the encoding is verbose");
        assert!(passes(0, 61_000), "there was no snapshot yet");
        assert!(!passes(60_700, 91_000) && !passes(240_000, 360_000), "half of the shards are in both groups");
    }
}
