//! Explains failures in which servers send too many messages, send messages that are too large, or fail to send a
//! required message.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use raft_interface::ServerId;

use super::failed_run::{Event, fact};
use super::{FailedRun, Field, STEPS_MAX, Step, Story, micros, step};
use crate::events::RaftEvent::{Deliver, Loss, Role, Send};
use crate::events::event_descriptions::{machine, message};
use crate::events::{Body, Message};

/// The length of the time window in which requests are counted to find a message storm.
const WINDOW: Duration = Duration::from_millis(100);
/// The number of requests within `WINDOW` that counts as a message storm.
const STORM: usize = 500;

/// A message, and the event with which it leaves.
type Sent<'a> = (Event<'a>, Message<'a>);

/// Explains a failure in which servers sent more messages or bytes than a test allows, by summarizing the requests in
/// the measured period. Returns `None` if the exceeded limit is not about messages.
pub(super) fn too_much(failed: &FailedRun<'_>) -> Option<Story> {
    summed_up(failed, failed.finding.sent_since?..Duration::MAX)
}

/// Explains a message storm by summarizing the busiest time window, if that has at least `STORM` requests.
pub(super) fn storm(failed: &FailedRun<'_>) -> Option<Story> {
    let times: Vec<Duration> = requests(failed).map(|(event, _)| event.at).collect();
    let window = |at: &Duration| at.as_millis() / WINDOW.as_millis();
    let most = times.chunk_by(|one, next| window(one) == window(next)).max_by_key(|sent| sent.len())?;
    let begun = WINDOW * u32::try_from(window(&most[0])).ok()?;
    summed_up(failed, begun..begun + WINDOW).filter(|_| most.len() >= STORM)
}

/// Explains why a leader sends a peer nothing. It shows its last message to that peer, and an RPC that still has no
/// reply.
pub(super) fn silent(failed: &FailedRun<'_>) -> Option<Story> {
    let (leader, peer) = (failed.server()?, failed.peer()?);
    let won = failed.last(leader, is!(Role { .. }))?;
    let term = won.won_term()?;
    // The request that ends the silence may be the event at which it is noticed.
    let is_earlier = |event: Event<'_>| event.number > won.number && event.at < failed.end.at;
    let own = || requests(failed).rev().filter(|(event, sent)| sent.from == leader && is_earlier(event));
    let last = own().find(|(_, sent)| sent.to == peer).map(|(event, _)| event);
    let since = last.unwrap_or(won);
    let open =
        own().take_while(|(event, _)| event.number >= since.number).find(|(_, sent)| reply(failed, *sent).is_none());
    let silence =
        format!("{leader} has sent {peer} nothing for {} ms", failed.end.at.saturating_sub(since.at).as_millis());
    let steps = [
        failed.described(won),
        last.map(|sent| step(sent, format!("{leader} sends {peer} its last message"))),
        open.map(|(event, sent)| {
            step(event, format!("{leader} calls {} on {}; no reply has arrived yet", sent.method, sent.to))
        }),
    ];
    Some(Story {
        headline: format!("{leader} is the leader, but {peer} does not hear from it"),
        facts: vec![
            fact(won, Field::Role, format!("{leader} leads term {term}")),
            fact(failed.end, Field::Message, silence.clone()),
        ],
        since_us: micros(since.at),
        ..failed.story_until(steps, failed.last_step(silence))
    })
}

/// Explains why a follower does not catch up with its leader. It shows whether the last request with the missing entry
/// was answered or lost, or else how the leader began to replicate. It ends with the last request and reply between the
/// two.
pub(super) fn exchange(failed: &FailedRun<'_>) -> Option<Story> {
    let (leader, peer, finding) = (failed.server()?, failed.peer()?, failed.finding);
    let won = failed.last(leader, |event| event.won_term().is_some())?;
    let own =
        || requests(failed).filter(|(event, sent)| (sent.from, sent.to) == (leader, peer) && event.number > won.number);
    let carrier = finding.index.and_then(|index| own().rfind(|(_, sent)| sent.indexes().contains(&index)));
    let mut steps = match (carrier, finding.index) {
        (Some((event, sent)), _) => vec![failed.described(event), fate(failed, sent)],
        (None, Some(index)) => vec![failed.described(won), failed.stored(leader, index, failed.end)],
        (None, None) => {
            let first = finding.waited_since.and_then(|since| own().find(|(event, _)| event.at >= since));
            vec![failed.described(won), first.and_then(|(event, _)| failed.described(event))]
        }
    };
    let last_reply = failed.last_arrival(leader, |reply| reply.from == peer && !reply.is_request);
    let last = [own().next_back().map(|(event, _)| event), last_reply.filter(|reply| reply.number > won.number)];
    steps.extend(last.map(|event| failed.described(event?)));
    Some(failed.story(steps))
}

