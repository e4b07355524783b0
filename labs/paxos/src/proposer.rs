//! The proposer, which repeats the two phases of Paxos until a majority has accepted its change to a key's state.

use labrpc::{ClientEnd, Message};
use labsim::time::{Duration, Instant};
use labsim::{channel, rand, thread};
use paxos_interface::{ACCEPT, Accept, Ballot, PREPARE, Prepare, Promise, Refusal, State};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// How long to wait for a majority in each phase. An RPC to a dead acceptor takes much longer than this to fail.
const PHASE_TIMEOUT: Duration = Duration::from_millis(500);
/// The upper bound on the random delay after a call's first failed round. The bound doubles with each further failure.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

pub(crate) struct Proposer {
    id: u64,
    acceptors: Vec<ClientEnd>,
    /// The highest round number that this proposer has used or seen, for any key.
    round: u64,
}

impl Proposer {
    pub(crate) fn new(id: u64, acceptors: Vec<ClientEnd>) -> Self {
        Self { id, acceptors, round: 0 }
    }

    /// Applies `change` to a key's state and returns the result once the new state is chosen. `change` is called once
    /// per proposal. Even if this proposer abandons a proposal, another proposer may find and complete it.
    pub(crate) fn propose<T>(&mut self, key: &str, mut change: impl FnMut(&mut State) -> T) -> T {
        let mut backoff = BACKOFF_MIN;
        loop {
            if let Some(result) = self.run_round(key, &mut change) {
                return result;
            }
            // Termination: two proposers can outbid each other forever (§2.4). A random delay lets one of them finish.
            thread::sleep(rand::between(Duration::ZERO..backoff));
            backoff = BACKOFF_MAX.min(2 * backoff);
        }
    }

    /// Runs both phases with a new ballot. Returns `None` if either phase fails.
    fn run_round<T>(&mut self, key: &str, change: &mut impl FnMut(&mut State) -> T) -> Option<T> {
        self.round += 1;
        let ballot = Ballot::new(self.round, self.id);

        // Phase 1a.
        let promises: Vec<Promise> = self.ask_majority(PREPARE, &Prepare::new(key, ballot))?;

        // P2c: the proposal with the highest ballot builds on every state that may have been chosen.
        let reported = promises.into_iter().filter_map(|promise| promise.accepted);
        let mut state = reported.max_by_key(|proposal| proposal.ballot).and_then(|proposal| proposal.state);
        let result = change(&mut state);

        // Phase 2a. The Chosen rule requires this phase even if the state is unchanged, because only a minority may
        // have accepted the state so far.
        self.ask_majority::<Accept, ()>(ACCEPT, &Accept::new(key, ballot, state))?;
        Some(result)
    }

    /// Sends a request to all acceptors in parallel and returns the replies as soon as a majority has granted it. Gives
    /// up on the first refusal or after [`PHASE_TIMEOUT`].
    fn ask_majority<A, Yes>(&mut self, method: &'static str, request: &A) -> Option<Vec<Yes>>
    where
        A: Serialize + Message + Clone + Send,
        Yes: DeserializeOwned + Message + Send,
    {
        // Each phase has its own channel, so a late reply cannot be counted toward a later phase.
        let (reply_tx, reply_rx) = channel::unbounded::<Result<Yes, Refusal>>();
        for acceptor in &self.acceptors {
            let reply_tx = reply_tx.clone();
            acceptor.call_then(method, method, request.clone(), move |_, reply| {
                if let Ok(reply) = reply {
                    let _ = reply_tx.send(reply); // The phase may be over.
                }
            });
        }
        drop(reply_tx); // Let the channel close as soon as all RPCs have finished.

        let deadline = Instant::now() + PHASE_TIMEOUT;
        let majority = self.acceptors.len() / 2 + 1;
        let mut granted = Vec::new();
        while granted.len() < majority {
            match reply_rx.recv_deadline(deadline).ok()? {
                Ok(yes) => granted.push(yes),
                Err(refusal) => {
                    self.round = self.round.max(refusal.promised.round);
                    return None;
                }
            }
        }
        Some(granted)
    }
}
