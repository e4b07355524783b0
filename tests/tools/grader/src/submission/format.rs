//! Detects a file's format from its first few bytes.

use std::io::{self, Read};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Format {
    Zip,
    Tar,
    Gzip,
    /// An archive in an unsupported format, with the format's name.
    Foreign(&'static str),
    /// Any other file, with a short description such as "a PDF".
    Other(&'static str),
}

/// Reads the first bytes of a file, and returns them with the format.
pub(super) fn sniff(file: &mut dyn Read) -> io::Result<(Format, Vec<u8>)> {
    let mut head = Vec::with_capacity(512);
    file.take(512).read_to_end(&mut head)?;
    let format = match head[..] {
        [] => Format::Other("an empty file"),
        _ if matches!(head.get(257..263), Some(b"ustar\0" | b"ustar ")) => Format::Tar,
        [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] | [b'P', b'K', 7, 8, ..] => Format::Zip,
        [0x1f, 0x8b, ..] => Format::Gzip,
        [b'7', b'z', 0xbc, 0xaf, ..] => Format::Foreign("7z"),
        [b'R', b'a', b'r', b'!', 0x1a, ..] => Format::Foreign("rar"),
        [0xfd, b'7', b'z', b'X', b'Z', ..] => Format::Foreign("xz"),
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => Format::Foreign("bzip2"),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Format::Foreign("zstd"),
        [b'%', b'P', b'D', b'F', ..] => Format::Other("a PDF"),
        _ if head.trim_ascii_start().starts_with(b"<") => Format::Other("a text entry, a link or a web page"),
        _ => Format::Other("not an archive"),
    };
    Ok((format, head))
}

pub(super) fn is_named_as_archive(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    [".zip", ".tar", ".gz", ".tgz", ".7z", ".rar"].iter().any(|ending| name.ends_with(ending))
}
