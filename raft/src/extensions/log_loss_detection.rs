//! Detects that a follower's disk has lost the end of its log, so that the leader sends those entries again.
//!
//! The paper's disks lose nothing, so its `matchIndex` never moves back. A leader that kept this rule would never go
//! back far enough for a follower with a damaged disk, and that follower would refuse every request of the term.

use labsim::note;

use crate::message::{AppendEntriesArgs, AppendEntriesReply};
use crate::replication::RequestInfo;
use crate::state::State;

/// How often in a row a follower must refuse entries that it had acknowledged before the leader assumes that it lost
/// them.
const REFUSALS_MAX: u32 = 5;

/// Detects a follower whose disk has lost log entries. It counts how often in a row the follower has refused an
/// AppendEntries at an index that it had already acknowledged.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct LossDetector {
    refusals: u32,
}

impl State {
    /// Resets a follower's match index if its AppendEntries replies show that it has lost entries that it had
    /// acknowledged. It runs before the leader handles the reply.
    pub(crate) fn detect_lost_entries(
        &mut self,
        sent: RequestInfo,
        asked: &AppendEntriesArgs,
        reply: &AppendEntriesReply,
    ) {
        // A request that left before the last reply came may have arrived before the entries did.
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
