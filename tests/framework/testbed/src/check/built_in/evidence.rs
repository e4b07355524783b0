//! Specifies which findings depend on the view that a Raft server publishes, and what the interface requires of that
//! view.
//!
//! The tests observe messages, disks and applied commands directly. A view, in contrast, is the program's own
//! description of its state, and can be wrong even if the rest of the program is correct. Reports therefore point out
//! when a finding depends on a view, and such a finding never counts as harm.

use crate::check::{Code, Finding};

const ROLE: &str = "`role`, `term` and `voted_for` change together, in one critical section";
const LOG: &str = "its entries and `base` reflect every log change, one message at a time";
const COMMIT: &str = "`commit_index` and the entries are current at each unlock, and any digests match across servers";
const APPLIED: &str = "`commit_index` covers all delivered entries at each unlock, and `last_applied` starts at 0";
const PROGRESS: &str = "`progress` lists each peer's `next` and `matched`, or is empty";
const DISK: &str = "the term, vote and log are current at each unlock and complete after startup";
const TIMER: &str = "`role`, `term` and `election_deadline` are current at each unlock";

impl Code {
    /// Returns the interface's requirement for the view fields that this check reads, or `None` if the check does not
    /// use a view.
    pub(crate) fn demand_on_view(self) -> Option<&'static str> {
        use Code::*;
        Some(match self {
            StaleAppendAccepted
            | AppendAcceptedInLowerTerm
            | StaleVoteGranted
            | VoteRefused
            | StaleSnapshotInstalled
            | HigherTermIgnored
            | RoleKeptInNewTerm
            | CandidateWithoutOwnVote
            | VoteRequestOfFollower
            | VoteRequestWithoutCandidacy
            | CandidateInOldTerm
            | TooFewVotes
            | MajorityNotUsed
            | CandidateIgnoresLeader
            | LeaderMessageOfNonLeader
            | StaleVotesCounted
            | TwoLeaders
            | NeedlessStepDown
            | SecondVote
            | SpareVoteChanged
            | VoteTakenBack
            | VoteLeftOver
            | TermFalls
            | NonMemberCampaigns
            | RemovedLeaderLeavesEarly
            | RemovedLeaderStays => ROLE,

            GapAccepted
            | AppendRefused
            | ConflictKept
            | EntriesRemoved
            | EntriesNotAppended
            | EntryNotSent
            | EntriesRenumbered
            | VoteForShorterLog
            | SuffixDropped
            | SuffixKept
            | SnapshotOnlyAcknowledged
            | LastEntryOverstated
            | LastEntryUnderstated
            | EntryNotOfLeader
            | EntryDiffersFromOwn
            | LeaderRemovesEntries
            | LeaderLacksCommittedEntry
            | SnapshotIndexFalls
            | SnapshotSentWithOtherTerm
            | SnapshotHasOtherTerm
            | SnapshotIgnored
            | NeedlessSnapshot
            | WrongMajority
            | NewcomerBehind
            | ChangeOutOfTurn
            | SnapshotHasOtherConfiguration => LOG,

            CommitAfterGap
            | CommitOfConflict
            | CommitPastLog
            | CommitOfOtherEntry
            | FollowerCommitsFirst
            | CommitByNextIndex
            | CommitWithoutMajority
            | CommitOfOldTerm
            | CommitByStaleReplies
            | CommandStoredDiffers
            | CommandCommittedDiffers
            | ElectableWithoutEntry
            | LeaderCommitsOtherEntry
            | CommitIndexFalls
            | OwnUnsavedEntryCounted
            | CommitNotDurable => COMMIT,

            OldSnapshotInstalled | AppliedPastCommit | AppliedWithOtherTerm | AppliedIndexFalls | ApplyLate => APPLIED,

            MatchIndexTooHigh
            | UnstoredSnapshotCounted
            | CommittedEntriesCounted
            | StaleMatchIndex
            | MatchIndexFalls => PROGRESS,

            DiskInconsistent | TermNotSaved | VoteNotSaved | EntryNotSaved | SnapshotNotSaved | TermForgotten
            | VoteForgotten | EntryForgotten | RestartWithOtherLog => DISK,

            ElectionTooEarly | ElectionTooLate | NoElection | NoNewElection => TIMER,
            _ => return None,
        })
    }

    /// Returns true if the check assumes that the test's own faults, such as a partition, are the only ones. Adding
    /// faults to the test can turn such a finding into a false positive.
    #[doc(hidden)]
    pub fn relies_on_own_faults(self) -> bool {
        matches!(self, Self::MinorityAnswers | Self::AppliedWithoutMajority | Self::LeaderWithoutQuorum)
    }
}

impl Finding {
    /// If this finding depends on a view, returns the interface requirement that the view may have violated.
    pub fn demand_on_view(&self) -> Option<&'static str> {
        self.code.demand_on_view().filter(|_| self.rests_on_view)
    }

    /// If `is_so` is true, marks the finding as not depending on a view, because messages, disks or `status` prove it.
    #[doc(hidden)]
    pub fn seen_from_outside(self, is_so: bool) -> Self {
        Self { rests_on_view: self.rests_on_view && !is_so, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Harm;

    /// Catches a new check that reads a view but is missing from `demand_on_view`.
    #[test]
    fn only_the_known_violations_of_raft_need_no_view() {
        let needs_no_view = |finding: &Finding| Harm::is_needed_for(finding) && !finding.rests_on_view;
        let findings = Code::ALL.iter().copied().map(Finding::new).filter(needs_no_view);
        assert_eq!(
            Vec::from_iter(findings.map(|finding| finding.code.name())),
            [
                "leader-without-quorum",
                "applied-without-majority",
                "entries-sent-differ",
                "accepts-in-past-term",
                "restart-votes-again",
                "restart-votes-for-shorter-log",
                "commit-unjustified",
                "entry-of-later-term",
            ]
        );
    }

    #[test]
    fn no_finding_that_rests_on_a_view_is_harm() {
        for finding in Code::ALL.iter().copied().map(Finding::new).filter(|finding| finding.rests_on_view) {
            assert!(Harm::of(&finding).is_none() && finding.demand_on_view().is_some(), "{}", finding.code);
        }
        let of_messages = Finding::new(Code::TwoLeaders).seen_from_outside(true);
        assert_eq!((Harm::of(&of_messages), of_messages.demand_on_view()), (Some(Harm::TwoLeaders), None));
    }
}
