//! Reads and writes configurations in the versioned store.
//!
//! | key | has | is written |
//! |---|---|---|
//! | `next` | the latest configuration that a controller has claimed | before the first step of its change |
//! | `current` | the latest configuration whose shards have all arrived | after the last step |
//!
//! Invariant: `next`, if it exists, is `current` or has the following number. Each put names the version that its
//! controller has read, so a controller that is behind changes neither key.

use labrpc::ClientEnd;
use shard_config::{CURRENT, ShardConfig};
use versioned::{KeyValue, PutError, Version};

const NEXT: &str = "next";

/// A configuration, with the version of the key under which it was read.
pub(crate) struct Stored {
    pub(crate) config: ShardConfig,
    version: Version,
}

pub(crate) struct ConfigStore {
    clerk: versioned::Clerk,
}

impl ConfigStore {
    pub(crate) fn new(store: ClientEnd) -> Self {
        Self { clerk: versioned::Clerk::new(store) }
    }

    /// Stores the first configuration. Does nothing if there is a configuration.
    pub(crate) fn create(&mut self, first: &ShardConfig) {
        _ = self.clerk.put(CURRENT, &first.encode(), 0);
    }

    pub(crate) fn current(&mut self) -> Stored {
        self.read(CURRENT).expect("`Controller::init` comes before all other calls")
    }

    pub(crate) fn next(&mut self) -> Option<Stored> {
        self.read(NEXT)
    }

    /// Tries to make `next` the one configuration of its number, and returns whether it is (OneConfiguration). The
    /// configuration before it must have been current.
    pub(crate) fn claim(&mut self, next: &ShardConfig) -> bool {
        let version = match self.next() {
            Some(claimed) if claimed.config.number >= next.number => return claimed.config == *next,
            earlier => earlier.map_or(0, |earlier| earlier.version),
        };
        match self.clerk.put(NEXT, &next.encode(), version) {
            Ok(()) => true,
            Err(PutError::WrongVersion | PutError::NoKey) => false,
            // Either an earlier try of this put has raised the version, or a rival has.
            Err(PutError::Maybe) => self.next().is_some_and(|claimed| claimed.config == *next),
        }
    }

    /// Makes `next` the current configuration, unless another controller has replaced `before` already. In both cases
    /// `next` or a later configuration is current afterwards.
    pub(crate) fn publish(&mut self, before: &Stored, next: &ShardConfig) {
        _ = self.clerk.put(CURRENT, &next.encode(), before.version);
    }

    fn read(&mut self, key: &str) -> Option<Stored> {
        let found = self.clerk.get(key)?;
        let config = ShardConfig::decode(&found.value).expect("a controller has encoded the configuration");
        Some(Stored { config, version: found.version })
    }
}
