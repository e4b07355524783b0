//! Links a client's call to its requests, their log entries and their replies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Run;
use crate::events::What::{self, Crash, Deliver, Invoke};
use crate::events::{Action, Ending, Event, Key, LossCause, Message, Trace, TypedEvent};

pub(crate) struct ClientCall<'a> {
    pub(crate) invoke: Event<'a>,
    pub(crate) client: u64,
    pub(crate) what: &'a str,
    pub(crate) result: Option<(Event<'a>, Ending<'a>)>,
    /// The number of the event in which the call returns or its client crashes, or `u64::MAX`.
    pub(crate) end: u64,
    /// All requests that the call sends, including preliminary ones such as a request for a session.
    pub(crate) requests: Vec<Request<'a>>,
    /// The `send` event of the last reply that reaches the client during the call.
    pub(crate) reply: Option<Event<'a>>,
}

pub(crate) struct Request<'a> {
    pub(crate) send: Event<'a>,
    pub(crate) message: Message<'a>,
    pub(crate) digest: Option<u64>,
    /// The events in which the request and its duplicates reach the server.
    pub(crate) arrivals: Vec<Event<'a>>,
    /// True if a reply reaches the client during the call.
    pub(crate) is_answered: bool,
}

/// The calls of a run's clients.
#[derive(Default)]
pub(crate) struct Calls<'a> {
    by_invoke: BTreeMap<u64, ClientCall<'a>>,
    /// The `invoke` event of the innermost call that makes each RPC. A lock's acquire, for example, makes reads.
    invokes: BTreeMap<u64, u64>,
}

impl<'a> Calls<'a> {
    pub(super) fn new(trace: &'a Trace<'a>) -> Self {
        let mut calls = Self::default();
        for call in trace.events.iter().filter_map(|event| ClientCall::new(trace, event)) {
            let rpcs = call.requests.iter().map(|request| request.message.call);
            calls.invokes.extend(rpcs.map(|rpc| (rpc, call.invoke.number)));
            calls.by_invoke.insert(call.invoke.number, call);
        }
        calls
    }

    /// Returns the calls in the order in which they begin.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &ClientCall<'a>> + Clone {
        self.by_invoke.values()
    }

    /// Returns the call that makes the RPC with this number.
    pub(crate) fn making(&self, rpc: u64) -> Option<&ClientCall<'a>> {
        self.by_invoke.get(self.invokes.get(&rpc)?)
    }
}

impl<'a> Request<'a> {
    /// Returns the request that `send` sends. Replies are not examined, so `is_answered` is always false.
    fn new(trace: &'a Trace<'a>, send: Event<'a>) -> Option<Self> {
        let message = send.sent_request()?;
        let digest = trace.step_sending(send).and_then(TypedEvent::digest);
        Some(Self { send, message, digest, arrivals: trace.arrivals_of(message.call).collect(), is_answered: false })
    }

    /// Returns true if this request is `other`, or has the same digest.
    fn is_copy_of(&self, other: &Self) -> bool {
        self.send.number == other.send.number || self.digest.is_some() && self.digest == other.digest
    }
}

impl<'a> Run<'a> {
    /// Returns the calls that a finding identifies by the time `moment`. The key-value labs use a call's start time,
    /// and other labs use its return time if it has returned. One call may start at the same time as another returns.
    pub(crate) fn calls_at(&self, moment: Duration) -> Vec<&'a ClientCall<'a>> {
        let events = self.before.iter().filter(|event| event.at == moment);
        let returned = events.clone().filter_map(|event| match event.what {
            What::Result { invoke, ending: Ending::Reply(_) } => self.call(self.trace.event(invoke)?),
            _ => None,
        });
        let mut calls = Vec::from_iter(returned);
        let is_by_start = calls.is_empty();
        calls.extend(events.filter_map(|event| self.call(event)).filter(|call| is_by_start || call.result.is_none()));
        calls
    }

