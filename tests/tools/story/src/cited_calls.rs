//! Explains a failure in a service that does not use Raft. The explanation shows the client calls that the finding
//! refers to, along with their lost and duplicated messages.

use std::collections::BTreeSet;

use grading::check::Code;

use super::failed_run::Event;
use super::{FailedRun, STEPS_MAX, Step, Story, step};
use crate::events::event_descriptions::short;
use crate::events::{Body, Message, RaftEvent, TypedEvent};

/// The number of characters after which the text of a server's reply is truncated.
const REPLY_CHARS_MAX: usize = 40;

/// The importance of a step, from high to low. If there are too many steps, the least important are left out.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Cited,
    LostReply,
    Copy,
    LostRequest,
    Start,
}

/// Shows the cited calls. A finding cites a call by its return time, or by its start time if the test timed out waiting
/// for it.
pub(super) fn with_their_messages(failed: &FailedRun<'_>) -> Option<Story> {
    if failed.group.is_raft {
        return None;
    }
    let mut steps: Vec<(Weight, Step)> = Vec::new();
    let mut previous: Option<Event<'_>> = None;
    for event in failed.before.iter().filter(|event| failed.finding.moments.contains(&event.at)) {
        let invoke = match event.what {
            RaftEvent::Result { invoke } => failed.trace.event(invoke)?,
            RaftEvent::Invoke { .. } if failed.finding.waited_since == Some(event.at) && !has_result(failed, event) => {
                event
            }
            _ => continue,
        };
        let RaftEvent::Invoke { client, what } = invoke.what else { continue };
        let during = &failed.before[failed.before.partition_point(|other| other.number <= invoke.number)..];
        let during = &during[..during.iter().position(|other| other.number == event.number).unwrap_or(during.len())];
        // A call of a lock consists of calls of a clerk, which the finding cites by themselves.
        let is_outer =
            during.iter().any(|inner| inner.node == invoke.node && matches!(inner.what, RaftEvent::Invoke { .. }));
        let starts = step(invoke, format!("C{client} calls {what}"));
        let outcome = event.raw.text_of("outcome");
        match (outcome, steps.iter_mut().rfind(|(weight, _)| *weight == Weight::Cited)) {
            (None, _) => steps.push((Weight::Cited, starts.clone())),
            (Some(_), Some((_, inner)))
                if is_outer && previous.is_some_and(|inner| (inner.at, inner.node) == (event.at, event.node)) =>
            {
                inner.text += &format!(", and then {what} returns");
            }
            (Some(_), _) if is_outer => steps.push((Weight::Cited, step(event, format!("C{client}'s {what} returns")))),
            (Some(outcome), _) => {
                steps.push((Weight::Cited, step(event, format!("C{client}'s {what} returns {outcome}"))))
            }
        }
        previous = Some(event);
        if !is_outer {
            let mishaps = mishaps(failed, invoke, during, client);
            // A call without lost or duplicated messages returns immediately, so showing its start adds nothing.
            steps.extend((outcome.is_some() && !mishaps.is_empty()).then_some((Weight::Start, starts)));
            steps.extend(mishaps);
        }
    }
    if steps.is_empty() && failed.finding.code == Code::Registered {
        return None;
    }
    steps.sort_by_key(|(weight, step)| (*weight, std::cmp::Reverse(step.event)));
    steps.truncate(STEPS_MAX);
    steps.sort_by_key(|(_, step)| step.event);
    // The last cited call is the failure itself, unless the test timed out while waiting.
    let steps = Vec::from_iter(steps.into_iter().map(|(_, step)| step));
    Some(match failed.finding.waited_since {
        None if !steps.is_empty() => Story { steps, ..Story::default() },
        _ => failed.story(steps.into_iter().map(Some)),
    })
}

fn has_result(failed: &FailedRun<'_>, call: Event<'_>) -> bool {
    failed.before.iter().any(|event| matches!(event.what, RaftEvent::Result { invoke } if invoke == call.number))
}

/// Describes the first lost reply of a call, its first lost request, and the first copy of a request that arrives.
/// `during` has the events from the call's start to its return.
fn mishaps(failed: &FailedRun<'_>, invoke: Event<'_>, during: &[TypedEvent<'_>], client: u64) -> Vec<(Weight, Step)> {
    let requests = during.iter().filter_map(TypedEvent::sent).filter(|sent| Some(sent.from) == invoke.node);
    let calls: BTreeSet<u64> = requests.map(|request| request.call).collect();
    let numbers = |events: &[TypedEvent<'_>], number: fn(&TypedEvent<'_>) -> Option<u64>| {
        BTreeSet::from_iter(events.iter().filter_map(number))
    };
    let answered = numbers(during, |event| event.arrived().filter(|reply| !reply.is_request).map(|reply| reply.call));
    // A message that is still on its way at the end of the run is not lost.
    let ended =
        numbers(failed.before, |event| if let RaftEvent::Loss { call, .. } = event.what { Some(call) } else { None });
    let is_lost = |call: u64| calls.contains(&call) && ended.contains(&call) && !answered.contains(&call);

    let lost_reply = during.iter().find_map(|event| {
        let reply = event.sent().filter(|reply| !reply.is_request && is_lost(reply.call))?;
        Some(step(event, format!("{} answers {} to C{client}, but the reply is lost", reply.from, says(reply))))
    });
    let lost_request = during.iter().find_map(|loss| {
        let RaftEvent::Loss { call, is_request: true } = loss.what else { return None };
        let event = during.iter().find(|event| event.sent().is_some_and(|sent| sent.call == call && is_lost(call)))?;
        Some(step(event, format!("C{client} sends a request, which is lost")))
    });
    let mut arrived = BTreeSet::new();
    let copy = failed.before.iter().find_map(|event| {
        let request = event.arrived().filter(|request| request.is_request && calls.contains(&request.call))?;
        let reply = (!arrived.insert(request.call)).then(|| failed.reply_to(event))??;
        Some(step(
            event,
            format!("A duplicate of C{client}'s request reaches {}, which answers {}", request.to, says(reply)),
        ))
    });
    let all = [(Weight::LostReply, lost_reply), (Weight::LostRequest, lost_request), (Weight::Copy, copy)];
    all.into_iter().filter_map(|(weight, step)| Some((weight, step?))).collect()
}

fn says(reply: Message<'_>) -> String {
    short(if let Body::Other(Some(says)) = reply.body { says } else { "something" }, REPLY_CHARS_MAX)
}
