//! Selects the warnings in a run that may explain its later failure.
//!
//! Most warnings reflect behavior that the program shows in every run, so their presence alone is not evidence. A
//! warning is suggested as a cause only if it involves the same server or call as the failure, and if that kind of
//! warning can lead to that kind of failure.

use std::time::Duration;

use grading::check::{Class, Code, Finding, Kind, Rule};
use labsim::shared_sort;
use plumbing::place::Place;

use crate::run::Run;
use crate::units::seconds;

const WARNINGS_SHOWN: usize = 3;
/// The maximum time between an event and the check that it causes to fail.
const CHECK_DELAY_MAX: Duration = Duration::from_millis(100);

/// The warnings whose behavior is enough to make a test's expectation fail, each with the part and task that should
/// eliminate it. In a step for an earlier task, the warning only shows that the student has not reached that task.
const DISRUPTIONS: [(Code, (&str, u32)); 18] = [
    (Code::ElectionTooEarly, ("2a", 2)),
    (Code::NoElection, ("2a", 2)),
    (Code::NoNewElection, ("2a", 2)),
    (Code::TimeoutNotRedrawn, ("2a", 2)),
    (Code::VoteRequestOfFollower, ("2a", 2)),
    (Code::VoteRefused, ("2a", 3)),
    (Code::VoteLeftOver, ("2a", 3)),
    (Code::ReplyTermStale, ("2a", 3)),
    (Code::RoleKeptInNewTerm, ("2a", 3)),
    (Code::MajorityNotUsed, ("2a", 4)),
    (Code::AppendRefused, ("2a", 5)),
    (Code::CandidateIgnoresLeader, ("2a", 5)),
    (Code::NeedlessStepDown, ("2a", 5)),
    (Code::HigherTermIgnored, ("2a", 6)),
    (Code::LostRequestNotResent, ("2b", 5)),
    (Code::MatchIndexFalls, ("2b", 5)),
    (Code::CommittedEntriesCounted, ("2b", 5)),
    (Code::UnstoredSnapshotCounted, ("2d", 3)),
];

/// Returns the warning that explains why a test's expectation was missed, if there is one. A report begins with it.
pub(crate) fn explanation(run: &Run) -> Option<&Finding> {
    let failure = run.finding().filter(|failure| failure.class() != Class::Safety && failure.code != Code::Panic)?;
    let is_step = run.job.case.test.handout_step().is_some();
    let blocking = run.warnings.iter().find(|warning| is_step && blocks_test(run, warning));
    let disruption = run.warnings.iter().find(|warning| disrupts(run, failure, warning));
    // A run records a wait under a lock only the first time, so the same line may also have caused a later delay.
    let delay = disruption.filter(|disruption| may_follow_wait(disruption));
    let explains = |wait: &&Finding| may_cause(run, wait) || delay.is_some_and(|delay| wait.at <= delay.at);
    let wait = run.warnings.iter().filter(|warning| warning.code == Code::WaitUnderLock).find(explains);
    wait.or(blocking).or(disruption)
}

/// Returns true if a disruption may mean only that a thread could not get the lock in time.
fn may_follow_wait(disruption: &Finding) -> bool {
    use Code::*;
    matches!(disruption.code, ElectionTooEarly | NoElection | NoNewElection | MajorityNotUsed | HigherTermIgnored)
        || matches!(disruption.code, CandidateIgnoresLeader | LostRequestNotResent)
}

/// Formats the warnings that may have caused a failure: the first and the latest ones, with no code repeated.
pub(super) fn possible_causes(run: &Run) -> Vec<String> {
    earlier_warnings(run, &|warning| may_cause(run, warning))
}

/// Formats the possible causes other than `leading`, the warning printed above the report.
pub(super) fn further_causes(run: &Run, leading: Option<&Finding>) -> Vec<String> {
    earlier_warnings(run, &|warning| may_cause(run, warning) && !is_like(warning, leading))
}

/// Formats the warnings that are not possible causes, except for `leading`, the warning printed above the report.
pub(super) fn other_warnings(run: &Run, leading: Option<&Finding>) -> Vec<String> {
    earlier_warnings(run, &|warning| !may_cause(run, warning) && !is_like(warning, leading))
}

fn is_like(warning: &Finding, other: Option<&Finding>) -> bool {
    other.is_some_and(|other| other.definition() == warning.definition())
}

