//! Detects that a follower's disk has lost the end of its log, so that the leader sends those entries again.
//!
//! The paper assumes that disks never lose data, so `matchIndex` never decreases. Under that rule, a leader would never
//! back up far enough for a follower with a damaged disk, and the follower would reject every request for the rest of
//! the term.

use labsim::note;

use crate::message::{AppendEntriesArgs, AppendEntriesReply};
use crate::replication::RequestInfo;
use crate::state::State;

/// The number of consecutive rejections at an already acknowledged index after which the leader assumes that the
/// follower has lost entries.
const REFUSALS_MAX: u32 = 5;

/// Detects a follower whose disk has lost log entries. It counts how many times in a row the follower has rejected an
/// AppendEntries at an index that it had already acknowledged.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct LossDetector {
    refusals: u32,
}

impl State {
    /// Resets a follower's match index if its AppendEntries replies show that it has lost acknowledged entries. Called
    /// before the leader handles the reply.
    pub(crate) fn detect_lost_entries(
        &mut self,
        sent: RequestInfo,
        asked: &AppendEntriesArgs,
        reply: &AppendEntriesReply,
    ) {
        // Count only requests sent after the previous reply arrived. An older request may have reached the follower
        // before the acknowledged entries did, so its rejection proves nothing.
        let progress = self.progress_if_current(sent.to, sent.term);
        let Some(progress) = progress.filter(|progress| sent.at > progress.heard_at) else { return };
        let LossDetector { refusals } = &mut progress.loss_detector;
        *refusals = if !reply.success && asked.prev.index <= progress.matched { *refusals + 1 } else { 0 };
        if *refusals == REFUSALS_MAX {
            note!("log", "{} lost entry {} after storing it; check the disk", sent.to, progress.matched);
            progress.matched = 0;
        }
    }
}
