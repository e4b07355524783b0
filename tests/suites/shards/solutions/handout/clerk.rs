//! The client of the sharded store.

use labrpc::{ClientEnd, Message};
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{ShardConfig, shard_of};

use crate::config_store::ConfigStore;
use crate::group_caller::{GroupCaller, RETRY_PAUSE};
use crate::interface::{SessionExpired, Write};
use crate::message::{ClerkId, GET, GetArgs, WRITE, WriteArgs};

/// A client of the sharded store. It makes one call at a time, and tries until it has the result.
pub struct Clerk {
    store: ConfigStore,
    groups: GroupCaller,
    /// The configuration that was read last. It is dropped when a call has no result.
    config: Option<ShardConfig>,
    id: ClerkId,
    /// The number of writes that this clerk has begun.
    writes: u64,
}

impl Clerk {
    /// Creates a clerk. `store` leads to the server that keeps the configurations.
    pub fn new(store: ClientEnd) -> Self {
        Self {
            store: ConfigStore::new(store.clone()),
            groups: GroupCaller::new(store),
            config: None,
            id: labsim::rand::next_u64(),
            writes: 0,
        }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    pub fn get(&mut self, key: &str) -> String {
        self.call_owner(key, GET, &GetArgs { key: key.to_owned() })
    }

    /// Replaces the value of a key.
    ///
    /// # Errors
    ///
    /// This never fails, since the shards remember all clerks.
    pub fn put(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        self.write(key, Write::Put(value.to_owned()));
        Ok(())
    }

    /// Adds a text to the end of a key's value.
    ///
    /// # Errors
    ///
    /// This never fails, since the shards remember all clerks.
    pub fn append(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        self.write(key, Write::Append(value.to_owned()));
        Ok(())
    }

    /// Gives a write its number, which it keeps in all tries and at all groups, and has it executed.
    fn write(&mut self, key: &str, write: Write) {
        self.writes += 1;
        let args = WriteArgs { key: key.to_owned(), write, clerk: self.id, sequence: self.writes };
        self.call_owner(key, WRITE, &args)
    }

    /// Sends a request to the owner of the key's shard until it has a result.
    fn call_owner<A, R>(&mut self, key: &str, method: &'static str, args: &A) -> R
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        loop {
            let config = self.config.get_or_insert_with(|| self.store.current().config);
            if let Ok(result) = self.groups.call(config, config.owners[shard_of(key)], method, args) {
                return result;
            }
            // The shard is moving or has moved, or its group has no leader and may be gone for good.
            self.config = None;
            labsim::thread::sleep(RETRY_PAUSE);
        }
    }
}
