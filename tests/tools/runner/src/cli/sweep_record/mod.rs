//! Reads and writes sweep records. A *sweep* is the batch of runs performed by one `lab run` command, and its *record*
//! is the file that stores the results.
//!
//! The first line of the file contains the planned runs and a digest of the source code. As each run finishes, its
//! result is appended in the `--json` format with a few extra fields. Even if the sweep is killed, the file therefore
//! contains every result so far, and the report card can be rebuilt from it. After the runs, one more line is appended
//! for each harm search that finalizes a part's score.
//!
//! This module can also read two other formats: records from earlier releases, which start with the test names and a
//! digest of the executable, and `--json` output, which has no header and ends with a summary.

mod results_folder;
mod run_set;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(super) use self::results_folder::SweepStore;
pub(super) use self::run_set::RunSet;
pub(super) use self::writer::RecordWriter;
use crate::report::{Bugs, Card, RunSummary, ShardLabel, Verdict};
use crate::run::{FailFast, Mode, PartSearch, SeedRange, TestCase, strictness};
use grading::check::{Class, Kind};
use grading::suites::{Registry, points_digest};
use grading::watch::Strictness;

/// The version of the results file format. Increment it if an older release would misread the new files.
const VERSION: u32 = 3;
/// The first format version that records each run's coverage goals.
const VERSION_WITH_GOALS: u32 = 2;
/// The maximum length of a line in a results file. It is large because the plan for `--failed` lists each seed.
const LINE_BYTES_MAX: u64 = 64 << 20;
/// The most lines that may precede the first result.
const PREAMBLE_LINES_MAX: u64 = 1000;

/// The runs that one `lab run` is to execute, and their settings. This is the first line of its results file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SweepPlan {
    version: u32,
    /// A digest of the program's sources. If the sources change, the same seeds produce different runs.
    pub(super) sources: String,
    /// A digest of the course's points and scoring weights when the runs began.
    course: Option<String>,
    pub(super) mode: Mode,
    #[serde(default)]
    pub(super) strictness: Strictness,
    /// True if this plan is for `lab run --failed`, so all its runs failed before. If the command is interrupted, the
    /// runs that it has not repeated still count as failed.
    #[serde(default)]
    pub(super) have_failed: bool,
    pub(super) runs: RunSet,
    /// A checksum of each scenario file in `runs`. If a file changes, the same seeds produce different runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) scenarios: Vec<u32>,
    /// With `--shard`, identifies which shard of the larger sweep `runs` is.
    #[serde(flatten)]
    pub(super) shard: Option<ShardLabel>,
}

impl SweepPlan {
    pub(super) fn new(sources: &str, mode: Mode, strictness: Strictness, runs: RunSet) -> Self {
        Self {
            version: VERSION,
            sources: sources.to_owned(),
            course: Some(points_digest()),
            mode,
            strictness,
            have_failed: false,
            runs,
            scenarios: Vec::new(),
            shard: None,
        }
    }

    /// Reads the plan of a `lab run` (its tests, seeds and settings) from the first line of the results file at `path`.
    fn of(path: &Path) -> Option<Self> {
        let mut line = Vec::new();
        BufReader::new(File::open(path).ok()?).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).ok()?;
        serde_json::from_slice(&line).ok()
    }

    /// Returns true if this sweep runs its own harm searches. A shard does not, since it may lack the sweep's first
    /// violation. Neither does `--failed`, which lacks the passing runs, nor `--real`, whose runs are not reproducible.
    pub(super) fn runs_searches(&self) -> bool {
        self.shard.is_none() && !self.have_failed && self.mode != Mode::Real
    }

    /// Returns true if the user asked for exactly one run, typically to examine a failure. A shard or a `--failed`
    /// sweep does not count, even if it has only one run.
    fn is_single(&self) -> bool {
        self.runs.len() == 1 && !self.have_failed && self.shard.is_none()
    }
}

