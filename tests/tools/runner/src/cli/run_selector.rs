//! Selects a single run from command-line arguments. The user can specify a test or scenario file together with a seed,
//! a `.run` file, or an event file written by `--ndjson`.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;

use clap::{Args, FromArgMatches};
use labsim::Trace;
use labsim::decision::Kept;
use labsim::record::Record;
use labsim::shrink::{RunFile, Trial};

use super::strict_flag::StrictFlag;
use super::test_selector::select_cases;
use crate::debug::latest_failure;
use crate::report::store_page;
use crate::run::known_failures;
use crate::run::paths::page_name_of_run;
use crate::run::printed_lines::with_printed_lines;
use crate::run::record_budget::fewest_events;
use crate::run::sources::digest;
use crate::run::{Job, Pool, Report, Run, Saved, ScenarioFile, Setting, TestCase, once, parse_seed, strictness};
use crate::worker;
use grading::suites::Registry;
use story::events::read_ndjson_header;

/// The most events that are recorded within a few seconds.
const QUICK_EVENTS_MAX: u64 = 250_000;

/// The arguments that name a run.
#[derive(Args)]
pub(super) struct RunSelector {
    /// The run to use: a test name or scenario file (with --seed), a saved run (.run file), or an event file written by
    /// --ndjson
    #[arg(value_name = "TEST or FILE")]
    pub(super) what: String,
    /// The run's seed (decimal, or hexadecimal with a 0x prefix). Not needed if the file specifies a seed
    #[arg(long, value_parser = parse_seed, allow_negative_numbers = true)]
    pub(super) seed: Option<u64>,
    /// Run only this scenario of an adversary test. Not needed with a file
    #[arg(long, value_name = "NUMBER", allow_negative_numbers = true)]
    pub(super) only: Option<u64>,
    #[command(flatten)]
    pub(super) strict: StrictFlag,
}

/// The test and seed that the arguments select, with the saved run if they name a file.
pub(super) struct SelectedRun {
    pub(super) job: Job,
    pub(super) saved: Option<Saved>,
}

impl RunSelector {
    /// Returns true if the command line names a file of recorded events, as `--ndjson` writes it, and has neither
    /// `--seed` nor `--only`.
    pub(super) fn is_record(&self) -> bool {
        let path = Path::new(&self.what);
        let is_other = RunFile::is_at(path) || ScenarioFile::is_named(&self.what);
        self.seed.is_none() && self.only.is_none() && path.is_file() && !is_other
    }

    /// Returns the arguments that select `run`, which this selector has chosen, in another process.
    pub(super) fn arguments(&self, run: &SelectedRun) -> Vec<String> {
        let mut arguments = vec![self.what.clone()];
        arguments.extend(self.seed.map(|seed| format!("--seed={seed}")));
        arguments.extend(self.only.map(|only| format!("--only={only}")));
        arguments.extend(strictness::flag(run.job.strictness).split_whitespace().map(str::to_owned));
        arguments
    }

    /// Parses the arguments that name a run.
    pub(super) fn parse(arguments: Vec<String>) -> Option<Self> {
        let command = Self::augment_args(clap::Command::new("lab").no_binary_name(true));
        Self::from_arg_matches(&command.try_get_matches_from(arguments).ok()?).ok()
    }

