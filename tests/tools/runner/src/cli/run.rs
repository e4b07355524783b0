//! Implements `lab run`, which starts or resumes a *sweep*: a batch of test runs over many seeds.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Args;
use course_config::Shard;
use labsim::shrink::RunFile;

use super::harm::{HarmOptions, NamedRuns, show_harm};
use super::part_searches::SearchLimits;
use super::run_selector::{RunSelector, SelectedRun, is_json};
use super::saved_run_replay::{ReplayOptions, SavedResults, run_files, run_saved};
use super::strict_flag::StrictFlag;
use super::sweep::{Sweep, SweepOptions};
use super::sweep_record::{self, RecordWriter, RunSet, SweepFile, SweepPlan, SweepResults, SweepStore};
use super::test_selector::select_cases;
use super::{print, processors, workspace};
use crate::report::{Bugs, Style};
use crate::run::{
    HarmSearch, Limits, Mode, ScenarioFile, SeedRange, Setting, TestCase, logger, note_signals, parse_seed, path_in,
    sources,
};
use grading::suites::{self, Registry};
use grading::watch::Strictness;

/// The default seeds for `--real`: only one, because a seed does not reproduce a run on OS threads.
const REAL_SEEDS: SeedRange = SeedRange { first: 0, end: 1 };

/// The value of `--seeds`.
#[derive(Clone, Copy)]
enum Seeds {
    Range(SeedRange),
    /// Runs each test with its default number of seeds, starting from this seed.
    From(u64),
}

impl Seeds {
    fn parse(text: &str) -> Result<Self, String> {
        text.strip_suffix("..").map_or_else(|| text.parse().map(Self::Range), |first| parse_seed(first).map(Self::From))
    }

    fn of(self, case: TestCase) -> SeedRange {
        match self {
            Self::Range(range) => range,
            Self::From(first) => SeedRange { first, end: first.saturating_add(case.test.seeds()) },
        }
    }
}

/// Run all tests, or only the named lab parts and tests.
#[derive(Args)]
pub(super) struct RunCommand {
    /// What to run: lab parts or tests (by exact name or substring), scenario files (.scenario) or saved runs (.run).
    /// Use `steps` for all handout steps, or a name such as `steps_2a` for one part's steps
    #[arg(value_name = "PART, TEST or FILE")]
    words: Vec<String>,
    /// Run only this seed (decimal, or hexadecimal with a 0x prefix)
    #[arg(long, value_parser = parse_seed, conflicts_with = "seeds", allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Run each test with seeds 0..N or A..B (the end is exclusive). `A..` runs the default number of seeds, starting
    /// at A [default: set in tests/course.toml]
    #[arg(long, value_name = "N or A..B", value_parser = Seeds::parse, allow_negative_numbers = true)]
    seeds: Option<Seeds>,
    /// Run shard I of N, to split a sweep across machines. Merge the results with `cargo lab report`
    #[arg(long, value_name = "I/N", conflicts_with_all = ["resume", "failed", "harm"])]
    shard: Option<Shard>,
    /// Run only this scenario of an adversary test. The test's report shows the scenario number
    #[arg(long, value_name = "NUMBER", allow_negative_numbers = true)]
    only: Option<u64>,
    /// The number of parallel runs [default: the number of CPUs]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Run on OS threads in real time. These runs cannot be reproduced from a seed
    #[arg(long, conflicts_with_all = ["check_determinism", "harm"])]
    real: bool,
    /// Run each seed twice, in separate processes, and fail if the two runs differ
    #[arg(long, conflicts_with = "harm")]
    check_determinism: bool,
    #[command(flatten)]
    strict: StrictFlag,
    /// With --harm, stop the search after this many simulator operations [default: 20 million, which takes up to 30
    /// seconds]
    #[arg(long, value_name = "N", requires = "harm", allow_negative_numbers = true)]
    steps: Option<u64>,
    /// Limit each harm search during grading to this many simulator operations; 0 disables the search. If the limit is
    /// lower than the course's, the score is provisional [default: set in tests/course.toml]
    #[arg(long, value_name = "N", conflicts_with = "harm", allow_negative_numbers = true)]
    search_steps: Option<u64>,
    /// Print a detailed report for each failing test, and add times, network traffic and resource usage to the report
    /// card
    #[arg(short, long)]
    verbose: bool,
    /// Report failing runs without shrinking them
    #[arg(long)]
    no_shrink: bool,
    /// Print one line of JSON per run, followed by a summary
    #[arg(long)]
    json: bool,
    /// Resume an interrupted sweep. SWEEP is the number of its results file and defaults to the latest sweep
    #[arg(long, value_name = "SWEEP", num_args = 0..=1, require_equals = true, default_missing_value = "",
        conflicts_with_all = ["words", "seed", "seeds", "only", "real", "check_determinism", "failed", "strict", "harm"])]
    resume: Option<String>,
    /// Rerun only the failures from an earlier sweep. SWEEP is the number of its results file and defaults to the
    /// latest sweep
    #[arg(long, value_name = "SWEEP", num_args = 0..=1, require_equals = true, default_missing_value = "",
        conflicts_with_all = ["words", "seed", "seeds", "only", "real", "check_determinism", "harm"])]
    failed: Option<String>,
    /// Run the tests in this process instead of in worker processes, so that you can use a debugger. This disables the
    /// wall time, memory and output limits. If a run kills the process, the remaining runs are lost, and
    /// --check-determinism cannot detect differences between processes
    #[arg(long)]
    debug: bool,
    /// The wall time limit of a run, in milliseconds [default: 60 s]
    #[arg(long, hide = true)]
    limit_wall_ms: Option<u64>,
    /// The memory limit of a worker process, in MiB [default: 2 GiB]
    #[arg(long, hide = true)]
    limit_memory_mib: Option<u32>,
    /// The wall time limit for the whole sweep, in milliseconds. Runs that do not finish in time count as failed
    #[arg(long, hide = true)]
    limit_sweep_ms: Option<u32>,
}

