//! Typed access to the configuration store.

use labrpc::ClientEnd;
use shard_config::{CURRENT, ShardConfig};
use versioned::{KeyValue, PutError, Version};

/// The key of the configuration whose change has begun last. It is never removed, so it may be current already.
const NEXT: &str = "next";

/// A configuration, with the version that its key had when it was read.
pub(crate) struct Stored {
    pub(crate) config: ShardConfig,
    pub(crate) version: Version,
}

/// A client of the store of configurations. Its calls wait until the store replies.
pub(crate) struct ConfigStore {
    clerk: versioned::Clerk,
}

impl ConfigStore {
    /// Creates a client of the server to which `store` leads.
    pub(crate) fn new(store: ClientEnd) -> Self {
        Self { clerk: versioned::Clerk::new(store) }
    }

    /// Returns the current configuration.
    pub(crate) fn current(&mut self) -> Stored {
        self.read(CURRENT).expect("`Controller::init` has stored the first configuration")
    }

    /// Returns the configuration whose change has begun last, or `None` before the first change.
    pub(crate) fn claimed(&mut self) -> Option<Stored> {
        self.read(NEXT)
    }

    /// Tries to reserve the number of `config` for it, and returns whether this very configuration has that number.
    pub(crate) fn claim(&mut self, config: &ShardConfig) -> bool {
        let version = match self.claimed() {
            Some(claimed) if claimed.config.number >= config.number => return claimed.config == *config,
            Some(claimed) => claimed.version,
            None => 0,
        };
        // After an error, an earlier try or another controller may have stored the same configuration.
        self.clerk.put(NEXT, &config.encode(), version).is_ok()
            || self.claimed().is_some_and(|claimed| claimed.config == *config)
    }

    /// Makes `config` current if the key still has `version`. The outcome does not matter to the caller, since a
    /// refusal means that this configuration has been stored already, by an earlier try or by another controller.
    pub(crate) fn publish(&mut self, config: &ShardConfig, version: Version) {
        let _: Result<(), PutError> = self.clerk.put(CURRENT, &config.encode(), version);
    }

    /// Returns the configuration under `key`, if there is one.
    fn read(&mut self, key: &str) -> Option<Stored> {
        let found = self.clerk.get(key)?;
        let config = ShardConfig::decode(&found.value).expect("the store holds only encoded configurations");
        Some(Stored { config, version: found.version })
    }
}
