//! The controller, which changes the configuration and moves the shards. You begin it in lab 4A, and extend it in labs
//! 4B and 4C.

use labrpc::ClientEnd;
use shard_config::ShardConfig;

/// A client of the store of configurations and of the groups. The tests create many controllers, so a controller must
/// not rely on what it remembers.
pub struct Controller {
    /// The clerk of the store of configurations. Its calls are those of the trait `versioned::KeyValue`.
    store: versioned::Clerk,
    /// An end of this machine. `origin.to(address)` returns the end to a server of a group.
    origin: ClientEnd,
}

impl Controller {
    /// Creates a controller. `store` leads to the server that keeps the configurations.
    pub fn new(store: ClientEnd) -> Self {
        Self { store: versioned::Clerk::new(store.clone()), origin: store }
    }

    /// Stores the first configuration. It is called once, before any other call of a controller or a clerk.
    pub fn init(&mut self, first: &ShardConfig) {
        let _ = first;
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Returns the current configuration.
    pub fn query(&mut self) -> ShardConfig {
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Moves the shards whose owners differ in `next`, and then makes `next` current. The call waits for as long as a
    /// group that takes part has no leader.
    ///
    /// From part 4C on, it makes the change only if `next` has the number after the current configuration, and no
    /// other configuration has that number.
    pub fn change_to(&mut self, next: &ShardConfig) {
        let _ = next;
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Completes the change that another controller has begun and not finished, if there is such a change.
    pub fn recover(&mut self) {
        panic!("4B: not implemented yet: kvraft/shards/docs/4b.md")
    }
}
