//! Lists, for each finding about Raft, the parts of the servers' state that its rule reads.

use grading::check::{Code, Finding};

use crate::facts::Run;

/// A piece of state or an event that a story explains. Unless stated otherwise, it belongs to the finding's server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    /// The message, timer or command that the server was handling.
    Input,
    /// The role of the server that sent the input.
    Sender,
    /// The message that the server was sending.
    Output,
    /// The events that the finding cites.
    Cited,
    /// The role and the term.
    Office,
    /// The latest change of the role or the term, and its input.
    OfficeChange,
    /// The votes that the server has given.
    Votes,
    /// The votes that the server has received.
    Election,
    /// The election of the other leader of the term.
    Rival,
    /// The entry at the finding's index.
    Entry,
    /// The peer's entry at that index, and its commit.
    PeerEntry,
    LastEntry,
    /// The replies that acknowledge the finding's index.
    Acknowledgments,
    /// The last reply to a request from one of the server's earlier terms.
    StaleReply,
    /// The message that has told the server of a higher term, or of its term's leader.
    HigherTerm,
    /// A reply with a term that the server had already reached. It is shown only if there are no views.
    LowerTerm,
    /// The leader that has created the entry at the finding's index.
    Author,
    /// The leader's match index for the peer.
    MatchIndex,
    /// The earlier value of a term or index that has decreased.
    Decrease,
    /// The commit index and the applied index.
    Indexes,
    /// The last messages that the service received from Raft.
    Deliveries,
    Snapshots,
    Configurations,
    /// The change that is not saved, and the writes and syncs that follow it.
    Save,
    /// The last write and the last sync.
    Disk,
    /// The last crash, and the state with which the server has restarted.
    Restart,
    /// How the last leader received, appended and committed its last command.
    LastCommand,
}

/// Returns true if the story of `finding` concerns the Raft state of one group.
pub(crate) fn is_about_raft(finding: &Finding) -> bool {
    !of_finding(finding).is_empty()
}

pub(super) fn of(run: &Run<'_>) -> &'static [Subject] {
    if run.group.is_raft { of_finding(run.finding) } else { &[] }
}

fn of_finding(finding: &Finding) -> &'static [Subject] {
    crate::codes_like(finding).map(of_code).find(|all| !all.is_empty()).unwrap_or_default()
}

#[rustfmt::skip] // The codes of one rule share a line.
fn of_code(code: Code) -> &'static [Subject] {
    use Code::*;
    use Subject::*;
    match code {
        // A server has answered a request wrongly.
        StaleAppendAccepted | StaleVoteGranted | StaleSnapshotInstalled => &[Sender, Input, Office, Cited],
        AcceptsInPastTerm => &[Sender, Input, Office, Cited, LowerTerm],
        AppendAcceptedInLowerTerm | ReplyTermStale => &[Sender, Input, OfficeChange],
        GapAccepted | AppendRefused | ConflictKept | EntriesNotAppended | CommandStoredDiffers => &[Sender, Input, Entry],
        CommitPastLog | FollowerCommitsFirst => &[Sender, Input, LastEntry],
        VoteForShorterLog | VoteRefused => &[Sender, Input, LastEntry],

        // A log has changed wrongly, or disagrees with another.
        EntriesRemoved | SuffixDropped | SuffixKept | LeaderRemovesEntries => &[Office, Entry, Input],
        EntryNotSent | EntryNotOfLeader => &[Office, Input],
        EntriesRenumbered => &[Snapshots],
        IndexReused | AppliedWithoutMajority | CommittedCommandLost => &[LastCommand],
        CommitAfterGap | CommitOfConflict | CommitOfOtherEntry | CommandCommittedDiffers => &[Entry, PeerEntry, Input],
        LeaderCommitsOtherEntry | LeaderLacksCommittedEntry | ElectableWithoutEntry => &[Entry, PeerEntry, Input],
        CommandsAppliedDiffer => &[Entry, PeerEntry],
        EntriesSentDiffer => &[Cited, Entry, Output],

        // A leader has miscounted votes or replicas.
        CommitOfOldTerm => &[Author, Office, Entry, Acknowledgments, Configurations],
        CommitByNextIndex | CommitWithoutMajority | CommitUnjustified => &[Office, Entry, Acknowledgments, Input, Configurations],
        CommitByStaleReplies => &[StaleReply, Office, Entry, Input],
        MatchIndexTooHigh | CommittedEntriesCounted | MatchIndexFalls | UnstoredSnapshotCounted => &[MatchIndex, Office],
        StaleMatchIndex => &[StaleReply, MatchIndex, Office],
        TooFewVotes => &[Election, Output, Configurations],
        MajorityNotUsed => &[Election, Configurations],
        StaleVotesCounted => &[StaleReply, Election, Output, Configurations],
        TwoLeaders => &[Election, Rival],

        // A server has the wrong role, term or vote.
        HigherTermIgnored | HigherTermNotAdopted | CandidateIgnoresLeader => &[Office, HigherTerm, Output],
        MessageOfPastTerm => &[Office, Cited, LowerTerm, Output],
        RoleKeptInNewTerm | TermsDisagree | OldLeaderRemains | LeaderWithoutQuorum => &[OfficeChange],
        CandidateWithoutOwnVote | CandidateInOldTerm | NeedlessStepDown => &[OfficeChange],
        VoteRequestOfFollower | VoteRequestWithoutCandidacy | LeaderMessageOfNonLeader => &[OfficeChange, Output],
        LastEntryOverstated | LastEntryUnderstated => &[Office, LastEntry, Output],
        EntryDiffersFromOwn | SnapshotSentWithOtherTerm => &[Office, Entry, Output],
        EntryOfLaterTerm => &[Output],
        SecondVote | SpareVoteChanged | VoteTakenBack | VoteLeftOver => &[Votes, LowerTerm, Input],
        TermFalls | CommitIndexFalls | AppliedIndexFalls | SnapshotIndexFalls | OldSnapshotInstalled => &[Decrease, Input],

        // A service has received the wrong message.
        AppliedPastCommit | AppliedWithOtherTerm => &[Entry, Indexes],
        ApplyOutOfOrder | SnapshotBehindService | SnapshotRepeated => &[Deliveries],
        SnapshotOnlyAcknowledged => &[Snapshots, Input, Output],
        SnapshotNotDelivered => &[Snapshots, Restart, Deliveries],
        SnapshotDiffers | SnapshotHasOtherTerm | SnapshotNotAskedFor | SnapshotIgnored => &[Snapshots],

        // Persistent state is missing or inconsistent.
        TermNotSaved | VoteNotSaved | EntryNotSaved | SnapshotNotSaved | OwnUnsavedEntryCounted | CommitNotDurable => {
            &[Save, Input]
        }
        TermForgotten | VoteForgotten | EntryForgotten | RestartWithOtherLog => &[Save, Restart],
        RestartVotesAgain | RestartVotesForShorterLog => &[Cited, Disk],
        DiskInconsistent => &[Entry, Disk, Cited],
        RestartFails | CandidacySavedLate => &[Disk, Cited],

        // A server has broken a rule of membership changes.
        WrongMajority | MemberNeglected | NonMemberCampaigns | NewcomerBehind | ChangeOutOfTurn => {
            &[Configurations, Office, Input]
        }
        RemovedLeaderLeavesEarly | RemovedLeaderStays | RemovedServerDisrupts => &[Configurations, OfficeChange],
        SnapshotHasOtherConfiguration => &[Configurations, Snapshots, Restart],
        _ => &[],
    }
}