/// The first line of a results file in the older format, version 1. It lists the tests and seeds that the `lab run` was
/// to execute.
#[derive(Deserialize)]
struct PlanVersion1 {
    fingerprint: String,
    tests: Vec<String>,
    /// The seeds that the tests were to run under: a range as `A..B`, or `graded` for each test's default seeds.
    seeds: String,
    mode: Mode,
}

impl PlanVersion1 {
    fn upgrade(self, registry: &Registry) -> SweepPlan {
        let mut runs = RunSet::default();
        for test in &self.tests {
            let graded =
                || SeedRange { first: 0, end: TestCase::find(registry, test).map_or(0, |case| case.test.seeds()) };
            runs.add(test, self.seeds.parse().unwrap_or_else(|_| graded()));
        }
        SweepPlan {
            version: 1,
            course: None,
            ..SweepPlan::new(&self.fingerprint, self.mode, Strictness::Lenient, runs)
        }
    }
}

/// The summary line at the end of the output of `lab run --json`, with only the fields that are needed to read that
/// output back.
#[derive(Deserialize)]
struct SummaryLine {
    #[serde(rename = "summary")]
    _is_one: bool,
    sources: Option<String>,
    course: Option<String>,
    runs: Option<u64>,
    #[serde(default)]
    wall_us: u64,
    strict: Option<String>,
    #[serde(default)]
    parts: Vec<PartLine>,
    #[serde(flatten)]
    shard: Option<ShardLabel>,
}

/// A lab part in the summary line. Only the result of its harm search is read.
#[derive(Deserialize)]
struct PartLine {
    search: Option<PartSearch>,
}

/// A line of a results file that stores the result of a harm search.
#[derive(Serialize, Deserialize)]
struct SearchLine {
    search: PartSearch,
}

pub(super) fn search_line(search: &PartSearch) -> String {
    serde_json::to_string(&SearchLine { search: search.clone() }).expect("names and numbers are valid JSON")
}

/// The results of the runs that a `lab run` has finished, and their totals.
#[derive(Debug, Default)]
pub(super) struct SweepResults {
    pub(super) card: Card,
    pub(super) bugs: Bugs,
    pub(super) runs: RunSet,
    pub(super) failed: RunSet,
    /// The wall time that the runs took together, without the pauses before `--resume`.
    pub(super) wall: Duration,
    /// The count of each test's runs that had to be stopped by force. With it, `lab run` skips the remaining seeds of a
    /// test that keeps hanging.
    pub(super) fail_fast: FailFast,
    /// The number of lines in the results files that repeated a known run, and were not counted again.
    pub(super) repeated: u64,
    /// The runs that passed in one results file, and failed in another. They count as failed.
    pub(super) contradicted: RunSet,
    /// The test and seed of each run that has neither passed nor failed so far, because its verdict is `Unknown`. A
    /// later result of the same run replaces that verdict.
    unknown: BTreeSet<(String, u64)>,
    /// The seed of the first run of each test that has failed with each finding code, apart from warnings.
    pub(super) first_failures: BTreeMap<(String, String), u64>,
    /// While files are being merged, the runs that were cut short or skipped. A later file may have their full results.
    postponed: Option<Vec<(RunSummary, Strictness)>>,
}

impl SweepResults {
    /// Creates results into which several files are read. They are complete only after [`Self::finish_merging`].
    pub(super) fn for_merging() -> Self {
        Self { postponed: Some(Vec::new()), ..Self::default() }
    }

    /// Counts the runs that were cut short or skipped, unless they have another result.
    ///
    /// Seeds that were skipped after runs that were cut short are as undetermined as those runs. If all those runs have
    /// since got a result, the skipped seeds count as missing.
    pub(super) fn finish_merging(&mut self) {
        let postponed = self.postponed.take().unwrap_or_default();
        let (cut_short, skipped): (Vec<_>, Vec<_>) = postponed.iter().partition(|(run, _)| run.was_stopped_early());
        let mut settled_tests = BTreeSet::from_iter(cut_short.iter().map(|(run, _)| &run.test));
        for (run, strictness) in cut_short {
            if !self.runs.contains(&run.test, run.seed) {
                settled_tests.remove(&run.test);
            }
            self.count(run, *strictness, false);
        }
        for (run, strictness) in skipped {
            if !settled_tests.contains(&run.test) || self.runs.contains(&run.test, run.seed) {
                self.count(run, *strictness, false);
            }
        }
    }

