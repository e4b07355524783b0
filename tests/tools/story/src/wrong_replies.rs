//! Explains failures in which a server sends an incorrect reply to another server's request.

use raft_interface::RoleName;

use super::failed_run::{Event, about_entry};
use super::{FailedRun, Story};
use crate::events::Body;
use crate::events::RaftEvent::{Role, Send, Snapshot, Term};
use grading::check::Code;

/// Explains a wrong reply. It shows the request, and how the receiver got its state. Returns `None` if no request led
/// to the failure.
pub(super) fn answered(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_request =
        |event: &Event<'_>| event.arrived().is_some_and(|request| request.is_request && request.to == server);
    // A reply names its request, and a handler has only one. Another thread that answers was woken by a request.
    let replied = failed.just(server, is!(Send(_))).and_then(|sent| failed.trace.event(sent.sent()?.delivery?));
    let handled =
        || failed.events_of(server).filter(is_request).rfind(|event| event.raw.thread == failed.end.raw.thread);
    let arrival = replied.or_else(handled).or_else(|| failed.trace.origin(failed.end)).filter(is_request)?;
    let (request, own) = (arrival.arrived()?, failed.state_after(server, arrival)?);
    let last = own.log.last().index;

    let sender = failed.last_before(
        request.from,
        arrival,
        is!(Role { role, term, .. } if role != RoleName::Follower && term == request.term),
    );
    let mut steps = vec![sender.and_then(|role| failed.described(role)), failed.described(arrival)];
    // How the receiver came to what it has.
    let mut index = None;
    if failed.finding.code == Code::ReplyTermStale || own.term > request.term {
        steps.push(failed.described_last(server, is!(Term { .. })));
    } else if let Body::VoteRequest { .. } = request.body {
        index = Some(last);
    } else if let Body::AppendRequest { prev, .. } = request.body {
        index = Some(failed.finding.index.unwrap_or(prev.index).min(last));
        let snapshot = failed.last_before(server, arrival, is!(Snapshot(base) if prev.index <= base.index));
        steps.push(snapshot.and_then(|snapshot| failed.described(snapshot)));
    }
    let index = index.filter(|index| *index > own.log.base.index);
    steps.push(index.and_then(|index| failed.stored(server, index, arrival)));
    Some(about_entry(failed.story(steps), index))
}
