//! Economy: an AppendEntries has at most `Settings::batch_entries` entries.
//!
//! Boundary: counts the entries of requests.

use super::watcher::Watcher;
use super::{Known, Said, Wire};
use crate::check::{Code, Finding};

/// The most entries in one AppendEntries.
#[derive(Debug)]
pub(super) struct BatchLimit(pub(super) usize);

impl Watcher for BatchLimit {
    fn hear(&mut self, _known: &Known, wire: &Wire<'_>) -> Result<(), Finding> {
        match wire.said {
            Said::AppendEntries(args) if wire.leaves && args.entries.len() > self.0 => {
                let finding = Finding::of(Code::BatchTooLong, wire.from, wire.at).peer(wire.to).term(args.term);
                Err(finding.actual(args.entries.len() as u64).expected(self.0 as u64).evidence([wire.at]))
            }
            _ => Ok(()),
        }
    }
}