    fn add(&mut self, run: &RunSummary, plan: Option<&SweepPlan>) {
        let is_real = plan.is_some_and(|plan| plan.mode == Mode::Real);
        // `--json` output states its strictness only at the end, so infer it: a warning fails only a strict run.
        let own = if run.class() == Some(Class::Warning) { Strictness::Strict } else { Strictness::Lenient };
        let strictness = plan.map_or(own, |plan| plan.strictness);
        if let Some(code) = run.finding.code.as_ref().filter(|_| own == Strictness::Lenient && !run.lacks_own_result())
        {
            self.first_failures.entry((run.test.clone(), code.clone())).or_insert(run.seed);
        }
        match &mut self.postponed {
            Some(postponed) if run.lacks_own_result() && !is_real => postponed.push((run.clone(), strictness)),
            _ => self.count(run, strictness, is_real),
        }
    }

    fn count(&mut self, run: &RunSummary, strictness: Strictness, is_real: bool) {
        // With `--real`, the same seed produces a different run each time, so it is never a duplicate.
        if self.runs.contains(&run.test, run.seed) && !is_real {
            self.repeated += 1;
            if self.compare(run) {
                self.bugs.add_line(run, strictness, is_real);
            }
            return;
        }
        let seed = SeedRange::only(run.seed);
        self.runs.add(&run.test, seed);
        match run.verdict {
            Verdict::Fail => self.failed.add(&run.test, seed),
            Verdict::Unknown => _ = self.unknown.insert((run.test.clone(), run.seed)),
            Verdict::Pass => {}
        }
        self.fail_fast.learn_of(&run.test, run.kind.filter(|_| run.stopped));
        self.card.count(run);
        self.bugs.add_line(run, strictness, is_real);
    }

    /// Handles a second result for a test and seed that is already counted, and returns true if it replaces the first.
    /// A failure replaces a pass, and either replaces an unknown result. A run that was cut short or skipped
    /// replaces nothing.
    fn compare(&mut self, run: &RunSummary) -> bool {
        if run.lacks_own_result() {
            return false;
        }
        let has_failed = self.failed.contains(&run.test, run.seed);
        let was_unknown = run.verdict != Verdict::Unknown && self.unknown.remove(&(run.test.clone(), run.seed));
        let fails = run.verdict == Verdict::Fail;
        if !was_unknown && run.verdict != Verdict::Unknown && fails != has_failed {
            self.contradicted.add(&run.test, SeedRange::only(run.seed));
        }
        let counts = was_unknown || fails && !has_failed;
        if counts {
            self.card.count_again(run, was_unknown);
        }
        if fails {
            self.failed.add(&run.test, SeedRange::only(run.seed));
        }
        counts
    }
}

/// The metadata of a results file of `lab run`, or of its `--json` output: everything except the runs' results.
#[derive(Debug, Default)]
pub(super) struct SweepFile {
    /// The runs that the `lab run` was to execute, and their settings, from the file's first line. It is `None` for
    /// `--json` output, which has no such line.
    pub(super) plan: Option<SweepPlan>,
    /// A digest of the sources of the program that executed the runs.
    pub(super) sources: Option<String>,
    /// A hash of the course's points and scoring weights when the results file was written, to detect that they have
    /// changed since.
    course: Option<String>,
    /// The runs' `--strict` setting, which says which warnings count as failures.
    pub(super) strictness: Strictness,
    pub(super) runs: u64,
    /// The number of runs that the final summary line of `--json` output states, or `None` if the file has no such
    /// line. A higher number than `runs` shows that lines are missing.
    pub(super) summed: Option<u64>,
    /// The byte offset just after the last valid line of the results file. `--resume` appends from there.
    pub(super) end: u64,
    /// True if the file was re-saved in another encoding, so that nothing can be appended to it.
    pub(super) is_converted: bool,
    /// The number of damaged lines in the results file, and the line number of the first.
    pub(super) damaged: Option<(u64, u64)>,
    /// The shards in the file, each with the number of its runs found. A concatenated file may have several.
    pub(super) shards: Vec<(ShardLabel, u64)>,
}

