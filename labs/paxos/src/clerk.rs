//! The client of the store. A get and a put are both a function of a key's state, which CASPaxos calls a change.

use labrpc::ClientEnd;
use labsim::disk::Disk;
use paxos_interface::{KeyValue, PutError, Version, Versioned};

use crate::proposer::Proposer;

/// A client of the store. Its calls return only when a majority has answered, however long that takes.
pub struct Clerk {
    proposer: Proposer,
}

impl Clerk {
    /// Creates a clerk whose `id` no other running clerk has. It needs no disk, since no acceptor promises a ballot twice.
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
            // PutInDoubt: a rival may have completed the earlier proposal of this put, or may have stored its own value.
            found if found > version && was_proposed => Err(PutError::Maybe),
            0 => Err(PutError::NoKey),
            _ => Err(PutError::WrongVersion),
        })
    }
}
