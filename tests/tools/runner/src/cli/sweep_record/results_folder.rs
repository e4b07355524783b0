//! Manages the folder that stores the results of past sweeps (`lab run` commands). The folder is `target/lab`, or
//! `$CARGO_TARGET_DIR/lab` if that variable is set.
//!
//! Sweeps are numbered, and each results file is named after its sweep, as in `target/lab/12.ndjson`. Only the most
//! recent files are kept. `last.ndjson` links to the newest one, for compatibility with tools written for earlier
//! releases, which kept only that file.
//!
//! Users often run a single seed to examine a failure, and doing so should not hide the preceding sweep. When looking
//! for the latest sweep, `--resume` therefore ignores a single run that has finished, and `--failed` ignores one that
//! has passed.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use labsim::shared_sort;
use memchr::memmem::Finder;

use super::{RecordWriter, RunSet, SweepFile, SweepPlan, SweepResults, read};
use crate::report::RunSummary;
use crate::run::Mode;
use crate::run::paths::{DEFAULT_FOLDER, lab_folder};
use grading::suites::Registry;
use grading::watch::Strictness;

const KEPT_MAX: usize = 20;
const KEPT_BYTES_MAX: u64 = 2 << 30;
/// The name of the symbolic link to the newest results file. A regular file of this name is from an earlier release.
const LAST: &str = "last.ndjson";

/// The folder with the results files of a workspace's past `lab run` commands.
#[derive(Debug)]
pub(in crate::cli) struct SweepStore {
    folder: PathBuf,
    /// The default results folder `target/lab`, if it exists and `CARGO_TARGET_DIR` has moved `folder` elsewhere.
    /// Results files there are still read, but never added or removed.
    usual: Option<PathBuf>,
}

/// The results file of one past `lab run`, with its number, size and modification time.
struct StoredRecord {
    written: SystemTime,
    number: u64,
    bytes: u64,
    path: PathBuf,
}

impl SweepStore {
    /// Returns the folder of results files for the workspace that contains the current directory.
    pub(in crate::cli) fn here() -> Result<Self, String> {
        Ok(Self::of(&crate::cli::workspace()?, &lab_folder()))
    }

    fn of(workspace: &Path, folder: &Path) -> Self {
        let (folder, usual) = (workspace.join(folder), workspace.join(DEFAULT_FOLDER));
        let is_other = fs::canonicalize(&usual).is_ok_and(|usual| fs::canonicalize(&folder).ok() != Some(usual));
        Self { folder, usual: is_other.then_some(usual) }
    }

    fn folders(&self) -> impl Iterator<Item = &PathBuf> {
        std::iter::once(&self.folder).chain(&self.usual)
    }

    /// Creates the results file for a new `lab run`, and removes the oldest such files.
    pub(in crate::cli) fn begin(&self, plan: &SweepPlan) -> Result<RecordWriter, String> {
        let first_line = serde_json::to_string(plan).expect("names and numbers are valid JSON");
        let failed = |error: std::io::Error| format!("{}: {error}", self.folder.display());
        fs::create_dir_all(&self.folder).map_err(failed)?;
        self.number_old_record();
        let known = self.records();
        self.prune(&known, plan);
        let mut number = next_number(&known);
        loop {
            let path = self.folder.join(format!("{number}.ndjson"));
            match RecordWriter::begin(path, &first_line) {
                Ok(writer) => {
                    self.link_as_last(&writer);
                    return Ok(writer);
                }
                // Another sweep began at the same time.
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                Err(error) => return Err(failed(error)),
            }
        }
    }

    /// Renames an earlier release's `last.ndjson` to a numbered results file, to free that name for the symbolic link.
    fn number_old_record(&self) {
        let earlier = self.folder.join(LAST);
        if earlier.symlink_metadata().is_ok_and(|file| file.is_file()) {
            let _ = fs::rename(earlier, self.folder.join(format!("{}.ndjson", next_number(&self.records()))));
        }
    }

