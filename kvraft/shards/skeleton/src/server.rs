//! One server of a group, which you write in lab 4A.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ServerId};
use shard_config::GroupId;

use crate::interface::Settings;

/// One server of a group. It calls only the other servers of its group, and knows no configuration.
pub struct ShardServer {
    raft: Arc<Raft>,
}

impl ShardServer {
    /// Starts server `me` of `group` from the state on `disk`. `ends` lead to the servers of that group.
    ///
    /// # Panics
    ///
    /// Panics if [`Raft::new`] panics.
    pub fn new(group: GroupId, ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        let (apply_tx, apply_rx) = channel::unbounded();
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        // Pass `raft`, `apply_rx`, your machine and `settings.max_raft_state` to `replica::Replica::new`.
        let _ = (Self { raft }, apply_rx, group);
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Returns the RPC methods of this server: those of Raft, those for clerks, and those for controllers.
    pub fn service(self: &Arc<Self>) -> Service {
        self.raft().service() // 4A: and your own methods.
    }

    /// Returns the Raft peer of this server.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }
}
