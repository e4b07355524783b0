//! Reads and replays `.run` files. Each file stores a seed and the random decisions, such as faults, that remained
//! after shrinking.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use course_config::Course;
use grading::check::{CodeDefinition, Finding, RuleId};
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness;
use labsim::record::Record;
use labsim::shrink::{RunFile, Trial};
use serde::{Deserialize, Serialize};
use story::{between_faults, first_effect, repairs, stepped};

use super::job::{Job, TestCase};
use super::once;
use super::result::{Outcome, Report, Run};
use super::sources::root;
use super::statement::{Change, Statement};
use crate::units::seconds;

/// The folder in which a student keeps `.run` files, in the crate of any part.
const FOLDER: &str = "runs";

/// A `.run` file with its path.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Saved {
    /// The path of the `.run` file, relative to the working folder or to the root of the workspace.
    pub path: String,
    /// The contents of the file.
    pub file: RunFile,
}

impl Saved {
    /// The verdict, and the file's `breaks` field, of a run that lacks a fault on which its test relies.
    pub(crate) const NO_VERDICT: &str = "no verdict, because the test's checks depend on a fault that the run omits";

    /// Reads a `.run` file. The path may also be relative to the workspace root, as it is in reports.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or is not a `.run` file.
    pub fn read(path: &str) -> Result<Self, String> {
        let from_root = root().map(|root| root.join(path)).filter(|there| there.exists() && !Path::new(path).exists());
        Ok(Self { path: path.to_owned(), file: RunFile::read(&from_root.unwrap_or_else(|| path.into()))? })
    }