    pub(super) fn choose(&self, registry: &Registry) -> Result<SelectedRun, String> {
        let (path, shown) = (Path::new(&self.what), &self.what);
        let is_run = RunFile::is_at(path);
        if ScenarioFile::is_named(shown) || !path.is_file() && !is_run {
            let case = one(registry, &self.what, self.only)?;
            let seed = self.seed.or(case.file.and_then(|file| file.script.seed));
            let seed = seed.ok_or("a seed is required; pass --seed S with the seed from the failure report")?;
            return Ok(SelectedRun { job: Job { case, seed, strictness: self.strict.strictness()? }, saved: None });
        }
        if self.seed.is_some() || self.only.is_some() {
            let what = if is_run { "run" } else { "record" };
            return Err(format!(
                "{shown} is a {what} file, which already specifies its seed and scenario; omit --seed and --only"
            ));
        }
        if is_run {
            let saved = Saved::read(shown)?;
            return Ok(SelectedRun { job: saved.find_job(registry, self.strict.strictness()?)?, saved: Some(saved) });
        }
        let file = File::open(path).map_err(|error| format!("{shown} cannot be read: {error}"))?;
        let recorded = read_ndjson_header(BufReader::new(file)).map_err(|error| format!("{shown}, {error}"))?;
        let text = |name: &str| recorded.header.get(name).and_then(|value| value.as_str()).unwrap_or_default();
        if text("fingerprint") != digest() {
            eprintln!("note: {shown} was recorded by another build, so its seed now produces a different run");
        }
        let seed = text("seed").parse().map_err(|_| format!("{shown}, line 1: missing or invalid seed"))?;
        let file = Some(text("run")).filter(|run| !run.is_empty()).map(str::parse).transpose();
        let file = file.map_err(|error| format!("{shown}, line 1: invalid `run` field: {error}"))?;
        let saved = file.map(|file| Saved { path: shown.clone(), file });
        let recorded =
            strictness::parse_recorded(text("strict")).map_err(|error| format!("{shown}, line 1: {error}"))?;
        let strictness = self.strict.or_recorded(recorded)?;
        let case = match text("scenario") {
            "" => one(registry, text("test"), None)?,
            stored => TestCase::of_stored(registry, stored).map_err(|error| format!("{shown}, line 1: {error}"))?,
        };
        Ok(SelectedRun { job: Job { case, seed, strictness }, saved })
    }
}

impl SelectedRun {
    pub(super) fn page_name(&self) -> String {
        page_name_of_run(self.job, self.saved.as_ref())
    }

    /// Executes the run in this process, and records its events.
    pub(super) fn record_here(&self) -> (Report, Record) {
        self.saved.as_ref().map_or_else(|| once::record(self.job, None), |saved| saved.record(self.job))
    }

    /// Executes the run, and returns its report and, if it ended normally, its recorded events. A run that hangs or
    /// kills its process leaves no record, so it is tried in a worker process first, and then repeated in this one.
    pub(super) fn recorded(&self) -> (Report, Option<Record>) {
        // The grader monitors this process and does not allow it to start another one.
        let mut pool = (!crate::run::submission::is_graded()).then(|| Pool::new(&Setting::of(1)));
        let isolated = pool.as_mut().and_then(|pool| pool.examine(self.job, self.saved.clone()));
        isolated.iter().for_each(latest_failure::record);
        isolated.iter().for_each(known_failures::add);
        let prints = match isolated {
            Some(report) if !report.run.can_be_recorded() => return (report, None),
            Some(report) => !report.run.output.is_empty(),
            None => false,
        };
        let record = || self.record_here();
        let (mut report, record) = if prints { with_printed_lines(record) } else { record() };
        worker::locate_change(&mut report, &record, None);
        if let Some(pool) = pool.as_mut().filter(|_| report.run.failure().is_some()) {
            if let Some(statement) = pool.statement_of(&report) {
                worker::locate_change(&mut report, &record, Some(&statement));
            }
            report.page = store_page(&self.page_name(), &report, &record);
        }
        (report, Some(record))
    }

    /// Returns the decisions that the saved run keeps, if the run is one.
    pub(super) fn trial(&self) -> Option<Trial> {
        self.saved.as_ref().map(|saved| Trial::whole(saved.file.kept.clone()))
    }

    /// Returns the decisions that the run keeps.
    pub(super) fn kept(&self) -> Kept {
        self.saved.as_ref().map_or_else(Kept::all, |saved| saved.file.kept.clone())
    }

