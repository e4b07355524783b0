//! Finds a group's leader. Both the clerk and the controller use this module.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::{ClientEnd, Message};
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{GroupId, ShardConfig};

use crate::interface::Refusal;

/// The pause after a round of calls without a result, which gives a group time to elect a leader or to take a shard.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A caller of groups, which remembers the server of each group that has answered last.
pub(crate) struct GroupCaller {
    /// Any end of this machine. The ends to the servers are made from it.
    origin: ClientEnd,
    leaders: BTreeMap<GroupId, usize>,
}

impl GroupCaller {
    /// Creates a caller on the machine to which `origin` belongs.
    pub(crate) fn new(origin: ClientEnd) -> Self {
        Self { origin, leaders: BTreeMap::new() }
    }

    /// Asks each server of `group` at most once, beginning with its last known leader, and returns the leader's reply.
    /// The result is [`Refusal::NotLeader`] if no server has replied as the leader.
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
        let servers = &config.groups[&group];
        let leader = self.leaders.entry(group).or_default();
        for _ in servers {
            match self.origin.to(&servers[*leader]).call(method, args) {
                Err(_) | Ok(Err(Refusal::NotLeader)) => *leader = (*leader + 1) % servers.len(),
                Ok(reply) => return reply,
            }
        }
        Err(Refusal::NotLeader)
    }
}