/// True if `warning` is one of the [`DISRUPTIONS`], and may have been in effect where an expectation failed.
fn disrupts(run: &Run, failure: &Finding, warning: &Finding) -> bool {
    let Some((_, due)) = DISRUPTIONS.iter().find(|(code, _)| *code == warning.code) else { return false };
    let test = run.job.case.test;
    let is_due = test.handout_step().is_none_or(|step| (test.part.name, step.task) >= *due);
    let is_expectation = failure.code == Code::ExpectationMissed || failure.waited_since.is_some();
    // If the test was not waiting, the event that violated the expectation happened just before the check.
    let since = failure.waited_since.unwrap_or(failure.at.saturating_sub(CHECK_DELAY_MAX));
    let is_in_group = failure.group.is_none() || failure.group == warning.group;
    let is_there = if failure.node.is_some() { is_same_server(run, failure, warning) } else { is_in_group };
    is_due && is_expectation && is_there && (warning.at >= since || may_last(run, failure, warning))
}

/// True if a disruption may have caused `failure` long after `warning`. A run keeps only a warning's first occurrence,
/// so the server may have behaved in the same way since, and a wrong match index lasts for a whole term.
fn may_last(run: &Run, failure: &Finding, warning: &Finding) -> bool {
    if run.job.case.test.handout_step().is_some() {
        return failure.node == warning.node || warning.code == Code::MatchIndexFalls;
    }
    // Outside the steps, late replies often lower a match index harmlessly.
    failure.waited_since.is_some() && warning.code != Code::MatchIndexFalls
}

/// True if the warning can make the test of `run` fail, whichever task that test is about.
pub(super) fn blocks_test(run: &Run, warning: &Finding) -> bool {
    let is_about_elections = run.job.case.test.part.name == "2a";
    let is_current = run.finding().is_none_or(|failure| overlaps(failure, warning) || is_same_call(failure, warning));
    holds_up_server(warning) && is_current || is_about_elections && warning.code == Code::VoteLeftOver
}

/// True unless the warning occurred before the test began to wait. The server is assumed to have recovered from such a
/// warning, unless a thread is still waiting at the same line, which `is_same_call` checks.
fn overlaps(failure: &Finding, warning: &Finding) -> bool {
    failure.waited_since.is_none_or(|since| warning.at >= since)
}

/// True if the warning is about a thread that waits when it should not, which can make any test fail.
fn holds_up_server(warning: &Finding) -> bool {
    matches!(warning.code, Code::WaitUnderLock | Code::MissedNotification)
}

fn earlier_warnings(run: &Run, is_listed: &dyn Fn(&Finding) -> bool) -> Vec<String> {
    let mut causes: Vec<&Finding> = Vec::new();
    // A run that continues after violations lists them among its warnings. They explain more than ordinary warnings do.
    let worst = run.warnings.iter().map(Finding::class).min();
    let warnings = run.warnings.iter().filter(|warning| Some(warning.class()) == worst && is_listed(warning));
    for warning in warnings.clone().take(1).chain(warnings.rev()) {
        if causes.len() < WARNINGS_SHOWN && causes.iter().all(|known| known.definition() != warning.definition()) {
            causes.push(warning);
        }
    }
    shared_sort::by_key(&mut causes, |warning| warning.at);
    let line = |warning: &&Finding| {
        let place = warning.place.as_ref().map_or(String::new(), |place| format!(" ({place})"));
        let level = if warning.class() == Class::Warning { "warning" } else { "error" };
        format!("{level}[{}] at {}: {}{place}", warning.definition(), seconds(warning.at), warning.headline())
    };
    causes.iter().map(line).collect()
}

fn may_cause(run: &Run, warning: &Finding) -> bool {
    let Some(failure) = run.finding() else { return false };
    if warning.class() != Class::Warning || failure.class() != Class::Safety && disrupts(run, failure, warning) {
        return true;
    }
    // A handout step tests one task, so ignore warnings that probably belong to other tasks.
    if run.job.case.test.handout_step().is_some() && !blocks_test(run, warning) {
        return false;
    }
    if failure.code == Code::ThreadLeftAfterKill {
        return is_same_call(failure, warning);
    }
    if !is_about_time(failure) {
        // Warnings about timing or efficiency cannot explain a rule violation or a panic.
        let is_connected = is_same_server(run, failure, warning) && concerns_same_state(failure, warning);
        return warning.kind == Kind::Safety && (is_connected || is_same_call(failure, warning));
    }
    if is_same_call(failure, warning) {
        return true;
    }
    if !overlaps(failure, warning) {
        return false;
    }
    // If a wait times out and no server is blamed, the test was waiting for all of them.
    let waits_for_all = failure.node.is_none() && (failure.waited_since.is_some() || holds_up_server(warning));
    waits_for_all && failure.group.as_ref().is_none_or(|group| warning.group.as_ref() == Some(group))
        || is_same_server(run, failure, warning)
}

