//! Explains a call whose method or types are not those that the server expects.
//!
//! A wrong type causes a panic inside labrpc, whose location does not identify the call.

use grading::check::{Class, Code, Kind};

use crate::events::descriptions::source_line;
use crate::events::{Event, Trace};
use crate::facts::Run;
use crate::{Story, step};

/// Builds a story that identifies the caller and source line of a call with mismatched types.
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

/// Returns the last reply that rejected a call of an unknown method, if it can explain the finding.
pub(super) fn unknown_method<'a>(run: &Run<'a>) -> Option<Event<'a>> {
    let finding = run.finding;
    let is_late = finding.class() == Class::Failure && matches!(finding.kind, Kind::Liveness | Kind::Stuck);
    let rejection = run.before.iter().rfind(|event| event.known_methods().is_some());
    // A program may try an optional method and continue without it, so not every rejection is relevant.
    let is_unmet = is_late || finding.code == Code::ExpectationMissed;
    rejection.filter(|it| finding.waited_since.map_or(is_unmet, |since| it.at >= since))
}

pub(crate) fn describe_unknown_method(run: &Run<'_>) -> Option<String> {
    let rejection = unknown_method(run)?;
    let reply = rejection.arrived()?;
    let [caller, server] = [reply.to, reply.from].map(|node| run.trace.name(node));
    let known = rejection.known_methods().filter(|known| !known.is_empty()).unwrap_or("none");
    Some(format!("{caller} calls `{}`, but {server} has no such method; its methods are: {known}", reply.method))
}
