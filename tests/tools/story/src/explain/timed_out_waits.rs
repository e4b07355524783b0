//! Explains failures in which a test timed out while waiting, as well as findings about wasted resources.
//!
//! The finding itself already explains why there was no progress, because `watch/timeout_diagnosis.rs` in the
//! `watchers` crate adds that diagnosis whether or not the run is recorded. This module only adds a timeline of the
//! relevant events.

use std::collections::{BTreeMap, BTreeSet};

use grading::check::{Code, Rule};
use grading::measurement_labels;
use raft_interface::{ServerId, Term};

use super::{STEPS_MAX, about, stuck_clerks, threads};
use crate::events::Event;
use crate::events::What::{self, Call, Check, Commit, Crash, Invoke, Link, Return, Values, Write};
use crate::events::descriptions::{listed, seconds};
use crate::facts::Run;
use crate::findings::micros;
use crate::walk::Subject;
use crate::{Field, Relation, Step, Story, step};

/// How many of the first elections a story lists if a test timed out while waiting. The last election is listed as
/// well.
const FIRST_TERMS_SHOWN: usize = 2;

/// How many calls that have not returned the story of an unfinished test shows.
const OPEN_CALLS_SHOWN: usize = 2;

/// Explains a test that is not done when its time is over. It shows what the test has achieved last, the calls that have
/// not returned, and where the test's own thread waits.
pub(super) fn unfinished<'a>(run: &'a Run<'a>) -> Option<Story> {
    let ends = |event: Event<'_>| match event.what {
        Return { call, .. } | What::Result { invoke: call, .. } => Some(call),
        _ => None,
    };
    let returned: BTreeSet<u64> = run.before.iter().filter_map(ends).collect();
    let open_call = |event: Event<'_>| {
        let call = match event.what {
            _ if returned.contains(&event.number) => return None,
            Call { server, .. } => format!("`start` on {}", run.trace.name(server)),
            Invoke { client, what } => format!("C{client}'s {what}"),
            _ => return None,
        };
        Some(step(event, format!("{call} is called and never returns")))
    };
    let open: Vec<Step> = run.before.iter().rev().filter_map(open_call).take(OPEN_CALLS_SHOWN).collect();
    let wait = threads::wait_of_test(run);
    let check = run.before.iter().rev().find_map(|event| match event.what {
        Check(what) => Some(step(event, format!("The test's last check passes: {what}"))),
        _ => None,
    });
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
    let has_values = !run.group.is_raft && open.is_empty() && run.before.iter().any(is!(Values { .. }));
    let values = has_values.then(|| about(run, &[Subject::Values]));
    let story = values.unwrap_or_else(|| run.story(open.into_iter().map(Some).chain([check, wait])));
    Some(Story { beside: vec![waits], since_us: since, ..story })
}

/// Explains a lack of progress that a blocked thread causes. It shows when the thread blocked, and what happened
/// meanwhile.
pub(super) fn blocked_thread<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (server, name, since) = (run.server()?, run.finding.thread.as_ref()?, run.finding.since?);
    let call =
        run.before.iter().rfind(|event| matches!(event.what, Invoke { .. }) && run.finding.moments.contains(&event.at));
    let steps = [
        run.described_last(server, |event| event.at <= since && matches!(event.what, Commit { .. })),
        threads::blamed_wait(run),
        call.and_then(|call| run.described(call)),
        run.described_last(server, is!(Commit { .. })),
    ];
    let lasted = run.end.at.saturating_sub(since).as_secs_f64();
    let headline = format!("Thread `{name}` of {server} has been blocked for {lasted:.1} s");
    Some(Story { headline, since_us: micros(since), ..run.story(steps) })
}

