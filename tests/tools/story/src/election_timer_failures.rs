//! Explains failures in which an election timer fires too early, too late or never.

use std::time::Duration;

use raft_interface::ServerId;

use super::failed_run::Event;
use super::sentences::heard;
use super::{FailedRun, Field, Step, Story, step};
use crate::events::RaftEvent::{Boot, Deadline, Send, Timer};
use crate::events::event_descriptions::seconds;
use crate::events::{Body, Message};
use grading::check::Code;

/// How many of the latest resets of an election timer the explanation shows.
const SETTINGS_SHOWN: usize = 3;

/// Explains an election timer bug. It shows the server's last reason to reset its timer, and the resets that were
/// recorded.
pub(super) fn restarts(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, code) = (failed.server()?, failed.finding.code);
    let started = failed.last(server, is!(Boot(_)))?;
    // The candidacy that is too early or too late has set the timer once more.
    let candidacy =
        failed.last(server, |event| event.candidacy().is_some() && event.candidacy() == failed.finding.term);
    let until = candidacy.filter(|_| !failed.finding.is_omission).unwrap_or(failed.end);
    let events = failed.events_of(server).filter(|event| event.number >= started.number && event.at < until.at);
    let settings: Vec<Event<'_>> = events.clone().filter(is!(Boot(_) | Deadline(_))).collect();
    let reason = events.clone().rfind(|event| is_reason_to_wait(failed, event));
    let since = reason.unwrap_or(started).number;

    let shown: Vec<Event<'_>> = settings.iter().rev().copied().filter(is!(Deadline(_))).take(SETTINGS_SHOWN).collect();
    let mut steps: Vec<_> = shown.iter().map(|event| Some(setting(failed, server, event))).collect();
    let is_shown = |reason: Event<'_>| {
        shown.iter().any(|event| failed.trace.origin(event).is_some_and(|by| by.number == reason.number))
    };
    let mut reason_step = reason.filter(|reason| !is_shown(reason)).and_then(|reason| match reason.arrived() {
        Some(message) => Some(step(reason, heard(message))),
        None => failed.role(server, until).filter(|role| role.at == reason.at).or_else(|| failed.described(reason)),
    });

    let last = *settings.last()?;
    // A long record drops its settings from the first one on.
    let is_last = failed.trace.record.dropped == 0 || matches!(last.what, Deadline(Some(_)));
    let unheeded =
        reason.and_then(|reason| reason.arrived()).filter(|_| is_last && last.number < since && due(last).is_some());
    let postponed_by = |pair: &[Event<'_>]| {
        let is_later = due(pair[0]).is_some() && due(pair[1]) > due(pair[0]);
        let by = failed.trace.origin(pair[1]).filter(|_| is_later && pair[1].at > reason.unwrap_or(started).at)?;
        by.arrived().filter(|_| is_no_reason_to_wait(failed, by))
    };
    let postponed = settings.windows(2).rev().find_map(postponed_by).filter(|_| code != Code::ElectionTooEarly);
    let (mut facts, mut hint) = (None, None);
    if let Some(message) = unheeded.filter(|_| code == Code::ElectionTooEarly) {
        let does = if message.is_of_leader() {
            format!("receives an {} from its leader", message.method)
        } else {
            "grants a vote".to_owned()
        };
        reason_step.iter_mut().for_each(|step| step.text += "; its election timer is not reset");
        hint = Some(format!("{server} {does} but does not reset its election timer"));
        facts = Some([format!("{server} {does}"), "its election timer is not reset".to_owned()]);
    } else if postponed.is_some_and(|request| request.is_of_leader()) {
        hint = Some(format!(
            "{server} resets its election timer on hearing from an old leader; only the current term's leader \
             should delay an election"
        ));
        facts =
            Some([format!("{server} rejects a leader of an earlier term"), "it resets its election timer".to_owned()]);
    } else if postponed.is_some() {
        hint = Some(format!(
            "{server} resets its election timer when it denies a vote; a vote request should reset the timer only \
             if the vote is granted"
        ));
        facts = Some([format!("{server} denies a vote"), "it resets its election timer".to_owned()]);
    } else if let Some(due) = due(last).filter(|due| is_last && failed.finding.is_omission && *due < until.at) {
        let expiry = format!("{server}'s timer should expire at {} s", seconds(due));
        facts = Some([expiry, format!("at {} s it has not started an election", seconds(until.at))]);
    } else if shown.is_empty() {
        // A server that shows no timer: what else has reached it is all that is known.
        let rejected =
            events.rev().take_while(|event| event.number > since).filter(|event| is_no_reason_to_wait(failed, event));
        steps.extend(rejected.take(SETTINGS_SHOWN).map(|arrival| Some(step(arrival, arrived(failed, arrival)?))));
    }
    steps.push(reason_step);
    let mut story = Story { hint, ..failed.story(steps) };
    story.facts = facts.map_or(story.facts, |texts| failed.facts(Field::Message, texts));
    Some(story)
}

