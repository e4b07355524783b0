//! Explains a failure in which the test timed out while waiting for a leader, for progress or for a client's call.

use std::collections::BTreeMap;

use super::threads;
use crate::events::Event;
use crate::events::What::{self, Crash, Link};
use crate::events::descriptions::joined;
use crate::facts::Run;
use crate::walk::Walk;
use crate::{Field, Relation, Step, Story, step};

/// Builds a story about how the servers handled the calls that the finding cites.
pub(super) fn cited_calls<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut walk = Walk::new(run);
    walk.show_cited();
    (!run.cited_calls().is_empty()).then(|| walk.with_subjects(&[]))
}

/// Shows what was unfinished at the test's time limit: its latest open call, or else the wait of its own thread.
pub(super) fn unfinished<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut open = BTreeMap::new();
    for event in run.before {
        match event.what {
            What::Call { server, .. } => open.insert(event.number, format!("`start` on {}", run.trace.name(server))),
            What::Invoke { client, what } => open.insert(event.number, format!("C{client}'s {what}")),
            What::Return { call, .. } | What::Result { invoke: call, .. } => open.remove(&call),
            _ => None,
        };
    }
    let wait = match open.pop_last() {
        Some((event, call)) => step(run.trace.event(event)?, format!("{call} is called and has not returned")),
        None => threads::wait_of_test(run)?,
    };
    Some(run.story([Some(wait)]))
}

/// Builds a story that shows the fault which was in effect when the test began to wait.
pub(super) fn story<'a>(run: &'a Run<'a>) -> Option<Story> {
    run.finding.waited_since?;
    let mut story = run.story([fault(run)]);
    // If the finding names two servers and an interval, the check found that their election timeouts are equal.
    if let (Some(one), Some(other), Some(millis)) = (run.server(), run.peer(), run.finding.actual) {
        story.facts =
            run.facts(Field::Role, [one, other].map(|server| format!("{server} asks for votes every {millis} ms")));
        (story.facts[1].server, story.relation) = (other.0.into(), Relation::Same);
    }
    Some(story)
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
        (_, all) => Some(step(fault, format!("{} are cut off from a majority", joined(all)))),
    }
}
