//! The calls that a client can make, and their results. This file is provided; the tests rely on it.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The number of puts that have taken effect on a key. A key that does not exist has version 0.
pub type Version = u64;

/// The value of a key, with the key's version.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Versioned {
    /// The value stored by the last successful put.
    pub value: String,
    /// The version, which is 1 after the put that creates the key.
    pub version: Version,
}

/// The reason why a put does not report success.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PutError {
    /// The key does not exist, and the put's version is not 0. The put had no effect.
    NoKey,
    /// The put's version does not match the key's. The put had no effect.
    WrongVersion,
    /// The put took effect either once or not at all; the clerk cannot tell which.
    Maybe,
}

impl fmt::Display for PutError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoKey => "there is no such key; create it with version 0",
            Self::WrongVersion => "version mismatch; read the key again to get its current version",
            Self::Maybe => "the put may have taken effect; read the key to check its value",
        })
    }
}

impl std::error::Error for PutError {}

/// The client operations, which a clerk implements.
pub trait KeyValue: Send {
    /// Returns the value and the version of a key, or `None` if the key does not exist.
    fn get(&mut self, key: &str) -> Option<Versioned>;

    /// Stores `value` and increments the key's version, provided that it equals `version`. Version 0 creates a key.
    ///
    /// # Errors
    ///
    /// Each [`PutError`] says whether the put may have taken effect.
    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError>;
}
