//! A scripted proposer. Tests send its messages one at a time to probe an acceptor or to set up a situation
//! for a clerk.
//!
//! The tests send only message sequences that a correct proposer could produce on a network that loses and
//! delays messages.

use labrpc::{CallError, Message};
use labsim::node::Node;
use linear::versioned::{Answer, Call};
use paxos_interface::{ACCEPT, Accept, Ballot, PREPARE, Prepare, Promise, Refusal, State, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::client::put;
use crate::codes::UNEXPECTED_REPLY;
use crate::store::{GOOD_LINK, Store, UNCONTENDED_TIMEOUT};

/// A client that is controlled directly by the test.
pub(crate) struct Rival {
    store: Store,
    calls: testbed::Client<Call, Answer>,
}

/// A Paxos round that the rival runs for one key, with one ballot.
pub(crate) struct Round<'a> {
    rival: &'a Rival,
    key: &'a str,
    ballot: Ballot,
}

impl Store {
    pub(crate) fn rival(&self) -> Rival {
        let calls = self.clients.add();
        self.wire(calls.host().node(), &self.all(), &GOOD_LINK);
        Rival { store: self.clone(), calls }
    }
}

impl Rival {
    pub(crate) fn node(&self) -> Node {
        self.calls.host().node()
    }

    /// Obtains promises for a ballot from `acceptors`. The ballot must be higher than any that they have
    /// seen for the key.
    pub(crate) fn prepare<'a>(&'a self, key: &'a str, round: u64, acceptors: &[usize]) -> Round<'a> {
        let round = Round { rival: self, key, ballot: Ballot::new(round, self.calls.number()) };
        for acceptor in acceptors {
            round.expect(*acceptor, PREPARE, round.send_prepare(*acceptor), None);
        }
        round
    }

    /// Records a put in the history as a call that never returns. Returns the state that the put would propose.
    pub(crate) fn begin_put(&self, key: &str, value: &str, version: u64) -> State {
        self.store.clients.history().begin(self.calls.number(), put(key, value, version));
        Some(Versioned { value: value.to_owned(), version: version + 1 })
    }

    /// Sends one RPC. Returns the acceptor's refusal, or `None` if the request was granted.
    fn send<A, Grant>(&self, acceptor: usize, method: &'static str, request: A) -> Option<Refusal>
    where
        A: Serialize + Message + Send,
        Grant: DeserializeOwned + Message + Send,
    {
        let task = self.calls.spawn(move |calls| {
            calls.host().ends("")[acceptor].call_timeout::<A, Result<Grant, Refusal>>(
                method,
                &request,
                UNCONTENDED_TIMEOUT,
            )
        });
        let message = match self.store.join_client(task) {
            Ok(reply) => return reply.err(),
            Err(CallError::Refused) => format!("S{acceptor} does not provide the method {method:?}"),
            Err(_) => format!(
                "S{acceptor} did not reply to a {method:?} request within {} s, although no message was lost",
                UNCONTENDED_TIMEOUT.as_secs()
            ),
        };
        self.store.end(UNEXPECTED_REPLY.finding(message))
    }
}

impl Round<'_> {
    /// Sends an `Accept` to `acceptors` and checks that they accept it. They must not have seen a higher
    /// ballot for the key.
    pub(crate) fn accept(&self, state: &State, acceptors: &[usize]) {
        for acceptor in acceptors {
            self.expect(*acceptor, ACCEPT, self.send_accept(*acceptor, state), None);
        }
    }

    /// Sends a `Prepare` and checks that the acceptor refuses it because of the `higher` round.
    pub(crate) fn prepare_too_late(&self, acceptor: usize, higher: &Self) {
        self.expect(acceptor, PREPARE, self.send_prepare(acceptor), Some(higher.ballot));
    }

    /// Sends an `Accept` and checks that the acceptor refuses it because of the `higher` round.
    pub(crate) fn accept_too_late(&self, state: &State, acceptor: usize, higher: &Self) {
        self.expect(acceptor, ACCEPT, self.send_accept(acceptor, state), Some(higher.ballot));
    }

    /// Sends an `Accept` without expecting a particular reply. The watcher still checks the reply.
    pub(crate) fn send_accept(&self, acceptor: usize, state: &State) -> Option<Refusal> {
        self.rival.send::<_, ()>(acceptor, ACCEPT, Accept::new(self.key, self.ballot, state.clone()))
    }

    fn send_prepare(&self, acceptor: usize) -> Option<Refusal> {
        self.rival.send::<_, Promise>(acceptor, PREPARE, Prepare::new(self.key, self.ballot))
    }

    /// Fails the run if the acceptor refused a request although `higher` is `None`, or if its refusal reports a ballot
    /// other than `higher`. If the acceptor wrongly granted the request, the watcher has already reported that.
    fn expect(&self, acceptor: usize, method: &str, refusal: Option<Refusal>, higher: Option<Ballot>) {
        let Some(Refusal { promised, .. }) = refusal.filter(|refusal| Some(refusal.promised) != higher) else { return };
        let reason = match higher {
            Some(higher) => format!("but reported ballot {promised} as its promise instead of {higher}"),
            None => "although it had seen no higher ballot for that key".to_owned(),
        };
        let message =
            format!("S{acceptor} refused the {method} with ballot {} for {:?}, {reason}", self.ballot, self.key);
        let store = &self.rival.store;
        let events = store.watcher.lock().last_events();
        store.end(UNEXPECTED_REPLY.finding(message).evidence(events));
    }
}