/// Reads a results file or the `--json` output of `lab run`, and adds its runs to `results`. A run whose line is
/// damaged counts as not run.
pub(super) fn read(path: &Path, registry: &Registry, results: &mut SweepResults) -> Result<SweepFile, String> {
    let name = path.display();
    let failed = |error: std::io::Error| format!("{name}: {error}");
    let foreign = || {
        format!(
            "{name} is neither a sweep results file nor the output of `cargo lab run --json`; the lines of such a \
             file must not be quoted or wrapped"
        )
    };
    let source = File::open(path).map_err(failed)?;
    let mut lines = labsim::text::reader(&source);
    let mut file = SweepFile::default();
    let (mut line, mut position, mut swept_us) = (Vec::new(), 0, 0);
    // A results file names its shard before the runs, whereas `--json` output names it after them.
    let (mut is_in_shard, mut unlabelled_runs) = (false, 0);
    let wall_before = results.card.total().wall;
    for number in 1.. {
        line.clear();
        let length = lines.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line).map_err(failed)?;
        if length == 0 {
            break;
        }
        position += length as u64;
        if file.end == 0 && story::events::read_ndjson_header(&line[..]).is_ok_and(|it| it.header.contains_key("rerun"))
        {
            return Err(format!(
                "{name} contains the events of one run, not the results of a sweep; view it with `cargo lab replay FILE --open`"
            ));
        }
        if let Ok(mut run) = serde_json::from_slice::<RunSummary>(&line) {
            mark_untimed(&mut run);
            if run.verdict == Verdict::Fail {
                run.kind.get_or_insert(Kind::Harness); // Any failing run must fail the report card.
            }
            file.runs += 1;
            *file.shards.last_mut().filter(|_| is_in_shard).map_or(&mut unlabelled_runs, |(_, runs)| runs) += 1;
            swept_us = swept_us.max(run.swept_us);
            results.add(&run, file.plan.as_ref());
        } else if let Ok(SummaryLine { sources, course, runs, wall_us, strict, parts, shard, .. }) =
            serde_json::from_slice(&line)
        {
            parts.into_iter().filter_map(|part| part.search).for_each(|search| results.card.add_search(search));
            swept_us = wall_us.saturating_add(swept_us);
            let printed = std::mem::take(&mut unlabelled_runs);
            file.shards.extend(shard.map(|label| (label, printed)));
            file.strictness = strictness::parse(&strict.unwrap_or_default()).unwrap_or(Strictness::Strict);
            (file.sources, file.course) = (file.sources.or(sources), file.course.or(course));
            file.summed = Some(file.summed.unwrap_or(0) + runs.unwrap_or(0));
        } else if let Ok(SearchLine { search }) = serde_json::from_slice(&line) {
            results.card.add_search(search);
        } else if let Some(plan) = first_line(&line, registry).map_err(|why| format!("{name}: {why}"))? {
            is_in_shard = plan.shard.is_some();
            file.shards.extend(plan.shard.map(|label| (label, 0)));
            file.add_plan(plan).map_err(|why| format!("{name}, line {number}: {why}"))?;
        } else if file.end == 0 {
            // A title, or cargo's messages, may precede the results.
            if number > PREAMBLE_LINES_MAX || line.contains(&b'{') {
                return Err(labsim::text::with_encoding_advice(foreign(), &String::from_utf8_lossy(&line)));
            }
            continue;
        } else {
            // A command that was killed may have left its last line incomplete.
            if line.ends_with(b"\n") && !line.trim_ascii().is_empty() {
                let (count, first) = file.damaged.unwrap_or((0, number));
                file.damaged = Some((count + 1, first));
            }
            continue;
        }
        file.end = position;
    }
    if file.end == 0 {
        return Err(if position == 0 { format!("{name} is empty") } else { foreign() });
    }
    file.is_converted = position != source.metadata().map_err(failed)?.len();
    if file.plan.as_ref().is_none_or(|plan| plan.version < VERSION_WITH_GOALS) {
        results.card.ignore_goals();
    }
    // If the file does not record the sweep's duration, use the sum of its runs' durations.
    let runs = results.card.total().wall - wall_before;
    results.wall += if swept_us > 0 { Duration::from_micros(swept_us) } else { runs };
    Ok(file)
}