impl RunCommand {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        if !sources::has_raft() && workspace().is_err() {
            eprintln!("note: this folder contains no Raft source code; testing the Raft built into this program");
        }
        // Handle signals before creating the results file, so that an interrupted sweep can print how to resume it.
        if !self.debug
            && let Err(error) = note_signals()
        {
            eprintln!("note: Ctrl-C will exit immediately without printing a report card: {error}");
        }
        logger::install(); // Warn about an invalid `RUST_LOG` here, because a worker's warning is not shown.
        let of_files = Setting { limits: self.limits(), ..Setting::of(usize::from(!self.debug)) };
        let style = Style::for_stdout(self.verbose);
        if self.strict.harm {
            let workers = if self.debug { 0 } else { self.jobs.map_or_else(processors, usize::from) };
            let (setting, operations) = (Setting { workers, ..of_files }, self.steps.unwrap_or(HarmSearch::STEPS));
            let options = HarmOptions { setting, operations, shrinks: !self.no_shrink, json: self.json, style };
            return show_harm(&self.named_runs(registry)?, registry, &options);
        }
        let mut replay = ReplayOptions { setting: of_files, shrinks: !self.no_shrink, json: self.json, style };
        if self.has_files()? {
            replay.setting.shows_output = self.words.len() == 1;
            return run_files(&self.words, registry, self.strict, &replay);
        }
        suites::check_course()?;
        let mut saved = SavedResults::default();
        let mut sweep = if let Some(word) = &self.resume {
            self.rest(word, registry)?
        } else if let Some(word) = &self.failed {
            let plan = failed(word, self.strict, registry)?;
            // Results files do not record which saved runs failed, so replay all of them.
            saved = run_saved(&Vec::from_iter(registry.all().map(TestCase::whole)), registry, plan.strictness, &replay);
            if plan.runs.jobs(registry, plan.strictness).is_empty() {
                if let Some(code) = saved.code() {
                    eprint!("{}", saved.reminder());
                    let mut bugs = Bugs::default();
                    saved.unreported.into_iter().for_each(|run| bugs.add(run));
                    let worst = bugs.take_worst_run();
                    print(&bugs.render(worst.as_ref(), style));
                    return Ok(ExitCode::from(code));
                }
                print("nothing failed in the last run\n");
                return Ok(ExitCode::SUCCESS);
            }
            begin(plan, registry)
        } else {
            let cases = select_cases(registry, &self.words, self.only)?;
            let strictness = self.strict.strictness()?;
            if self.seed.is_none() && !self.real && self.shard.is_none_or(|shard| shard.has(0)) {
                saved = run_saved(&cases, registry, strictness, &replay);
            }
            self.sweep(&cases, strictness, registry)
        };
        let deadline = self.limit_sweep_ms.map(|ms| Instant::now() + Duration::from_millis(ms.into()));
        sweep.results.fail_fast.deadline = deadline;
        sweep.jobs.is_graded = true;
        // On OS threads, clusters running in parallel would disturb each other's timers.
        let is_real = sweep.plan.mode == Mode::Real;
        let workers = self.jobs.map_or_else(|| if is_real { 1 } else { processors() }, usize::from);
        let options = SweepOptions {
            workers,
            limits: self.limits(),
            json: self.json,
            debug: self.debug,
            shrinks: !self.no_shrink,
            style,
            search: SearchLimits { operations: self.search_steps, deadline },
        };
        Ok(sweep.carry_out(registry, options, saved))
    }

    /// Returns true if the arguments name saved runs (`.run` files), and false if they name tests. Fails if files are
    /// mixed with tests, or with flags that select seeds or a mode. Test names never contain a dot or a slash.
    fn has_files(&self) -> Result<bool, String> {
        let is_file = |word: &&String| {
            let path = Path::new(word);
            !ScenarioFile::is_named(word) && (RunFile::is_at(path) || word.contains(['.', '/', '\\']) && path.is_file())
        };
        let Some(file) = self.words.iter().find(is_file) else { return Ok(false) };
        let has_seeds = self.seed.is_some() || self.seeds.is_some() || self.shard.is_some();
        let chooses = has_seeds || self.only.is_some() || self.real || self.check_determinism;
        if !RunFile::is_at(Path::new(file)) && !is_json(Path::new(file)) {
            return Err(format!(
                "{file} is not a saved run; if it is a scenario file, give it the extension .scenario"
            ));
        }
        if chooses || !self.words.iter().all(|word| is_file(&word)) {
            return Err(format!(
                "{file} already specifies a simulated run with a test and seed, so it cannot be combined with \
                 tests, seeds, --only, --real or --check-determinism"
            ));
        }
        Ok(true)
    }

    fn named_runs(&self, registry: &Registry) -> Result<NamedRuns, String> {
        if !self.has_files()? {
            let seeds = match self.seeds {
                Some(Seeds::From(first)) => {
                    return Err(format!("--harm requires a seed range with an upper bound, such as {first}..B"));
                }
                Some(Seeds::Range(range)) => Some(range),
                None => self.seed.map(SeedRange::only),
            };
            return Ok(NamedRuns::Tests(select_cases(registry, &self.words, self.only)?, seeds));
        }
        let [what] = &self.words[..] else {
            return Err("--harm starts from a single run; pass only one file".to_owned());
        };
        let selector = RunSelector { what: what.clone(), seed: None, only: None, strict: self.strict };
        let SelectedRun { job, saved } = selector.choose(registry)?;
        let of_seed = || NamedRuns::Tests(vec![job.case], Some(SeedRange::only(job.seed)));
        Ok(saved.map_or_else(of_seed, |saved| NamedRuns::File(job, Box::new(saved))))
    }

    /// Begins a new batch of runs (a sweep) of `cases`, with the seeds and the mode that the arguments select.
    fn sweep(&self, cases: &[TestCase], strictness: Strictness, registry: &Registry) -> Sweep {
        let mode = match (self.real, self.check_determinism) {
            (true, _) => Mode::Real,
            (_, true) => Mode::Twice,
            _ => Mode::Simulated,
        };
        let seeds = self.seeds.or(self.seed.map(SeedRange::only).or(self.real.then_some(REAL_SEEDS)).map(Seeds::Range));
        let mut runs = RunSet::default();
        for case in cases {
            runs.add(&case.to_string(), seeds.map_or(case.seeds(), |seeds| seeds.of(*case)));
        }
        let mut plan = SweepPlan::new(&digest(registry), mode, strictness, runs);
        if let Some((runs, label)) = self.shard.map(|shard| plan.runs.of_shard(shard)) {
            (plan.runs, plan.shard) = (runs, Some(label));
        }
        begin(plan, registry)
    }

    /// Plans the runs that an interrupted `lab run` has not executed yet, for `--resume`.
    fn rest(&self, word: &str, registry: &Registry) -> Result<Sweep, String> {
        let path = earlier_sweep(word, false, registry)?;
        let mut record = RecordWriter::open(&path)?;
        let mut results = SweepResults::default();
        let file = sweep_record::read(&path, registry, &mut results)?;
        file.note_other_points(&path.display().to_string());
        let plan = file.plan.ok_or_else(|| format!("{} does not list the sweep's planned runs", path.display()))?;
        if file.is_converted {
            return Err(format!("{} cannot be extended; save it as UTF-8 without a byte order mark", path.display()));
        }
        if plan.sources != digest(registry) {
            return Err(format!(
                "the program has changed since the last run, so the same seeds now produce different runs; start over \
                 without --resume\nto see the results so far: cargo lab report {}",
                path.display()
            ));
        }
        if plan.scenarios != plan.runs.scenario_digests(registry) {
            return Err(
                "a scenario file has changed or moved since the last run; start over without --resume".to_owned()
            );
        }
        let jobs = plan.runs.without(&results.runs).jobs(registry, plan.strictness);
        let (count, store) = (results.card.total().runs, SweepStore::here()?);
        let lacks_search = plan.runs_searches() && !results.card.due_searches(registry).is_empty();
        if jobs.is_empty() && !lacks_search {
            if !self.json {
                print("the last run is complete\n");
            }
            for other in store.stopped(&plan.sources, registry) {
                eprintln!("note: another sweep was interrupted; to resume it: cargo lab run --resume={other}");
            }
            return Ok(Sweep { plan, jobs, results, record: None });
        }
        eprintln!("{count}/{} runs already finished", count + jobs.len());
        record.resume_after(file.end).map_err(|error| format!("{}: {error}", path.display()))?;
        store.link_as_last(&record);
        Ok(Sweep { plan, jobs, results, record: Some(record) })
    }

    fn limits(&self) -> Limits {
        let usual = Limits::default();
        Limits {
            wall: self.limit_wall_ms.map_or(usual.wall, Duration::from_millis),
            memory_kib: self.limit_memory_mib.map_or(usual.memory_kib, |mib| u64::from(mib) << 10),
            ..usual
        }
    }
}

