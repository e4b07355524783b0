//! Decodes the text files that users save, and undoes what mail, chat and word processors do to them.
//!
//! A file is UTF-8, unless a byte order mark says that it is UTF-16.
//!
//! Boundary: this file uses nothing else in labsim, because crates that must not depend on labsim include it by its path.

use std::fmt;
use std::io::{BufRead, BufReader, Read};

use encoding_rs::UTF_8;
use encoding_rs_io::DecodeReaderBytesBuilder;

/// The reason why bytes are not text.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Undecodable {
    /// The first line that contains a replacement character, counted from 1.
    pub line: u64,
}

impl Undecodable {
    /// What is wrong. It can follow the line number.
    pub const MESSAGE: &str = "expected UTF-8 text: the file is damaged or uses a legacy encoding such as Windows-1252. \
        Convert it to UTF-8, for example with `iconv -f WINDOWS-1252 -t UTF-8`";
}

impl fmt::Display for Undecodable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, Self::MESSAGE)
    }
}

impl std::error::Error for Undecodable {}

/// Decodes a file whose text is data. The text has no byte order mark, and each line ends with `\n`.
///
/// # Errors
///
/// If the bytes are damaged or in a legacy encoding, because two different letters could then become one.
pub fn decode(bytes: &[u8]) -> Result<String, Undecodable> {
    let (text, _, has_errors) = UTF_8.decode(bytes);
    let text = with_lf(&text);
    if has_errors {
        let valid_lines = text.lines().take_while(|line| !line.contains(char::REPLACEMENT_CHARACTER));
        return Err(Undecodable { line: 1 + valid_lines.count() as u64 });
    }
    Ok(text)
}

/// Like [`decode`], but invalid bytes become U+FFFD. It is for the beginning of a file, and for formats in which only
/// comments and descriptions need other characters than ASCII.
pub fn decode_lossy(bytes: &[u8]) -> String {
    with_lf(&UTF_8.decode(bytes).0)
}

/// Returns a reader that yields `from` without a byte order mark, and converts UTF-16 to UTF-8. Other bytes and line
/// ends are unchanged.
pub fn reader(from: impl Read) -> impl BufRead {
    BufReader::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(from))
}

/// Adds advice to the `error` about a `text` that cannot be parsed, if the text shows signs of another encoding.
pub fn with_encoding_advice(error: String, text: &str) -> String {
    if text.contains([char::REPLACEMENT_CHARACTER, '\0']) { error + "; save the file as UTF-8" } else { error }
}

/// Removes the `>` that quotes every line of a text, and the code fence around it. Line numbers do not change.
pub fn unquoted(mut text: String) -> String {
    // A text may have been quoted several times, but not without limit.
    for _ in 0..8 {
        let mut filled = text.lines().filter(|line| !line.trim().is_empty()).peekable();
        if filled.peek().is_none() || !filled.all(|line| line.starts_with('>')) {
            break;
        }
        let bare = text.lines().map(|line| line.strip_prefix("> ").or(line.strip_prefix('>')).unwrap_or(line));
        text = bare.flat_map(|line| [line, "\n"]).collect();
    }
    if !text.contains("```") {
        return text;
    }
    text.lines().flat_map(|line| [if line.trim_start().starts_with("```") { "" } else { line }, "\n"]).collect()
}

/// Like [`unquoted`], but also replaces typographic spaces and quotation marks. It is for formats that contain no data.
pub fn plain(text: &str) -> String {
    let ascii = text.chars().filter_map(|char| match char {
        '\u{200b}' | '\u{feff}' => None,
        '\u{a0}' | '\u{2007}' | '\u{202f}' => Some(' '),
        '\u{201c}' | '\u{201d}' | '\u{201e}' | '\u{ab}' | '\u{bb}' => Some('"'),
        '\u{2018}' | '\u{2019}' => Some('\''),
        _ => Some(char),
    });
    unquoted(ascii.collect())
}

/// Returns true if `line` may be the rest of `previous`, because a mail program would have wrapped a line there.
pub fn may_continue(previous: &str, line: &str) -> bool {
    const WRAP_COLUMNS: std::ops::RangeInclusive<usize> = 60..=80;
    let width = previous.chars().count();
    let next_word = line.split_whitespace().next().unwrap_or_default().chars().count();
    width <= *WRAP_COLUMNS.end() && width + 1 + next_word > *WRAP_COLUMNS.start()
}

fn with_lf(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}
