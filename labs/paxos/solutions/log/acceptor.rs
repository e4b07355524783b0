//! An acceptor with an append-only log and a lock per key. It grants repeated `Prepare` requests for the same ballot.

use labrpc::Service;
use labsim::{disk::Disk, sync::Mutex};
use paxos_interface::{ACCEPT, Accept, Ballot, PREPARE, Prepare, Promise, Proposal, Refusal, State};
use std::{collections::BTreeMap, sync::Arc};

type Register = (Ballot, Option<Proposal>);

/// One server of the store.
pub struct Acceptor {
    disk: Disk,
    keys: Mutex<BTreeMap<String, Arc<Mutex<Register>>>>,
}

impl Acceptor {
    /// Starts an acceptor, recovering its state by replaying the log on `disk`.
    pub fn new(disk: Disk) -> Arc<Self> {
        let log = disk.read("log");
        let mut rest = &log[..];
        let mut keys = BTreeMap::new();
        while let Some((len, tail)) = rest.split_first_chunk() {
            let (record, tail) = tail.split_at(usize::from_le_bytes(*len));
            let (key, register): (String, Register) = labrpc::decode(record).expect("a whole record");
            keys.insert(key, Arc::new(Mutex::new(register)));
            rest = tail;
        }
        Arc::new(Self { disk, keys: Mutex::new(keys) })
    }

    /// Returns the methods that clerks call.
    pub fn service(self: &Arc<Self>) -> Service {
        let for_prepare = Arc::clone(self);
        let for_accept = Arc::clone(self);
        Service::new()
            .method(PREPARE, move |request: Prepare| for_prepare.vote(&request.key, request.ballot, None))
            .method(ACCEPT, move |request: Accept| {
                for_accept.vote(&request.key, request.ballot, Some(request.state)).map(drop)
            })
    }

    /// Handles an `Accept` if `state` is given, and a `Prepare` otherwise.
    fn vote(&self, key: &str, ballot: Ballot, state: Option<State>) -> Result<Promise, Refusal> {
        let slot = Arc::clone(self.keys.lock().entry(key.to_owned()).or_default());
        let mut register = slot.lock();
        if ballot < register.0 {
            return Err(Refusal::new(register.0));
        }
        let next = (ballot, state.map(|state| Proposal::new(ballot, state)).or_else(|| register.1.clone()));
        if next != *register {
            let record = labrpc::encode(&(key, &next));
            self.disk.append("log", &[&record.len().to_le_bytes()[..], &record].concat());
            self.disk.sync();
            *register = next;
        }
        Ok(Promise::new(register.1.clone()))
    }
}
