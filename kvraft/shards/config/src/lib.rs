//! Configurations for the sharded store, which assign each shard to a group of servers. This crate is provided.
//!
//! ```
//! use shard_config::{ShardConfig, shard_of};
//!
//! let servers = |group: &str| (0..3).map(|server| format!("{group}/S{server}")).collect();
//! let first = ShardConfig::first(servers("g1"));
//! let next = first.next().join(2, servers("g2"));
//! assert_eq!((next.number, next.owners), (2, [2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1]));
//! assert_eq!(first.moves_to(&next).count(), 6);
//! assert_eq!(next.owners[shard_of("k0")], 1);
//! assert_eq!(ShardConfig::decode(&next.encode()), Some(next));
//! ```
//!
//! Boundary: plain data. Does not depend on the network, Raft or any test.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// The number of shards, which never changes.
pub const SHARD_COUNT: usize = 12;
/// The group that holds all shards before any shard has moved.
pub const FIRST_GROUP: GroupId = 1;
/// The key of the current configuration in the configuration store. Its value is produced by [`ShardConfig::encode`].
pub const CURRENT: &str = "current";

/// The id of a shard, which is less than [`SHARD_COUNT`].
pub type ShardId = usize;
/// The id of a group of servers.
pub type GroupId = u32;
/// A configuration's sequence number. It starts at 1 and increases by one with each change.
pub type ConfigNumber = u64;

/// Returns the shard to which a key belongs: the 32-bit FNV-1a hash of the key, modulo the number of shards.
pub fn shard_of(key: &str) -> ShardId {
    let hash = key.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    hash as usize % SHARD_COUNT
}

/// An assignment of all shards to groups. Invariant: `groups` contains the owner of every shard.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ShardConfig {
    /// The number of this configuration.
    pub number: ConfigNumber,
    /// The group that owns each shard.
    pub owners: [GroupId; SHARD_COUNT],
    /// The addresses of each group's servers, to be passed to `ClientEnd::to`. A group's servers never change.
    pub groups: BTreeMap<GroupId, Vec<String>>,
}

/// A transfer of one shard from its owner in one configuration to its owner in the next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Move {
    /// The shard that moves.
    pub shard: ShardId,
    /// The shard's old owner. Only the earlier configuration is guaranteed to list this group's servers.
    pub from: GroupId,
    /// The shard's new owner. Only the later configuration is guaranteed to list this group's servers.
    pub to: GroupId,
}

impl ShardConfig {
    /// Returns configuration 1, in which [`FIRST_GROUP`] consists of `servers` and owns all shards.
    pub fn first(servers: Vec<String>) -> Self {
        Self { number: 1, owners: [FIRST_GROUP; SHARD_COUNT], groups: [(FIRST_GROUP, servers)].into() }
    }

    /// Returns a copy of this configuration with its number incremented. Modify the copy with [`join`](Self::join),
    /// [`leave`](Self::leave) or [`assign`](Self::assign).
    #[must_use]
    pub fn next(&self) -> Self {
        Self { number: self.number + 1, ..self.clone() }
    }

    /// Adds a group and rebalances the shards.
    #[must_use]
    pub fn join(mut self, group: GroupId, servers: Vec<String>) -> Self {
        self.groups.insert(group, servers);
        self.balanced()
    }

    /// Removes a group and rebalances the shards.
    ///
    /// # Panics
    ///
    /// Panics if no group would be left.
    #[must_use]
    pub fn leave(mut self, group: GroupId) -> Self {
        self.groups.remove(&group);
        assert!(!self.groups.is_empty(), "group {group} cannot leave because it is the last group");
        self.balanced()
    }

    /// Assigns one shard to a group.
    ///
    /// # Panics
    ///
    /// Panics if the group has not joined.
    #[must_use]
    pub fn assign(mut self, shard: ShardId, group: GroupId) -> Self {
        assert!(self.groups.contains_key(&group), "group {group} has not joined");
        self.owners[shard] = group;
        self
    }

    /// Returns the moves needed to get from this configuration to `next`, ordered by shard.
    pub fn moves_to(&self, next: &Self) -> impl Iterator<Item = Move> + use<> {
        let owners = self.owners.into_iter().zip(next.owners).enumerate();
        owners.map(|(shard, (from, to))| Move { shard, from, to }).filter(|moved| moved.from != moved.to)
    }

    /// Encodes the configuration as a string for the configuration store.
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("its keys are numbers")
    }

    /// Decodes a string produced by [`encode`](Self::encode). Returns `None` if it is not a valid configuration.
    pub fn decode(text: &str) -> Option<Self> {
        let has_owners = |config: &Self| config.owners.iter().all(|owner| config.groups.contains_key(owner));
        serde_json::from_str(text).ok().filter(has_owners)
    }

    /// Rebalances with as few moves as possible, until the groups' shard counts differ by at most one.
    fn balanced(mut self) -> Self {
        loop {
            let load = |group: &GroupId| self.owners.iter().filter(|owner| *owner == group).count();
            let groups = || self.groups.keys().copied();
            let (emptiest, fullest) =
                groups().min_by_key(load).zip(groups().max_by_key(load)).expect("there is a group");

            // Reassign shards whose owner has left first, since they have to move anyway.
            let orphan = self.owners.iter().position(|owner| !self.groups.contains_key(owner));
            let surplus = self.owners.iter().position(|owner| *owner == fullest);
            let Some(shard) = orphan.or(surplus.filter(|_| load(&fullest) > load(&emptiest) + 1)) else { return self };
            self.owners[shard] = emptiest;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_hash_is_fnv_1a() {
        // These are published FNV-1a test vectors.
        let rows = [("", 0x811c_9dc5_usize), ("a", 0xe40c_292c), ("foobar", 0xbf9c_f968)];
        assert_eq!(rows.map(|(key, _)| shard_of(key)), rows.map(|(_, hash)| hash % SHARD_COUNT));
    }

    #[test]
    fn a_shard_without_a_group_is_not_decoded() {
        let text = ShardConfig::first(Vec::new()).encode();
        assert_eq!(ShardConfig::decode(&text.replacen("[1,", "[7,", 1)), None);
        assert_eq!(ShardConfig::decode(""), None);
    }

    proptest! {
        #[test]
        fn a_join_or_a_leave_moves_only_shards_of_its_group(groups in prop::collection::vec(1_u32..16, 0..40)) {
            let mut config = ShardConfig::first(Vec::new());
            for group in groups {
                let next = match config.groups.contains_key(&group) {
                    true if config.groups.len() == 1 => continue,
                    true => config.next().leave(group),
                    false => config.next().join(group, Vec::new()),
                };
                prop_assert!(config.moves_to(&next).all(|moved| moved.from == group || moved.to == group));
                let loads = next.groups.keys().map(|group| next.owners.iter().filter(|owner| *owner == group).count());
                prop_assert_eq!(loads.clone().sum::<usize>(), SHARD_COUNT);
                prop_assert!(loads.clone().max() <= loads.min().map(|least| least + 1));
                config = next;
            }
        }
    }
}
