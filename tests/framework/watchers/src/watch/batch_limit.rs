//! Checks that an AppendEntries request contains at most `Settings::batch_entries` entries (rule Economy).

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage};
use testbed::check::{Code, Finding};

/// A check that reports an AppendEntries with too many entries. Its field is the limit.
#[derive(Debug, Default)]
pub(super) struct BatchLimit(pub(super) usize);

impl Watcher for BatchLimit {
    #[inline]
    fn hear(&mut self, _model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        match event.payload {
            RaftMessage::AppendEntries(args) if event.leaves && args.entries.len() > self.0 => {
                let finding = Finding::of(Code::BatchTooLong, event.from, event.at).peer(event.to).term(args.term);
                Err(Box::new(finding.actual(args.entries.len() as u64).expected(self.0 as u64).evidence([event.at])))
            }
            _ => Ok(()),
        }
    }
}
