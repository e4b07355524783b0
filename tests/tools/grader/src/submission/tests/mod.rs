//! Helpers that create folders and archives for the submission tests.

mod archives;
mod classes;
mod platforms;
mod properties;
mod replacements;

use std::fs;
use std::io::{Cursor, Write};
use std::path::PathBuf;

use tempfile::TempDir;
use zip::write::SimpleFileOptions;

use super::{Contents, Defect, Submission, find};
use crate::status::Status;

const LIB: &str = "raft/src/lib.rs";

/// Pairs of a path and its contents. A path that ends in a slash is a folder.
type Entries<'a> = &'a [(&'a str, &'a [u8])];

struct Folder(TempDir);

impl Folder {
    fn with(entries: Entries<'_>) -> Self {
        let folder = Self(TempDir::new().expect("there is room for a folder"));
        for (name, contents) in entries {
            let path = folder.path(name);
            fs::create_dir_all(if name.ends_with('/') { &path } else { path.parent().unwrap() }).unwrap();
            if !name.ends_with('/') {
                fs::write(path, contents).unwrap();
            }
        }
        folder
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn find(&self, names: &[&str]) -> Result<Vec<Submission>, String> {
        find(&Vec::from_iter(names.iter().map(|name| self.path(name))), &crates())
    }

    /// Returns the name of each student, with the text of `LIB` or the status of the defect.
    fn rows(&self, names: &[&str]) -> Vec<String> {
        let row = |submission: &Submission| match submission.read(&crates(), None) {
            Ok(contents) => format!("{}: {}", submission.identity.name, lib(&contents)),
            Err(defect) => format!("{}: {}", submission.identity.name, defect.status.words()),
        };
        self.find(names).unwrap().iter().map(row).collect()
    }

    fn read(&self, name: &str) -> Result<Contents, Defect> {
        Submission::at(&self.path(name)).read(&crates(), None)
    }
}

fn crates() -> Vec<String> {
    ["raft", "kvraft", "kvraft/shards", "kvraft/single"].map(String::from).to_vec()
}

fn lib(contents: &Contents) -> &str {
    str::from_utf8(&contents.files[&PathBuf::from(LIB)]).unwrap()
}

fn paths(contents: &Contents) -> Vec<&str> {
    contents.files.keys().map(|path| path.to_str().unwrap()).collect()
}

/// Reads a file whose name says nothing about its format.
fn read(file: &[u8]) -> Result<Contents, Defect> {
    Folder::with(&[("upload", file)]).read("upload")
}

#[track_caller]
fn assert_defect(read: Result<Contents, Defect>, status: Status, words: &str) {
    let defect = read.map(|contents| contents.notes).unwrap_err();
    assert!(!defect.reason.to_lowercase().contains("ask for") && !defect.advice.is_empty(), "{defect:?}");
    assert!(defect.status == status && defect.reason.contains(words), "{defect:?}");
}

#[track_caller]
fn assert_note(contents: &Contents, words: &str) {
    assert!(contents.notes.iter().any(|note| note.contains(words)), "{:?}", contents.notes);
}

fn zip_with(options: SimpleFileOptions, entries: Entries<'_>) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, contents) in entries {
        zip.start_file(*name, options).unwrap();
        zip.write_all(contents).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

fn zip(entries: Entries<'_>) -> Vec<u8> {
    zip_with(SimpleFileOptions::default(), entries)
}

/// Returns a zip archive without compression, so that a test can edit it.
fn stored(entries: Entries<'_>) -> Vec<u8> {
    zip_with(SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored), entries)
}

/// Returns a zip archive in which `LIB` contains `text`.
fn zipped_raft(text: &str) -> Vec<u8> {
    zip(&[(LIB, text.as_bytes())])
}

/// Returns a tar archive of `entries` followed by the `special` entries. Short names bypass the library's validation.
fn tar_with(entries: Entries<'_>, special: &[(&str, tar::EntryType)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let files = entries.iter().map(|(name, contents)| (*name, *contents, tar::EntryType::Regular));
    for (name, contents, kind) in files.chain(special.iter().map(|(name, kind)| (*name, &[][..], *kind))) {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(kind);
        header.set_size(contents.len() as u64);
        if name.len() > 100 {
            tar.append_data(&mut header, name, contents).unwrap();
        } else {
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_cksum();
            tar.append(&header, contents).unwrap();
        }
    }
    tar.into_inner().unwrap()
}

fn tar(entries: Entries<'_>) -> Vec<u8> {
    tar_with(entries, &[])
}

fn gzip(file: &[u8]) -> Vec<u8> {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(file).unwrap();
    gzip.finish().unwrap()
}

/// Replaces each `old` with `new`, which has the same length.
fn edited(mut file: Vec<u8>, old: &[u8], new: &[u8]) -> Vec<u8> {
    let places = Vec::from_iter((0..file.len()).filter(|at| file[*at..].starts_with(old)));
    assert!(!places.is_empty());
    places.into_iter().for_each(|at| file[at..at + old.len()].copy_from_slice(new));
    file
}
