//! Finds a group's leader on behalf of clerks and controllers.
//!
//! A call tries each server in the group at most once. It does not keep retrying, because a group that has left may be
//! gone for good. Only the caller can detect that, by reading a newer configuration (Routing).

use std::collections::BTreeMap;

use labrpc::{ClientEnd, Message};
use labsim::time::Duration;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{GroupId, ShardConfig};

use crate::interface::Refusal;

/// The delay before a rejected request is resent. It is much shorter than an election timeout.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(50);

pub(crate) struct GroupCaller {
    /// Any RPC endpoint owned by this machine. It is used to create endpoints for the groups' servers.
    origin: ClientEnd,
    /// The servers of each group called so far, with the last known leader first.
    servers: BTreeMap<GroupId, Vec<ClientEnd>>,
}

impl GroupCaller {
    pub(crate) fn new(origin: ClientEnd) -> Self {
        Self { origin, servers: BTreeMap::new() }
    }

    /// Sends a request to each server that `config` lists for `group`, until one returns the group's answer. Returns
    /// [`Refusal::NotLeader`] if none does.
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
