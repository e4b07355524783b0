//! The server of the key-value service, which you write in labs 3A and 3B.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ServerId};

use crate::interface::{Reads, Settings};

/// One server of the key-value service.
pub struct KvServer {
    raft: Arc<Raft>,
    reads: Reads,
}

impl KvServer {
    /// Starts server `me` from the state on `disk`. `ends` are the RPC endpoints of the cluster's servers. The caller
    /// exposes [`service`](Self::service) to the other servers and to clients. The server's threads belong to the
    /// calling thread's node.
    ///
    /// Evicting sessions is optional: you may ignore [`Settings::sessions_max`] and remember every clerk.
    ///
    /// # Panics
    ///
    /// Panics if [`Raft::new`] panics.
    pub fn new(ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        let (apply_tx, apply_rx) = channel::unbounded();
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        if settings.max_raft_state.is_some() {
            panic!("3B: not implemented yet: kvraft/docs/3b.md");
        }
        // Receive committed commands from `apply_rx`.
        let _ = (Self { raft, reads: settings.reads }, apply_rx);
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }

    /// Returns the RPC methods of this server, both those for clients and Raft's own for the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        self.raft.service() // 3A: add the RPCs that a clerk calls.
    }

    /// Returns the `Raft` instance that this key-value server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Tells this server's threads to exit, without waiting for them.
    pub fn kill(&self) {
        self.raft().kill();
    }
}