/// Returns the plan for `--failed`: the runs that failed in the earlier `lab run` that `word` names. If that command
/// was itself an interrupted `--failed`, the runs that it had not repeated yet are included.
fn failed(word: &str, strict: StrictFlag, registry: &Registry) -> Result<SweepPlan, String> {
    let path = earlier_sweep(word, true, registry)?;
    let mut results = SweepResults::default();
    let file = sweep_record::read(&path, registry, &mut results)?;
    let (mut mode, mut runs) = (Mode::Simulated, results.failed);
    let strictness = strict.or_recorded(file.strictness)?;
    if let Some(plan) = file.plan {
        mode = plan.mode;
        let left = plan.runs.without(&results.runs);
        if plan.have_failed {
            runs = runs.and(&left);
        } else if !left.is_empty() {
            let sweep = if word.is_empty() { String::new() } else { format!("={word}") };
            eprintln!(
                "note: that sweep has {} unfinished runs; to resume it: cargo lab run --resume{sweep}",
                left.len()
            );
        }
    }
    for test in runs.unknown(registry) {
        path_in(test).map(|path| ScenarioFile::read(registry, &path)).transpose()?;
        eprintln!("note: skipping test {test}, which no longer exists");
    }
    let mut plan = SweepPlan::new(&digest(registry), mode, strictness, runs);
    plan.have_failed = true;
    Ok(plan)
}

