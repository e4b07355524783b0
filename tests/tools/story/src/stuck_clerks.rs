//! Explains a client call that never completes because the clerk does not contact the leader or has stopped retrying.

use super::client_calls::says;
use super::failed_run::Event;
use super::{FailedRun, Step, Story, step};
use crate::events::RaftEvent::Invoke;
use crate::events::event_descriptions::machine;

/// Shows the call, the tries that the finding cites, and the election of the leader that the clerk does not ask.
pub(super) fn tries(failed: &FailedRun<'_>) -> Option<Story> {
    let cited = || failed.before.iter().filter(|event| failed.finding.moments.contains(&event.at));
    let call = cited().find_map(|event| match event.what {
        Invoke { client, what } => Some(step(event, format!("client {client} calls {what}"))),
        _ => None,
    });
    let tries = cited().map(|event| one_try(failed, event));
    let elected = failed.peer().and_then(|leader| failed.described_last(leader, |event| event.won_term().is_some()));
    Some(failed.story(tries.chain([call, elected])))
}

/// Describes the request that a clerk sends in `event`, with its end.
fn one_try(failed: &FailedRun<'_>, event: Event<'_>) -> Option<Step> {
    let request = event.sent().filter(|sent| sent.is_request && !failed.cluster.is_server(sent.from))?;
    let is_its_reply =
        |event: &Event<'_>| event.arrived().is_some_and(|reply| !reply.is_request && reply.call == request.call);
    let reply =
        failed.before.iter().find(is_its_reply).and_then(|arrival| failed.trace.event(*arrival.raw.causes.last()?));
    let end = reply.map_or_else(|| "but gets no reply".to_owned(), |reply| format!("which answers {}", says(reply)));
    let clerk = machine(failed.trace.record, request.from);
    Some(step(event, format!("{clerk} sends {} to {}, {end}", request.method, request.to)))
}
