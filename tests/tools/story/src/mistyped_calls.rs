//! Explains a call whose arguments or reply have a different type than the other side expects.
//!
//! The panic occurs inside labrpc, so its location does not identify the call.

use grading::check::Finding;

use super::failed_run::Event;
use super::{FailedRun, Origin, Story, step};
use crate::events::RaftEvent::End;
use crate::events::Trace;
use crate::events::event_descriptions::{machine, source_line};

/// How labrpc's panic messages describe these failures.
const MESSAGES: [&str; 2] = ["cannot decode the arguments of ", "cannot decode the reply to "];

/// Returns the location of the call, if the run failed because one of its messages could not be decoded.
pub(super) fn origin(trace: &Trace<'_>, _: &Finding) -> Option<Origin> {
    Origin::at(request(trace)?, "site", "the types of this call do not match those of the method's handler")
}

/// Shows who made the call.
pub(super) fn story(failed: &FailedRun<'_>) -> Option<Story> {
    let send = request(failed.trace)?;
    let message = send.sent()?;
    let [caller, server] = [message.from, message.to].map(|node| machine(failed.trace.record, node));
    let mut call = step(send, format!("{caller} calls `{}` on {server}", message.method));
    call.place = send.raw.text_of("site").map(source_line);
    Some(failed.story([Some(call)]))
}

fn request<'a>(trace: &'a Trace<'a>) -> Option<Event<'a>> {
    let end = trace.events.iter().rfind(is!(End))?;
    end.raw.text_of("message").filter(|text| MESSAGES.iter().any(|words| text.contains(words)))?;
    let mut own = trace.events.iter().rev().filter(|event| event.raw.thread == end.raw.thread);
    let call = own.find_map(|event| event.arrived())?.call;
    trace.events.iter().rfind(|event| event.sent().is_some_and(|sent| sent.is_request && sent.call == call))
}
