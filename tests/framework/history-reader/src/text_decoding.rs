//! Decodes a history file to text, and recognizes binary files that users may pass by mistake.

#[path = "../../../../labsim/src/base/text.rs"]
#[allow(dead_code, unreachable_pub, reason = "the file is a public module of labsim")]
pub(crate) mod text;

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
    let decoded = text::decode(&bytes)
        .map_err(|error| Malformed { line: error.line, message: text::Undecodable::MESSAGE.to_owned() })?;
    Ok(text::unquoted(decoded))
}
