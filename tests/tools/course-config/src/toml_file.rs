//! Parses a TOML file once so that it can be deserialized into several different types.

use serde::de::DeserializeOwned;
use toml_edit::de::Deserializer;
use toml_edit::{Document, Item};

pub(crate) struct TomlFile<'a>(Document<&'a str>);

impl<'a> TomlFile<'a> {
    /// Parses UTF-8 encoded TOML. A syntax error includes the offending line.
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Self, String> {
        // UTF-16 without a byte order mark is valid UTF-8, with a zero after each letter.
        let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
        let text = text.ok_or("the file is not UTF-8 (it may be UTF-16); save it as UTF-8")?;
        Document::parse(text).map(Self).map_err(|error| error.to_string())
    }

    /// Deserializes the whole file. An error includes the offending line.
    pub(crate) fn get<T: DeserializeOwned>(&self) -> Result<T, String> {
        T::deserialize(Deserializer::from(self.0.clone())).map_err(|error| error.to_string())
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(key, _)| key)
    }

    /// Returns the value of the key `version`, which decides how the other keys are read.
    pub(crate) fn version(&self) -> Result<Option<u32>, String> {
        #[derive(serde::Deserialize)]
        struct Header {
            version: Option<u32>,
        }
        match self.0.get("version").and_then(Item::as_integer).map(u32::try_from) {
            Some(Ok(version)) => Ok(Some(version)),
            // Deserializing is slower, but reports an invalid value with its line.
            _ => self.get().map(|Header { version }| version),
        }
    }
}
