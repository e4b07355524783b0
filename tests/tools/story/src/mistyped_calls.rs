//! Explains a call whose arguments or reply have a different type than the other side expects.
//!
//! The panic occurs inside labrpc, so its location does not identify the call.

use super::failed_run::Event;
use super::{FailedRun, Story, step};
use crate::events::Trace;
use crate::events::event_descriptions::{machine, source_line};

/// Shows who made the call.
pub(super) fn story(failed: &FailedRun<'_>) -> Option<Story> {
    let send = request(failed.trace)?;
    let message = send.sent()?;
    let [caller, server] = [message.from, message.to].map(|node| machine(failed.trace.record, node));
    let mut call = step(send, format!("{caller} calls `{}` on {server}", message.method));
    call.place = send.raw.text_of("site").map(source_line);
    Some(failed.story([Some(call)]))
}

/// Returns the request of the call whose message could not be decoded, if the run failed for that reason.
pub(super) fn request<'a>(trace: &'a Trace<'a>) -> Option<Event<'a>> {
    let call = trace.events.iter().rfind(|event| event.raw.field("has_wrong_type").is_some())?.arrived()?.call;
    trace.events.iter().rfind(|event| event.sent().is_some_and(|sent| sent.is_request && sent.call == call))
}
