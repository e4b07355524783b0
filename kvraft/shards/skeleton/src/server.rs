//! One server in a group. You write it in lab 4A.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ServerId};
use shard_config::GroupId;

use crate::interface::Settings;

/// One server in a group. It calls only the other servers in its group and never reads the configuration.
pub struct ShardServer {
    raft: Arc<Raft>,
}

impl ShardServer {
    /// Starts server `me` of `group` from the state on `disk`. `ends` contains a connection to each server in the
    /// group.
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

    /// Returns this server's RPC methods: Raft's own, plus the ones that clerks and controllers call.
    pub fn service(self: &Arc<Self>) -> Service {
        self.raft().service() // 4A: add your own methods.
    }

    /// Returns the Raft peer of this server.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }
}