    /// Points the symbolic link `last.ndjson` at the given results file, if the system has such links.
    pub(in crate::cli) fn link_as_last(&self, record: &RecordWriter) {
        let name = format!("{}.ndjson", record.name());
        if record.path() == self.folder.join(&name) {
            let new = self.folder.join(format!("{LAST}.{name}"));
            let _ = link(&name, &new).and_then(|()| fs::rename(&new, self.folder.join(LAST)));
        }
    }

    /// Returns the path of the results file that the argument `word` names, by number or by path. The error lists the
    /// numbers that exist.
    pub(in crate::cli) fn find(&self, word: &str) -> Result<PathBuf, String> {
        let is_number = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number || Path::new(word).exists() {
            return Ok(word.into());
        }
        if let Some(path) =
            self.folders().map(|folder| folder.join(format!("{word}.ndjson"))).find(|path| path.exists())
        {
            return Ok(path);
        }
        let mut numbers: Vec<u64> = self.records().iter().map(|record| record.number).filter(|it| *it > 0).collect();
        numbers.sort_unstable();
        let numbers = numbers.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let known = if numbers.is_empty() { "none".to_owned() } else { format!("only {numbers}") };
        Err(format!("there is no sweep {word}: {} contains {known}", self.folder.display()))
    }

    /// Returns the path of the newest results file, for `--resume` or `--failed`. A single-run file for which `is_over`
    /// returns true is skipped, unless all files are of that kind.
    pub(in crate::cli) fn last(
        &self,
        registry: &Registry,
        is_over: fn(&SweepFile, &SweepResults) -> bool,
    ) -> Option<PathBuf> {
        let records = self.records();
        let is_skipped = |record: &&StoredRecord| {
            let mut results = SweepResults::default();
            record.is_single() && read(&record.path, registry, &mut results).is_ok_and(|file| is_over(&file, &results))
        };
        let chosen = records.iter().find(|record| !is_skipped(record)).or(records.first());
        chosen.map(|record| record.path.clone())
    }

    /// Returns the numbers of the results files whose `lab run` was interrupted and can be resumed. Only files that
    /// were written by a build with the source hash `sources` are considered.
    pub(in crate::cli) fn stopped(&self, sources: &str, registry: &Registry) -> Vec<u64> {
        let is_stopped = |record: &&StoredRecord| {
            let plan = SweepPlan::of(&record.path).filter(|plan| plan.sources == sources);
            let last = plan.and_then(|plan| {
                let jobs = plan.runs.jobs(registry, plan.strictness);
                jobs.get(jobs.len().checked_sub(1)?)
            });
            last.is_some_and(|last| last_run(&record.path) != Some((last.case.to_string(), last.seed)))
                && RecordWriter::open(&record.path).is_ok()
        };
        self.records().iter().filter(is_stopped).map(|record| record.number).collect()
    }

