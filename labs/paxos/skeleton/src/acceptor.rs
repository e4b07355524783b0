//! The server, which is an acceptor for every key.
//!
//! Use the locks, threads and clocks from `labsim` instead of `std`. Do not write `async` code.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::Service;
use labsim::disk::Disk;
use labsim::sync::Mutex;
use paxos_interface::{
    ACCEPT, Accept, AcceptReply, Ballot, PREPARE, Prepare, PrepareReply, Promise, Proposal, Refusal,
};
use serde::{Deserialize, Serialize};

/// One server of the store.
pub struct Acceptor {
    disk: Disk,
    registers: Mutex<BTreeMap<String, Register>>,
}

/// The acceptor's state for one key.
#[derive(Default, Serialize, Deserialize)]
struct Register {
    // Your fields go here.
}

impl Acceptor {
    /// Starts an acceptor. After a crash, the tests call this function again with the same disk.
    pub fn new(disk: Disk) -> Arc<Self> {
        Arc::new(Self { disk, registers: Mutex::new(BTreeMap::new()) })
    }

    /// Returns the methods that clerks call. Each request runs its handler on a new thread.
    pub fn service(self: &Arc<Self>) -> Service {
        let for_prepare = Arc::clone(self);
        let for_accept = Arc::clone(self);
        Service::new()
            .method(PREPARE, move |request| for_prepare.handle_prepare(request))
            .method(ACCEPT, move |request| for_accept.handle_accept(request))
    }

    fn handle_prepare(&self, request: Prepare) -> PrepareReply {
        let registers = self.registers.lock(); // The lock is held until `registers` is dropped.
        panic!("PX: not implemented yet: labs/paxos/docs/px.md")
    }

    fn handle_accept(&self, request: Accept) -> AcceptReply {
        panic!("PX: not implemented yet: labs/paxos/docs/px.md")
    }
}
