//! Maps each finding code to the functions that can explain that kind of failure from the recorded events.
//!
//! Each function recognizes one pattern of events, and returns `None` if the run does not match it.

use super::{
    FailedRun, Story, apply_failures, cited_calls, client_calls, custom_state_failures, election_timer_failures,
    fallback_explainer, ignored_terms, index_failures, log_failures, membership_failures, mistyped_calls,
    persistence_failures, role_failures, snapshot_failures, stale_replies, thread_failures, timed_out_waits,
    traffic_failures, voting_failures, wrong_commits, wrong_replies,
};
use super::{disputed_writes, stuck_clerks};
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
    all.find_map(|explainer| explainer(failed)).unwrap_or_else(|| fallback_explainer::along_causes(failed))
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
            &[index_failures::gone_back, wrong_replies::answered]
        }
        MatchIndexTooHigh | CommittedEntriesCounted | MatchIndexFalls | UnstoredSnapshotCounted => {
            &[index_failures::match_index]
        }
        StaleMatchIndex => &[stale_replies::stale, index_failures::match_index],
        AppliedPastCommit | AppliedWithOtherTerm => &[apply_failures::not_as_committed],
        ApplyOutOfOrder | SnapshotBehindService | SnapshotRepeated | CommandsAppliedDiffer => {
            &[apply_failures::received]
        }
        HigherTermIgnored | HigherTermNotAdopted | CandidateIgnoresLeader => {
            &[ignored_terms::ignored, role_failures::changed]
        }
        RoleKeptInNewTerm | TwoLeaders => &[role_failures::kept, voting_failures::two_leaders, role_failures::changed],
        TermsDisagree
        | OldLeaderRemains
        | LeaderWithoutQuorum
        | CandidateWithoutOwnVote
        | CandidateInOldTerm
        | NeedlessStepDown => &[role_failures::changed],
        ElectionTooEarly | ElectionTooLate | NoElection | NoNewElection => &[election_timer_failures::restarts],
        VoteRequestOfFollower
        | VoteRequestWithoutCandidacy
        | LastEntryOverstated
        | LastEntryUnderstated
        | LeaderMessageOfNonLeader
        | EntryDiffersFromOwn
        | MessageOfPastTerm
        | SnapshotSentWithOtherTerm => &[role_failures::wrong_request, role_failures::changed],
        TooFewVotes | MajorityNotUsed => {
            &[role_failures::kept, membership_failures::counted, voting_failures::miscounted]
        }
        StaleVotesCounted => &[stale_replies::stale, membership_failures::counted, voting_failures::miscounted],
        SecondVote => &[voting_failures::second_vote, persistence_failures::forgotten],
        SpareVoteChanged => &[voting_failures::second_vote, voting_failures::vote_changed],
        VoteTakenBack | VoteLeftOver => &[persistence_failures::forgotten, voting_failures::vote_changed],
        FirstHeartbeatLate | HeartbeatLate => &[traffic_failures::silent],
        LostRequestNotResent | CommandSentLate | RetryLate | SlowBacktracking => &[traffic_failures::exchange],
        BatchTooLong => &[traffic_failures::long_batch],
        CommitOfOldTerm => {
            &[membership_failures::counted, wrong_commits::committed_too_early, wrong_commits::committed]
        }
        CommitByNextIndex | CommitWithoutMajority => &[membership_failures::counted, wrong_commits::committed],
        CommitByStaleReplies => &[stale_replies::stale, wrong_commits::committed],
        CommitUnjustified => &[wrong_commits::last_deliveries],
        AppliedWithoutMajority => &[log_failures::offered],
        DiskInconsistent | RestartFails => &[persistence_failures::synced_wrongly],
        TermForgotten | VoteForgotten | EntryForgotten => &[persistence_failures::forgotten],
        RestartVotesAgain | RestartVotesForShorterLog => &[persistence_failures::broken_promise],
        RestartWithOtherLog => &[persistence_failures::mixed_log],
        TermNotSaved | VoteNotSaved | EntryNotSaved | SnapshotNotSaved | OwnUnsavedEntryCounted | CommitNotDurable => {
            &[persistence_failures::unsaved]
        }
        CandidacySavedLate => &[persistence_failures::saved_late],
        SnapshotNotDelivered => &[snapshot_failures::not_delivered],
        SnapshotDiffers | SnapshotHasOtherTerm | SnapshotNotAskedFor => &[snapshot_failures::history],
        WaitUnderLock | MissedNotification | BusyLoop | OutsideWorld | CallFromOtherNode => &[thread_failures::running],
        Deadlock | ThreadStuck => &[thread_failures::lock_cycle, thread_failures::waiting, thread_failures::running],
        ApplyLate => &[thread_failures::not_applied],
        ThreadLeftAfterKill => &[thread_failures::left_after_kill],
        TimeoutNotRedrawn => &[election_timer_failures::repeated_elections],
        NoLeader | MajorityWithoutLeader | RemovedServerDisrupts => {
            &[timed_out_waits::elections, membership_failures::acted]
        }
        NoProgress | ClerkGivesUp => &[
            timed_out_waits::blocked_thread,
            client_calls::calls,
            traffic_failures::exchange,
            timed_out_waits::elections,
        ],
        LimitExceeded | SoftLimitExceeded => &[traffic_failures::too_much, snapshot_failures::longest_log],
        SnapshotIgnored => &[snapshot_failures::history],
        NoSnapshotMade => &[snapshot_failures::longest_log],
        SnapshotNotInstalled => &[snapshot_failures::history, snapshot_failures::longest_log],
        Thrift => &[traffic_failures::too_much, timed_out_waits::wasted],
        TooSlow => &[client_calls::slowest, log_failures::offered],
        MessageStorm | MachineLimit => &[traffic_failures::too_much, traffic_failures::storm],
        ClerkStuck => &[stuck_clerks::tries],
        NotLinearizable => &[cited_calls::with_their_messages, disputed_writes::with_its_readers, client_calls::calls],
        MinorityAnswers | ExecutedTwice => &[cited_calls::with_their_messages, client_calls::calls],
        WrongMajority
        | MemberNeglected
        | NonMemberCampaigns
        | NewcomerBehind
        | ChangeOutOfTurn
        | RemovedLeaderLeavesEarly
        | RemovedLeaderStays
        | SnapshotHasOtherConfiguration => &[membership_failures::acted],
        Panic | PanicBelowSnapshot => {
            &[mistyped_calls::story, custom_state_failures::changes, index_failures::impossible]
        }
        TimeLimit => &[timed_out_waits::unfinished],
        TestFails | TestFindsViolation | ExpectationMissed => &[
            custom_state_failures::changes,
            index_failures::impossible,
            client_calls::calls,
            traffic_failures::too_much,
        ],
        // A lab without Raft cites calls, or has watched the values of a server. A story of narrated events comes first.
        _ if code == Registered || code.rule().is_some_and(|rule| !rule.is_of_raft()) => {
            &[cited_calls::with_their_messages, custom_state_failures::changes]
        }
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_of_a_rule_has_steps_of_its_own() {
        let needs_steps = |code: &&Code| code.rule().is_some();
        let without = Vec::from_iter(Code::ALL.iter().filter(needs_steps).filter(|code| explainers(**code).is_empty()));
        assert!(without.is_empty(), "add these to `explainers`: {without:?}");
    }
}
