//! Explains failures in which a test timed out while waiting, as well as findings about wasted resources.
//!
//! The finding itself already explains why there was no progress, because `watch/timeout_diagnosis.rs` in the
//! `watchers` crate adds that diagnosis whether or not the run is recorded. This module only adds a timeline of the
//! relevant events.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{ServerId, Term};

use super::failed_run::Event;
use super::{
    FailedRun, Field, Relation, STEPS_MAX, Step, Story, client_calls, custom_state_failures, log_failures, micros,
    persistence_failures, snapshot_failures, step, thread_failures, wrong_commits,
};
use crate::events::RaftEvent::{Call, Commit, Crash, Invoke, Link, Write};
use crate::events::event_descriptions::{listed, machine, seconds};
use grading::check::{Code, Rule};
use grading::measurement_labels;

/// How many of the first elections a story lists if a test timed out while waiting. The last election is listed as
/// well.
const FIRST_TERMS_SHOWN: usize = 2;

/// How many calls that have not returned the story of an unfinished test shows.
const OPEN_CALLS_SHOWN: usize = 2;

/// Explains a test that is not done when its time is over. It shows what the test has achieved last, the calls that have
/// not returned, and where the test's own thread waits.
pub(super) fn unfinished(failed: &FailedRun<'_>) -> Option<Story> {
    let ends = |event: Event<'_>| match event.raw.kind {
        "return" => event.raw.number_of("call"),
        "result" => event.raw.number_of("invoke"),
        _ => None,
    };
    let returned: BTreeSet<u64> = failed.before.iter().filter_map(ends).collect();
    let open_call = |event: Event<'_>| {
        let call = match event.what {
            _ if returned.contains(&event.number) => return None,
            Call { server, .. } => format!("`start` on {}", machine(failed.trace.record, server)),
            Invoke { client, what } => format!("C{client}'s {what}"),
            _ => return None,
        };
        Some(step(event, format!("{call} is called and never returns")))
    };
    let open: Vec<Step> = failed.before.iter().rev().filter_map(open_call).take(OPEN_CALLS_SHOWN).collect();
    let wait = thread_failures::wait_of_test(failed);
    let check = failed.before.iter().rfind(|event| event.raw.kind == "check");
    let check = check
        .and_then(|check| Some(step(check, format!("The test's last check passes: {}", check.raw.text_of("what")?))));
    let waits = match (open.last(), &wait) {
        (Some(call), _) => format!("the test is waiting for a call: at {}s, {}", seconds(call.at), call.text),
        (None, Some(wait)) => {
            format!("the test is waiting for a thread: at {}s, {}", seconds(wait.at), wait.text)
        }
        (None, None) => {
            format!(
                "the test is not waiting for a server or clerk call; it has completed {} such calls",
                returned.len()
            )
        }
    };
    let since = open.last().or(wait.as_ref()).and_then(|step| micros(step.at));
    let values = custom_state_failures::changes(failed).filter(|_| open.is_empty());
    let story = values.unwrap_or_else(|| failed.story(open.into_iter().map(Some).chain([check, wait])));
    Some(Story { beside: vec![waits], since_us: since, ..story })
}

/// Explains a lack of progress that a blocked thread causes. It shows when the thread blocked, and what happened
/// meanwhile.
pub(super) fn blocked_thread(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, name, since) = (failed.server()?, failed.finding.thread.as_ref()?, failed.finding.since?);
    let call = failed
        .before
        .iter()
        .rfind(|event| matches!(event.what, Invoke { .. }) && failed.finding.moments.contains(&event.at));
    let steps = [
        failed.described_last(server, |event| event.at <= since && matches!(event.what, Commit { .. })),
        thread_failures::blamed_wait(failed),
        call.and_then(|call| failed.described(call)),
        failed.described_last(server, is!(Commit { .. })),
    ];
    let lasted = failed.end.at.saturating_sub(since).as_secs_f64();
    let headline = format!("Thread `{name}` of {server} has been blocked for {lasted:.1} s");
    Some(Story { headline, since_us: micros(since), ..failed.story(steps) })
}

