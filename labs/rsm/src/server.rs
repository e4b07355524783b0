//! The store's server, which submits each request to the replicated state machine.

use std::sync::Arc;

use labrpc::Service;
use labsim::channel::Receiver;
use raft::{ApplyMsg, Raft};
use rsm_interface::{NoResult, PutError, Versioned};

use crate::message::{GET, GetArgs, PUT, PutArgs};
use crate::rsm::Rsm;
use crate::store::{Command, Output, Store};

/// One server of the store.
pub struct KvServer {
    rsm: Arc<Rsm<Store>>,
}

impl KvServer {
    /// Starts a server with an empty store. The arguments are the same as for [`Rsm::new`].
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, max_raft_state: Option<usize>) -> Arc<Self> {
        Arc::new(Self { rsm: Rsm::new(raft, apply, Store::default(), max_raft_state) })
    }

    /// Returns the RPC methods of this server: Raft's, and those that a clerk calls.
    pub fn service(self: &Arc<Self>) -> Service {
        let for_get = Arc::clone(self);
        let for_put = Arc::clone(self);
        self.raft().service().method(GET, move |args| for_get.get(args)).method(PUT, move |args| for_put.put(args))
    }

    /// Returns the Raft peer that this server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        self.rsm.raft()
    }

    /// A get goes through the log too, because a deposed leader's store may be out of date.
    fn get(&self, args: GetArgs) -> Result<Option<Versioned>, NoResult> {
        match self.rsm.submit(Command::Get(args))? {
            Output::Get(found) => Ok(found),
            Output::Put(_) => panic!("`submit` returned the result of a put for a get"),
        }
    }

    fn put(&self, args: PutArgs) -> Result<Result<(), PutError>, NoResult> {
        match self.rsm.submit(Command::Put(args))? {
            Output::Put(result) => Ok(result),
            Output::Get(_) => panic!("`submit` returned the result of a get for a put"),
        }
    }
}
