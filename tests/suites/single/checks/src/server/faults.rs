//! Injects scripted or random faults into the messages between the server and its clients.

use std::ops::Range;

use labrpc::{Diversion, ObservedMessage};
use labsim::links::{self, Link};
use labsim::time::Duration;
use linear::versioned::Call;
use testbed::{Fault, FaultRule, Leg, MessageId};

use super::Client;

/// The latency of a healthy link. It is nonzero so that time advances even if a client never sleeps.
const LATENCY: Range<Duration> = Duration::from_micros(500)..Duration::from_micros(501);

/// The delay between a request and its duplicate. The handout guarantees that the original is answered before the
/// duplicate arrives. Otherwise, a clerk could not trust the reply to its first attempt.
const COPY_DELAY: Range<Duration> = Duration::from_millis(50)..Duration::from_millis(800);

/// Returns a rule that drops the first request or the first reply of a call. A clerk may need several RPCs for one
/// call.
pub(crate) fn lose_first(leg: Leg) -> FaultRule<Leg> {
    FaultRule::on(leg).once().then(Fault::Lose)
}

/// The faults that apply to one client's messages.
#[derive(Default)]
pub(super) struct ClientFaults {
    next_get: Option<FaultRule<Leg>>,
    next_put: Option<FaultRule<Leg>>,
    /// The fault rule for the call in progress.
    current: Option<FaultRule<Leg>>,
    /// The fault rule that duplicates requests.
    duplicates: Option<FaultRule<Leg>>,
    /// The number of requests that the client has sent.
    requests: u64,
}

impl ClientFaults {
    pub(super) fn begin_call(&mut self, call: &Call) {
        let next = if matches!(call, Call::Get { .. }) { &mut self.next_get } else { &mut self.next_put };
        self.current = next.take();
    }

    pub(super) fn end_call(&mut self) {
        self.current = None;
    }

    /// Decides whether a message of `client` is lost or duplicated.
    pub(super) fn diversion(&mut self, client: u64, message: &ObservedMessage<'_>) -> Option<Diversion> {
        let leg = Leg::leaving(message)?;
        self.requests += u64::from(leg == Leg::Request);
        let id = MessageId::new("copy", client, self.requests);
        let rules = [&mut self.current, &mut self.duplicates].into_iter().flatten();
        rules.filter(|rule| *rule.selector() == leg).find_map(|rule| rule.apply(message, || id))
    }
}

impl Client {
    /// How long a request can remain in flight after the links are repaired.
    pub(crate) const STRAGGLER_TIME: Duration = Duration::from_millis(1300);

    /// Makes the next get of this client lose messages.
    pub(crate) fn disturb_next_get(&self, loss: FaultRule<Leg>) {
        self.server.ledger.lock().clients[self.calls.host().number()].faults.next_get = Some(loss);
    }

    /// Makes the next put of this client lose messages.
    pub(crate) fn disturb_next_put(&self, loss: FaultRule<Leg>) {
        self.server.ledger.lock().clients[self.calls.host().number()].faults.next_put = Some(loss);
    }

    /// Removes all faults from this client's links. Messages that were held back are delivered.
    pub(crate) fn repair_links(&self) {
        self.set_duplicates(None);
        self.change_links(&[Leg::Request, Leg::Reply], |link| *link = Link { delay: LATENCY, ..Link::PERFECT });
    }

    /// Adds a random fault to this client's links, or repairs them.
    pub(crate) fn add_random_fault(&self) {
        const WAYS: [(&[Leg], &str); 3] =
            [(&[Leg::Request], "requests"), (&[Leg::Reply], "replies"), (&[Leg::Request, Leg::Reply], "messages")];
        let (kind, (legs, messages)) = (self.server.below(8), WAYS[self.server.below(3) as usize]);
        let keeps = |fate: &str| self.server.keeps_fault(|| format!("the {messages} of C{} {fate}", self.number()));
        match kind {
            0 | 1 if keeps("may be lost") => self.change_links(legs, |link| link.loss = 0.4),
            // If the link is cut while a slow request is in flight, the clerk's retry can overtake that request.
            2 if keeps("may be slow") => self.change_links(legs, |link| {
                (link.reorder, link.reorder_delay) = (0.5, Duration::from_millis(20)..Duration::from_millis(400));
            }),
            3 if keeps("are held back") => self.change_links(legs, |link| link.held = true),
            4 if keeps("meet a cut link") => self.change_links(legs, |link| link.up = false),
            5 => self.set_duplicates(Some(FaultRule::on(Leg::Request).chance(0.5).then(Fault::Duplicate(COPY_DELAY)))),
            6 => self.change_links(legs, |link| (link.up, link.held) = (true, false)),
            7 => self.repair_links(),
            _ => {}
        }
    }

    fn set_duplicates(&self, rule: Option<FaultRule<Leg>>) {
        self.server.ledger.lock().clients[self.calls.host().number()].faults.duplicates = rule;
    }

    fn change_links(&self, legs: &[Leg], change: impl Fn(&mut Link)) {
        let (client, server) = (self.calls.host().node(), self.server.node(0));
        for leg in legs {
            let (from, to) = if *leg == Leg::Request { (client, server) } else { (server, client) };
            links::change(from, to, &change);
        }
    }
}
