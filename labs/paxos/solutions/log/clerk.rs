//! A clerk that reserves round numbers on disk, skips phase 2 when that is safe, and recognizes its own ballots.

use labrpc::{ClientEnd, Message};
use labsim::{
    disk::Disk,
    rand,
    sync::{Condvar, Mutex},
    thread,
    time::Duration,
};
use paxos_interface::{
    ACCEPT, Accept, Ballot, KeyValue, PREPARE, Prepare, Promise, PutError, Refusal, State, Version, Versioned,
};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

/// A client of the store.
pub struct Clerk {
    id: u64,
    acceptors: Vec<ClientEnd>,
    disk: Disk,
    round: u64,
    reserved: u64,
}

impl Clerk {
    /// Creates a clerk whose round numbers are higher than any used by its earlier incarnations.
    pub fn new(id: u64, acceptors: Vec<ClientEnd>, disk: Disk) -> Self {
        let round = labrpc::decode(&disk.read("round")).unwrap_or(0);
        Self { id, acceptors, disk, round, reserved: round }
    }

    /// Sends `request` to all acceptors. Returns the positive replies once they form a majority, or `None` once a
    /// majority is no longer possible.
    fn phase<A: Message + Send + Serialize + Clone, R: Message + Send + DeserializeOwned>(
        &mut self,
        method: &'static str,
        request: &A,
    ) -> Option<Vec<R>> {
        let tally = Arc::new((Mutex::new((Vec::new(), Vec::new())), Condvar::new()));
        let count = self.acceptors.len();
        for end in self.acceptors.iter().rev() {
            let end = end.clone();
            let request = request.clone();
            let tally = Arc::clone(&tally);
            thread::spawn("call", move || {
                let reply = end.call_timeout::<A, Result<R, Refusal>>(method, &request, Duration::from_millis(400));
                let mut votes = tally.0.lock();
                match reply {
                    Ok(Ok(yes)) => votes.0.push(yes),
                    Ok(Err(no)) => votes.1.push(no.promised.round),
                    Err(_) => votes.1.push(0),
                }
                tally.1.notify_all();
            });
        }
        let mut votes = tally.0.lock();
        tally.1.wait_while(&mut votes, |(yeses, noes)| yeses.len() <= count / 2 && count - noes.len() > count / 2);
        self.round = votes.1.iter().copied().fold(self.round, u64::max);
        (votes.0.len() > count / 2).then(|| std::mem::take(&mut votes.0))
    }

    /// Runs rounds until the call completes, and returns the chosen state and the result. `put` is `None` for a get.
    fn run(&mut self, key: &str, put: Option<(&str, Version)>) -> (State, Result<(), PutError>) {
        let mut mine = Vec::new();
        let mut limit = Duration::from_millis(25);
        loop {
            // A ballot must not be reused after a crash. Reserving rounds in batches avoids a sync for every round.
            self.round += 1;
            if self.round > self.reserved {
                self.reserved = self.round + 100;
                self.disk.replace("round", labrpc::encode(&self.reserved));
                self.disk.sync();
            }
            let ballot = Ballot::new(self.round, self.id);
            if let Some(promises) = self.phase::<_, Promise>(PREPARE, &Prepare::new(key, ballot)) {
                let best = promises
                    .iter()
                    .filter_map(|promise| promise.accepted.clone())
                    .max_by_key(|proposal| proposal.ballot);
                let mut chosen =
                    promises.iter().filter(|promise| promise.accepted == best).count() > self.acceptors.len() / 2;
                let own = best.as_ref().is_some_and(|proposal| mine.contains(&proposal.ballot));
                let mut state = best.and_then(|proposal| proposal.state);
                let found = state.as_ref().map_or(0, |found| found.version);
                let result = match put {
                    None => Ok(()),
                    _ if own => {
                        mine.push(ballot);
                        Ok(())
                    }
                    Some((value, version)) if version == found => {
                        mine.push(ballot);
                        chosen = false;
                        state = Some(Versioned { value: value.into(), version: version + 1 });
                        Ok(())
                    }
                    Some((_, version)) if found > version && !mine.is_empty() => Err(PutError::Maybe),
                    _ if found == 0 => Err(PutError::NoKey),
                    _ => Err(PutError::WrongVersion),
                };

                // Phase 2 is unnecessary if the promises show that a majority has already accepted this state.
                if chosen || self.phase::<_, ()>(ACCEPT, &Accept::new(key, ballot, state.clone())).is_some() {
                    return (state, result);
                }
            }
            thread::sleep(rand::between(limit / 4..limit));
            limit = (limit * 3).min(Duration::from_millis(800));
        }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> State {
        self.run(key, None).0
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        self.run(key, Some((value, version))).1
    }
}
