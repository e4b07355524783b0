//! Remembers the failures that any command has seen, so that `watch` and `next` do not call a failing part done.
//!
//! Each failure is a file `failures-1/PART/SOURCES/NAME.json` in `target/lab`. `SOURCES` is a hash of the part's own
//! sources, so a failure stays known while other labs are edited, and is known again if an edit is undone. The name is a
//! hash of the test and the finding's code, so that a sweep stores a few files however many of its runs fail.
//!
//! Like the guide's own memory, the files are a cache: one that cannot be written or read is skipped.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use course_config::workspace_around;
use grading::check::{Class, Code, Finding, Kind};
use grading::student::digest_of;
use grading::suites::{self, Registry};
use grading::watch::Strictness;
use parking_lot::Mutex;
use plumbing::output_file;
use serde::{Deserialize, Serialize};

use super::job::{Job, TestCase};
use super::paths::lab_folder;
use super::result::{Report, Run};
use super::saved::Saved;
use super::{sources, submission};

/// The name of the folder. The number is the version of the format.
const FOLDER: &str = "failures-1";
/// The start of the name of a file whose failure needs only a test and a seed, other than the first.
const RARE_SEED: &str = "seed-";
/// How many of those seeds are repeated after an edit.
const EARLIER_SEEDS_MAX: usize = 8;
/// How many versions of a part's sources keep their failures.
const VERSIONS_KEPT: usize = 20;

/// The contents of one file.
#[derive(Serialize, Deserialize)]
struct Entry {
    /// The test case, as a `.run` file names it.
    test: String,
    seed: u64,
    saved: Option<Saved>,
    run: Option<Run<()>>,
}

/// A run that has failed in an earlier command.
pub(crate) struct KnownFailure {
    pub(crate) job: Job,
    /// The decisions of the run, unless its seed determines them.
    pub(crate) saved: Option<Saved>,
    /// The failure itself, if it is certain that these sources caused it. A replay may not repeat it, because the run
    /// used OS threads or the disk checks of a recording, or because the program is not deterministic.
    pub(crate) run: Option<Run>,
}

/// Remembers the run of `report`, if it shows a bug in the student's code.
pub(crate) fn add(report: &Report) {
    let run = &report.run;
    let Some(finding) = run.finding().filter(|finding| shows_bug(run.job.case, finding)) else { return };
    // Skipping a violation does not skip the failure that follows it, so such runs are kept apart.
    let later = run.continuation.as_ref().and_then(|continuation| continuation.code.as_deref());
    let codes = format!("{}{}", finding.definition(), later.unwrap_or_default());
    store(run.job, report.saved.is_some(), &codes, || Entry {
        test: run.job.case.stored(),
        seed: run.job.seed,
        saved: report.saved.clone(),
        run: run.has_ended_cleanly().then(|| run.clone().with_job(())),
    });
}

/// Remembers that the seed of `job` has failed with the finding `code`.
pub(crate) fn add_seed(job: Job, code: &str) {
    store(job, false, code, || Entry { test: job.case.stored(), seed: job.seed, saved: None, run: None });
}

/// True unless a correct program can fail `case` with `finding`, or the run might have passed.
fn shows_bug(case: TestCase, finding: &Finding) -> bool {
    let has_result = !matches!(finding.code, Code::CutShort | Code::NotTried) && finding.kind != Kind::Harness;
    let is_fair = match case.file {
        None => true,
        // A test does not expect the faults that a scenario file adds to it.
        Some(file) if file.script.test.is_some() => {
            finding.class() == Class::Safety && !finding.code.relies_on_own_faults()
        }
        Some(_) => finding.kind != Kind::Limit,
    };
    has_result && is_fair && finding.class() != Class::Warning
}