    /// Returns the results of the `wanted` runs from each simulated sweep of these `sources` and this `strictness` that
    /// was to execute all of them, and no other seeds of their tests. The newest sweep comes first.
    pub(in crate::cli) fn results_of<'a>(
        &self,
        wanted: &'a RunSet,
        sources: &'a str,
        strictness: Strictness,
    ) -> impl Iterator<Item = Vec<RunSummary>> + use<'a> {
        let is_alike = move |plan: SweepPlan| {
            let has_same_rules = plan.sources == sources && plan.strictness == strictness && plan.mode != Mode::Real;
            has_same_rules && plan.runs.has_same_seeds(wanted)
        };
        let records =
            self.records().into_iter().filter(move |record| SweepPlan::of(&record.path).is_some_and(is_alike));
        records.map(|record| runs_in(&record.path, wanted))
    }

    /// Deletes the oldest results files, so that the folder stays within its limits on their number and size. If the
    /// new command (`begins`) has only one run, the files of earlier one-run commands are deleted too.
    fn prune(&self, records: &[StoredRecord], begins: &SweepPlan) {
        let mut bytes = 0;
        for (newer, record) in records.iter().filter(|record| record.path.parent() == Some(&self.folder)).enumerate() {
            bytes += record.bytes;
            let is_old = newer + 1 >= KEPT_MAX || (newer > 0 && bytes > KEPT_BYTES_MAX);
            let is_replaced = || begins.is_single() && record.is_single();
            // Opening fails if a running sweep has locked the file, which must not be deleted.
            if (is_old || is_replaced()) && RecordWriter::open(&record.path).is_ok() {
                let _ = fs::remove_file(&record.path);
            }
        }
    }

    fn records(&self) -> Vec<StoredRecord> {
        let entries = self.folders().flat_map(fs::read_dir).flatten().filter_map(Result::ok);
        let mut records: Vec<_> = entries
            .filter_map(|entry| {
                let name = entry.file_name().into_string().ok()?;
                let number = if name == LAST { 0 } else { name.strip_suffix(".ndjson")?.parse().ok()? };
                let file = entry.metadata().ok().filter(|file| file.is_file() && file.len() > 0)?;
                Some(StoredRecord { written: file.modified().ok()?, number, bytes: file.len(), path: entry.path() })
            })
            .collect();
        shared_sort::by_key(&mut records, |record| std::cmp::Reverse((record.written, record.number)));
        records
    }
}

impl StoredRecord {
    fn is_single(&self) -> bool {
        SweepPlan::of(&self.path).is_some_and(|plan| plan.is_single())
    }
}

fn next_number(records: &[StoredRecord]) -> u64 {
    records.iter().map(|record| record.number).max().unwrap_or(0) + 1
}

#[cfg(unix)]
fn link(to: &str, from: &Path) -> std::io::Result<()> {
    std::os::unix::fs::symlink(to, from)
}

#[cfg(not(unix))]
fn link(_to: &str, _from: &Path) -> std::io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// Returns the results of the `wanted` runs in a results file.
fn runs_in(path: &Path, wanted: &RunSet) -> Vec<RunSummary> {
    let lines = File::open(path).into_iter().flat_map(|file| BufReader::new(file).lines().map_while(Result::ok));
    // Parsing takes most of the time, so first skip the lines that mention none of the tests.
    let names = Vec::from_iter(wanted.tests().map(Finder::new));
    let lines = lines.filter(|line| names.iter().any(|name| name.find(line.as_bytes()).is_some()));
    let runs = lines.filter_map(|line| serde_json::from_slice::<RunSummary>(line.as_bytes()).ok());
    runs.filter(|run| wanted.contains(&run.test, run.seed)).collect()
}

/// Returns the test and the seed of the last run in a results file, by reading only the file's end.
fn last_run(path: &Path) -> Option<(String, u64)> {
    /// How many bytes to read from the end of the file. Most lines are shorter than this.
    const TAIL_BYTES: u64 = 64 << 10;
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    let mut tail = Vec::new();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES))).ok()?;
    file.read_to_end(&mut tail).ok()?;
    let run = tail.rsplit(|byte| *byte == b'\n').find_map(|line| serde_json::from_slice::<RunSummary>(line).ok())?;
    Some((run.test, run.seed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_records_of_the_usual_folder_are_found_beside_those_of_another_target_folder() {
        let workspace = std::env::temp_dir().join(format!("lab-store-{}", std::process::id()));
        let [old, new] = ["target/lab/7.ndjson", "other/lab/3.ndjson"].map(|name| workspace.join(name));
        for record in [&old, &new] {
            fs::create_dir_all(record.parent().unwrap()).unwrap();
            fs::write(record, "{}\n").unwrap();
        }
        let store = SweepStore::of(&workspace, new.parent().unwrap());
        assert_eq!((store.find("7"), store.find("3")), (Ok(old), Ok(new)));
        assert_eq!(next_number(&store.records()), 8);
        assert_eq!(SweepStore::of(&workspace, Path::new("other/../target/lab")).records().len(), 1);
        fs::remove_dir_all(workspace).unwrap();
    }
}
