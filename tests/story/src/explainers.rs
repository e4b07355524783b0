//! Maps each finding code to the functions that explain such a failure from the recorded events.
//!
//! Each function knows one course of events, and returns None unless the record shows it.

use super::{
    FailedRun, Story, applied, causes, client_calls, ignored_terms, indexes, log_failures, members,
    persistence_failures, roles, snapshots, stale_replies, threads, timed_out_waits, timers, traffic, votes,
    watched_values, wrong_commits, wrong_replies,
};
use grading::check::Code;

type Explainer = fn(&FailedRun<'_>) -> Option<Story>;

/// Builds the story of a failure. It tries the explainer functions for the finding's code in order, and takes the first
/// that recognizes the recorded events. If none does, it traces the failure back from cause to cause.
pub(super) fn explain(failed: &FailedRun<'_>) -> Story {
    let finding = failed.finding;
    // A test's own verdict, and a finding from an older file, have a rule and no code that tells more.
    let is_vague = matches!(finding.code, Code::TestFindsViolation | Code::TestFails | Code::ExpectationMissed);
    let of_its_rule = Code::ALL.iter().filter(|code| is_vague && code.rule().is_some() && code.rule() == finding.rule);
    let mut all =
        of_its_rule.filter(|_| failed.group.is_raft).chain([&finding.code]).flat_map(|code| explainers(*code));
    all.find_map(|explainer| explainer(failed)).unwrap_or_else(|| causes::along_causes(failed))
}

fn explainers(code: Code) -> &'static [Explainer] {
    use Code::*;
    match code {
        StaleAppendAccepted
        | GapAccepted
        | AppendRefused
        | ConflictKept
        | EntriesNotAppended
        | CommitPastLog
        | FollowerCommitsFirst
        | StaleVoteGranted
        | VoteForShorterLog
        | VoteRefused
        | StaleSnapshotInstalled
        | AppendAcceptedInLowerTerm
        | ReplyTermStale
        | AcceptsInPastTerm
        | CommandStoredDiffers => &[wrong_replies::answered],
        CommitAfterGap | CommitOfConflict | CommitOfOtherEntry | CommandCommittedDiffers | LeaderCommitsOtherEntry => {
            &[log_failures::differ, wrong_replies::answered]
        }
        EntriesRemoved | EntryNotSent | SuffixDropped | SuffixKept | LeaderRemovesEntries => &[log_failures::changed],
        EntryNotOfLeader | IndexReused => &[log_failures::changed, log_failures::offered],
        EntriesSentDiffer => &[log_failures::sent_twice],
        LeaderLacksCommittedEntry | ElectableWithoutEntry | CommittedCommandLost => &[log_failures::incomplete],
        OldSnapshotInstalled | TermFalls | CommitIndexFalls | AppliedIndexFalls | SnapshotIndexFalls => {
            &[indexes::gone_back, wrong_replies::answered]
        }
        MatchIndexTooHigh | MatchIndexFalls | UnstoredSnapshotCounted => &[indexes::match_index],
        StaleMatchIndex => &[stale_replies::stale, indexes::match_index],
        AppliedPastCommit | AppliedWithOtherTerm => &[applied::not_as_committed],
        ApplyOutOfOrder | SnapshotBehindService | CommandsAppliedDiffer => &[applied::received],
        HigherTermIgnored | HigherTermNotAdopted | CandidateIgnoresLeader => &[ignored_terms::ignored, roles::changed],
        RoleKeptInNewTerm | TwoLeaders => &[roles::kept, votes::two_leaders, roles::changed],
        TermsDisagree
        | OldLeaderRemains
        | LeaderWithoutQuorum
        | CandidateWithoutOwnVote
        | CandidateInOldTerm
        | NeedlessStepDown => &[roles::changed],
        ElectionTooEarly | ElectionTooLate | NoElection | NoNewElection => &[timers::restarts],
        VoteRequestOfFollower
        | VoteRequestWithoutCandidacy
        | LastEntryOverstated
        | LastEntryUnderstated
        | LeaderMessageOfNonLeader
        | EntryDiffersFromOwn
        | MessageOfPastTerm
        | SnapshotSentWithOtherTerm => &[roles::wrong_request, roles::changed],
        TooFewVotes | MajorityNotUsed => &[roles::kept, members::counted, votes::miscounted],
        StaleVotesCounted => &[stale_replies::stale, members::counted, votes::miscounted],
        SecondVote => &[votes::second_vote, persistence_failures::forgotten],
        VoteTakenBack | VoteLeftOver => &[persistence_failures::forgotten, votes::vote_changed],
        FirstHeartbeatLate | HeartbeatLate => &[traffic::silent],
        LostRequestNotResent | CommandSentLate | RetryLate => &[traffic::exchange],
        BatchTooLong => &[traffic::long_batch],
        CommitOfOldTerm => &[members::counted, wrong_commits::committed_too_early, wrong_commits::committed],
        CommitByNextIndex | CommitWithoutMajority => &[members::counted, wrong_commits::committed],
        CommitByStaleReplies => &[stale_replies::stale, wrong_commits::committed],
        AppliedWithoutMajority => &[log_failures::offered],
        DiskInconsistent | RestartFails => &[persistence_failures::synced_wrongly],
        TermForgotten | VoteForgotten | EntryForgotten => &[persistence_failures::forgotten],
        TermNotSaved | VoteNotSaved | EntryNotSaved | SnapshotNotSaved | OwnUnsavedEntryCounted | CommitNotDurable => {
            &[persistence_failures::unsaved]
        }
        SnapshotNotDelivered => &[snapshots::not_delivered],
        SnapshotDiffers | SnapshotHasOtherTerm | SnapshotNotAskedFor => &[snapshots::history],
        WaitUnderLock | MissedNotification | BusyLoop | OutsideWorld | CallFromOtherNode => &[threads::running],
        Deadlock | ThreadStuck => &[threads::lock_cycle, threads::waiting, threads::running],
        ApplyLate => &[threads::not_applied],
        ThreadLeftAfterKill => &[threads::left_after_kill],
        NoLeader | RemovedServerDisrupts => &[timed_out_waits::elections, members::acted],
        NoProgress | ClerkGivesUp => {
            &[timed_out_waits::blocked_thread, client_calls::calls, traffic::exchange, timed_out_waits::elections]
        }
        LimitExceeded | SoftLimitExceeded => &[traffic::too_much, snapshots::longest_log],
        NoSnapshotMade => &[snapshots::longest_log],
        SnapshotNotInstalled => &[snapshots::history, snapshots::longest_log],
        Thrift => &[traffic::too_much, timed_out_waits::wasted],
        TooSlow => &[client_calls::slowest, log_failures::offered],
        MessageStorm | MachineLimit => &[traffic::too_much, traffic::storm],
        NotLinearizable | MinorityAnswers | ExecutedTwice => &[client_calls::calls],
        WrongMajority
        | MemberNeglected
        | NonMemberCampaigns
        | NewcomerBehind
        | ChangeOutOfTurn
        | RemovedLeaderLeavesEarly
        | RemovedLeaderStays
        | SnapshotHasOtherConfiguration => &[members::acted],
        Panic | PanicBelowSnapshot => &[watched_values::changes, indexes::impossible],
        TimeLimit => &[watched_values::changes],
        TestFails | TestFindsViolation | ExpectationMissed => {
            &[watched_values::changes, indexes::impossible, client_calls::calls, traffic::too_much]
        }
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_of_a_rule_has_steps_of_its_own() {
        let without: Vec<_> =
            Code::ALL.iter().filter(|code| code.rule().is_some() && explainers(**code).is_empty()).collect();
        assert!(without.is_empty(), "add these to `explainers`: {without:?}");
    }
}