/// Stores the first failure of this kind that this process sees. It replaces that of an earlier command, which may have
/// had other inputs than the build scripts list.
fn store(job: Job, has_file: bool, codes: &str, entry: impl FnOnce() -> Entry) {
    static STORED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    let Some(folder) = folder_of(job.case.test.part.name) else { return };
    let kind = digest_of(format!("{} {codes} {has_file}", job.case.stored()).as_bytes());
    let prefix = if job.seed > 0 && job.case.file.is_none() && !has_file { RARE_SEED } else { "" };
    let path = folder.join(format!("{prefix}{kind:016x}.json"));
    if !STORED.lock().insert(path.clone()) {
        return;
    }
    if !folder.exists() {
        other_versions(&folder).iter().skip(VERSIONS_KEPT - 1).for_each(|old| _ = fs::remove_dir_all(old));
    }
    let _ = output_file::replace(&path, |to| Ok(serde_json::to_writer(to, &entry())?));
}

/// Returns the stored text of the failures of the present sources of `part`.
pub(crate) fn text_of(part: &str) -> String {
    folder_of(part).iter().flat_map(|folder| files_in(folder)).flat_map(fs::read_to_string).collect()
}

/// Returns the failures of the present sources of `part`. The latest rare seeds of other versions follow, because an edit
/// often leaves a bug in place.
pub(crate) fn of_part(part: &str, registry: &Registry, strictness: Strictness) -> Vec<KnownFailure> {
    let Some(folder) = folder_of(part) else { return Vec::new() };
    let mut failures = Vec::from_iter(files_in(&folder).iter().filter_map(|path| read(path, registry, strictness)));
    if sources::has_unlisted_inputs() {
        failures.iter_mut().for_each(|failure| failure.run = None);
    }

    let mut seen = BTreeSet::from_iter(failures.iter().map(|failure| failure.job.to_string()));
    let is_rare = |path: &PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(RARE_SEED));
    let earlier = other_versions(&folder).into_iter().flat_map(|other| files_in(&other)).filter(is_rare);
    let earlier = earlier.filter_map(|path| read(&path, registry, strictness));
    let new = earlier.filter(|failure| seen.insert(failure.job.to_string())).take(EARLIER_SEEDS_MAX);
    failures.extend(new.map(|failure| KnownFailure { run: None, ..failure }));
    failures
}

fn read(path: &Path, registry: &Registry, strictness: Strictness) -> Option<KnownFailure> {
    let Entry { test, seed, saved, run } = serde_json::from_slice(&fs::read(path).ok()?).ok()?;
    let job = Job { case: TestCase::of_stored(registry, &test).ok()?, seed, strictness };
    Some(KnownFailure { job, saved, run: run.map(|run| run.with_job(job)) })
}

/// Returns the path of the folder with all failures, as messages show it.
pub(crate) fn folder() -> PathBuf {
    lab_folder().join(FOLDER)
}

/// Returns the folder for the present sources of `part`, or `None` outside a workspace and during grading.
fn folder_of(part: &str) -> Option<PathBuf> {
    static FOLDERS: Mutex<BTreeMap<String, Option<PathBuf>>> = Mutex::new(BTreeMap::new());
    let find = || {
        let root = workspace_around(&std::env::current_dir().ok()?).filter(|_| !submission::is_graded())?;
        let sources = sources::digest_of_listed(suites::course(), part);
        Some(root.join(folder()).join(part).join(format!("{sources:016x}")))
    };
    FOLDERS.lock().entry(part.to_owned()).or_insert_with(find).clone()
}

/// Returns the folders for the other versions of the same part, beginning with the one that has failed last.
fn other_versions(folder: &Path) -> Vec<PathBuf> {
    let entries = folder.parent().into_iter().flat_map(fs::read_dir).flatten().flatten();
    let mut others =
        Vec::from_iter(entries.map(|entry| entry.path()).filter(|other| other != folder && other.is_dir()));
    others.sort_by_cached_key(|other| Reverse(other.metadata().and_then(|other| other.modified()).ok()));
    others
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()));
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "json"));
    paths.sort();
    paths
}
