//! Stores the value and version of each key.
//!
//! The store is plain, serializable data that uses no locks or clocks, so a replicated service can also use it as its
//! state machine.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::interface::{Version, Versioned};

/// A map from keys to values in which a put takes effect only if it specifies the key's current version.
///
/// ```
/// use versioned::{Refusal, Store};
///
/// let mut store = Store::default();
/// assert_eq!(store.put("colour".into(), "red".into(), 0), Ok(()));
/// // A duplicate put is rejected, because the first one incremented the version.
/// assert_eq!(store.put("colour".into(), "red".into(), 0), Err(Refusal::WrongVersion));
/// assert_eq!(store.get("colour").map(|found| found.version), Some(1));
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Store {
    /// Invariant: each version is at least 1 and never decreases. Keys are never removed.
    entries: BTreeMap<String, Versioned>,
}

/// The reason why the store rejected a put. Unlike a clerk, the store always knows whether a put took effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The key does not exist, and the put's version is not 0.
    NoKey,
    /// The put's version does not match the key's.
    WrongVersion,
}

impl Store {
    /// Returns the value and the version of a key, if the key exists.
    pub fn get(&self, key: &str) -> Option<&Versioned> {
        self.entries.get(key)
    }

    /// Stores `value` and increments the key's version, provided that the version equals `version`. Version 0 creates a
    /// key.
    ///
    /// # Errors
    ///
    /// Fails if the versions do not match, leaving the store unchanged.
    pub fn put(&mut self, key: String, value: String, version: Version) -> Result<(), Refusal> {
        match self.entries.get(&key) {
            None if version != 0 => return Err(Refusal::NoKey),
            Some(current) if current.version != version => return Err(Refusal::WrongVersion),
            _ => {}
        }
        self.entries.insert(key, Versioned { value, version: version + 1 });
        Ok(())
    }
}