/// True if the failure involves the state that `warning` is about. A panic may involve any state.
fn concerns_same_state(failure: &Finding, warning: &Finding) -> bool {
    let is_about_role = |finding: &Finding| {
        matches!(finding.rule, Some(Rule::AllServers2 | Rule::Candidates1 | Rule::Candidates2 | Rule::ElectionSafety))
    };
    let is_same_election = is_about_role(failure) && is_about_role(warning) && failure.term == warning.term;
    let is_panic = matches!(failure.code, Code::Panic | Code::PanicBelowSnapshot);
    let is_rollback = matches!(warning.code, Code::StaleSnapshotInstalled | Code::CommitIndexFalls);
    let is_about_last_entry = warning.code == Code::LastEntryUnderstated && failure.code == Code::VoteForShorterLog;
    is_panic
        || is_about_last_entry
        || is_same_election
        || failure.rule_id() == warning.rule_id()
        || is_rollback && failure.rule == Some(Rule::ApplyOrder)
}

/// True if the failure is that something took too long, or never ended.
fn is_about_time(failure: &Finding) -> bool {
    failure.waited_since.is_some()
        || failure.code == Code::Deadlock
        || matches!(failure.kind, Kind::Liveness | Kind::Stuck | Kind::Limit)
}

fn is_same_server(run: &Run, failure: &Finding, warning: &Finding) -> bool {
    let Some(server) = warning.node else { return false };
    if failure.node.is_some() {
        return failure.group == warning.group && [failure.node, failure.peer].contains(&Some(server));
    }
    // If the failure names no server, as with a panic, use the server of the failing thread. That does not work for
    // omissions and linearizability failures, which any thread may detect.
    let is_by_thread = !failure.is_omission && failure.kind != Kind::NotLinearizable;
    let name = warning.group.as_ref().map_or(format!("S{server}"), |group| format!("{group}/S{server}"));
    is_by_thread && run.caused_by().is_some_and(|by| by.node.as_ref() == Some(&name))
}

