//! Lists the findings that are about one field of a server's view, and detects a change of that field.

use grading::check::{Code, Finding};
use raft_interface::View;
use serde::{Deserialize, Serialize};

/// What is missing if a restart lacks some state. The bug may be in saving the state or in loading it.
const UNSAVED: Option<&str> = Some("a restart would lose the change");

/// A field of a view, or one way in which a field can change.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ViewField {
    /// The current term.
    Term,
    /// The role.
    Role,
    /// The casting of a new vote. Clearing the old vote for a new term does not count.
    Vote,
    /// A change to a vote that was already cast.
    GivenVote,
    /// The removal of log entries.
    RemovedEntries,
    /// The addition of log entries.
    AddedEntries,
    /// The last entry of the snapshot.
    Snapshot,
    /// The commit index.
    CommitIndex,
    /// The index of the last applied entry.
    AppliedIndex,
    /// The match index for the peer with this number.
    MatchIndex(u32),
}

impl ViewField {
    /// Returns the field that `finding` is about, and what is missing if the field's new value is not wrong in itself.
    #[rustfmt::skip] // The codes of one rule share a line.
    pub fn of(finding: &Finding) -> Option<(Self, Option<&'static str>)> {
        use Code::*;
        Some(match finding.code {
            TermFalls => (Self::Term, None),
            VoteLeftOver => (Self::Term, Some("the vote remains")),
            RoleKeptInNewTerm => (Self::Term, Some("the role remains")),
            TooFewVotes | StaleVotesCounted | TwoLeaders => (Self::Role, None),
            NeedlessStepDown | CandidateInOldTerm | CandidateWithoutOwnVote => (Self::Role, None),
            VoteForShorterLog | StaleVoteGranted => (Self::Vote, None),
            SecondVote | SpareVoteChanged | VoteTakenBack => (Self::GivenVote, None),

            EntriesRemoved | SuffixDropped | LeaderRemovesEntries => (Self::RemovedEntries, None),
            GapAccepted | EntryNotSent | EntryNotOfLeader | CommandStoredDiffers => (Self::AddedEntries, None),
            EntriesRenumbered => (Self::AddedEntries, None),
            SnapshotIndexFalls | OldSnapshotInstalled | StaleSnapshotInstalled => (Self::Snapshot, None),

            CommitPastLog | FollowerCommitsFirst | CommitAfterGap | CommitOfConflict | CommitOfOtherEntry
            | CommandCommittedDiffers | LeaderCommitsOtherEntry | CommitIndexFalls
            | CommitOfOldTerm | CommitByNextIndex | CommitWithoutMajority | CommitByStaleReplies | CommitUnjustified
            | CommitNotDurable => (Self::CommitIndex, None),
            OwnUnsavedEntryCounted => (Self::CommitIndex, Some("the code that added the entry has not saved it")),
            AppliedIndexFalls | AppliedPastCommit => (Self::AppliedIndex, None),
            MatchIndexTooHigh | MatchIndexFalls | StaleMatchIndex
            | CommittedEntriesCounted | UnstoredSnapshotCounted => (Self::MatchIndex(finding.peer?), None),

            TermNotSaved => (Self::Term, UNSAVED),
            VoteNotSaved => (Self::Vote, UNSAVED),
            EntryNotSaved => (Self::AddedEntries, UNSAVED),
            SnapshotNotSaved => (Self::Snapshot, UNSAVED),
            _ => return None,
        })
    }

    /// Returns the kind of event that records a change to this field.
    pub fn event_kind(self) -> &'static str {
        match self {
            Self::Term => "term",
            Self::Role => "role",
            Self::Vote | Self::GivenVote => "vote",
            Self::RemovedEntries => "truncate",
            Self::AddedEntries => "append",
            Self::Snapshot => "snapshot",
            Self::CommitIndex => "commit",
            Self::AppliedIndex => "applied",
            Self::MatchIndex(_) => "progress",
        }
    }

    /// Returns a word that most programs have in their name for this field. Too many fields are named after the log.
    pub fn word(self) -> Option<&'static str> {
        match self {
            Self::RemovedEntries | Self::AddedEntries => None,
            Self::MatchIndex(_) => Some("match"),
            other => Some(other.event_kind()),
        }
    }

    /// Says that the field changes, for the label of a mark.
    pub fn change_in_words(self) -> &'static str {
        match self {
            Self::Term => "the term changes",
            Self::Role => "the role changes",
            Self::Vote | Self::GivenVote => "the vote changes",
            // A view cannot tell an added or removed entry from one whose index has changed.
            Self::RemovedEntries | Self::AddedEntries => "the log changes",
            Self::Snapshot => "the snapshot changes",
            Self::CommitIndex => "the commit index changes",
            Self::AppliedIndex => "the applied index changes",
            Self::MatchIndex(_) => "the match index changes",
        }
    }

    /// Returns true if the field has changed between two consecutive views.
    pub fn differs(self, before: &View, after: &View) -> bool {
        match self {
            Self::Term => before.term != after.term,
            Self::Role => before.role != after.role,
            Self::Vote => after.voted_for.is_some() && before.voted_for != after.voted_for,
            Self::GivenVote => before.voted_for.is_some() && before.voted_for != after.voted_for,
            Self::RemovedEntries => after.changed_from.max(after.base.index + 1) <= before.last.index,
            Self::AddedEntries => !after.changed.is_empty(),
            Self::Snapshot => before.base != after.base,
            Self::CommitIndex => before.commit_index != after.commit_index,
            Self::AppliedIndex => before.last_applied != after.last_applied,
            Self::MatchIndex(peer) => {
                // A view may include match indexes only for a leader. Their appearance after an election is not a
                // change.
                let matched = |view: &View| Some(view.progress.iter().find(|it| it.server.0 == peer)?.matched);
                matched(before).zip(matched(after)).is_some_and(|(before, after)| before != after)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_change_that_a_restart_loses_does_not_deny_a_save() {
        for code in [Code::TermNotSaved, Code::VoteNotSaved, Code::EntryNotSaved, Code::SnapshotNotSaved] {
            assert!(!ViewField::of(&Finding::new(code)).unwrap().1.unwrap().contains("save"), "{code}");
        }
    }
}
