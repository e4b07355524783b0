//! The store's server. Its RPC handlers pass every request, including gets, through the Raft log.

use std::sync::Arc;

use labrpc::Service;
use labsim::channel::Receiver;
use raft::{ApplyMsg, Raft};
use rsm_interface::{NoResult, PutError, Versioned};

use crate::message::{GetArgs, PutArgs};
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
        let get_server = Arc::clone(self);
        let put_server = Arc::clone(self);
        self.raft()
            .service()
            .method("Get", move |args: GetArgs| get_server.get(args))
            .method("Put", move |args: PutArgs| put_server.put(args))
    }

    /// Returns the Raft peer that this server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        self.rsm.raft()
    }

    /// Handles the Get RPC.
    fn get(&self, args: GetArgs) -> Result<Option<Versioned>, NoResult> {
        match self.rsm.submit(Command::Get(args))? {
            Output::Get(found) => Ok(found),
            Output::Put(_) => unreachable!("a get produced the output of a put"),
        }
    }

    /// Handles the Put RPC.
    fn put(&self, args: PutArgs) -> Result<Result<(), PutError>, NoResult> {
        match self.rsm.submit(Command::Put(args))? {
            Output::Put(result) => Ok(result),
            Output::Get(_) => unreachable!("a put produced the output of a get"),
        }
    }
}
