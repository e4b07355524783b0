//! Reads what has been graded in an output folder, including the grades that later ones have superseded.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::grade::Assignment;
use crate::journal::{self, Entry, Limits};
use crate::status::Status;
use crate::submission::{Identity, Origin};

/// The records from all journals in a folder.
#[derive(Default)]
pub(super) struct History {
    records: Vec<Record>,
    /// The positions in `records` for each of the [marks](Identity::marks) of their authors.
    by_mark: BTreeMap<(&'static str, String), Vec<usize>>,
    /// The keys that the latest command of any shard was given, whether or not they have been graded yet.
    class: BTreeSet<String>,
    /// True if some student's report shows secret seeds.
    pub(super) has_revealed_seeds: bool,
}

/// The facts about one grade that matter for regrading.
pub(super) struct Record {
    identity: Identity,
    /// The digest of the graded sources.
    pub(super) sources: String,
    /// `None` if the grade comes from a release that did not record it.
    origin: Option<Origin>,
    limits: Limits,
    was_read: bool,
    has_full_points: bool,
    pub(super) is_final: bool,
    /// True if this is the student's latest grade in its journal.
    pub(super) is_current: bool,
    /// True if the student still belonged to this journal's shard when that shard was last graded.
    pub(super) is_in_own_shard: bool,
}

impl History {
    pub(super) fn read(out: &Path) -> Result<Self, String> {
        let mut all = Self::default();
        for (_, path) in if out.is_dir() { journal::find(out)? } else { Vec::new() } {
            let journal::Contents { header: Some(header), history, .. } = journal::read(&path)? else { continue };
            let own_keys = BTreeSet::from_iter(header.own_keys());
            let mut seen = BTreeSet::new();
            for entry in history.iter().rev() {
                let marks = entry.grade.submission.marks();
                let is_in_own_shard = own_keys.contains(&entry.grade.submission.key);
                for (kind, mark) in &marks {
                    all.by_mark.entry((kind, mark.to_string())).or_default().push(all.records.len());
                }
                all.records.push(Record::new(entry, &header.assignment, marks.is_disjoint(&seen), is_in_own_shard));
                seen.extend(marks);
                let has_run = !entry.grade.status.is_unread() && entry.grade.status != Status::MachineFault;
                all.has_revealed_seeds |= has_run && header.assignment.first_seed != 0;
            }
            all.class.extend(header.class);
        }
        Ok(all)
    }

    /// Returns a student's records. The key is not enough to find them, since Gradescope numbers each submission.
    pub(super) fn of(&self, identity: &Identity) -> Vec<&Record> {
        let marks = identity.marks().into_iter();
        let positions = marks.filter_map(|(kind, mark)| self.by_mark.get(&(kind, mark.to_owned()))).flatten();
        BTreeSet::from_iter(positions).into_iter().map(|&position| &self.records[position]).collect()
    }

    /// Returns true if an earlier command was given this submission. It may have been interrupted, or another shard's.
    pub(super) fn expects(&self, identity: &Identity) -> bool {
        self.class.contains(&identity.key)
    }
}

impl Record {
    fn new(entry: &Entry, assignment: &Assignment, is_current: bool, is_in_own_shard: bool) -> Self {
        Self {
            identity: entry.grade.submission.clone(),
            sources: entry.sources_digest().to_owned(),
            origin: entry.origin.clone(),
            limits: entry.limits,
            was_read: !entry.grade.status.is_unread(),
            has_full_points: assignment.is_full(&entry.grade),
            is_final: !entry.grade.is_open(),
            is_current,
            is_in_own_shard,
        }
    }

    /// Returns true if the sources with this digest were graded, or found to be unreadable.
    pub(super) fn has_graded(&self, digest: &str) -> bool {
        self.sources == digest
            || self.origin.as_ref().is_some_and(|origin| !origin.is_repaired && origin.upload == digest)
    }

    /// Returns true if a repair was graded in place of the upload with this digest.
    pub(super) fn has_repaired(&self, digest: &str) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.is_repaired && origin.upload == digest)
    }

    /// Returns whether the student's upload at the time was `upload`, or `None` if that is unknown. The digests are
    /// those of the upload and of its repair.
    pub(super) fn is_for(&self, upload: &Identity, upload_digest: &str, repair_digest: &str) -> Option<bool> {
        match (&self.origin, self.identity.sequence().zip(upload.sequence())) {
            (Some(origin), _) => Some(origin.upload == upload_digest),
            _ if self.sources == upload_digest => Some(true),
            (None, Some((then, now))) => Some(then == now),
            (None, None) => (self.was_read && self.sources != repair_digest).then_some(false),
        }
    }

    pub(super) fn is_newer_than(&self, upload: &Identity) -> bool {
        self.identity.sequence().zip(upload.sequence()).is_some_and(|(then, now)| then > now)
    }

    /// Returns true if these limits would replace a final grade with one that may be lower.
    pub(super) fn could_fall_under(&self, limits: Limits) -> bool {
        let is_lower = limits.time_s < self.limits.time_s || limits.memory_mib < self.limits.memory_mib;
        is_lower && self.is_final && !self.has_full_points
    }
}
