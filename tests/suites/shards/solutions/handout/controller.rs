//! The controller, which changes the configuration and moves the shards.
//!
//! A change has three stages: the controller claims the next number in the store, moves the shards, and makes the
//! configuration current. Any controller may repeat the last two stages of a claimed change at any time, because the
//! groups reject outdated requests and the store rejects puts with an old version.

use labrpc::{ClientEnd, Message};
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{ConfigNumber, GroupId, Move, ShardConfig};

use crate::config_store::{ConfigStore, Stored};
use crate::group_caller::{GroupCaller, RETRY_PAUSE};
use crate::interface::{DeleteArgs, FreezeArgs, InstallArgs, Refusal};
use crate::message::{DELETE, FREEZE, INSTALL};

/// The reason why a controller leaves out the remaining steps of a move.
enum Overtaken {
    /// Another controller has completed this move.
    InMove,
    /// Another controller has completed the whole change.
    InChange,
}

/// A client of the store of configurations and of the groups. It remembers nothing but the leaders of the groups.
pub struct Controller {
    store: ConfigStore,
    groups: GroupCaller,
}

impl Controller {
    /// Creates a controller. `store` leads to the server that keeps the configurations.
    pub fn new(store: ClientEnd) -> Self {
        Self { store: ConfigStore::new(store.clone()), groups: GroupCaller::new(store) }
    }

    /// Stores the first configuration. It is called once, before any other call of a controller or a clerk.
    pub fn init(&mut self, first: &ShardConfig) {
        self.store.publish(first, 0);
    }

    /// Returns the current configuration.
    pub fn query(&mut self) -> ShardConfig {
        self.store.current().config
    }

    /// Moves the shards whose owners differ in `next`, and then makes `next` current. The call waits for as long as a
    /// group that takes part has no leader.
    ///
    /// It does nothing unless `next` has the number after the current configuration, and no other configuration has
    /// claimed that number.
    pub fn change_to(&mut self, next: &ShardConfig) {
        let current = self.store.current();
        if next.number == current.config.number + 1 && self.store.claim(next) {
            self.complete(&current, next);
        }
    }

    /// Completes the change that another controller has begun and not finished, if there is such a change.
    pub fn recover(&mut self) {
        let current = self.store.current();
        if let Some(claimed) = self.store.claimed()
            && claimed.config.number == current.config.number + 1
        {
            self.complete(&current, &claimed.config);
        }
    }

    /// Makes all moves from `current` to `next`, and then makes `next` current.
    fn complete(&mut self, current: &Stored, next: &ShardConfig) {
        for moved in current.config.moves_to(next) {
            match self.move_shard(moved, &current.config, next) {
                Ok(()) | Err(Overtaken::InMove) => {}
                Err(Overtaken::InChange) => return,
            }
        }
        // The version is that from before the moves, so a late controller cannot replace a newer configuration.
        self.store.publish(next, current.version);
    }

    /// Takes the three steps of one move.
    fn move_shard(&mut self, moved: Move, current: &ShardConfig, next: &ShardConfig) -> Result<(), Overtaken> {
        let (shard, number) = (moved.shard, next.number);
        let data = self.step(number, current, moved.from, FREEZE, &FreezeArgs { shard, number })?;
        self.step::<_, ()>(number, next, moved.to, INSTALL, &InstallArgs { shard, number, data })?;
        self.step(number, current, moved.from, DELETE, &DeleteArgs { shard, number })
    }

    /// Repeats a step of the change to `number` until `group` has executed it, or until it is no longer needed. The
    /// addresses of the group are taken from `config`.
    fn step<A, R>(
        &mut self,
        number: ConfigNumber,
        config: &ShardConfig,
        group: GroupId,
        method: &'static str,
        args: &A,
    ) -> Result<R, Overtaken>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        loop {
            match self.groups.call(config, group, method, args) {
                Ok(result) => return Ok(result),
                Err(Refusal::Outdated) => return Err(Overtaken::InMove),
                // A silent group may be gone for good, but only if the change is complete.
                Err(_) if self.query().number >= number => return Err(Overtaken::InChange),
                Err(_) => labsim::thread::sleep(RETRY_PAUSE),
            }
        }
    }
}