/// Explains why a test timed out while waiting for a leader or for progress. It shows the elections during the wait,
/// and the fault before it. If there was a stable leader, it shows what became of that leader's last entry instead.
pub(super) fn elections<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (finding, since) = (run.finding, run.finding.waited_since?);
    if finding.code == Code::NoProgress && !run.has_views() {
        return last_command(run);
    }
    if finding.code == Code::NoProgress && finding.rule == Some(Rule::Stuck) && run.server().is_some() {
        return threads::not_applied(run);
    }
    if finding.code == Code::NoProgress && finding.term.is_some() {
        return last_command(run);
    }
    let isolated = run.cluster.isolated();
    let during =
        run.before.iter().filter(|event| event.at >= since && event.node.is_some_and(|node| !isolated.contains(&node)));
    let mut terms: BTreeMap<Term, Vec<Event<'_>>> = BTreeMap::new();
    for (term, vote) in during.filter_map(|event| Some((event.candidacy()?, event))) {
        terms.entry(term).or_default().push(vote);
    }
    let shown = terms.iter().enumerate().filter(|(at, _)| *at < FIRST_TERMS_SHOWN || at + 1 == terms.len());
    let rounds = shown.map(|(_, (term, votes))| Some(step(votes[0], round(run, *term, votes))));
    let mut story = run.story(rounds.chain([fault(run)]));
    // The diagnosis has found two servers whose timers never differ.
    if let (Some(one), Some(other), Some(millis)) = (run.server(), run.peer(), finding.actual) {
        story.facts =
            run.facts(Field::Role, [one, other].map(|server| format!("{server} asks for votes every {millis} ms")));
        (story.facts[1].server, story.relation) = (other.0.into(), Relation::Same);
    }
    Some(story)
}

/// Shows what has become of the last leader's last command.
pub(super) fn last_command<'a>(run: &'a Run<'a>) -> Option<Story> {
    Some(about(run, &[Subject::LastCommand]))
}

/// Describes the election of a term: who the candidates were, and who won.
fn round(run: &Run<'_>, term: Term, votes: &[Event<'_>]) -> String {
    let mut candidates: Vec<ServerId> = votes.iter().filter_map(|vote| vote.node).collect();
    candidates.sort_unstable();
    let winner = run.before.iter().find(|event| event.won_term() == Some(term)).and_then(|event| event.node);
    let end = winner.map_or("nobody is elected".to_owned(), |winner| format!("{winner} is elected"));
    let verb = if candidates.len() == 1 { "becomes a candidate" } else { "become candidates" };
    format!("{} {verb} in term {term}; {end}", listed(&candidates))
}

/// Returns an explanation step for the last crash or partition that is still in effect when the test begins to wait.
fn fault(run: &Run<'_>) -> Option<Step> {
    let since = run.finding.waited_since?;
    let cluster = run.cluster_after(|event| event.at <= since);
    let holds = |event: &Event<'_>| match event.what {
        Crash => event.node.is_some_and(|server| cluster.is_down(server)),
        Link { from, to, is_cut, .. } => is_cut && cluster.cut_links().contains(&(from, to)),
        _ => false,
    };
    let fault = run.before.iter().filter(|event| event.at <= since).rfind(holds)?;
    let mut isolated = cluster.isolated();
    isolated.retain(|server| cluster.configuration(*server).is_voter(server.0));
    match (&fault.what, &isolated[..]) {
        (Crash, _) => run.described(fault),
        (_, []) => None,
        (_, [one]) => Some(step(fault, format!("{one} is cut off from a majority"))),
        (_, all) => Some(step(fault, format!("{} are cut off from a majority", listed(all)))),
    }
}

/// Explains a finding that a run used more of something than it needs, such as leaders, snapshots or disk writes. It
/// shows the last events of that kind, or the slowest client call.
pub(super) fn wasted<'a>(run: &'a Run<'a>) -> Option<Story> {
    match run.finding.figure.as_deref()? {
        measurement_labels::LEADERS => {
            let won = run.before.iter().rev().filter(|event| event.won_term().is_some());
            Some(run.story(won.take(STEPS_MAX - 1).map(|event| run.described(event))))
        }
        measurement_labels::CALL_MS => stuck_clerks::slowest(run),
        measurement_labels::SNAPSHOTS => Some(about(run, &[Subject::Snapshots])),
        measurement_labels::DISK_BYTES => {
            let writes =
                run.events_of(run.before.iter().rfind(is!(Write { .. }))?.node?).rev().filter(is!(Write { .. }));
            Some(run.story(writes.take(STEPS_MAX - 1).map(|write| run.described(write))))
        }
        _ => None,
    }
}
