//! Packs files into a gzipped tar archive in memory, and unpacks them again.

use std::io::{self, Read};
use std::path::Path;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

use crate::Files;

/// Returns true if `head` is the start of an archive whose first file is in `folder`.
pub(crate) fn begins_in(head: &[u8], folder: &str) -> bool {
    let mut name = vec![0; folder.len() + 1];
    GzDecoder::new(head).read_exact(&mut name).is_ok() && name == format!("{folder}/").as_bytes()
}

/// Packs `files` into an archive under `folder`. `time` is their modification time, in seconds since the Unix epoch.
pub(crate) fn pack(files: &Files, folder: &str, time: u64) -> Vec<u8> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (path, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(time);
        archive.append_data(&mut header, Path::new(folder).join(path), &bytes[..]).expect("the path is relative");
    }
    archive.into_inner().and_then(GzEncoder::finish).expect("memory can be written")
}

pub(crate) fn unpack(archive: &[u8]) -> io::Result<Files> {
    let mut files = Files::new();
    for entry in tar::Archive::new(GzDecoder::new(archive)).entries()? {
        let (mut entry, mut bytes) = (entry?, Vec::new());
        entry.read_to_end(&mut bytes)?;
        files.insert(entry.path()?.into_owned(), bytes);
    }
    Ok(files)
}
