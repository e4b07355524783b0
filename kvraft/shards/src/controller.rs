//! The controller, which changes the configuration and moves the shards.
//!
//! A controller keeps nothing that matters: its claim is in the store of configurations, and the progress of a change
//! is in the groups. Each step can be repeated. So any number of controllers may work on one change, from its start.

use labrpc::{ClientEnd, Message};
use labsim::thread;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{ConfigNumber, GroupId, Move, ShardConfig};

use crate::config_store::{ConfigStore, Stored};
use crate::group_caller::{GroupCaller, RETRY_PAUSE};
use crate::interface::{DeleteArgs, FreezeArgs, InstallArgs, Refusal};
use crate::message::{DELETE, FREEZE, INSTALL};

/// A client of the store of configurations and of the groups.
pub struct Controller {
    store: ConfigStore,
    groups: GroupCaller,
}

/// The reason why a controller gives a move up: another controller is ahead of it.
enum Overtaken {
    /// The move is complete.
    InMove,
    /// The whole change is complete.
    InChange,
}

impl Controller {
    /// Creates a controller. `store` leads to the server that keeps the configurations.
    pub fn new(store: ClientEnd) -> Self {
        Self { store: ConfigStore::new(store.clone()), groups: GroupCaller::new(store) }
    }

    /// Stores the first configuration. It is called once, before any other call of a controller or a clerk.
    pub fn init(&mut self, first: &ShardConfig) {
        self.store.create(first);
    }

    /// Returns the current configuration.
    pub fn query(&mut self) -> ShardConfig {
        self.store.current().config
    }

    /// Moves the shards whose owners differ in `next`, and then makes `next` current. It makes the change only if
    /// `next` has the number after the current configuration, and no other configuration has that number.
    ///
    /// The call waits for as long as a group that takes part has no leader.
    pub fn change_to(&mut self, next: &ShardConfig) {
        let current = self.store.current();
        if next.number == current.config.number + 1 && self.store.claim(next) {
            self.complete(&current, next);
        }
    }

    /// Completes the change that another controller has claimed and not finished, if there is such a change
    /// (CompleteChange).
    pub fn recover(&mut self) {
        // In this order, `current` is at least the configuration before `next`.
        let (next, current) = (self.store.next(), self.store.current());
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

    /// Takes the three steps of a move. Each step begins only when the step before it is committed (ShardMove).
    fn move_shard(&mut self, moved: Move, current: &ShardConfig, next: &ShardConfig) -> Result<(), Overtaken> {
        let (Move { shard, from, to, .. }, number) = (moved, next.number);
        let data = self.step(number, (current, from), FREEZE, &FreezeArgs { shard, number })?;
        let () = self.step(number, (next, to), INSTALL, &InstallArgs { shard, number, data })?;
        self.step(number, (current, from), DELETE, &DeleteArgs { shard, number })
    }

    /// Repeats a step of the change to configuration `number`, until its group has executed it.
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
                // The group may have left since, and will then never answer (Routing).
                Err(_) if self.query().number >= number => return Err(Overtaken::InChange),
                Err(_) => thread::sleep(RETRY_PAUSE),
            }
        }
    }
}
