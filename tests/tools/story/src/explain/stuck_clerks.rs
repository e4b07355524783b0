//! Explains a client's call that never returns, or that takes too long.

use raft_interface::RoleName;

use crate::Story;
use crate::events::Event;
use crate::events::What::{self, Crash, Role};
use crate::facts::{ClientCall, Run};
use crate::walk::Walk;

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

/// Shows the call, the requests that the finding cites, and the election of the leader that the clerk does not ask.
pub(super) fn tries<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut walk = Walk::new(run);
    for event in run.cited() {
        match event.what {
            What::Invoke { .. } => walk.show_evidence(event),
            What::Send(request) if request.is_request && run.group_of(event).is_none() => {
                _ = walk.show_request(event, None)
            }
            _ => {}
        }
    }
    let elected = run.peer().and_then(|leader| run.last(leader, |event| event.won_term().is_some()));
    elected.into_iter().for_each(|elected| walk.show_evidence(elected));
    Some(walk.with_subjects(&[]))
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