/// Returns a hash that identifies the code under test, so that results from different builds are not mixed. It hashes
/// the sources, or the executable if `registry` contains tests that are not part of the labs.
pub(super) fn digest(registry: &Registry) -> String {
    let is_of_labs = registry.all().all(|test| suites::find(test.name).is_some());
    if is_of_labs { sources::digest().to_owned() } else { sources::digest_of_program() }
}

/// Begins a new batch of runs (a sweep), and creates the file that records its results.
fn begin(mut plan: SweepPlan, registry: &Registry) -> Sweep {
    plan.scenarios = plan.runs.scenario_digests(registry);
    let jobs = plan.runs.jobs(registry, plan.strictness);
    // Results are not saved outside a workspace.
    let record = SweepStore::here().ok().and_then(|store| match store.begin(&plan) {
        Ok(record) => Some(record),
        Err(why) => {
            if jobs.len() > 1 {
                eprintln!("note: could not save this sweep's results, so --resume will not work: {why}");
            }
            None
        }
    });
    Sweep { plan, jobs, results: SweepResults::default(), record }
}

/// Returns the path of the results file that `--resume` or `--failed` refers to. `word` is its number or path, or empty
/// for the latest sweep. In that case, a single-run sweep is ignored if it has nothing to resume or repeat.
pub(super) fn earlier_sweep(word: &str, repeats_failures: bool, registry: &Registry) -> Result<PathBuf, String> {
    let store = SweepStore::here()?;
    if !word.is_empty() {
        return store.find(word);
    }
    let nothing = || "no earlier sweep was found; run without this flag to start one".to_owned();
    let is_over: fn(&SweepFile, &SweepResults) -> bool =
        if repeats_failures { |_, results| results.failed.is_empty() } else { SweepFile::is_complete };
    store.last(registry, is_over).ok_or_else(nothing)
}
