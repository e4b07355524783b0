//! Reads and writes configurations in the versioned store.
//!
//! | Key | Value | When it is written |
//! |---|---|---|
//! | `next` | the latest configuration that a controller has claimed | before the first phase of the change |
//! | `current` | the latest configuration whose shard moves are all complete | after the last phase |
//!
//! Invariant: if `next` exists, it either equals `current` or is numbered one higher. Each put is conditional on the
//! version that the controller read, so a controller with stale information cannot change either key.

use labrpc::ClientEnd;
use shard_config::{CURRENT, ShardConfig};
use versioned::{KeyValue, PutError, Version};

const NEXT: &str = "next";

/// A configuration, together with the version that its key had when it was read.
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

    /// Stores the first configuration. Does nothing if one already exists.
    pub(crate) fn create(&mut self, first: &ShardConfig) {
        _ = self.clerk.put(CURRENT, &first.encode(), 0);
    }

    pub(crate) fn current(&mut self) -> Stored {
        self.read(CURRENT).expect("`Controller::init` comes before all other calls")
    }

    pub(crate) fn next(&mut self) -> Option<Stored> {
        self.read(NEXT)
    }

    /// Tries to claim the number `next.number` for `next`, and returns true if `next` is known to hold the claim. Only
    /// one configuration can claim each number (OneConfiguration). The preceding configuration must already have been
    /// published.
    pub(crate) fn claim(&mut self, next: &ShardConfig) -> bool {
        let version = match self.next() {
            Some(claimed) if claimed.config.number >= next.number => return claimed.config == *next,
            earlier => earlier.map_or(0, |earlier| earlier.version),
        };
        match self.clerk.put(NEXT, &next.encode(), version) {
            Ok(()) => true,
            Err(PutError::WrongVersion | PutError::NoKey) => false,
            // Either an earlier attempt at this put or another controller changed the key. Read it to find out which.
            Err(PutError::Maybe) => self.next().is_some_and(|claimed| claimed.config == *next),
        }
    }

    /// Makes `next` the current configuration, unless another controller has already replaced `before`. Either way, the
    /// current configuration is then `next` or a later one.
    pub(crate) fn publish(&mut self, before: &Stored, next: &ShardConfig) {
        _ = self.clerk.put(CURRENT, &next.encode(), before.version);
    }

    fn read(&mut self, key: &str) -> Option<Stored> {
        let found = self.clerk.get(key)?;
        let config = ShardConfig::decode(&found.value).expect("a controller has encoded the configuration");
        Some(Stored { config, version: found.version })
    }
}