/// True if Raft's rules call for a reset of the election timer at this event: a request arrives from the current
/// leader, the server grants a vote, or it starts an election.
fn is_reason_to_wait(failed: &FailedRun<'_>, event: Event<'_>) -> bool {
    let is_heeded = |request: Message<'_>| {
        let reply = request.is_request.then(|| failed.reply_to(event)).flatten();
        reply.is_some_and(|reply| {
            reply.body == Body::VoteReply { granted: true } || request.is_of_leader() && reply.term <= request.term
        })
    };
    event.candidacy().is_some() || event.arrived().is_some_and(is_heeded)
}

/// True if a request arrives that must not restart the election timer: a vote request that the server denies, or a
/// request from the leader of an earlier term.
fn is_no_reason_to_wait(failed: &FailedRun<'_>, arrival: Event<'_>) -> bool {
    let Some(request) = arrival.arrived().filter(|request| request.is_request) else { return false };
    failed.reply_to(arrival).is_some_and(|reply| {
        reply.body == Body::VoteReply { granted: false } || request.is_of_leader() && reply.term > request.term
    })
}

/// Returns the deadline to which an event sets the election timer, if it sets one.
pub(super) fn due(setting: Event<'_>) -> Option<Duration> {
    match &setting.what {
        Deadline(due) => *due,
        Boot(whole) => whole.deadline,
        _ => None,
    }
}

/// Returns a sentence that says which message a server receives in the event `arrival`. If the server denies a vote or
/// rejects an outdated leader, the sentence says so.
fn arrived(failed: &FailedRun<'_>, arrival: Event<'_>) -> Option<String> {
    let message = arrival.arrived()?;
    let rejection = if message.is_of_leader() { ", and rejects it as stale" } else { ", which is denied" };
    Some(heard(message) + if is_no_reason_to_wait(failed, arrival) { rejection } else { "" })
}

fn setting(failed: &FailedRun<'_>, server: ServerId, event: Event<'_>) -> Step {
    let occasion = failed.trace.origin(event).and_then(|cause| match cause.what {
        Timer { .. } => Some(format!("{server} times out")),
        _ => arrived(failed, cause),
    });
    let timer = due(event).map_or("its election timer is now off".to_owned(), |due| {
        format!("its election timer expires at {} s", seconds(due))
    });
    step(event, occasion.map_or_else(|| format!("{server}: {timer}"), |occasion| format!("{occasion}; {timer}")))
}

/// Explains a timeout that never changes, by the first vote request of each of the server's last elections.
pub(super) fn repeated_elections(failed: &FailedRun<'_>) -> Option<Story> {
    let events = failed.events_of(failed.server()?);
    let mut requests = Vec::from_iter(events.filter_map(|event| match event.what {
        Send(Message { body: Body::VoteRequest { .. }, term, .. }) => Some((term, event)),
        _ => None,
    }));
    requests.dedup_by_key(|(term, _)| *term);
    Some(failed.story(requests.iter().rev().take(SETTINGS_SHOWN + 1).map(|(_, event)| failed.described(event))))
}