    /// Returns the calls that the finding cites, in the order of its citations.
    pub(crate) fn cited_calls(&self) -> Vec<&'a ClientCall<'a>> {
        let mut seen = BTreeSet::new();
        let calls = self.finding.moments.iter().flat_map(|moment| self.calls_at(*moment));
        calls.filter(|call| seen.insert(call.invoke.number)).collect()
    }

    /// Returns the call that begins in `invoke`, or `None` for any other kind of event.
    pub(crate) fn call(&self, invoke: Event<'_>) -> Option<&'a ClientCall<'a>> {
        self.model.calls.by_invoke.get(&invoke.number)
    }

    /// Returns the event in which the reply to `request` reaches its caller before the finding.
    pub(crate) fn answer_to(&self, request: Message<'_>) -> Option<Event<'a>> {
        let answer = self.trace.of_call(request.call).find(is!(Deliver(reply) if !reply.is_request));
        answer.filter(|answer| answer.number < self.end.number)
    }

    /// Returns why the reply that the event `reply` sends was lost, or `None` if no loss is recorded.
    pub(crate) fn loss_of(&self, reply: Event<'a>) -> Option<LossCause> {
        self.trace.of_call(reply.sent()?.call).find_map(|event| match event.what {
            What::Loss { why, .. } if self.trace.cause(event)?.number == reply.number => Some(why),
            _ => None,
        })
    }

    /// Returns the first event in which any service receives the log entry of the request that `arrival` delivers.
    pub(crate) fn first_receipt(&self, arrival: Event<'a>) -> Option<Event<'a>> {
        self.receipt_at_index(arrival).filter(|receipt| receipt.get(Key::TERM) == arrival.entry().map(|own| own.term))
    }

    fn receipt_at_index(&self, arrival: Event<'a>) -> Option<Event<'a>> {
        let mut receipts = self.receipts.get(&arrival.entry()?.index)?.iter().copied();
        receipts.find(|receipt| self.group_of(receipt) == self.group_of(arrival))
    }

    pub(crate) fn is_committed(&self, arrival: Event<'a>) -> bool {
        self.first_receipt(arrival).is_some()
    }

    /// Returns the arrival of the attempt of `call` that was executed first, which may be a duplicate. With Raft, that
    /// is the first whose entry reaches a service. Otherwise, it is the first copy that reaches the call's last server.
    pub(crate) fn first_executed(&self, call: &ClientCall<'a>) -> Option<Event<'a>> {
        let last = call.last_request()?;
        let attempts = call.requests.iter().filter(|request| request.message.method == last.message.method);
        if self.group_with(last.message.to).is_some_and(|group| group.is_raft) {
            let arrivals = attempts.flat_map(|request| request.arrivals.iter().copied());
            let executed = arrivals.filter_map(|arrival| Some((self.first_receipt(arrival)?.number, arrival)));
            return executed.min_by_key(|(receipt, _)| *receipt).map(|(_, arrival)| arrival);
        }
        let copies = attempts.filter(|request| request.message.to == last.message.to && request.is_copy_of(last));
        copies.flat_map(|request| request.arrivals.iter().copied()).min_by_key(|arrival| arrival.number)
    }

    /// Returns true if a service or a view shows a different entry at the index of the entry for `arrival`. The record
    /// may show an entry to be neither committed nor replaced.
    pub(crate) fn is_replaced(&self, arrival: Event<'a>) -> bool {
        let Some(own) = arrival.entry() else { return false };
        let received = self.receipt_at_index(arrival).and_then(|receipt| receipt.get(Key::TERM));
        let mut appended = self.trace.on_node_after(arrival).filter_map(|it| it.appended(own.index));
        received.map_or_else(|| appended.any(|new| new.term > own.term), |term| term != own.term)
    }

    /// Returns true if requests are linked to log entries, and the index of every message that the services received
    /// before `event` is known. A service may submit or receive commands in a way that cannot be traced.
    pub(crate) fn follows_services(&self, event: Event<'a>) -> bool {
        let has_entries = self.trace.before(event).any(|event| event.entry().is_some());
        let first_unnumbered = self.trace.events.get(self.numbered_events().len());
        self.is_traceable() && has_entries && first_unnumbered.is_none_or(|first| first.number >= event.number)
    }

    /// Returns the events up to the first in which a service receives a message whose index is unknown.
    pub(crate) fn numbered_events(&self) -> &'a [TypedEvent<'a>] {
        let is_unnumbered = |event: Event<'_>| event.is_receipt() && event.received_index().is_none();
        let events = &self.trace.events;
        &events[..events.iter().position(is_unnumbered).unwrap_or(events.len())]
    }

    /// Returns true if a service receives, between `arrival` and `until`, the command that the request's handler
    /// encoded. This compares digests, because the entry may not be linked to the request if the handler returned early
    /// or another request has the same command.
    pub(crate) fn is_command_received(&self, arrival: Event<'a>, until: Event<'a>) -> bool {
        let handler = self.trace.in_thread_after(arrival).take_while(|step| !matches!(step.what, What::Send(_)));
        let encodings = handler.filter(|step| step.does(Action::Encode) && !step.is_in_raft());
        let commands = Vec::from_iter(encodings.filter_map(|encoding| encoding.digest()));
        let between = self.trace.after(arrival).take_while(|event| event.number < until.number);
        let decodings = between.filter_map(|receipt| self.trace.linked(receipt, Key::DECODED_IN));
        decodings.filter_map(|decoding| decoding.digest()).any(|digest| commands.contains(&digest))
    }
}

impl<'a> ClientCall<'a> {
    fn new(trace: &'a Trace<'a>, invoke: Event<'a>) -> Option<Self> {
        let Invoke { client, what } = invoke.what else { return None };
        let mut call = Self { invoke, client, what, result: None, end: u64::MAX, requests: Vec::new(), reply: None };

        // An event belongs to the call if it is in the caller's thread, or if such an event has caused it.
        let mut own = BTreeSet::from([invoke.number]);
        for event in trace.on_node_after(invoke) {
            let is_caused = || trace.cause(event).is_some_and(|cause| own.contains(&cause.number));
            match event.what {
                What::Result { invoke: of, ending } if of == invoke.number => {
                    return Some(Self { result: Some((event, ending)), end: event.number, ..call });
                }
                Crash => return Some(Self { end: event.number, ..call }),
                Deliver(reply) if !reply.is_request => {
                    let is_its = |request: &&mut Request<'_>| request.message.call == reply.call;
                    let Some(request) = call.requests.iter_mut().rfind(is_its) else { continue };
                    request.is_answered = true;
                    call.reply = trace.cause(event);
                }
                _ if event.thread != invoke.thread && !is_caused() => continue,
                _ => call.requests.extend(Request::new(trace, event)),
            }
            own.insert(event.number);
        }
        Some(call)
    }

    /// Returns the arrival of the request whose reply is the last to reach the client.
    pub(crate) fn answered(&self, trace: &'a Trace<'a>) -> Option<Event<'a>> {
        trace.request_for(self.reply?)
    }

    /// Returns the request that got the last reply, or else the last request.
    pub(crate) fn last_request(&self) -> Option<&Request<'a>> {
        let answered = self.reply.and_then(|reply| reply.sent()).map(|reply| reply.call);
        let is_answered = |request: &&Request<'_>| Some(request.message.call) == answered;
        self.requests.iter().rfind(is_answered).filter(|_| self.result.is_some()).or(self.requests.last())
    }

    /// Returns the `deliver` events of the last request, and of all requests that have the same digest.
    pub(crate) fn copies(&self) -> Vec<Event<'a>> {
        let Some(last) = self.last_request() else { return Vec::new() };
        let copies = self.requests.iter().filter(|request| request.is_copy_of(last));
        copies.flat_map(|request| request.arrivals.iter().copied()).collect()
    }

    /// Returns the call's requests that use the same method as the last one, but are not known to be identical to it.
    /// Each may be a retry with a new ID, or may ask for something else.
    pub(crate) fn variants(&self) -> impl Iterator<Item = &Request<'a>> + Clone {
        let last = self.last_request();
        self.requests.iter().filter(move |request| {
            last.is_some_and(|last| request.message.method == last.message.method && !request.is_copy_of(last))
        })
    }
}