/// Explains why a test timed out while waiting for a leader or for progress. It shows the elections during the wait,
/// and the fault before it. If there was a stable leader, it shows what became of that leader's last entry instead.
pub(super) fn elections(failed: &FailedRun<'_>) -> Option<Story> {
    let (finding, since) = (failed.finding, failed.finding.waited_since?);
    if finding.code == Code::NoProgress && !failed.has_views() {
        return wrong_commits::last_deliveries(failed);
    }
    if finding.code == Code::NoProgress && finding.rule == Some(Rule::Stuck) && failed.server().is_some() {
        return thread_failures::not_applied(failed);
    }
    if finding.code == Code::NoProgress && finding.term.is_some() {
        return log_failures::offered(failed)
            .or_else(|| Some(failed.story([failed.role(failed.server()?, failed.end)])));
    }
    let isolated = failed.cluster.isolated();
    let during = failed
        .before
        .iter()
        .filter(|event| event.at >= since && event.node.is_some_and(|node| !isolated.contains(&node)));
    let mut terms: BTreeMap<Term, Vec<Event<'_>>> = BTreeMap::new();
    for (term, vote) in during.filter_map(|event| Some((event.candidacy()?, event))) {
        terms.entry(term).or_default().push(vote);
    }
    let shown = terms.iter().enumerate().filter(|(at, _)| *at < FIRST_TERMS_SHOWN || at + 1 == terms.len());
    let rounds = shown.map(|(_, (term, votes))| Some(step(votes[0], round(failed, *term, votes))));
    let mut story = failed.story(rounds.chain([fault(failed)]));
    // The diagnosis has found two servers whose timers never differ.
    if let (Some(one), Some(other), Some(millis)) = (failed.server(), failed.peer(), finding.actual) {
        story.facts =
            failed.facts(Field::Role, [one, other].map(|server| format!("{server} asks for votes every {millis} ms")));
        (story.facts[1].server, story.relation) = (other.0.into(), Relation::Same);
    }
    Some(story)
}

/// Describes the election of a term: who the candidates were, and who won.
fn round(failed: &FailedRun<'_>, term: Term, votes: &[Event<'_>]) -> String {
    let mut candidates: Vec<ServerId> = votes.iter().filter_map(|vote| vote.node).collect();
    candidates.sort_unstable();
    let winner = failed.before.iter().find(|event| event.won_term() == Some(term)).and_then(|event| event.node);
    let end = winner.map_or("nobody is elected".to_owned(), |winner| format!("{winner} is elected"));
    let verb = if candidates.len() == 1 { "becomes a candidate" } else { "become candidates" };
    format!("{} {verb} in term {term}; {end}", listed(&candidates))
}

/// Returns an explanation step for the last crash or partition that is still in effect when the test begins to wait.
fn fault(failed: &FailedRun<'_>) -> Option<Step> {
    let since = failed.finding.waited_since?;
    let cluster = failed.cluster_after(|event| event.at <= since);
    let holds = |event: &Event<'_>| match event.what {
        Crash => event.node.is_some_and(|server| cluster.is_down(server)),
        Link { from, to, is_cut, .. } => is_cut && cluster.cut_links().contains(&(from, to)),
        _ => false,
    };
    let fault = failed.before.iter().filter(|event| event.at <= since).rfind(holds)?;
    let mut isolated = cluster.isolated();
    isolated.retain(|server| cluster.configuration(*server).is_voter(server.0));
    match (&fault.what, &isolated[..]) {
        (Crash, _) => failed.described(fault),
        (_, []) => None,
        (_, [one]) => Some(step(fault, format!("{one} is cut off from a majority"))),
        (_, all) => Some(step(fault, format!("{} are cut off from a majority", listed(all)))),
    }
}

/// Explains a finding that a run used more of something than it needs, such as leaders, snapshots or disk writes. It
/// shows the last events of that kind, or the slowest client call.
pub(super) fn wasted(failed: &FailedRun<'_>) -> Option<Story> {
    match failed.finding.figure.as_deref()? {
        measurement_labels::LEADERS => {
            let won = failed.before.iter().rev().filter(|event| event.won_term().is_some());
            Some(failed.story(won.take(STEPS_MAX - 1).map(|event| failed.described(event))))
        }
        measurement_labels::CALL_MS => client_calls::slowest(failed),
        measurement_labels::SNAPSHOTS => snapshot_failures::history(failed),
        measurement_labels::DISK_BYTES => {
            let writes =
                failed.events_of(failed.before.iter().rfind(is!(Write { .. }))?.node?).rev().filter(is!(Write { .. }));
            Some(failed.story(writes.take(STEPS_MAX - 1).map(persistence_failures::on_disk)))
        }
        _ => None,
    }
}
