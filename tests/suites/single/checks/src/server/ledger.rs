//! Tracks the requests sent for each call, and the holder of each lock, during a single-server run.

use std::collections::{BTreeMap, BTreeSet};

use labrpc::{CallPhase, ObservedMessage};
use labsim::time::Duration;

use super::faults::ClientFaults;

/// Everything that the tests track in a run, except the history. Its lock is never held while the student's code runs.
#[derive(Default)]
pub(super) struct Ledger {
    /// The indexes of the calls for which the clerk has [repeated](Tries::was_repeated) a request.
    pub(super) repeated_calls: BTreeSet<usize>,
    /// Each client's state, indexed by client number.
    pub(super) clients: Vec<ClientState>,
    /// For each lock that is held, the number of its holder and the time at which `acquire` returned.
    pub(super) holders: BTreeMap<String, (u64, Duration)>,
}

#[derive(Default)]
pub(super) struct ClientState {
    /// The requests of the client's latest call.
    pub(super) tries: Tries,
    pub(super) faults: ClientFaults,
}

/// The requests that a clerk has sent for one call.
#[derive(Default)]
pub(super) struct Tries {
    /// The RPC numbers of the requests that have not received a reply.
    unanswered: BTreeSet<u64>,
    /// The methods that the clerk has called.
    methods: BTreeSet<&'static str>,
    pub(super) sent: u64,
    /// True if the clerk sent a request while an earlier one for the same call was unanswered, or called the same
    /// method twice. The second case covers a clerk with its own timeout, which may have given up on a reply that then
    /// arrived before the retry.
    pub(super) was_repeated: bool,
    pub(super) has_reply: bool,
}

impl Tries {
    pub(super) fn note(&mut self, message: &ObservedMessage<'_>) {
        self.note_phase(message.call, message.method, message.phase);
    }

    fn note_phase(&mut self, call: u64, method: &'static str, phase: CallPhase) {
        match phase {
            CallPhase::RequestLeaves => {
                self.was_repeated |= !self.methods.insert(method) || !self.unanswered.is_empty();
                self.unanswered.insert(call);
                self.sent += 1;
            }
            // Ignore a late reply to an earlier call, which the clerk had stopped waiting for.
            CallPhase::ReplyArrives => self.has_reply |= self.unanswered.remove(&call),
            CallPhase::RequestArrives | CallPhase::ReplyLeaves => {}
        }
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