/// Explains an AppendEntries with more entries than the batch limit allows, and what made the leader send it.
pub(super) fn long_batch(failed: &FailedRun<'_>) -> Option<Story> {
    let (leader, count) = (failed.server()?, failed.finding.actual?);
    let sent = failed.last(
        leader,
        is!(Send(Message { body: Body::AppendRequest { terms, .. }, .. }) if terms.len() as u64 == count),
    )?;
    Some(failed.story([failed.role(leader, sent), failed.occasion(sent), failed.described(sent)]))
}

/// Returns an explanation step for what became of `request`: its reply, or the loss of the request or of the reply.
fn fate(failed: &FailedRun<'_>, request: Message<'_>) -> Option<Step> {
    if let Some(reply) = reply(failed, request) {
        return failed.described(reply);
    }
    let loss = failed.before.iter().rfind(is!(Loss { call, .. } if call == request.call))?;
    let what =
        if matches!(loss.what, Loss { is_request: true, .. }) { "That request" } else { "The reply to that request" };
    Some(step(loss, format!("{what} is lost")))
}

fn reply<'a>(failed: &FailedRun<'a>, request: Message<'_>) -> Option<Event<'a>> {
    failed.last(request.from, is!(Deliver(reply) if reply.call == request.call && !reply.is_request))
}

/// Builds a story that summarizes the requests sent during `time`, for a failure of too much traffic. Each of the
/// busiest pairs of sender and receiver gets a line: the number of requests, how many were sent in reaction to a reply,
/// and the largest one.
fn summed_up(failed: &FailedRun<'_>, time: Range<Duration>) -> Option<Story> {
    let mut all: BTreeMap<(ServerId, ServerId, &str), Vec<Sent<'_>>> = BTreeMap::new();
    for (event, sent) in requests(failed).filter(|(event, _)| time.contains(&event.at)) {
        all.entry((sent.from, sent.to, sent.method)).or_default().push((event, sent));
    }
    let mut most: Vec<_> =
        all.into_values().map(|all| (all.iter().map(|(_, sent)| sent.bytes).sum::<u64>(), all)).collect();
    most.sort_by_key(|(bytes, all)| Reverse((*bytes, all.len())));
    let describe = |(bytes, all): (u64, Vec<Sent<'_>>)| {
        let (event, largest) = all.iter().rev().max_by_key(|(_, sent)| sent.bytes)?;
        let causes = all.iter().filter_map(|(event, _)| failed.trace.origin(event)?.arrived());
        let answers = match causes.filter(|cause| !cause.is_request).count() {
            0 => String::new(),
            count => format!(", {count} of them triggered by a reply"),
        };
        let (count, messages) = (all.len(), if all.len() == 1 { "message" } else { "messages" });
        let [from, to] = [largest.from, largest.to].map(|node| machine(failed.trace.record, node));
        let says = message(largest);
        Some(step(
            event,
            format!("{from} sends {count} {messages} to {to}{answers}, {bytes} bytes in total; the largest: {says}"),
        ))
    };
    let mut steps: Vec<Step> = most.into_iter().take(STEPS_MAX).filter_map(describe).collect();
    steps.sort_by_key(Step::event_number);
    (!steps.is_empty()).then(|| Story { steps, ..failed.story([]) })
}

/// Iterates over the requests that were sent before the finding, each with its `send` event.
fn requests<'a>(failed: &FailedRun<'a>) -> impl DoubleEndedIterator<Item = Sent<'a>> + use<'a> {
    failed.before.iter().filter_map(|event| Some((event, event.sent().filter(|sent| sent.is_request)?)))
}
