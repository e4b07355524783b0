//! One server in a group. It turns each request into a command in the Raft log.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ServerId};
use replica::Replica;
use shard_config::GroupId;

use crate::interface::{Refusal, Settings};
use crate::machine::{Command, Group};
use crate::message::{DELETE, FREEZE, GET, INSTALL, WRITE};

/// One server of a group. It calls only the other servers of its group, and knows no configuration.
pub struct ShardServer {
    replica: Arc<Replica<Group>>,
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
        Arc::new(Self { replica: Replica::new(raft, apply_rx, Group::new(group), settings.max_raft_state) })
    }

    /// Returns the RPC methods of this server: those of Raft, those for clerks, and those for controllers.
    pub fn service(self: &Arc<Self>) -> Service {
        let text = |bytes| String::from_utf8(bytes).expect("the answer to a get is a text");
        self.raft()
            .service()
            .method(GET, self.handler(Command::Get, text))
            .method(WRITE, self.handler(Command::Write, drop))
            .method(FREEZE, self.handler(Command::Freeze, |data| data))
            .method(INSTALL, self.handler(Command::Install, drop))
            .method(DELETE, self.handler(Command::Delete, drop))
    }

    /// Returns the Raft peer of this server.
    pub fn raft(&self) -> &Arc<Raft> {
        self.replica.raft()
    }

    /// Returns a handler that submits its request as a `command`, and makes its `reply` from the machine's answer.
    fn handler<A, R>(
        &self,
        command: fn(A) -> Command,
        reply: fn(Vec<u8>) -> R,
    ) -> impl Fn(A) -> Result<R, Refusal> + use<A, R> {
        let replica = Arc::clone(&self.replica);
        move |args| replica.submit(&command(args)).unwrap_or(Err(Refusal::NotLeader)).map(reply)
    }
}