/// True if both findings cite the same event, or if a thread in the failure is waiting at the warning's source line.
fn is_same_call(failure: &Finding, warning: &Finding) -> bool {
    let is_there = |(file, line): (&str, usize)| {
        let place = format!("{file}:{line}:");
        failure.place.as_deref().into_iter().chain(failure.further_lines()).any(|text| text.contains(&place))
    };
    warning.moments.iter().any(|moment| failure.moments.contains(moment))
        || holds_up_server(warning)
            && warning.place.as_deref().and_then(|it| Place::parse(it).file_and_line()).is_some_and(is_there)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(code: Code, server: Option<u32>, at_s: u64) -> Finding {
        let mut finding = Finding::new(code);
        finding.node = server;
        finding.at = Duration::from_secs(at_s);
        finding
    }

    fn is_offered(failure: &Finding, warning: Finding) -> bool {
        let run = Run { warnings: vec![warning], ..Run::sample("reelection_2a", 0, Some(failure.clone())) };
        assert_eq!(possible_causes(&run).len() + other_warnings(&run, None).len(), 1);
        !possible_causes(&run).is_empty()
    }

    #[test]
    fn a_violation_has_only_causes_that_changed_the_state_of_its_server() {
        let violation = of(Code::SecondVote, Some(1), 9);
        assert!(is_offered(&violation, of(Code::VoteLeftOver, Some(1), 1)));
        assert!(!is_offered(&violation, of(Code::VoteLeftOver, Some(2), 1)));
        assert!(!is_offered(&violation, of(Code::HeartbeatLate, Some(1), 1)));
        assert!(!is_offered(&violation, of(Code::WaitUnderLock, Some(1), 1)));
    }

    #[test]
    fn a_wait_has_only_causes_on_the_servers_that_it_waits_for_and_while_it_lasts() {
        let mut wait = of(Code::NoProgress, None, 9);
        wait.waited_since = Some(Duration::from_secs(5));
        assert!(is_offered(&wait, of(Code::HeartbeatLate, Some(2), 6)));
        assert!(!is_offered(&wait, of(Code::HeartbeatLate, Some(2), 1)));
        assert!(is_offered(&wait, of(Code::WaitUnderLock, Some(2), 6)));
        assert!(!is_offered(&wait, of(Code::WaitUnderLock, Some(2), 1)), "that wait ended before this one began");
        wait.node = Some(0);
        assert!(!is_offered(&wait, of(Code::HeartbeatLate, Some(2), 6)));
        let mut under_lock = of(Code::WaitUnderLock, Some(2), 1);
        assert!(!is_offered(&wait, under_lock.clone()));
        under_lock.place = Some("a.rs:7:1".to_owned());
        wait.notes.push("`applier` of S0 waits at a.rs:7:1".to_owned());
        assert!(is_offered(&wait, under_lock), "S0 waits in the same call");
    }

    #[test]
    fn a_missed_expectation_is_explained_only_by_a_recent_disruption_whose_task_is_due() {
        let explains = |test, code, at_s| {
            let failure = of(Code::ExpectationMissed, None, 9);
            let run = Run { warnings: vec![of(code, Some(1), at_s)], ..Run::sample(test, 0, Some(failure)) };
            explanation(&run).is_some()
        };
        assert!(explains("step_follows_2a", Code::ElectionTooEarly, 9));
        assert!(explains("reelection_2a", Code::NeedlessStepDown, 9));
        assert!(!explains("step_follows_2a", Code::ElectionTooEarly, 2));
        assert!(!explains("step_follows_2a", Code::Thrift, 9));
        assert!(!explains("step_one_vote_2a", Code::MajorityNotUsed, 9), "counting votes is a later task");
        assert!(explains("step_leads_2a", Code::MajorityNotUsed, 9));
        assert!(explains("step_installs_2d", Code::MatchIndexFalls, 2));
        assert!(!explains("snapshot_basic_2d", Code::MatchIndexFalls, 2));
    }

    #[test]
    fn a_wait_for_a_server_is_explained_by_its_earlier_warning_if_the_effect_may_last() {
        let explains = |test, code, server| {
            let failure = of(Code::NoProgress, Some(1), 9).waited_since(Duration::from_secs(5));
            let run = Run { warnings: vec![of(code, Some(server), 2)], ..Run::sample(test, 0, Some(failure)) };
            explanation(&run).is_some()
        };
        for code in [Code::CommittedEntriesCounted, Code::UnstoredSnapshotCounted] {
            assert!(explains("snapshot_basic_2d", code, 1), "{code}");
            assert!(!explains("snapshot_basic_2d", code, 2), "{code}");
        }
        assert!(explains("step_grants_vote_2a", Code::VoteRefused, 1));
        assert!(!explains("step_grants_vote_2a", Code::VoteRefused, 2));
        assert!(explains("reelection_2a", Code::NeedlessStepDown, 1));
        assert!(!explains("snapshot_basic_2d", Code::MatchIndexFalls, 1));
    }

    #[test]
    fn a_warning_about_other_state_of_the_same_server_is_not_a_cause() {
        for failure in [Code::VoteForShorterLog, Code::ThreadLeftAfterKill, Code::TwoLeaders] {
            for warning in [Code::MatchIndexFalls, Code::StaleSnapshotInstalled, Code::HeartbeatLate] {
                assert!(!is_offered(&of(failure, Some(1), 9), of(warning, Some(1), 1)), "{failure}, {warning}");
            }
        }
        assert!(is_offered(&of(Code::TwoLeaders, Some(1), 9), of(Code::RoleKeptInNewTerm, Some(1), 1)));
        assert!(is_offered(&of(Code::VoteForShorterLog, Some(1), 9), of(Code::LastEntryUnderstated, Some(1), 1)));
    }

    #[test]
    fn a_wait_under_a_lock_comes_before_a_delay_but_not_before_a_wrong_answer() {
        for test in ["step_follows_2a", "reelection_2a"] {
            let first = |code| {
                let mut failure = of(Code::NoLeader, None, 9);
                failure.waited_since = Some(Duration::from_secs(5));
                let warnings = vec![of(Code::WaitUnderLock, Some(2), 1), of(code, Some(1), 6)];
                explanation(&Run { warnings, ..Run::sample(test, 0, Some(failure)) }).unwrap().code
            };
            assert_eq!([Code::NoElection, Code::VoteRefused].map(first), [Code::WaitUnderLock, Code::VoteRefused]);
        }
    }
}
