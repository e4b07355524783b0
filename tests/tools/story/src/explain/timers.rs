//! Explains failures in which an election timer fires too early, too late or never.

use grading::check::Code;
use raft_interface::ServerId;

use crate::events::What::{Boot, Deadline, Deliver, Restart, Send, Timer};
use crate::events::descriptions::seconds;
use crate::events::{Body, Event, Message};
use crate::facts::Run;
use crate::{Field, Step, Story, step};

/// How many of the latest resets of an election timer the explanation shows.
const SETTINGS_SHOWN: usize = 3;

/// Explains an election timer bug. It shows the server's last reason to reset its timer, and the resets that were
/// recorded.
pub(super) fn restarts<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (server, code) = (run.server()?, run.finding.code);
    let started = run.last(server, is!(Boot(_) | Restart)).or_else(|| run.events_of(server).next())?;
    // Stop before the mistimed election itself, because starting an election resets the timer too.
    let candidacy = run.last(server, |event| event.candidacy().is_some() && event.candidacy() == run.finding.term);
    let until = candidacy.filter(|_| !run.finding.is_omission).unwrap_or(run.end);
    let events = run.events_of(server).filter(|event| event.number >= started.number && event.at < until.at);
    let settings: Vec<Event<'_>> = events.clone().filter(is!(Boot(_) | Deadline(_))).collect();
    // An early election is measured from the event that the finding cites, which may not be the last reason to reset.
    let mut cited =
        events.clone().filter(|event| code == Code::ElectionTooEarly && run.finding.moments.contains(&event.at));
    let is_reason = |event: &Event<'_>| is_reason_to_wait(run, event) == Some(true);
    let measured_from = cited.clone().map(|event| run.trace.request_for(event).unwrap_or(event)).find(is_reason);
    let reason =
        measured_from.or_else(|| cited.find(is!(Boot(_) | Restart))).or_else(|| events.clone().rfind(is_reason));
    let since = reason.unwrap_or(started).number;

    let shown: Vec<Event<'_>> = settings.iter().rev().copied().filter(is!(Deadline(_))).take(SETTINGS_SHOWN).collect();
    let mut steps: Vec<_> = shown.iter().map(|event| Some(setting(run, server, event))).collect();
    let triggers = shown.iter().filter_map(|event| run.trace.trigger(event));
    let is_shown = |reason: Event<'_>| triggers.clone().any(|by| by.number == reason.number);
    let mut reason_step = reason.filter(|reason| !is_shown(reason)).and_then(|reason| run.described(reason));

    // Long runs drop timer resets, oldest first. The last recorded one is then reliable only if it sets a deadline.
    let last = settings.last().filter(|last| run.trace.is_complete() || matches!(last.what, Deadline(Some(_))));
    let due = last.and_then(|last| last.deadline());
    let is_set_before_reason = due.is_some() && last.is_some_and(|last| last.number < since);
    let unheeded = reason.and_then(|reason| reason.arrived()).filter(|_| is_set_before_reason);
    let postponed_by = |pair: &[Event<'_>]| {
        let is_later = pair[0].deadline().is_some() && pair[1].deadline() > pair[0].deadline();
        let by = run.trace.trigger(pair[1]).filter(|_| is_later && pair[1].at > reason.unwrap_or(started).at)?;
        by.arrived().filter(|_| is_reason_to_wait(run, by) == Some(false))
    };
    let postponed = settings.windows(2).rev().find_map(postponed_by).filter(|_| code != Code::ElectionTooEarly);
    let mut facts = None;
    let mut hint = None;
    if let Some(message) = unheeded.filter(|_| code == Code::ElectionTooEarly) {
        let does = if message.is_of_leader() {
            format!("receives an {} from its leader", message.method)
        } else {
            "grants a vote".to_owned()
        };
        reason_step.iter_mut().for_each(|step| step.text += "; its election timer is not reset");
        hint = Some(format!("the election timer is not reset when a server {does}"));
        facts = Some([format!("{server} {does}"), "its election timer is not reset".to_owned()]);
    } else if let Some(request) = postponed {
        let (does, any, only) = match request.is_of_leader() {
            true => ("rejects a leader of an earlier term", "leader", "the current term's leader"),
            false => ("denies a vote", "vote request", "a granted vote"),
        };
        hint = Some(format!("the election timer is reset by any {any}, but only {only} should reset it"));
        facts = Some([format!("{server} {does}"), "it resets its election timer".to_owned()]);
    } else if let Some(due) = due.filter(|due| run.finding.is_omission && *due < until.at) {
        let expiry = format!("{server}'s timer should expire at {} s", seconds(due));
        facts = Some([expiry, format!("at {} s it has not started an election", seconds(until.at))]);
    } else if shown.is_empty() {
        // No timer resets were recorded, so show the recent requests that should not have reset the timer.
        let rejected = events.rev().filter(|it| it.number > since && is_reason_to_wait(run, it) == Some(false));
        // If the finding cites some of them, the others are too early or too late to explain the election.
        let is_cited = |it: Event<'_>| run.trace.reply_to(it).is_some_and(|it| run.finding.moments.contains(&it.at));
        let has_cited = rejected.clone().any(is_cited);
        let rejected = rejected.filter(|arrival| !has_cited || is_cited(arrival));
        steps.extend(rejected.take(SETTINGS_SHOWN).map(|arrival| run.described(arrival)));
    }
    steps.push(reason_step);
    let mut story = Story { hint, ..run.story(steps) };
    story.facts = facts.map_or(story.facts, |texts| run.facts(Field::Message, texts));
    Some(story)
}

/// Returns whether Raft's rules require `event` to reset the election timer, or `None` if they do not apply to it. A
/// reset is required for a request from the current leader, a granted vote, and the start of an election.
fn is_reason_to_wait(run: &Run<'_>, event: Event<'_>) -> Option<bool> {
    let Some(request) = event.arrived() else { return event.candidacy().map(|_| true) };
    match run.trace.reply_message(event)? {
        Message { body: Body::VoteReply { granted }, .. } => Some(granted),
        reply => request.is_of_leader().then_some(reply.term <= request.term),
    }
}

fn setting<'a>(run: &Run<'a>, server: ServerId, event: Event<'a>) -> Step {
    let cause = run.trace.trigger(event).filter(is!(Timer { .. } | Deliver(_)));
    let occasion = cause.and_then(|cause| run.trace.sentence(cause));
    let expiry = event.deadline().map(|due| format!("expires at {} s", seconds(due)));
    let timer = format!("its election timer {}", expiry.as_deref().unwrap_or("is now off"));
    step(event, occasion.map_or_else(|| format!("{server}: {timer}"), |occasion| format!("{occasion}; {timer}")))
}

/// Explains an election timeout that is never randomized again, by showing the server's last elections.
pub(super) fn repeated_elections<'a>(run: &'a Run<'a>) -> Option<Story> {
    Some(run.story_of_last(run.events_of(run.server()?).filter(|event| event.candidacy().is_some())))
}

/// Explains elections that follow each other without a wait, by showing the server's last vote requests to one peer.
pub(super) fn last_elections<'a>(run: &'a Run<'a>) -> Option<Story> {
    let requests = run.events_of(run.server()?).filter(is!(Send(request) if request.asks_for_vote()));
    let peer = requests.clone().next_back()?.sent()?.to;
    Some(run.story_of_last(requests.filter(is!(Send(request) if request.to == peer))))
}
