//! Decodes the text files that users save, and undoes what mail, chat and word processors do to them.
//!
//! The encoding is identified by the byte order mark, or by the zero bytes next to the first character, which is always
//! ASCII. Legacy code pages cannot be distinguished from each other, so [`decode`] rejects them instead of guessing.
//!
//! Boundary: this file uses only std, because crates that must not depend on labsim include it by its path.

use std::fmt;
use std::io::{self, BufRead, BufReader, Cursor, Read};

/// The most bytes that [`reader`] converts from UTF-16 or UTF-32.
const CONVERTED_BYTES_MAX: u64 = 1 << 30;
const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// The reason why bytes are not text.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Undecodable {
    /// The line of the error, counted from 1. It is 0 if the error is about the whole file.
    pub line: u64,
    /// What is wrong. It can follow the line number, or the file's name if there is no line.
    pub message: String,
}

impl fmt::Display for Undecodable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, message } = self;
        if *line == 0 { write!(f, "the file {message}") } else { write!(f, "line {line}: {message}") }
    }
}

impl std::error::Error for Undecodable {}

/// Decodes UTF-8, UTF-16 or UTF-32. The text has no byte order mark, and each line ends with `\n`.
///
/// # Errors
///
/// If the bytes are damaged, or in another encoding.
pub fn decode(bytes: Vec<u8>) -> Result<String, Undecodable> {
    match wide(&bytes) {
        Some((text, None)) => Ok(normalized(text)),
        Some((_, Some(encoding))) => {
            let message = format!("is damaged: it starts as {encoding} but contains invalid data");
            Err(Undecodable { line: 0, message })
        }
        None => utf8(bytes).map(normalized),
    }
}

/// Like [`decode`], for a format in which only comments and descriptions can be other than ASCII. It also accepts the
/// beginning of a file, and reads a legacy code page as Windows-1252.
pub fn decode_lossy(bytes: &[u8]) -> String {
    let narrow = || {
        let bytes = bytes.strip_prefix(UTF8_MARK).unwrap_or(bytes);
        String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| bytes.iter().copied().map(windows_1252).collect())
    };
    normalized(wide(bytes).map_or_else(narrow, |(text, _)| text))
}

/// Returns a reader that yields `from` as UTF-8 without a byte order mark, and whether `from` is such text already.
/// UTF-8 is not read in advance, so it may be of any size.
///
/// # Errors
///
/// If reading fails, or the text has to be converted and is too large.
pub fn reader<'a>(from: impl Read + 'a) -> io::Result<(Box<dyn BufRead + 'a>, bool)> {
    let mut from = BufReader::new(from);
    let start = from.fill_buf()?;
    if wide(&start[..start.len().min(4)]).is_none() {
        let is_marked = start.starts_with(UTF8_MARK);
        from.consume(if is_marked { UTF8_MARK.len() } else { 0 });
        return Ok((Box::new(from), !is_marked));
    }
    let mut bytes = Vec::new();
    if from.take(CONVERTED_BYTES_MAX).read_to_end(&mut bytes)? as u64 == CONVERTED_BYTES_MAX {
        return Err(io::Error::other("the file is too large to convert; save it as UTF-8"));
    }
    Ok((Box::new(Cursor::new(decode_lossy(&bytes))), false))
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

/// Decodes one byte. Windows-1252 differs from Latin-1 only in the bytes `80` to `9F`.
fn windows_1252(byte: u8) -> char {
    const FROM_80: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
    byte.checked_sub(0x80).and_then(|offset| FROM_80.chars().nth(offset.into())).unwrap_or(byte.into())
}

fn normalized(mut text: String) -> String {
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text }
}

/// Decodes UTF-16 or UTF-32, and returns `None` for any other encoding. The name of the encoding is returned too if some
/// of the data is invalid.
fn wide(bytes: &[u8]) -> Option<(String, Option<&'static str>)> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (units, rest) = bytes.as_chunks();
        collected(char::decode_utf16(units.iter().copied().map(unit)).map(Result::ok), rest, "UTF-16")
    };
    let utf32 = |unit: fn([u8; 4]) -> u32| {
        let (units, rest) = bytes.as_chunks();
        collected(units.iter().copied().map(unit).map(char::from_u32), rest, "UTF-32")
    };
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [1..=255, 0, 0, 0, ..] => Some(utf32(u32::from_le_bytes)),
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, 1..=255, ..] => Some(utf32(u32::from_be_bytes)),
        [0xff, 0xfe, ..] | [1..=255, 0, ..] => Some(utf16(u16::from_le_bytes)),
        [0xfe, 0xff, ..] | [0, 1..=255, ..] => Some(utf16(u16::from_be_bytes)),
        _ => None,
    }
}

fn collected(
    chars: impl Iterator<Item = Option<char>>,
    leftover: &[u8],
    encoding: &'static str,
) -> (String, Option<&'static str>) {
    let mut is_valid = leftover.is_empty();
    let checked = chars.inspect(|char| is_valid &= char.is_some());
    let text = checked.map(|char| char.unwrap_or(char::REPLACEMENT_CHARACTER)).collect();
    (text, (!is_valid).then_some(encoding))
}

fn utf8(bytes: Vec<u8>) -> Result<String, Undecodable> {
    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let bytes = error.as_bytes();
        let before = String::from_utf8_lossy(&bytes[..at]);
        let line_ends = before.matches(['\n', '\r']).count() - before.matches("\r\n").count();
        let message = format!(
            "expected UTF-8 text, found the byte {:02X}: the file is damaged or uses a legacy encoding such as \
             Windows-1252. Convert it to UTF-8, for example with `iconv -f WINDOWS-1252 -t UTF-8`",
            bytes[at]
        );
        Undecodable { line: 1 + line_ends as u64, message }
    })
}