/// Sets the `died` flag of a run's result if it shows no operations and no virtual time, which means that its process
/// died or that it was skipped. `--json` output lacks that flag, and without it such a run would be named as the
/// shortest failure.
pub(super) fn mark_untimed(run: &mut RunSummary) {
    run.died |= run.steps == 0 && run.virtual_us == 0;
}

impl SweepFile {
    /// Prints a note if the results file was written with points or scoring weights that the course no longer has.
    pub(super) fn note_other_points(&self, name: &str) {
        if self.course.as_ref().is_some_and(|course| *course != points_digest()) {
            eprintln!(
                "note: {name} was scored with different points or weights; this report card uses the current \
                 tests/course.toml"
            );
        }
    }

    /// Returns true if the `lab run` that wrote this file has finished, so that `results` has every run that the file
    /// lists as planned.
    pub(super) fn is_complete(&self, results: &SweepResults) -> bool {
        self.plan.as_ref().is_some_and(|plan| plan.runs.without(&results.runs).is_empty())
    }

    /// Checks that two results files can be merged, which requires the same sources, mode and strictness.
    pub(super) fn may_be_joined(&self, other: &Self) -> Result<(), String> {
        let mode = |file: &Self| file.plan.as_ref().map(|plan| plan.mode);
        match (&self.sources, &other.sources) {
            (Some(ours), Some(theirs)) if ours != theirs => {
                Err("come from different source code, so their seeds are not comparable; report on each file \
                     separately"
                    .to_owned())
            }
            (Some(_), Some(_)) if mode(self).zip(mode(other)).is_some_and(|(ours, theirs)| ours != theirs) => {
                Err("were run with different options: only one used --real or --check-determinism".to_owned())
            }
            (Some(_), Some(_)) if self.strictness != other.strictness => {
                Err("were run with different options: their --strict settings differ".to_owned())
            }
            (Some(_), Some(_)) => Ok(()),
            _ => Err("cannot be merged: one of them does not identify the source code that it tested".to_owned()),
        }
    }

    /// Merges a header line of the results file, which lists planned runs, into the file's plan. A file has several if
    /// results files were concatenated; it is an error if their sources or settings differ.
    fn add_plan(&mut self, plan: SweepPlan) -> Result<(), String> {
        self.course.clone_from(&plan.course);
        (self.sources, self.strictness) = (Some(plan.sources.clone()), plan.strictness);
        self.plan = Some(match self.plan.take() {
            None => plan,
            Some(before)
                if (&before.sources, before.mode, before.strictness) == (&plan.sources, plan.mode, plan.strictness) =>
            {
                SweepPlan { runs: before.runs.and(&plan.runs), ..plan }
            }
            Some(_) => return Err("the sweep that starts here used different source code or options".to_owned()),
        });
        Ok(())
    }
}

