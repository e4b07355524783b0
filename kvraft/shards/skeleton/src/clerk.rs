//! The client of the sharded store, which you write in lab 4A.

use labrpc::ClientEnd;

use crate::interface::SessionExpired;

/// A client of the sharded store. It makes one call at a time, and tries until it has the result.
pub struct Clerk {
    /// The end to the server that keeps the configurations. `store.to(address)` returns the end to a server of a group.
    store: ClientEnd,
}

impl Clerk {
    /// Creates a clerk. `store` leads to the server that keeps the configurations.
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

    /// Adds a text to the end of a key's value.
    ///
    /// # Errors
    ///
    /// The error of [`put`](Self::put).
    pub fn append(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        let _ = (key, value);
        panic!("4A: not implemented yet: kvraft/shards/docs/4a.md")
    }
}
