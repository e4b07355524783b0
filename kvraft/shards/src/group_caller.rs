//! Finds the leader of a group, for clerks and controllers.
//!
//! A call asks each server of the group once, and then returns. A group that has left may be gone for good, and only
//! the caller can find that out, from a newer configuration (Routing).

use std::collections::BTreeMap;

use labrpc::{ClientEnd, Message};
use labsim::time::Duration;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{GroupId, ShardConfig};

use crate::interface::Refusal;

/// The pause before a refused request is sent again. It is far below an election timeout.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(50);

pub(crate) struct GroupCaller {
    /// Any end of this machine, from which the ends to the groups' servers are made.
    origin: ClientEnd,
    /// The servers of each group that was called. The last known leader comes first.
    servers: BTreeMap<GroupId, Vec<ClientEnd>>,
}

impl GroupCaller {
    pub(crate) fn new(origin: ClientEnd) -> Self {
        Self { origin, servers: BTreeMap::new() }
    }

    /// Sends a request to the servers that `group` has in `config`, until one of them has the group's answer. Returns
    /// [`Refusal::NotLeader`] if none has it.
    pub(crate) fn call<A, R>(
        &mut self,
        config: &ShardConfig,
        group: GroupId,
        method: &'static str,
        args: &A,
    ) -> Result<R, Refusal>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let ends = || config.groups[&group].iter().map(|address| self.origin.to(address)).collect();
        let servers = self.servers.entry(group).or_insert_with(ends);
        for _ in 0..servers.len() {
            match servers[0].call(method, args) {
                Ok(Err(Refusal::NotLeader)) | Err(_) => servers.rotate_left(1),
                Ok(reply) => return reply,
            }
        }
        Err(Refusal::NotLeader)
    }
}