/// Parses `line` as the header of a results file, in the current or the older format. Returns `None` if the line is not
/// a header.
fn first_line(line: &[u8], registry: &Registry) -> Result<Option<SweepPlan>, String> {
    #[derive(Deserialize)]
    struct Version {
        version: u32,
        #[serde(rename = "sources")]
        _sources: String,
    }
    match serde_json::from_slice(line) {
        Ok(Version { version, .. }) if version > VERSION => {
            Err(format!("format version {version} is not supported; use a newer release of Raftlab to read this file"))
        }
        Ok(_) => serde_json::from_slice(line).map(Some).map_err(|error| error.to_string()),
        Err(_) => Ok(serde_json::from_slice::<PlanVersion1>(line).ok().map(|earlier| earlier.upgrade(registry))),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Returns a results file's line for a run of `reelection_2a`, with only the fields that every release writes.
    fn run(seed: u64, verdict: &str) -> String {
        let kind = if verdict == "fail" { r#""liveness""# } else { "null" };
        format!(
            r#"{{"test":"reelection_2a","part":"2a","seed":"{seed}","verdict":"{verdict}","kind":{kind},"rule":null,"message":null,"virtual_us":1000000,"wall_us":2000,"cpu_us":1000,"steps":1,"rpcs":2,"bytes":3,"hash":"00000000000000ff"}}"#
        )
    }

    fn first_line(sources: &str, seeds: &str) -> String {
        format!(
            r#"{{"version":2,"sources":"{sources}","mode":"simulated","have_failed":false,"runs":{{"reelection_2a":["{seeds}"]}}}}"#
        )
    }

    /// Writes `lines` to a temporary file, and reads that as a results file of `lab run`.
    fn reading(lines: &[&str]) -> Result<(SweepFile, SweepResults), String> {
        let name = std::thread::current().name().expect("libtest names its threads").replace("::", "-");
        let path = std::env::temp_dir().join(format!("raftlab-{name}-{}", std::process::id()));
        fs::write(&path, lines.concat()).expect("there is room");
        let mut results = SweepResults::for_merging();
        let file = read(&path, &Registry::labs(), &mut results);
        results.finish_merging();
        fs::remove_file(&path).expect("it is there");
        Ok((file?, results))
    }

    fn counts(results: &SweepResults) -> (u64, u64, u64) {
        (results.card.total().runs, results.card.total().failed, results.repeated)
    }

    #[test]
    fn records_of_all_releases_are_read() {
        let [one, two] = [run(0, "pass") + "\n", run(1, "fail") + "\n"];
        let now = first_line("5", "0..4") + "\n";
        let earlier = r#"{"fingerprint":"5","tests":["reelection_2a"],"seeds":"0..4","mode":"simulated"}"#;
        let graded = earlier.replace("0..4", "graded");
        for (first, plan) in [(now, 4), (format!("{earlier}\n"), 4), (format!("{graded}\n"), 20)] {
            let (file, results) = reading(&[&first, &one, &two]).expect("it is a record");
            assert_eq!((counts(&results), results.failed.len()), ((2, 1, 0), 1));
            assert_eq!((file.sources.as_deref(), file.is_complete(&results)), (Some("5"), false));
            assert_eq!(file.plan.expect("it says so").runs.without(&results.runs).len(), plan - 2);
            assert_eq!(results.card.worst(), Some(grading::check::Kind::Liveness));
        }
        // The output of `--json`.
        let summary = r#"{"summary":true,"runs":2,"passed":1,"failed":1,"cpu_us":2,"sources":"5"}"#;
        let (file, results) = reading(&[&one, &two, summary]).expect("it is a record");
        assert_eq!((counts(&results), file.sources.as_deref()), ((2, 1, 0), Some("5")));
        assert_eq!(results.wall, Duration::from_millis(4), "that of its runs, since there is no other");
        assert_eq!((file.runs, file.summed), (2, Some(2)));
        assert_eq!(reading(&[&one]).expect("it was cut off").0.summed, None);
    }

    #[test]
    fn runs_with_damaged_lines_count_as_not_executed() {
        let [one, two] = [run(0, "pass") + "\n", run(1, "pass") + "\n"];
        let first = first_line("5", "0..4") + "\n";
        let lines = [&first, &one, "{\"test\":\"ree\n", "\0\0\n", "\n", &two];
        let (file, results) = reading(&[&lines[..], &["{\"te"]].concat()).expect("it is a record");
        assert_eq!((counts(&results), file.damaged), ((2, 0, 0), Some((2, 3))));
        assert_eq!(file.end as usize, lines.concat().len(), "half a line goes");
        // A duplicated run is counted once.
        assert_eq!(counts(&reading(&[&first, &one, &two, &one]).expect("a record").1), (2, 0, 1));
    }

    /// If a results file lists the same test and seed both as passed and as failed, that run counts as failed,
    /// whichever line comes first.
    #[test]
    fn a_run_that_failed_somewhere_has_failed() {
        let first = first_line("5", "0..4") + "\n";
        let [passed, failed, unknown] = ["pass", "fail", "unknown"].map(|verdict| run(0, verdict) + "\n");
        let rows = [
            ([&passed, &failed], (1, 0, 1)),
            ([&unknown, &failed], (1, 0, 0)),
            ([&unknown, &passed], (0, 0, 0)),
            ([&passed, &passed], (0, 0, 0)),
        ];
        for ([one, other], expected) in rows {
            for lines in [[&first, one, other], [&first, other, one]] {
                let (_, results) = reading(&lines.map(String::as_str)).expect("it is a record");
                let total = results.card.total();
                assert_eq!((total.failed, total.unknown, results.contradicted.len()), expected, "{lines:?}");
                assert_eq!((total.runs, results.failed.len()), (1, expected.0));
                assert_eq!(results.card.worst().is_some(), expected.0 > 0);
            }
        }
        let (_, results) = reading(&[&first, &passed, &failed, &passed].map(|line| &**line)).expect("it is a record");
        assert_eq!((results.repeated, results.contradicted.len()), (2, 1), "it is one run");
        let (_, results) = reading(&[&first, &failed.replace("\"liveness\"", "null")]).expect("it is a record");
        assert_eq!(results.card.worst(), Some(Kind::Harness));
    }

    #[test]
    fn a_full_result_replaces_a_run_that_was_cut_short() {
        let first = first_line("5", "0..1") + "\n";
        let cut_short = run(0, "fail").replace(r#""rule":null"#, r#""rule":null,"code":"cut-short""#) + "\n";
        for (verdict, failed) in [("pass", 0), ("fail", 1)] {
            let full = run(0, verdict) + "\n";
            for lines in [[&first, &cut_short, &full], [&first, &full, &cut_short]] {
                let (_, results) = reading(&lines.map(String::as_str)).expect("it is a record");
                assert_eq!(counts(&results), (1, failed, 1), "{lines:?}");
                assert_eq!((results.card.total().cut_short, results.contradicted.len()), (0, 0), "{lines:?}");
                assert_eq!(results.card.worst().is_some(), failed > 0);
            }
        }
        let (_, results) = reading(&[&first, &cut_short]).expect("it is a record");
        assert_eq!((counts(&results), results.card.total().cut_short), ((1, 1, 0), 1));
    }

    /// The report card names the seed of a test's shortest failed run. It never names a seed that was skipped because
    /// the test kept hanging.
    #[test]
    fn a_run_that_was_not_executed_is_not_the_shortest() {
        let failed = run(0, "fail") + "\n";
        let untried = run(1, "fail").replace("\"steps\":1", "\"steps\":0").replace("1000000", "0") + "\n";
        let card =
            |lines: &[&str]| reading(lines).expect("it is a record").1.card.long(&Registry::labs(), Duration::ZERO);
        let both = card(&[&failed, &untried]);
        assert!(both.contains("2 of 2 seeds failed; the shortest is --seed 0, 1.000s"), "{both}");
        let neither = card(&[&untried, &untried.replace("\"seed\":\"1\"", "\"seed\":\"2\"")]);
        assert!(neither.contains("0/2") && !neither.contains("shortest"), "{neither}");
    }

    #[test]
    fn a_file_that_is_not_a_record_is_rejected() {
        let first = first_line("5", "0..4") + "\n";
        let rows = [
            (vec![""], "is empty"),
            (vec!["once upon a time\n"], "is neither a sweep results file"),
            (vec![r#"{"version":4,"sources":"5","new":1}"#], "a newer release"),
            (
                vec![&first, &first, r#"{"version":2,"sources":"6","mode":"simulated","runs":{}}"#],
                "line 3: the sweep that starts here",
            ),
        ];
        for (lines, why) in rows {
            let error = reading(&lines).expect_err(why);
            assert!(error.contains(why), "{why}: {error}");
        }
    }
}