    /// Like [`recorded`](Self::recorded), but records the run only once, and builds neither a story nor a page.
    pub(super) fn recorded_once(&self) -> (Report, Option<Record>) {
        let (run, record) = here_if_safe(self.try_out(), || once::record_only(self.job, self.trial().as_ref()));
        (self.report_of(run), record)
    }

    /// Like [`recorded_once`](Self::recorded_once), but with the decisions of `trial`.
    pub(super) fn recorded_with(&self, trial: &Trial) -> (Run, Option<Record>) {
        let tried = self.try_out_with(Some(trial.clone())).map(Report::from);
        here_if_safe(tried, || once::record_only(self.job, Some(trial)))
    }

    /// Like [`recorded_once`](Self::recorded_once), but also returns the thread switches, of which it explains `switch`.
    pub(super) fn traced(&self, switch: Option<u64>, lists_decisions: bool) -> (Report, Option<(Record, Trace)>) {
        let trial = if lists_decisions { Some(Trial::whole(self.kept())) } else { self.trial() };
        let (run, traced) = here_if_safe(self.try_out(), || once::record_switches(self.job, trial.as_ref(), switch));
        (self.report_of(run), traced)
    }

    /// Repeats `run`, which has been recorded in this process, and returns its thread switches.
    pub(super) fn trace_of(&self, run: &Run) -> Result<Trace, String> {
        let (again, traced) = self.traced(None, false);
        let trace = traced.map(|(_, trace)| trace).filter(|_| again.run.is_same_as(run));
        trace.ok_or_else(|| format!("the run did not repeat; see `cargo lab run {} --check-determinism`", self.job))
    }

    fn report_of(&self, run: Run) -> Report {
        Report { saved: self.saved.clone(), ..run.into() }
    }

    /// Executes the run in a worker process without recording it, to learn whether it is safe to run in this one.
    pub(super) fn try_out(&self) -> Option<Report> {
        let tried = self.report_of(self.try_out_with(self.trial())?);
        latest_failure::record(&tried);
        known_failures::add(&tried);
        Some(tried)
    }

    fn try_out_with(&self, trial: Option<Trial>) -> Option<Run> {
        let mut pool = (!crate::run::submission::is_graded()).then(|| Pool::new(&Setting::of(1)))?;
        pool.try_out(self.job, trial)
    }
}

/// Calls `record`, unless the run that a worker has `tried` shows that it would hang or damage this process.
fn here_if_safe<T>(tried: Option<Report>, record: impl FnOnce() -> (Run, T)) -> (Run, Option<T>) {
    let prints = match tried {
        Some(tried) if !tried.run.can_be_recorded() => return (tried.run, None),
        Some(tried) => {
            let events = fewest_events(&tried.run.stats);
            if events > QUICK_EVENTS_MAX {
                eprintln!(
                    "note: recording at least {events} events will take a while; to examine the run several times, \
                     save it once with `replay --ndjson FILE`, and pass that file"
                );
            }
            !tried.run.output.is_empty()
        }
        None => false,
    };
    let (run, recorded) = if prints { with_printed_lines(record) } else { record() };
    (run, Some(recorded))
}

/// Returns true if the file begins with a JSON object, as a file of recorded events does.
pub(super) fn is_json(path: &Path) -> bool {
    let mut start = Vec::new();
    File::open(path).and_then(|file| file.take(16).read_to_end(&mut start)).is_ok() && start.contains(&b'{')
}

/// Returns the single test that the argument `word` names, limited to the numbered `scenario` if one is given.
fn one(registry: &Registry, word: &str, scenario: Option<u64>) -> Result<TestCase, String> {
    let named = select_cases(registry, &[word.to_owned()], scenario.filter(|_| ScenarioFile::is_named(word)))?;
    match named[..] {
        [case] if scenario.is_none() => Ok(case),
        [case] => TestCase::new(case.test, scenario),
        _ => {
            let names = Vec::from_iter(named.iter().map(TestCase::to_string));
            Err(format!("`{word}` is ambiguous; choose one of {}", names.join(", ")))
        }
    }
}
