//! The store's server, which you write in part VKV.

use std::sync::Arc;

use labrpc::Service;
use labsim::channel::Receiver;
use raft::{ApplyMsg, Raft};
use rsm_interface::{NoResult, PutError, Versioned};

use crate::message::GetArgs;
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

    /// Returns the RPC methods of this server: Raft's, and those that a clerk calls. Chain one `.method` per RPC.
    pub fn service(self: &Arc<Self>) -> Service {
        let server = Arc::clone(self);
        self.raft().service().method("Get", move |args: GetArgs| server.get(args))
    }

    /// Returns the Raft peer that this server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        self.rsm.raft()
    }

    /// Handles the Get RPC.
    fn get(&self, args: GetArgs) -> Result<Option<Versioned>, NoResult> {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }
}
