//! The client of the sharded store, which you write in lab 4A.

use labrpc::ClientEnd;

use crate::interface::SessionExpired;

/// A client of the sharded store. It makes one call at a time and retries until it gets a result.
pub struct Clerk {
    /// The connection to the configuration store. Use `store.to(address)` to connect to a server in a group.
    store: ClientEnd,
}

impl Clerk {
    /// Creates a clerk. `store` is connected to the configuration store.
    pub fn new(store: ClientEnd) -> Self {
        Self { store }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    pub fn get(&mut self, key: &str) -> String {
        let _ = key;
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Replaces the value of a key.
    ///
    /// # Errors
    ///
    /// Fails only if your shards evict sessions, which is optional.
    pub fn put(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        let _ = (key, value);
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }

    /// Appends `value` to the key's current value.
    ///
    /// # Errors
    ///
    /// Fails in the same case as [`put`](Self::put).
    pub fn append(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        let _ = (key, value);
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }
}
