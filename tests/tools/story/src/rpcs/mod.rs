//! Follows each RPC of a run from its request to its result.
//!
//! | File | Purpose |
//! |---|---|
//! | `list.rs` | Lists calls, one on each line |
//! | `stages.rs` | Describes each stage of one call, for `lab why` and the HTML page |
//! | `faults.rs` | Lists the faults of one call, and the decisions that may have caused them |
//!
//! Boundary: This module reports what labrpc has recorded. It interprets no method, except to format Raft's replies.

mod faults;
mod list;
mod stages;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_interface::ServerId;

pub use self::faults::{CallFault, FaultKind, faults_of_call};
pub use self::list::{result_of_call, write_calls};
pub use self::stages::explain_call;
pub(crate) use self::stages::fields_for_page;
use crate::events::What::{Crash, Deliver, Loss, NoReply, Resume, Send};
use crate::events::descriptions::shortened;
use crate::events::{Body, Event, Message, Trace};

const REPLY_CHARS_MAX: usize = 60;

pub(crate) struct Rpc<'a> {
    pub(crate) send: Event<'a>,
    pub(crate) request: Message<'a>,
    /// The call's messages, duplicates, losses and failure, in order. The first is `send`.
    events: Vec<Event<'a>>,
    pub(crate) outcome: Outcome<'a>,
}

/// How a call ends for its caller.
#[derive(Clone, Copy)]
pub(crate) enum Outcome<'a> {
    /// A reply or a refusal arrives in this event.
    Replied(Event<'a>),
    /// The call returns `Lost` in this event.
    Lost(Event<'a>),
    /// The caller crashes in this event.
    Crashed(Event<'a>),
    /// The caller is still waiting at the end of the run.
    Pending,
    /// The record does not say, because it is incomplete or from an earlier release.
    Unknown,
}

/// The RPCs of a run whose requests are in its record.
pub(crate) struct Rpcs<'a> {
    trace: &'a Trace<'a>,
    by_number: BTreeMap<u64, Rpc<'a>>,
    /// The node and the number of each event in which a paused node resumes.
    resumptions: BTreeSet<(Option<ServerId>, u64)>,
    /// False if the record may be from a release that did not record delays.
    has_explanations: bool,
    /// See [`Trace::complete_from`].
    complete_from: u64,
}

impl<'a> Rpcs<'a> {
    pub(crate) fn new(trace: &'a Trace<'a>) -> Self {
        let is_old = trace.events.iter().filter(is!(Loss { .. })).any(|loss| loss.explanation().is_none());
        let crashes = BTreeMap::from_iter(trace.events.iter().filter(is!(Crash)).map(|it| ((it.node, it.number), it)));
        let complete_from = trace.complete_from();
        let mut by_number = BTreeMap::new();
        for (send, request) in trace.events.iter().filter_map(|event| Some((event, event.sent_request()?))) {
            let events = Vec::from_iter(trace.of_call(request.call).filter(|event| event.number >= send.number));
            let result = events.iter().find_map(|&event| match event.what {
                Deliver(message) if !message.is_request => Some(Outcome::Replied(event)),
                NoReply { .. } => Some(Outcome::Lost(event)),
                _ => None,
            });
            let crash = crashes.range((send.node, send.number)..=(send.node, u64::MAX)).next();
            let outcome = match (result, crash) {
                (Some(result), _) => result,
                _ if is_old || send.number < complete_from => Outcome::Unknown,
                (None, Some((_, crash))) => Outcome::Crashed(crash),
                (None, None) => Outcome::Pending,
            };
            by_number.entry(request.call).or_insert(Rpc { send, request, events, outcome });
        }
        let resumptions = trace.events.iter().filter(is!(Resume)).map(|event| (event.node, event.number)).collect();
        let has_explanations = trace.events.iter().any(|it| it.explanation().is_some() || !it.delays().is_empty());
        Self { trace, by_number, resumptions, has_explanations, complete_from }
    }

    /// Returns the calls in the order in which they were made.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Rpc<'a>> + Clone {
        self.by_number.values()
    }
}

impl<'a> Rpc<'a> {
    /// Returns the event in which the caller stops waiting.
    pub(crate) fn end(&self) -> Option<Event<'a>> {
        match self.outcome {
            Outcome::Replied(event) | Outcome::Lost(event) | Outcome::Crashed(event) => Some(event),
            Outcome::Pending | Outcome::Unknown => None,
        }
    }

    fn time_until(&self, event: Event<'_>) -> Duration {
        event.at.saturating_sub(self.send.at)
    }

    /// Returns the `deliver` events of the request for which the handler actually ran.
    fn handled_arrivals(&self) -> impl Iterator<Item = Event<'a>> {
        let is_rejected = |arrival: Event<'_>| {
            self.events.iter().any(|it| it.is_caused_by(arrival) && (it.is_refusal() || it.is_corrupt_request()))
        };
        let arrivals = self.events.iter().copied().filter(|event| event.arrived_request().is_some());
        arrivals.filter(move |arrival| !is_rejected(arrival))
    }

    /// Returns true if `loss` discards a reply because the handler has already sent one.
    fn is_about_second_reply(&self, loss: Event<'_>) -> bool {
        let mut replies = self.events.iter().filter(is!(Send(message) if !message.is_request));
        let is_in_transit = loss.explanation().is_some_and(|explanation| explanation.is_timeout());
        let has_caller_left =
            matches!(self.outcome, Outcome::Lost(end) | Outcome::Crashed(end) if end.number < loss.number);
        !is_in_transit && !has_caller_left && replies.nth(1).is_some_and(|second| loss.is_caused_by(second))
    }

    /// Returns true if the reply that arrives in `arrival` is a refusal.
    fn is_refused_in(&self, arrival: Event<'_>) -> bool {
        let send = self.events.iter().find(|event| event.sent().is_some() && arrival.is_caused_by(event));
        send.is_some_and(|send| send.is_refusal())
    }
}

fn reply_words(reply: Message<'_>) -> String {
    let term = reply.term;
    match reply.body {
        Body::VoteReply { granted: true } => format!("a vote, term {term}"),
        Body::VoteReply { granted: false } => format!("no vote, term {term}"),
        Body::AppendReply { success: true } => format!("yes, term {term}"),
        Body::AppendReply { success: false } => format!("no, term {term}"),
        Body::Other(Some(text)) => shortened(&text.replace('\n', " "), REPLY_CHARS_MAX, ".."),
        Body::Other(None) => "a reply".to_owned(),
        _ => format!("term {term}"),
    }
}
