//! The RPC handlers of one server in a group. Each handler submits its request to the log and leaves all decisions to
//! the state machine.

use std::sync::Arc;

use labrpc::{ClientEnd, Message, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ServerId};
use replica::Replica;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::GroupId;

use crate::group_state::{Answer, Command, GroupState};
use crate::interface::{Refusal, Settings};
use crate::message::{DELETE, FREEZE, GET, INSTALL, OPEN_SESSION, WRITE};

/// One server in a group. It calls only the other servers in its group and never reads the configuration.
pub struct ShardServer {
    replica: Arc<Replica<GroupState>>,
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
        Arc::new(Self { replica: Replica::new(raft, apply_rx, GroupState::new(group), settings.max_raft_state) })
    }

    /// Returns this server's RPC methods: Raft's own, plus the ones that clerks and controllers call.
    pub fn service(self: &Arc<Self>) -> Service {
        let done = |answer| (answer == Answer::Done).then_some(());
        let mut service = self.raft().service();
        service = self.offer(service, OPEN_SESSION, Command::OpenSession, |answer| match answer {
            Answer::Session(session) => Some(session),
            _ => None,
        });
        service = self.offer(service, GET, Command::Get, |answer| match answer {
            Answer::Value(value) => Some(value),
            _ => None,
        });
        service = self.offer(service, WRITE, Command::Write, done);
        service = self.offer(service, FREEZE, Command::Freeze, |answer| match answer {
            Answer::Data(data) => Some(data),
            _ => None,
        });
        service = self.offer(service, INSTALL, Command::Install, done);
        self.offer(service, DELETE, Command::Delete, done)
    }

    /// Returns the Raft peer of this server.
    pub fn raft(&self) -> &Arc<Raft> {
        self.replica.raft()
    }

    /// Adds an RPC method to `service`. `command` converts the request into a command, and `unpack` extracts the reply
    /// value from the state machine's answer.
    fn offer<A, R>(
        &self,
        service: Service,
        method: &'static str,
        command: fn(A) -> Command,
        unpack: fn(Answer) -> Option<R>,
    ) -> Service
    where
        A: DeserializeOwned + Message,
        R: Serialize + Message,
    {
        let replica = Arc::clone(&self.replica);
        service.method(method, move |args| -> Result<R, Refusal> {
            let answer = replica.submit(&command(args)).unwrap_or(Err(Refusal::NotLeader))?;
            Ok(unpack(answer).expect("each kind of command has one kind of answer"))
        })
    }
}
