//! Saves each completed grade to disk, so that interrupted grading can be resumed and shards can be merged.
//!
//! A journal is an append-only file of JSON lines. Each invocation of `lab grade` appends a header, one line per new
//! grade, and finally a completion marker. If several lines describe the same item, the last one takes precedence.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use course_config::Shard;
use serde::{Deserialize, Serialize};

use crate::files::{self, at};
use crate::grade::{Assignment, Grade};
use crate::submission::Origin;

/// The format version. Increment it when an older program would misread a newer journal.
const VERSION: u32 = 1;

/// Describes the work of one `lab grade` invocation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) assignment: Assignment,
    pub(crate) shard: Shard,
    /// The submission keys for all shards, in order.
    pub(crate) class: Vec<String>,
}

/// A grade, with the inputs that determine whether it can be reused.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) grade: Grade,
    /// A digest of the sources, or of the error if they could not be read.
    pub(crate) digest: String,
    /// `None` if the entry was written by a grader that did not record it.
    pub(crate) origin: Option<Origin>,
    pub(crate) limits: Limits,
    /// False if the entry was written by a grader that did not check failed runs for sandbox denials.
    #[serde(default, rename = "is_searched_for_refusals")]
    pub(crate) was_checked_for_denials: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Limits {
    pub(crate) time_s: u32,
    pub(crate) memory_mib: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    Version(u32),
    Header(Header),
    Entry(Box<Entry>),
    /// The invocation's scratch folder. If the invocation is killed, the next one removes the folder.
    Scratch(PathBuf),
    /// The invocation has processed all of its submissions. Without this line, a grade may be for outdated sources.
    Finished,
}

#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// `None` if the grader was stopped before it started grading.
    pub(crate) header: Option<Header>,
    /// The latest entry for each key.
    pub(crate) entries: BTreeMap<String, Entry>,
    /// All entries, oldest first.
    pub(crate) history: Vec<Entry>,
    pub(crate) scratch: Option<PathBuf>,
    /// True if the invocation that wrote the last header ran to completion.
    pub(crate) is_finished: bool,
}

/// A journal that this process has locked for writing.
pub(crate) struct Journal {
    path: PathBuf,
    file: File,
}

impl Entry {
    /// Returns the part of the digest that covers the sources, but not the notes about how they were read.
    pub(crate) fn sources_digest(&self) -> &str {
        self.digest.get(..files::DIGEST_DIGITS).unwrap_or(&self.digest)
    }
}

impl Header {
    /// Returns the keys of the submissions that this shard grades.
    pub(crate) fn own_keys(&self) -> impl Iterator<Item = &String> {
        (0..).zip(&self.class).filter(|(position, _)| self.shard.has(*position)).map(|(_, key)| key)
    }
}

/// Returns the journals in a folder, each with its shard.
pub(crate) fn find(folder: &Path) -> Result<Vec<(Shard, PathBuf)>, String> {
    let shard = |name: &str| name.strip_circumfix("shard-", ".ndjson")?.replace("-of-", "/").parse().ok();
    let entries = fs::read_dir(folder).map_err(at(folder))?.flatten();
    let mut found =
        Vec::from_iter(entries.filter_map(|entry| Some((shard(entry.file_name().to_str()?)?, entry.path()))));
    found.sort();
    Ok(found)
}

/// Reads a journal, ignoring corrupt or truncated lines.
pub(crate) fn read(path: &Path) -> Result<Contents, String> {
    let mut contents = Contents::default();
    for line in BufReader::new(File::open(path).map_err(at(path))?).split(b'\n') {
        match serde_json::from_slice(&line.map_err(at(path))?) {
            Ok(Line::Version(VERSION)) | Err(_) => {}
            Ok(Line::Version(version)) => {
                let path = path.display();
                return Err(format!(
                    "{path} uses format version {version}, but this grader reads version {VERSION}; update `lab`"
                ));
            }
            Ok(Line::Header(header)) => (contents.header, contents.is_finished) = (Some(header), false),
            Ok(Line::Finished) => contents.is_finished = true,
            Ok(Line::Entry(entry)) => {
                contents.entries.insert(entry.grade.submission.key.clone(), (*entry).clone());
                contents.history.push(*entry);
            }
            Ok(Line::Scratch(folder)) => contents.scratch = Some(folder),
        }
    }
    Ok(contents)
}

impl Journal {
    /// Opens or creates a shard's journal, and returns it with its existing contents.
    pub(crate) fn open(folder: &Path, shard: Shard) -> Result<(Self, Contents), String> {
        let shown = folder.display();
        if let Some((other, _)) = find(folder)?.into_iter().find(|(other, _)| other.count != shard.count) {
            let how =
                if other == Shard::WHOLE { "without --shard".to_owned() } else { format!("in {} shards", other.count) };
            return Err(format!(
                "{shown} contains grades produced {how}; resume with the same setting or choose a different --out"
            ));
        }
        let path = folder.join(format!("shard-{}-of-{}.ndjson", shard.number, shard.count));
        let file = files::open_or_create(&path)?;
        if !files::try_lock(&file) {
            return Err(format!(
                "another grader is working on shard {shard} in {shown}; wait for it to finish or stop it"
            ));
        }
        let contents = read(&path)?;
        let mut journal = Self { path, file };
        journal.append(&Line::Version(VERSION))?;
        Ok((journal, contents))
    }

    pub(crate) fn note_scratch(&mut self, folder: &Path) -> Result<(), String> {
        self.append(&Line::Scratch(folder.to_string_lossy().as_ref().into()))
    }

    pub(crate) fn begin(&mut self, header: &Header) -> Result<(), String> {
        self.append(&Line::Header(header.clone()))
    }

    pub(crate) fn add(&mut self, entry: &Entry) -> Result<(), String> {
        self.append(&Line::Entry(Box::new(entry.clone())))
    }

    pub(crate) fn finish(&mut self) -> Result<(), String> {
        self.append(&Line::Finished)
    }

    fn append(&mut self, line: &Line) -> Result<(), String> {
        // Start each invocation on a new line, in case a killed grader left a partial line.
        let gap = if matches!(line, Line::Version(_)) && self.file.metadata().is_ok_and(|file| file.len() > 0) {
            "\n"
        } else {
            ""
        };
        let text = format!("{gap}{}\n", serde_json::to_string(line).expect("text and numbers are valid JSON"));
        self.file.write_all(text.as_bytes()).and_then(|()| self.file.sync_data()).map_err(at(&self.path))
    }
}
