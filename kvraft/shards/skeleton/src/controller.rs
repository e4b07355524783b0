//! The controller, which changes the configuration and moves shards. You write it in lab 4A and extend it in labs 4B
//! and 4C.

use labrpc::ClientEnd;
use shard_config::ShardConfig;

/// A client of both the configuration store and the groups. The tests create many controllers, so do not rely on state
/// kept in this struct between calls.
pub struct Controller {
    /// The clerk for the configuration store. It implements the `versioned::KeyValue` trait.
    store: versioned::Clerk,
    /// A connection from this machine. Use `origin.to(address)` to connect to a server in a group.
    origin: ClientEnd,
}

impl Controller {
    /// Creates a controller. `store` is connected to the configuration store.
    pub fn new(store: ClientEnd) -> Self {
        Self { store: versioned::Clerk::new(store.clone()), origin: store }
    }

    /// Stores the first configuration. The tests call this once, before any other controller or clerk operation.
    pub fn init(&mut self, first: &ShardConfig) {
        let _ = first;
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Returns the current configuration.
    pub fn query(&mut self) -> ShardConfig {
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Moves every shard that has a different owner in `next`, then makes `next` the current configuration. Blocks
    /// while a group involved in the change has no leader.
    ///
    /// Starting in part 4C, it makes the change only if `next.number` is one higher than the current number and no
    /// other configuration has claimed that number.
    pub fn change_to(&mut self, next: &ShardConfig) {
        let _ = next;
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Completes any change that another controller started but did not finish.
    pub fn recover(&mut self) {
        panic!("4B: not implemented yet: kvraft/shards/docs/4b.md")
    }
}
