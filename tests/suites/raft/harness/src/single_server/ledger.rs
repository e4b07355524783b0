//! Keeps what the tests know of a run with a single server: the calls, their requests, and the holders of locks.

use std::collections::{BTreeMap, BTreeSet};

use labrpc::{CallPhase, ObservedMessage};
use labsim::time::Duration;
use linear::versioned::{Answer, Call, Operation};

use super::faults::ClientFaults;

/// The state of the tests in one run. Its lock is never held during a call to a student's code.
#[derive(Default)]
pub(super) struct Ledger {
    /// The calls of all clerks, in the order in which they began.
    pub(super) history: Vec<Operation>,
    /// Further facts about each call of `history`.
    pub(super) calls: Vec<CallFacts>,
    /// The clients, by their numbers.
    pub(super) clients: Vec<ClientState>,
    /// For each lock that is held, the number of its holder and the time at which `acquire` returned.
    pub(super) holders: BTreeMap<String, (u64, Duration)>,
    /// The time at which a call of any lock has last returned.
    pub(super) last_lock_return: Duration,
    /// The latest time in `history`, in nanoseconds.
    clock: u64,
}

pub(super) struct CallFacts {
    /// The time of the call's latest recorded event: its return, or else its start.
    pub(super) moment: Duration,
    /// True if the clerk has sent a request while an earlier request of the call had no reply, or has called a method
    /// a second time. A clerk with a timeout of its own may have given up on a reply that arrived before its next try.
    pub(super) was_repeated: bool,
}

#[derive(Default)]
pub(super) struct ClientState {
    /// The requests of the client's latest call.
    pub(super) tries: Tries,
    /// The call of a lock that the client waits for, such as `acquire("a")`, and the time at which that call began.
    pub(super) lock_call: Option<(String, Duration)>,
    pub(super) faults: ClientFaults,
}

/// The requests that a clerk has sent for one call.
#[derive(Default)]
pub(super) struct Tries {
    /// The network's numbers of the requests without a reply.
    unanswered: BTreeSet<u64>,
    /// The methods that the clerk has called.
    methods: BTreeSet<&'static str>,
    pub(super) sent: u64,
    pub(super) was_repeated: bool,
    pub(super) has_reply: bool,
}

impl Tries {
    pub(super) fn note(&mut self, message: &ObservedMessage<'_>) {
        self.note_phase(message.call, message.method, message.moment);
    }

    fn note_phase(&mut self, call: u64, method: &'static str, phase: CallPhase) {
        match phase {
            CallPhase::RequestLeaves => {
                self.was_repeated |= !self.methods.insert(method) || !self.unanswered.is_empty();
                self.unanswered.insert(call);
                self.sent += 1;
            }
            // The reply may also belong to an earlier call, whose clerk did not wait for it.
            CallPhase::ReplyArrives => self.has_reply |= self.unanswered.remove(&call),
            CallPhase::RequestArrives | CallPhase::ReplyLeaves => {}
        }
    }
}

impl Ledger {
    /// Adds a call that begins at `moment` to the history, and returns its index.
    pub(super) fn begin_call(&mut self, client: u64, call: Call, moment: Duration) -> usize {
        let state = &mut self.clients[client as usize];
        state.tries = Tries::default();
        state.faults.begin_call(&call);
        let called_at = self.tick();
        self.history.push(Operation { client, call, called_at, returned: None });
        self.calls.push(CallFacts { moment, was_repeated: false });
        self.history.len() - 1
    }

    /// Adds the answer of a call to the history, and returns the call's requests.
    pub(super) fn end_call(&mut self, index: usize, answer: Answer, moment: Duration) -> Tries {
        let state = &mut self.clients[self.history[index].client as usize];
        let tries = std::mem::take(&mut state.tries);
        state.faults.end_call();
        self.history[index].returned = Some((answer, self.tick()));
        self.calls[index] = CallFacts { moment, was_repeated: tries.was_repeated };
        tries
    }

    /// Returns the current time in nanoseconds, but never the same time twice. So a call that begins right after
    /// another call has returned comes later in the history.
    fn tick(&mut self) -> u64 {
        self.clock = u64::try_from(labsim::elapsed().as_nanos()).expect("a run is short").max(self.clock + 1);
        self.clock
    }

    /// Returns the times by which a finding cites these calls.
    pub(super) fn moments(&self, calls: impl IntoIterator<Item = usize>) -> Vec<Duration> {
        calls.into_iter().map(|call| self.calls[call].moment).collect()
    }

    /// Returns the last call of a client that has returned.
    pub(super) fn last_call(&self, client: u64) -> Option<usize> {
        self.history.iter().rposition(|call| call.client == client && call.returned.is_some())
    }

    /// Returns the last `count` puts to the key of `call` that have returned, and for which `is_wanted` is true.
    pub(super) fn last_puts(&self, call: usize, count: usize, is_wanted: fn(&Operation) -> bool) -> Vec<usize> {
        let key = self.history[call].call.key();
        let is_put = |put: &Operation| matches!(&put.call, Call::Put { key: own, .. } if own == key);
        let is_meant = |put: &Operation| is_put(put) && put.returned.is_some() && is_wanted(put);
        let mut puts = Vec::from_iter((0..self.history.len()).filter(|put| is_meant(&self.history[*put])));
        puts.sort_by_key(|put| self.calls[*put].moment);
        puts.split_off(puts.len().saturating_sub(count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_may_be_a_retry_although_the_reply_to_the_first_try_has_arrived() {
        let is_repeated = |first_method| {
            let mut tries = Tries::default();
            tries.note_phase(1, first_method, CallPhase::RequestLeaves);
            tries.note_phase(1, first_method, CallPhase::ReplyArrives);
            tries.note_phase(2, "Put", CallPhase::RequestLeaves);
            tries.was_repeated
        };
        assert!(is_repeated("Put"), "the clerk's own timeout may have passed");
        assert!(!is_repeated("Get"), "this is the first try of the put");
    }
}