    /// Reads the runs that the student has saved, in the order of their names.
    pub fn all() -> Vec<Result<Self, String>> {
        let Some(root) = root() else { return Vec::new() };
        let parts = grading::suites::course().parts.iter().cloned().chain(Course::default().parts);
        let folders = BTreeSet::from_iter(parts.map(|part| root.join(part.package).join(FOLDER)));
        let entries = folders.iter().flat_map(std::fs::read_dir).flatten().flatten();
        // Skip hidden files, which editors and file managers may create.
        let mut paths: Vec<PathBuf> = entries
            .filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."))
            .map(|entry| entry.path())
            .collect();
        paths.retain(|path| {
            path.is_file() && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("run"))
        });
        paths.sort();
        let read = |path: &PathBuf| {
            let file = RunFile::read(path).map_err(|error| format!("{error}\nfix or delete this saved run"))?;
            Ok(Self { path: path.strip_prefix(&root).unwrap_or(path).display().to_string(), file })
        };
        paths.iter().map(read).collect()
    }

    /// Returns the job (test and seed) that the file names, or an error if the registry has no such test.
    pub(crate) fn find_job(&self, registry: &Registry, strictness: Strictness) -> Result<Job, String> {
        let Self { path, file: RunFile { test, seed, .. } } = self;
        let case = TestCase::of_stored(registry, test).map_err(|error| format!("{path}: {error}"))?;
        Ok(Job { case, seed: *seed, strictness })
    }

    /// True if this saved run comes from `test`, or from one of its fault scenarios.
    pub(crate) fn is_of(&self, test: &LabTest) -> bool {
        self.file.test == test.name || self.file.test.split(' ').next() == Some(test.name)
    }

    /// True if this saved run comes from `case`. A whole test also matches the runs of its fault scenarios.
    pub(crate) fn belongs_to(&self, case: TestCase) -> bool {
        if case.is_whole() { self.is_of(case.test) } else { self.file.test == case.stored() }
    }

    /// True if the run broke `rule` when it was saved.
    pub(crate) fn broke(&self, rule: &str) -> bool {
        self.file.breaks.split(' ').next() == Some(rule)
    }

    /// True if the run failed with the code of `finding` when it was saved. If the file does not name a code, any finding
    /// about the same rule matches.
    pub(crate) fn failed_with(&self, finding: &Finding) -> bool {
        let bracketed = self.file.breaks.strip_suffix(']').and_then(|text| text.rsplit_once('['));
        match bracketed.and_then(|(_, name)| CodeDefinition::find(name)) {
            Some(code) => code == finding.definition(),
            None => self.broke(rule_or_kind(finding)),
        }
    }

    /// True if `run` timed out as the saved run did, but may have been waiting for a fault that it omits.
    pub(crate) fn lacks_verdict(&self, run: &Run) -> bool {
        run.excused_wait().and_then(|finding| finding.rule_id()).is_some_and(|rule| self.broke(rule.as_str()))
    }

    /// Replays the saved run in this process, and records its events.
    pub fn record(&self, job: Job) -> (Report, Record) {
        let trial = Trial::whole(self.file.kept.clone());
        let (mut report, record) = once::record(Job { seed: self.file.seed, ..job }, Some(&trial));
        let needed = self.file.neighbour_of(report.run.stats.hash, &report.run.decisions.story);
        if let (Some(story), Some(decision)) = (&mut report.story, needed) {
            let name = decision.name.to_string();
            let event =
                record.events.iter().find(|event| event.kind == "decision" && event.text_of("name") == Some(&name));
            let text = match &*self.file.difference {
                "" => decision.text.clone(),
                difference => format!("{}; {difference}", decision.text),
            };
            story.neighbour = event.map(|event| stepped(event, text));
        }
        (report.saved, report.repairs) = (Some(self.clone()), repairs(&record, report.run.stats.servers));
        (report, record)
    }

    /// Replays the saved run in this process, to find the statement that makes `change`.
    pub(crate) fn probe(&self, job: Job, change: &Change) -> (Run, Option<Statement>) {
        once::probe(Job { seed: self.file.seed, ..job }, Some(&Trial::whole(self.file.kept.clone())), change)
    }

    /// Returns a variant of this saved run that should pass, because it leaves out one fault or preemption that the
    /// failure needs. Returns `None` if the file names no such decision.
    pub fn neighbour(&self) -> Option<Self> {
        let mut other = self.clone();
        let name = other.file.neighbour.take()?;
        other.file.story.retain(|decision| decision.name != name);
        other.file.kept.names.remove(&name).then_some(other)
    }

    /// Fills in the fields of the `.run` file that explain it to a reader, such as the broken rule, and returns the
    /// file in a report. To do so, it replays the run, and also a variant without one fault or preemption that the
    /// failure needs.
    pub(crate) fn describe(&self, job: Job) -> Report {
        let (report, record) = self.record(job);
        let Report { run, story, .. } = &report;
        let neighbour = self.neighbour().map(|neighbour| neighbour.record(job));
        // An `Excused` run, which stopped early for lack of the omitted fault, does not count as passing.
        let passing = neighbour.filter(|(neighbour, _)| matches!(neighbour.run.outcome, Outcome::Passed));
        let breaks = run.finding().map(|finding| {
            let headline = story.as_ref().map_or("", |story| &story.headline);
            format!(
                "{} at {}: {headline} [{}]",
                rule_or_kind(finding),
                seconds(run.stats.elapsed),
                finding.definition()
            )
        });
        let file = RunFile {
            breaks: breaks.unwrap_or_default(),
            hash: run.stats.hash,
            neighbour: self.file.neighbour.filter(|_| passing.is_some()),
            difference: passing.and_then(|(_, passed)| first_effect(&record, &passed)).unwrap_or_default(),
            comments: story.as_ref().map_or(Vec::new(), |story| between_faults(&record, run.stats.servers, story)),
            story: run.decisions.story.clone(),
            ..self.file.clone()
        };
        Report { saved: Some(Self { file, path: self.path.clone() }), ..report }
    }
}

/// Returns the first word of the `breaks` field for a run that failed with `finding`.
fn rule_or_kind(finding: &Finding) -> &'static str {
    finding.rule_id().map_or(finding.kind.name(), RuleId::as_str)
}
