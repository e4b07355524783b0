//! Runs that are kept as files: a seed with the decisions that it keeps.
//!
//! `smaller.rs` writes them.

use std::path::{Path, PathBuf};

use labsim::record::Record;
use labsim::shrink::{RunFile, Trial};
use serde::{Deserialize, Serialize};

use super::once::record_trial;
use super::result::Run;
use super::sources::root;
use super::sweep::Job;
use crate::report::seconds;
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness;
use story::{between_faults, first_effect, repairs, stepped};

/// The folders of a student's runs, from the root of a workspace.
const FOLDERS: [&str; 2] = ["raft/runs", "kvraft/runs"];

/// A run with the name of its file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Saved {
    /// From the working folder, or from the root of the workspace.
    pub path: String,
    /// What the file says.
    pub file: RunFile,
}

impl Saved {
    /// Reads a file. Reports name files from the root of the workspace, so it is looked for there too.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or is no run.
    pub fn read(path: &str) -> Result<Self, String> {
        let from_root = root().map(|root| root.join(path)).filter(|there| there.exists() && !Path::new(path).exists());
        Ok(Self { path: path.to_owned(), file: RunFile::read(&from_root.unwrap_or_else(|| path.into()))? })
    }

    /// The runs that the student has saved, in the order of their names.
    pub fn all() -> Vec<Result<Self, String>> {
        let Some(root) = root() else { return Vec::new() };
        let entries = FOLDERS.iter().flat_map(|folder| std::fs::read_dir(root.join(folder))).flatten().flatten();
        // An editor or a file manager keeps its own files beside them.
        let mut paths: Vec<PathBuf> = entries
            .filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."))
            .map(|entry| entry.path())
            .collect();
        paths.retain(|path| {
            path.is_file() && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("run"))
        });
        paths.sort();
        let read = |path: &PathBuf| {
            let file = RunFile::read(path).map_err(|error| format!("{error}\nmend this saved run, or remove it"))?;
            Ok(Self { path: path.strip_prefix(&root).unwrap_or(path).display().to_string(), file })
        };
        paths.iter().map(read).collect()
    }

    /// Its test and its seed.
    ///
    /// # Errors
    ///
    /// If there is no such test.
    pub fn job(&self, registry: &Registry) -> Result<Job, String> {
        let unknown = || {
            format!(
                "{} is a run of `{}`, and there is no such test here; `cargo lab list` shows all",
                self.path, self.file.test
            )
        };
        Ok(Job { test: registry.find(&self.file.test).ok_or_else(unknown)?, seed: self.file.seed })
    }

    /// True if it is a run of this test, or of one of its scenarios.
    pub fn is_of(&self, test: &LabTest) -> bool {
        self.file.test == test.name || self.file.test.split(' ').next() == Some(test.name)
    }

    /// Makes the run, with the record on.
    pub fn replay(&self, test: &'static LabTest, strictness: Strictness) -> (Run, Record) {
        let (job, trial) = (Job { test, seed: self.file.seed }, Trial::whole(self.file.kept.clone()));
        let (mut run, record) = record_trial(job, strictness, Some(&trial));
        let result = &mut run.result;
        if let (Some(story), Some(decision)) =
            (&mut result.story, self.file.neighbour_of(result.hash, &result.taken.story))
        {
            let name = decision.name.to_string();
            let event =
                record.events.iter().find(|event| event.kind == "decision" && event.text_of("name") == Some(&name));
            let text = match &*self.file.difference {
                "" => decision.text.clone(),
                difference => format!("{}; {difference}", decision.text),
            };
            story.neighbour = event.map(|event| stepped(event, text));
        }
        (result.saved, result.repairs) = (Some(self.clone()), repairs(&record, result.servers));
        (run, record)
    }

    /// The same run without the decision that it needs to fail, if one is known.
    pub fn neighbour(&self) -> Option<Self> {
        let mut other = self.clone();
        let name = other.file.neighbour.take()?;
        other.file.story.retain(|decision| decision.name != name);
        other.file.kept.names.remove(&name).then_some(other)
    }

    /// Makes the run and its neighbour. The file in the result says what happened in them.
    pub(super) fn describe(&self, test: &'static LabTest, strictness: Strictness) -> Run {
        let (mut result, record) = self.replay(test, strictness);
        let green = self
            .neighbour()
            .map(|neighbour| neighbour.replay(test, strictness))
            .filter(|(run, _)| run.broken.is_none());
        let breaks = result.broken.as_ref().map(|broken| {
            let headline = result.story.as_ref().map_or("", |story| &story.headline);
            format!("{} at {}: {headline}", broken.rule.unwrap_or(broken.kind.name()), seconds(result.elapsed))
        });
        let file = RunFile {
            breaks: breaks.unwrap_or_default(),
            hash: result.hash,
            neighbour: self.file.neighbour.filter(|_| green.is_some()),
            difference: green.and_then(|(_, passed)| first_effect(&record, &passed)).unwrap_or_default(),
            comments: result.story.as_ref().map_or(Vec::new(), |story| between_faults(&record, result.servers, story)),
            story: result.taken.story.clone(),
            ..self.file.clone()
        };
        result.saved = Some(Self { file, path: self.path.clone() });
        result
    }
}
