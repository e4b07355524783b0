//! Observes the messages between clients and servers. Counts each client's requests, and applies faults to them.

use std::collections::{BTreeMap, BTreeSet};

use labrpc::{CallPhase, Diversion, ObservedMessage};
use testbed::{FaultRule, Leg, MessageId, narrate};

#[derive(Default)]
pub(super) struct Traffic {
    /// The fault rules that apply to all clients' messages.
    pub(super) faults: Vec<FaultRule<Leg>>,
    /// The RPC methods that clerks have called.
    pub(super) methods: BTreeSet<&'static str>,
    clients: BTreeMap<u64, Counts>,
    /// For each RPC that has no reply yet, the number of times that its request has been delivered.
    arrivals: BTreeMap<u64, u32>,
}

#[derive(Default)]
struct Counts {
    requests: u64,
    replies: u64,
    /// The number of requests since the client's latest call began.
    attempts: u64,
}

impl Traffic {
    pub(super) fn requests_of(&self, client: u64) -> u64 {
        self.clients.get(&client).map_or(0, |counts| counts.requests)
    }

    pub(super) fn begin_call(&mut self, client: u64) {
        let counts = self.clients.entry(client).or_default();
        counts.attempts = 0;
    }

    /// Returns true if `client` has sent more than one request for its latest call.
    pub(super) fn has_retried(&self, client: u64) -> bool {
        self.clients.get(&client).is_some_and(|counts| counts.attempts > 1)
    }

    /// Records a request from `client` or a reply to it. Returns the fault to apply to the message, if any.
    pub(super) fn observe(&mut self, client: u64, message: &ObservedMessage<'_>) -> Option<Diversion> {
        let counts = self.clients.entry(client).or_default();
        match message.phase {
            CallPhase::RequestLeaves => {
                counts.requests += 1;
                counts.attempts += 1;
                if counts.attempts > 1 {
                    let server = message.server;
                    let text =
                        || format!("C{client} sends attempt {} of its call to {}", counts.attempts, server.name());
                    narrate(text);
                }
                self.methods.insert(message.method);
                self.arrivals.insert(message.call, 0);
            }
            CallPhase::RequestArrives => {
                self.arrivals.entry(message.call).and_modify(|arrivals| *arrivals += 1);
            }
            CallPhase::ReplyLeaves => {
                counts.replies += 1;
                // The handout promises that a duplicate never overtakes the original. If both are still being handled,
                // this reply may be the duplicate's, so the clerk must not receive it.
                if self.arrivals.remove(&message.call)? > 1 {
                    return Some(Diversion::Lose);
                }
            }
            CallPhase::ReplyArrives => {}
        }

        let leg = Leg::leaving(message)?;
        let nth = if leg == Leg::Request { 2 * counts.requests } else { 2 * counts.replies + 1 };
        let mut rules = self.faults.iter_mut().filter(|rule| *rule.selector() == leg);
        rules.find_map(|rule| rule.apply(message, || MessageId::new("client faults", client, nth)))
    }
}
