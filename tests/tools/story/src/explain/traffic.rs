//! Explains failures in which servers send too many messages, send messages that are too large, or fail to send a
//! required message.

use std::cmp::Reverse;
use std::ops::Range;
use std::time::Duration;

use labsim::shared_sort;

use super::STEPS_MAX;
use crate::events::What::{Deliver, Loss, Send};
use crate::events::descriptions::{message, millis, seconds, span};
use crate::events::{Event, Message};
use crate::facts::Run;
use crate::{Step, Story, grouped, step};

/// The length of the time window in which requests are counted to find a message storm.
const WINDOW: Duration = Duration::from_millis(100);
/// The number of requests within `WINDOW` that counts as a message storm.
const STORM: usize = 500;
/// An interval below this one is shown in microseconds.
const FINE_INTERVAL: Duration = Duration::from_millis(1);

/// A message with its `send` event.
type Sent<'a> = (Event<'a>, Message<'a>);

/// Explains a failure in which servers sent more messages or bytes than a test allows, by summarizing the requests in
/// the measured period. Returns `None` if the exceeded limit is not about messages.
pub(super) fn too_much<'a>(run: &'a Run<'a>) -> Option<Story> {
    summed_up(run, run.finding.sent_since?..Duration::MAX)
}

/// Explains a message storm by summarizing the busiest time window, if that has at least `STORM` requests.
pub(super) fn storm<'a>(run: &'a Run<'a>) -> Option<Story> {
    let times: Vec<Duration> = requests(run).map(|(event, _)| event.at).collect();
    let window = |at: &Duration| at.as_millis() / WINDOW.as_millis();
    let most = times.chunk_by(|one, next| window(one) == window(next)).max_by_key(|sent| sent.len())?;
    let begun = WINDOW * u32::try_from(window(&most[0])).ok()?;
    summed_up(run, begun..begun + WINDOW).filter(|_| most.len() >= STORM)
}

/// Finds the line of the student's code that sent the most requests, and returns its last request.
pub(super) fn most_frequent_call<'a>(run: &Run<'a>) -> Option<Event<'a>> {
    let own = requests(run).filter(|(send, _)| send.site().is_some_and(|site| run.is_own(site)));
    grouped(own.map(|(send, _)| (send.site(), send))).into_values().max_by_key(Vec::len)?.pop()
}

/// Explains why a follower does not catch up with its leader. It shows whether the last request with the missing entry
/// was answered or lost, or else how the leader began to replicate. It ends with the last request and reply between the
/// two.
pub(super) fn exchange<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (leader, peer, finding) = (run.server()?, run.peer()?, run.finding);
    let won = run.wins().rfind(|win| win.node == Some(leader))?;
    let own =
        || requests(run).filter(|(event, sent)| (sent.from, sent.to) == (leader, peer) && event.number > won.number);
    let carrier = finding.index.and_then(|index| own().rfind(|(_, sent)| sent.indexes().contains(&index)));
    let mut steps = match (carrier, finding.index) {
        (Some((event, sent)), _) => vec![run.described(event), fate(run, sent)],
        (None, Some(index)) => {
            let source = run.sources_of(leader, index, None, run.end).next();
            vec![run.described(won), source.and_then(|source| run.described(source))]
        }
        (None, None) if finding.waited_since.is_some() => return None,
        (None, None) => vec![run.described(won)],
    };
    let last_reply = run.last(leader, is!(Deliver(reply) if reply.from == peer && !reply.is_request));
    let last = [own().next_back().map(|(event, _)| event), last_reply.filter(|reply| reply.number > won.number)];
    steps.extend(last.map(|event| run.described(event?)));
    Some(run.story(steps))
}

/// Explains an AppendEntries with more entries than the batch limit allows, and what made the leader send it.
pub(super) fn long_batch<'a>(run: &'a Run<'a>) -> Option<Story> {
    let leader = run.server()?;
    let sent = run.last(leader, is!(Send(request) if Some(request.entries().count() as u64) == run.finding.actual))?;
    let won = run.wins().rfind(|win| win.node == Some(leader));
    Some(run.story([won, run.input_of(sent), Some(sent)].map(|event| run.described(event?))))
}

/// Returns an explanation step for what became of `request`: its reply, or the loss of the request or of the reply.
fn fate(run: &Run<'_>, request: Message<'_>) -> Option<Step> {
    if let Some(reply) = run.answer_to(request) {
        return run.described(reply);
    }
    let loss = run.before.iter().rfind(is!(Loss { call, .. } if call == request.call))?;
    let what = if matches!(loss.what, Loss { is_request: true, .. }) { "The" } else { "The reply to the" };
    Some(step(loss, format!("{what} request with {} is lost", span(&request.indexes()))))
}

/// Builds a story that summarizes the requests sent during `time`, for a failure of too much traffic. Each of the
/// busiest pairs of sender and receiver gets a line.
fn summed_up(run: &Run<'_>, time: Range<Duration>) -> Option<Story> {
    let during = requests(run).filter(|(event, _)| time.contains(&event.at));
    let all = grouped(during.map(|(event, sent)| ((sent.from, sent.to, sent.method), (event, sent))));
    let mut streams = Vec::from_iter(all.into_values());
    streams.sort_by_cached_key(|stream| Reverse((total_bytes(stream), stream.len())));
    let mut steps = Vec::from_iter(streams.iter().take(STEPS_MAX).filter_map(|stream| summary(run, stream)));
    shared_sort::by_key(&mut steps, Step::event_number);
    (!steps.is_empty()).then(|| Story { steps, ..run.story([]) })
}

/// Describes the requests from one sender to one receiver: their number, pace and size, and how many got a reply.
fn summary(run: &Run<'_>, stream: &[Sent<'_>]) -> Option<Step> {
    let (event, largest) = stream.iter().rev().max_by_key(|(_, sent)| sent.bytes)?;
    let (first, _) = stream.first()?;
    let (last, _) = stream.last()?;
    let count = stream.len();
    let is_complete = first.number >= run.trace.complete_from();
    let at_least = if is_complete { "" } else { "at least " };

    let [from, to] = [largest.from, largest.to].map(|node| run.trace.name(node));
    let messages = if count == 1 { "message" } else { "messages" };
    let mut text = format!("{from} sends {at_least}{count} {messages} to {to}");
    if first.at < last.at {
        text += &format!(" from {}s to {}s", seconds(first.at), seconds(last.at));
        let interval = (last.at - first.at) / (count as u32 - 1);
        let interval =
            if interval < FINE_INTERVAL { format!("{} µs", interval.as_micros()) } else { millis(interval) };
        text.extend(is_complete.then(|| format!(", one every {interval} on average")));
    }
    text += &format!(", {at_least}{} bytes in total", total_bytes(stream));
    match stream.iter().filter(|(_, sent)| run.answer_to(*sent).is_some()).count() {
        0 if !is_complete => {}
        0 => text += ", and gets no reply",
        1 => text += &format!(", and gets {at_least}1 reply"),
        replies => text += &format!(", and gets {at_least}{replies} replies"),
    }
    Some(step(event, format!("{text}; the largest: {}", message(largest))))
}

fn total_bytes(stream: &[Sent<'_>]) -> u64 {
    stream.iter().map(|(_, sent)| sent.bytes).sum()
}

fn requests<'a>(run: &Run<'a>) -> impl DoubleEndedIterator<Item = Sent<'a>> + use<'a> {
    run.before.iter().filter_map(|event| Some((event, event.sent_request()?)))
}
