//! Shows the calls that a test has waited for, or that took too long.

use std::collections::BTreeMap;

use raft_interface::RoleName;

use super::threads;
use crate::events::Event;
use crate::events::What::{self, Crash, Role};
use crate::events::descriptions::seconds;
use crate::facts::{ClientCall, Run};
use crate::walk::Walk;
use crate::{Story, step};

/// Shows what the servers have done with the calls that the finding cites.
pub(super) fn cited<'a>(run: &'a Run<'a>) -> Option<Story> {
    let calls = Some(run.cited_calls()).filter(|calls| !calls.is_empty())?;
    let mut walk = Walk::new(run);
    walk.show_cited();
    let is_left = calls.iter().any(|call| is_left_waiting(run, call) == Some(true));
    let guess = "the handler keeps waiting when its server loses leadership, and has no timeout";
    Some(Story { hint: is_left.then(|| guess.to_owned()), ..walk.with_subjects(&[]) })
}

/// Returns true if a server has appended the call's last request and lost its leadership, and has neither replied nor
/// crashed.
fn is_left_waiting<'a>(run: &Run<'a>, call: &ClientCall<'a>) -> Option<bool> {
    let arrival = call.requests.last()?.arrivals.last().filter(|arrival| arrival.entry().is_some())?;
    let mut later = run.trace.on_node_after(arrival);
    let is_deposed = later.clone().any(is!(Role { before: RoleName::Leader, .. }));
    Some(is_deposed && run.trace.reply_to(arrival).is_none() && !later.any(is!(Crash)))
}

/// Says what a test is waiting for when its time is over: its latest open call, or else a thread.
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
    let (what, wait) = match open.pop_last() {
        Some((event, call)) => ("call", step(run.trace.event(event)?, format!("{call} is called and never returns"))),
        None => ("thread", threads::wait_of_test(run)?),
    };
    let note = format!("the test is waiting for a {what}: at {}s, {}", seconds(wait.at), wait.text);
    Some(Story { beside: vec![note], ..run.story([Some(wait)]) })
}

/// Shows the call that took longest.
pub(super) fn slowest<'a>(run: &'a Run<'a>) -> Option<Story> {
    let took = |result: Event<'_>| {
        let What::Result { invoke, .. } = result.what else { return None };
        Some((result.at.saturating_sub(run.trace.event(invoke)?.at), invoke))
    };
    let (took, invoke) = run.before.iter().filter_map(took).max()?;
    let mut walk = Walk::new(run);
    walk.show_call(&run.call(run.trace.event(invoke)?)?, None);
    let mut story = walk.with_subjects(&[]);
    story.beside.push(format!("the story shows the slowest call, which took {} ms", took.as_millis()));
    Some(story)
}
