//! The controller, which changes the configuration and moves the shards.
//!
//! A controller holds no essential state: the configuration store records which change is under way, and the groups
//! record its progress. Every phase is safe to repeat, so any number of controllers can work on the same change, each
//! starting from the beginning.

use labrpc::{ClientEnd, Message};
use labsim::thread;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{ConfigNumber, GroupId, Move, ShardConfig};

use crate::config_store::{ConfigStore, Stored};
use crate::group_caller::{GroupCaller, RETRY_PAUSE};
use crate::interface::{DeleteArgs, FreezeArgs, InstallArgs, Refusal};
use crate::message::{DELETE, FREEZE, INSTALL};

/// A client of both the configuration store and the groups.
pub struct Controller {
    store: ConfigStore,
    groups: GroupCaller,
}

/// Indicates that a controller abandoned a move because another controller got there first.
enum Overtaken {
    /// The move is complete.
    InMove,
    /// The whole change is complete.
    InChange,
}

impl Controller {
    /// Creates a controller. `store` is connected to the configuration store.
    pub fn new(store: ClientEnd) -> Self {
        Self { store: ConfigStore::new(store.clone()), groups: GroupCaller::new(store) }
    }

    /// Stores the first configuration. Call this once, before any other controller or clerk operation.
    pub fn init(&mut self, first: &ShardConfig) {
        self.store.create(first);
    }

    /// Returns the current configuration.
    pub fn query(&mut self) -> ShardConfig {
        self.store.current().config
    }

    /// Moves every shard that has a different owner in `next`, then makes `next` the current configuration. The change
    /// is made only if `next.number` is one higher than the current number and no other configuration has claimed that
    /// number.
    ///
    /// Blocks while a group involved in the change has no leader.
    pub fn change_to(&mut self, next: &ShardConfig) {
        let current = self.store.current();
        if next.number == current.config.number + 1 && self.store.claim(next) {
            self.complete(&current, next);
        }
    }

    /// Completes any change that another controller claimed but did not finish (CompleteChange).
    pub fn recover(&mut self) {
        // Reading `next` first guarantees that `current` is at most one configuration behind it.
        let next = self.store.next();
        let current = self.store.current();
        if let Some(next) = next.filter(|next| next.config.number > current.config.number) {
            self.complete(&current, &next.config);
        }
    }

    fn complete(&mut self, current: &Stored, next: &ShardConfig) {
        for moved in current.config.moves_to(next) {
            match self.move_shard(moved, &current.config, next) {
                Ok(()) | Err(Overtaken::InMove) => {}
                Err(Overtaken::InChange) => return,
            }
        }
        self.store.publish(current, next);
    }

    /// Runs the three phases of a move. Each phase starts only after the previous one is committed (ShardMove).
    fn move_shard(&mut self, moved: Move, current: &ShardConfig, next: &ShardConfig) -> Result<(), Overtaken> {
        let Move { shard, from, to, .. } = moved;
        let number = next.number;
        let data = self.step(number, (current, from), FREEZE, &FreezeArgs { shard, number })?;
        let () = self.step(number, (next, to), INSTALL, &InstallArgs { shard, number, data })?;
        self.step(number, (current, from), DELETE, &DeleteArgs { shard, number })
    }

    /// Retries one phase of a move until `group` has executed it. `number` is the number of the new configuration.
    fn step<A, R>(
        &mut self,
        number: ConfigNumber,
        (config, group): (&ShardConfig, GroupId),
        method: &'static str,
        args: &A,
    ) -> Result<R, Overtaken>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        loop {
            match self.groups.call(config, group, method, args) {
                Ok(reply) => return Ok(reply),
                Err(Refusal::Outdated) => return Err(Overtaken::InMove),
                // If the change is already complete, the group may have left and may never answer (Routing).
                Err(_) if self.query().number >= number => return Err(Overtaken::InChange),
                Err(_) => thread::sleep(RETRY_PAUSE),
            }
        }
    }
}
