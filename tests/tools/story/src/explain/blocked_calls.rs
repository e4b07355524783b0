//! Identifies the RPCs that cannot succeed in a run that has stopped making progress. This analysis applies to all
//! labs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grading::check::{Class, Code, Finding, Kind};

use super::blocked_locks;
use crate::events::What::{End, Loss, Send, ThreadEnd, Timer};
use crate::events::descriptions::{seconds, source_line};
use crate::events::{Event, Trace};

/// How long a thread has to wait before it counts as blocked.
pub(super) const BLOCKED_MIN: Duration = Duration::from_secs(2);
const HANDLERS_SHOWN: usize = 3;

/// Returns sentences about a call of an unknown method, blocked locks, and each other line where handlers wait.
pub(crate) fn describe(trace: &Trace<'_>, finding: &Finding) -> Vec<String> {
    let unknown = unknown_method(trace, finding).and_then(|rejection| {
        let reply = rejection.arrived()?;
        let [caller, server] = [reply.to, reply.from].map(|node| trace.name(node));
        let known = rejection.known_methods().filter(|known| !known.is_empty()).unwrap_or("none");
        Some(format!("{caller} calls `{}`, but {server} has no such method; its methods are: {known}", reply.method))
    });
    let handlers = if lacks_progress(finding) { blocked_handlers(trace) } else { BTreeMap::new() };
    let locks = blocked_locks::describe(trace, finding);
    let mut reported = blocked_locks::waiting_lines(trace, finding);
    reported.extend(finding.place.as_deref().map(source_line));
    let unreported = handlers.into_iter().filter(|(place, _)| !reported.contains(place));
    unknown.into_iter().chain(locks).chain(unreported.map(|(_, sentence)| sentence).take(HANDLERS_SHOWN)).collect()
}

/// Returns the last reply that rejected a call to an unknown method, if it can explain `finding`.
pub(super) fn unknown_method<'a>(trace: &'a Trace<'a>, finding: &Finding) -> Option<Event<'a>> {
    let rejection = trace.events.iter().rfind(|event| event.known_methods().is_some());
    // A program may probe for an optional method, and continue without it.
    let rejection = rejection.filter(|rejection| finding.waited_since.is_none_or(|since| rejection.at >= since));
    rejection.filter(|_| lacks_progress(finding) || finding.code == Code::ExpectationMissed)
}

pub(super) fn lacks_progress(finding: &Finding) -> bool {
    let has_waited = finding.waited_since.is_some() || finding.code == Code::TimeLimit;
    finding.class() == Class::Failure && (has_waited || matches!(finding.kind, Kind::Liveness | Kind::Stuck))
}

/// Describes the oldest unanswered call for each source line at which a handler waits.
fn blocked_handlers(trace: &Trace<'_>) -> BTreeMap<String, String> {
    let mut sentences = BTreeMap::new();
    let Some(end) = trace.events.iter().rfind(is!(End)) else { return sentences };
    let threads = end.threads();
    let mut finished = BTreeSet::new();
    let mut ended_threads = BTreeSet::new();
    let mut last_timers = BTreeMap::new();
    for event in &trace.events {
        match event.what {
            Send(reply) if !reply.is_request => _ = finished.insert(reply.call),
            ThreadEnd => _ = ended_threads.insert(event.thread),
            Loss { call, .. } => _ = finished.insert(call),
            Timer { .. } if end.at < event.at + BLOCKED_MIN => _ = last_timers.insert(event.thread, event),
            _ => {}
        }
    }
    for arrival in trace.events.iter().take_while(|event| event.at + BLOCKED_MIN <= end.at) {
        let Some(request) = arrival.arrived().filter(|it| it.is_request && !finished.contains(&it.call)) else {
            continue;
        };
        // A handler either polls, or waits without a timeout.
        let polls_at = last_timers.get(&arrival.thread).and_then(|timer| timer.place());
        let handlers = threads.iter().filter(|thread| thread.name == request.method && thread.node == arrival.node);
        let waiting = handlers.filter(|thread| thread.at() >= arrival.at).min_by_key(|thread| thread.at());
        let has_returned = ended_threads.contains(&arrival.thread);
        let (key, does) = match polls_at.or_else(|| waiting?.place.as_deref()).map(source_line) {
            Some(place) if !has_returned => (place.clone(), format!("is blocked at {place}")),
            // A long record may have dropped the reply.
            _ if has_returned && trace.is_complete() => {
                (format!("responder of {}", request.method), "returned without replying".to_owned())
            }
            _ => continue,
        };
        let [caller, server] = [request.from, request.to].map(|node| trace.name(node));
        let call = format!("the `{}` call that it received from {caller} at {}s", request.method, seconds(arrival.at));
        let sentence = format!("{server} has not answered {call}; the handler {does}");
        sentences.entry(key).or_insert(sentence);
    }
    sentences
}
