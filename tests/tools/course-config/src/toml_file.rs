//! Parses a TOML file once so that it can be deserialized into several different types.

use serde::de::DeserializeOwned;
use toml_edit::de::Deserializer;
use toml_edit::{Document, Item};

/// The characters that word processors and web pages insert, each with its plain form and its name.
const TYPOGRAPHIC: [(&[char], &str, &str); 4] = [
    (&['\u{a0}', '\u{2007}', '\u{202f}'], " ", "a no-break space; replace it with an ordinary space"),
    (&['\u{200b}'], "", "an invisible zero-width space; retype the line"),
    (&['\u{201c}', '\u{201d}', '\u{201e}'], "\"", "a curly quotation mark; replace it with a straight one"),
    (&['\u{2018}', '\u{2019}'], "'", "a curly quotation mark; replace it with a straight one"),
];

pub(crate) struct TomlFile<'a>(Document<&'a str>);

impl<'a> TomlFile<'a> {
    /// Parses UTF-8 encoded TOML. A syntax error includes the offending line.
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Self, String> {
        // UTF-16 without a byte order mark is valid UTF-8, with a zero after each letter.
        let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
        let text = text.ok_or("the file is not UTF-8 (it may be UTF-16); save it as UTF-8")?;
        Document::parse(text).map(Self).map_err(|error| typographic_cause(text).unwrap_or_else(|| error.to_string()))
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

/// Names the first typographic character that keeps `text` from parsing. Returns `None` if the text has another error.
fn typographic_cause(text: &str) -> Option<String> {
    let plain =
        |text: &str| TYPOGRAPHIC.iter().fold(text.to_owned(), |text, (chars, plain, _)| text.replace(*chars, plain));
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let parses_with = |kept: usize| Document::parse(lines[..kept].concat() + &plain(&lines[kept..].concat())).is_ok();
    // Such characters are valid in comments and strings, so find out how many lines can stay as they are.
    let counts = Vec::from_iter(0..lines.len());
    let line = counts.partition_point(|kept| parses_with(*kept)).checked_sub(1)?;
    let (_, _, name) = TYPOGRAPHIC.iter().find(|(chars, ..)| lines[line].contains(*chars))?;
    Some(format!("line {} contains {name}", line + 1))
}
