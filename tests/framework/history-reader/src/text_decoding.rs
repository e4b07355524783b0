//! Detects whether a history file is in UTF-8, UTF-16 or UTF-32, and decodes it.
//!
//! The encoding is identified by the byte-order mark, or by the zero bytes next to the first character, which is always
//! ASCII. Legacy code pages cannot be distinguished from each other, so the decoder rejects such files instead of
//! guessing. Line endings are normalized to `\n`.

use super::Malformed;

/// The magic bytes of compressed and other binary files, each with the advice that the user gets.
const BINARY: &[(&[u8], &str)] = &[
    (b"\x1f\x8b", "is compressed: decompress it with `gzip -dc FILE | cargo lab history -`"),
    (b"\x28\xb5\x2f\xfd", "is compressed: decompress it with `zstd -dc FILE | cargo lab history -`"),
    (b"\xfd7zXZ", "is compressed: decompress it with `xz -dc FILE | cargo lab history -`"),
    (b"BZh", "is compressed: decompress it with `bzip2 -dc FILE | cargo lab history -`"),
    (b"PK\x03\x04", "is an archive: extract the history file from it first"),
    (b"JEPSEN", "is a binary Jepsen test file: use the history.edn in the same folder"),
];

/// Decodes a file's bytes to text, without a byte-order mark and with `\n` for each line end.
///
/// # Errors
///
/// If the file is binary, damaged or in an unsupported encoding. The error says which.
pub fn decode(bytes: Vec<u8>) -> Result<String, Malformed> {
    if let Some((_, what)) = BINARY.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Err(Malformed::file(what));
    }
    let mut text = match bytes[..] {
        [0xff, 0xfe, 0, 0, ..] => utf32(&bytes[4..], u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, ..] => utf32(&bytes[4..], u32::from_be_bytes),
        [0xff, 0xfe, ..] => utf16(&bytes[2..], u16::from_le_bytes),
        [0xfe, 0xff, ..] => utf16(&bytes[2..], u16::from_be_bytes),
        [1..=255, 0, 0, 0, ..] => utf32(&bytes, u32::from_le_bytes),
        [0, 0, 0, 1..=255, ..] => utf32(&bytes, u32::from_be_bytes),
        [1..=255, 0, ..] => utf16(&bytes, u16::from_le_bytes),
        [0, 1..=255, ..] => utf16(&bytes, u16::from_be_bytes),
        _ => utf8(bytes),
    }?;
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    Ok(if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text })
}

fn utf8(bytes: Vec<u8>) -> Result<String, Malformed> {
    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let bytes = error.as_bytes();
        let before = String::from_utf8_lossy(&bytes[..at]);
        let line_ends = before.matches(['\n', '\r']).count() - before.matches("\r\n").count();
        let message = format!(
            "expected UTF-8 text, found the byte {:02X}: the file is damaged or uses a legacy encoding such as \
             Windows-1252. Convert it to UTF-8, for example with `iconv -f WINDOWS-1252 -t UTF-8 FILE | cargo lab \
             history -`",
            bytes[at]
        );
        Malformed { line: 1 + line_ends as u64, message }
    })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Malformed> {
    let (units, rest) = bytes.as_chunks::<2>();
    let text = char::decode_utf16(units.iter().map(|bytes| unit(*bytes))).collect::<Result<String, _>>();
    text.ok()
        .filter(|_| rest.is_empty())
        .ok_or_else(|| Malformed::file("is damaged: it starts as UTF-16 but contains invalid data"))
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Result<String, Malformed> {
    let (units, rest) = bytes.as_chunks::<4>();
    let text = units.iter().map(|bytes| char::from_u32(unit(*bytes))).collect::<Option<String>>();
    text.filter(|_| rest.is_empty())
        .ok_or_else(|| Malformed::file("is damaged: it starts as UTF-32 but contains invalid data"))
}
