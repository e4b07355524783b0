//! Passes a field to another process as a string of JSON. Select it with `#[serde(with = "as_json")]`.
//!
//! A pool and its workers use bincode, which writes no field names. It therefore cannot read a type that omits its empty
//! fields or has several forms, as findings, stories and the definitions of codes do.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

pub(super) fn serialize<S: Serializer>(value: &impl Serialize, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(&serde_json::to_string(value).map_err(ser::Error::custom)?)
}

pub(super) fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    serde_json::from_slice(String::deserialize(from)?.as_bytes()).map_err(de::Error::custom)
}
