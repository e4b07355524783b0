//! The format of a backup file, which holds the files of one server's disk.
//!
//! ```text
//! archive = "RAFTLAB BACKUP " version "\n"  list "\n"  contents..  crc:u32
//! ```
//!
//! The version is a decimal number. The list is a JSON array of each file's name and length, and the file contents
//! follow in the same order. The CRC-32 is little-endian and covers all preceding bytes.

use std::collections::BTreeMap;
use std::io::{self, Write};

use anyhow::{Context, Result, ensure};

const MAGIC: &str = "RAFTLAB BACKUP ";
/// The version of the backup format that this release writes. It can also read all earlier versions.
const VERSION: u32 = 1;

/// The contents of each file on a server's disk, keyed by file name.
pub(crate) type Files = BTreeMap<String, Vec<u8>>;

pub(crate) fn write(files: &Files, mut to: impl Write) -> io::Result<()> {
    let list: Vec<_> = files.iter().map(|(name, bytes)| (name, bytes.len())).collect();
    let head = format!("{MAGIC}{VERSION}\n{}\n", serde_json::to_string(&list)?).into_bytes();
    let mut hasher = crc32fast::Hasher::new();
    for part in std::iter::once(&head).chain(files.values()) {
        hasher.update(part);
        to.write_all(part)?;
    }
    to.write_all(&hasher.finalize().to_le_bytes())
}

pub(crate) fn read(archive: &[u8]) -> Result<Files> {
    const DAMAGED: &str = "the backup is damaged or incomplete; use another copy";
    ensure!(archive.starts_with(MAGIC.as_bytes()), "the file was not created by `backup`, or its header is damaged");
    let (checked, crc) = archive.split_last_chunk().context(DAMAGED)?;
    let mut parts = checked.splitn(3, |byte| *byte == b'\n');
    let version = parts.next().and_then(|line| serde_json::from_slice(line.strip_prefix(MAGIC.as_bytes())?).ok());
    let version: u32 = version.context(DAMAGED)?;
    ensure!(
        version <= VERSION,
        "the backup uses format {version}, but this release only supports formats up to {VERSION}; use a newer release"
    );
    ensure!(crc32fast::hash(checked) == u32::from_le_bytes(*crc), DAMAGED);
    let list: Vec<(String, usize)> =
        parts.next().and_then(|line| serde_json::from_slice(line).ok()).context(DAMAGED)?;
    let mut rest = parts.next().context(DAMAGED)?;
    list.into_iter().map(|(name, len)| Ok((name, rest.split_off(..len).context(DAMAGED)?.to_vec()))).collect()
}
