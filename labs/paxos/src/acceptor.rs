//! The acceptor. It only responds to requests and never sends any of its own.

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
    /// The acceptor's entire state, stored as one file per key. A handler holds the lock from reading a file until it
    /// has synced its update, so no other handler can act on a write that a crash could still undo.
    disk: Mutex<Disk>,
}

/// The two things that an acceptor has to remember for a key (§2.2). Invariant: `accepted.ballot <= promised`.
#[derive(Default, Serialize, Deserialize)]
struct Register {
    promised: Ballot,
    accepted: Option<Proposal>,
}

impl Acceptor {
    /// Starts an acceptor with the state stored on `disk`.
    pub fn new(disk: Disk) -> Arc<Self> {
        Arc::new(Self { disk: Mutex::new(disk) })
    }

    /// Returns the methods that clerks call.
    pub fn service(self: &Arc<Self>) -> Service {
        let for_prepare = Arc::clone(self);
        let for_accept = Arc::clone(self);
        Service::new()
            .method(PREPARE, move |request| for_prepare.handle_prepare(&request))
            .method(ACCEPT, move |request| for_accept.handle_accept(request))
    }

    /// Phase 1b: promises a ballot that is higher than all earlier ballots, and reports the last accepted proposal.
    fn handle_prepare(&self, request: &Prepare) -> PrepareReply {
        let disk = self.disk.lock();
        let mut register = Register::load(&disk, &request.key);
        // OneState: refuse an equal ballot too, so that a clerk that restarts and reuses a ballot cannot win a second
        // majority for that ballot.
        if request.ballot <= register.promised {
            return Err(Refusal::new(register.promised));
        }
        register.promised = request.ballot;
        register.save(&disk, &request.key);
        Ok(Promise::new(register.accepted)) // TruePromise
    }

    /// Phase 2b: accepts a proposal, unless a higher ballot was promised (P1a).
    fn handle_accept(&self, request: Accept) -> AcceptReply {
        let disk = self.disk.lock();
        let promised = Register::load(&disk, &request.key).promised;
        if request.ballot < promised {
            return Err(Refusal::new(promised));
        }
        // Raise `promised` too, in case this acceptor missed the `Prepare`. Otherwise, an older proposal could later
        // replace this one.
        let accepted = Some(Proposal::new(request.ballot, request.state));
        Register { promised: request.ballot, accepted }.save(&disk, &request.key);
        Ok(())
    }
}

impl Register {
    fn load(disk: &Disk, key: &str) -> Self {
        let bytes = disk.read(key);
        if bytes.is_empty() {
            return Self::default();
        }
        labrpc::decode(&bytes).expect("only `save` writes to this disk, and a sync is atomic")
    }

    /// Makes the register durable. This must happen before the reply is sent (§2.5).
    fn save(&self, disk: &Disk, key: &str) {
        disk.replace(key, labrpc::encode(self));
        disk.sync();
    }
}
