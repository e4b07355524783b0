//! A proposer whose messages a test chooses one by one, to examine an acceptor or to prepare a situation for a clerk.
//!
//! The tests send only what a correct proposer could send, if the network lost and delayed its other messages.

use labrpc::Message;
use labsim::node::Node;
use linear::versioned::{Answer, Call};
use paxos_interface::{ACCEPT, Accept, Ballot, PREPARE, Prepare, Promise, Refusal, State, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::client::put;
use crate::codes::UNEXPECTED_REPLY;
use crate::store::{GOOD_LINK, LONE_PATIENCE, Store};

/// A client that the test plays itself.
pub(crate) struct Rival {
    store: Store,
    calls: testbed::Client<Call, Answer>,
}

/// One ballot of the rival, for one key.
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

    /// Gets these acceptors to promise a ballot, which has to be higher than all ballots that they have seen for the key.
    pub(crate) fn prepare<'a>(&'a self, key: &'a str, round: u64, acceptors: &[usize]) -> Round<'a> {
        let round = Round { rival: self, key, ballot: Ballot::new(round, self.calls.number()) };
        for acceptor in acceptors {
            round.expect(*acceptor, PREPARE, round.send_prepare(*acceptor), None);
        }
        round
    }

    /// Adds a put that never returns to the history, and returns the state that this put proposes.
    pub(crate) fn begin_put(&self, key: &str, value: &str, version: u64) -> State {
        self.store.clients.history().begin(self.calls.number(), put(key, value, version));
        Some(Versioned { value: value.to_owned(), version: version + 1 })
    }

    /// Makes one RPC, and returns the refusal if the reply is a refusal.
    fn send<A, Yes>(&self, acceptor: usize, method: &'static str, request: A) -> Option<Refusal>
    where
        A: Serialize + Message + Send,
        Yes: DeserializeOwned + Message + Send,
    {
        let task = self.calls.spawn(move |calls| {
            calls.host().ends("")[acceptor].call_timeout::<A, Result<Yes, Refusal>>(method, &request, LONE_PATIENCE)
        });
        let Ok(reply) = self.store.join_client(task) else {
            let message = format!("S{acceptor} did not reply to a {method:?} request, although no message was lost");
            self.store.end(UNEXPECTED_REPLY.finding(message))
        };
        reply.err()
    }
}

impl Round<'_> {
    /// Gets these acceptors to accept a state. They have seen no higher ballot for the key.
    pub(crate) fn accept(&self, state: &State, acceptors: &[usize]) {
        for acceptor in acceptors {
            self.expect(*acceptor, ACCEPT, self.send_accept(*acceptor, state), None);
        }
    }

    /// Sends a `Prepare` to an acceptor that has to refuse it because of the `higher` round.
    pub(crate) fn prepare_too_late(&self, acceptor: usize, higher: &Self) {
        self.expect(acceptor, PREPARE, self.send_prepare(acceptor), Some(higher.ballot));
    }

    /// Sends an `Accept` to an acceptor that has to refuse it because of the `higher` round.
    pub(crate) fn accept_too_late(&self, state: &State, acceptor: usize, higher: &Self) {
        self.expect(acceptor, ACCEPT, self.send_accept(acceptor, state), Some(higher.ballot));
    }

    /// Sends an `Accept`, whose reply only the watcher judges.
    pub(crate) fn send_accept(&self, acceptor: usize, state: &State) -> Option<Refusal> {
        self.rival.send::<_, ()>(acceptor, ACCEPT, Accept::new(self.key, self.ballot, state.clone()))
    }

    fn send_prepare(&self, acceptor: usize) -> Option<Refusal> {
        self.rival.send::<_, Promise>(acceptor, PREPARE, Prepare::new(self.key, self.ballot))
    }

    /// Ends the run unless the reply is a refusal that names the `higher` ballot, or a yes if there is no such ballot.
    /// The watcher has reported a wrong yes already.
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
