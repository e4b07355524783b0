//! Stores the results of earlier test rounds in a file, so that finished parts need not be regraded in every round.
//!
//! If the file is missing, is corrupt or uses a different format version, the parts are graded again, and any
//! violations that the student had skipped are reported as failures again.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::message::RunName;

const VERSION: u32 = 1;

/// The results of earlier rounds, keyed by part name.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Memory {
    version: u32,
    parts: BTreeMap<String, PartMemory>,
    #[serde(skip)]
    path: Option<PathBuf>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PartMemory {
    /// The digest of the sources with which the part last passed a graded run. It is `None` unless the part is done.
    pub(crate) graded: Option<String>,
    /// The digest of the sources and the evidence with which the part last passed a sample of its runs.
    pub(crate) sampled: Option<String>,
    pub(crate) has_warnings: bool,
    pub(crate) grade: Option<Grade>,
    /// The test and seed of the most recent failure, which the next round runs first.
    pub(crate) failed: Option<(String, u64)>,
    /// The violations that the student has skipped and that are not known to be fixed.
    #[serde(default, rename = "passed_over")]
    pub(crate) skipped: Vec<SkippedViolation>,
}

/// A safety violation that the student has chosen to skip in one part, after a search found no harm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SkippedViolation {
    /// The code of the finding, such as `gap-accepted`.
    pub code: String,
    /// The runs in which the finding is skipped.
    pub scope: Scope,
    /// A run that reproduces the finding.
    pub run: RunName,
}

/// Whether a run is of a step or a graded test. Each has its own harm search, as a test can expose more harm.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Scope {
    /// The runs of the part's steps.
    Steps,
    /// The runs of the part's graded tests.
    Tests,
}

/// The result of a part whose runs have all passed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Grade {
    /// The points, such as `19.2/20`.
    pub points: String,
    /// One line for each kind of warning, including its source location if known.
    pub warnings: Vec<String>,
}

impl Memory {
    /// Loads the results from the file at `path`. Later changes are written back to the same file.
    pub fn at(path: &Path) -> Self {
        let stored = fs::read(path).ok().and_then(|bytes| serde_json::from_slice::<Self>(&bytes).ok());
        let parts = stored.filter(|stored| stored.version == VERSION).unwrap_or_default().parts;
        Self { version: VERSION, parts, path: Some(path.to_owned()) }
    }

    /// Forgets that a part is done, so that it is graded again.
    pub fn reopen(&mut self, part: &str) {
        self.change(part, |part| part.graded = None);
    }

    /// Returns the violations that the student has skipped in a part.
    pub fn skipped_violations(&self, part: &str) -> Vec<SkippedViolation> {
        self.of(part).skipped
    }

    /// Records that the student has skipped a violation in a part.
    pub fn skip_violation(&mut self, part: &str, entry: SkippedViolation) {
        self.change(part, |part| {
            part.skipped.retain(|known| known.code != entry.code || known.scope != entry.scope);
            part.skipped.push(entry);
        });
    }

    pub(crate) fn of(&self, part: &str) -> PartMemory {
        self.parts.get(part).cloned().unwrap_or_default()
    }

    /// Updates a part's entry and writes it to disk immediately, because saving a source file can end the round at any
    /// moment.
    pub(crate) fn change(&mut self, part: &str, change: impl FnOnce(&mut PartMemory)) {
        change(self.parts.entry(part.to_owned()).or_default());
        let Some(path) = &self.path else { return };
        let json = serde_json::to_vec(self).expect("plain data is valid JSON");
        let _ = plumbing::output_file::replace(path, |to| to.write_all(&json));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_stored_and_a_file_that_is_not_understood_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lab/progress.json");
        Memory::at(&path).change("2a", |part| part.graded = Some("digest".to_owned()));
        assert_eq!(Memory::at(&path).of("2a").graded.as_deref(), Some("digest"));

        let stored = fs::read_to_string(&path).unwrap();
        fs::write(&path, stored.replace(",\"passed_over\":[]", "")).unwrap();
        assert!(stored.contains("passed_over") && Memory::at(&path).of("2a").graded.is_some(), "an older file is read");
        for other in [&stored.replace("\"version\":1", "\"version\":2"), &stored[..20]] {
            fs::write(&path, other).unwrap();
            assert_eq!(Memory::at(&path).of("2a"), PartMemory::default());
        }
    }
}
