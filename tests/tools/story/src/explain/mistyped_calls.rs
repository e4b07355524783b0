//! Explains a call whose arguments or reply have a different type than the other side expects.
//!
//! The panic occurs inside labrpc, so its location does not identify the call.

use crate::events::descriptions::source_line;
use crate::events::{Event, Trace};
use crate::facts::Run;
use crate::{Story, step};

/// Shows who made the call.
pub(super) fn story<'a>(run: &'a Run<'a>) -> Option<Story> {
    let send = request(run.trace)?;
    let message = send.sent()?;
    let [caller, server] = [message.from, message.to].map(|node| run.trace.name(node));
    let mut call = step(send, format!("{caller} calls `{}` on {server}", message.method));
    call.place = send.site().map(source_line);
    Some(run.story([Some(call)]))
}

/// Returns the request of the call whose message could not be decoded, if the run failed for that reason.
pub(super) fn request<'a>(trace: &'a Trace<'a>) -> Option<Event<'a>> {
    trace.sending_of(trace.events.iter().rfind(|event| event.has_wrong_type())?.arrived()?)
}
