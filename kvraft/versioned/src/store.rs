//! The keys with their values and versions.
//!
//! The store is plain data. It has no lock and no clock, and it can be serialized, so a replicated service can use it as
//! its state machine too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::interface::{Version, Versioned};

/// A map from keys to values, in which a put takes effect only at the version that it names.
///
/// ```
/// use versioned::{Refusal, Store};
///
/// let mut store = Store::default();
/// assert_eq!(store.put("colour".into(), "red".into(), 0), Ok(()));
/// // A second copy of a put is refused, since the first copy has raised the version.
/// assert_eq!(store.put("colour".into(), "red".into(), 0), Err(Refusal::WrongVersion));
/// assert_eq!(store.get("colour").map(|found| found.version), Some(1));
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Store {
    /// Invariant: each version is at least 1, and never falls. No key is ever removed.
    entries: BTreeMap<String, Versioned>,
}

/// The reason why the store has refused a put. Unlike a clerk, the store is never in doubt.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The key does not exist, and the put's version is not 0.
    NoKey,
    /// The key has another version than the put.
    WrongVersion,
}

impl Store {
    /// Returns the value and the version of a key, if the key exists.
    pub fn get(&self, key: &str) -> Option<&Versioned> {
        self.entries.get(key)
    }

    /// Stores `value` as the next version of `key`, if the key has `version` now. Version 0 creates a key.
    ///
    /// # Errors
    ///
    /// If the key has another version. The store is then unchanged.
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
