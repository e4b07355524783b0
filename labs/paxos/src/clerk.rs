//! The store's client. Gets and puts are both expressed as functions on a key's state, which CASPaxos calls *changes*.

use labrpc::ClientEnd;
use labsim::disk::Disk;
use paxos_interface::{KeyValue, PutError, Version, Versioned};

use crate::proposer::Proposer;

/// A client of the store. Its calls return only when a majority has answered, however long that takes.
pub struct Clerk {
    proposer: Proposer,
}

impl Clerk {
    /// Creates a clerk. `id` must be unique among running clerks. The disk is not needed, because acceptors never
    /// promise the same ballot twice.
    pub fn new(id: u64, acceptors: Vec<ClientEnd>, _disk: Disk) -> Self {
        Self { proposer: Proposer::new(id, acceptors) }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        self.proposer.propose(key, |state| state.clone())
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        let mut was_proposed = false;
        self.proposer.propose(key, |state| match state.as_ref().map_or(0, |found| found.version) {
            found if found == version => {
                *state = Some(Versioned { value: value.to_owned(), version: version + 1 });
                was_proposed = true;
                Ok(())
            }
            // PutInDoubt: another clerk may have either completed this put's earlier proposal or stored its own value.
            found if found > version && was_proposed => Err(PutError::Maybe),
            0 => Err(PutError::NoKey),
            _ => Err(PutError::WrongVersion),
        })
    }
}
