//! Replays saved runs (`.run` files) for `lab run`. The files are either named on the command line or found in the
//! student's `runs` folders. In the latter case, they are replayed before any seeds are run.
//!
//! Because the student chooses these runs, they do not affect the score and are not written to the results file.

use std::process::ExitCode;

use super::run_selector::RunSelector;
use super::strict_flag::StrictFlag;
use super::{USAGE, print};
use crate::debug::latest_failure;
use crate::report::{self, RunSummary, Style};
use crate::run::{Job, Pool, Report, Saved, Setting, TestCase, VariationBudget, interrupted, known_failures, own_test};
use crate::worker;
use grading::check::Kind;
use grading::suites::Registry;
use grading::watch::Strictness;

pub(super) struct ReplayOptions {
    pub(super) setting: Setting,
    pub(super) shrinks: bool,
    pub(super) json: bool,
    pub(super) style: Style,
}

/// The outcome of replaying saved runs (`.run` files) in one `lab run`: their failures, and the reports that are still
/// to be printed.
#[derive(Default)]
pub(super) struct SavedResults {
    /// The exit code and a message for each `.run` file that fails or cannot be read.
    failures: Vec<(u8, String)>,
    /// The reports of the replayed `.run` files that are not printed yet. Their errors and warnings go into the final
    /// report of `lab run`.
    pub(super) unreported: Vec<Report>,
}

impl SavedResults {
    /// Returns the exit code for the worst failure among the replayed `.run` files, which is the lowest code. Returns
    /// `None` if none failed.
    pub(super) fn code(&self) -> Option<u8> {
        self.failures.iter().map(|(code, _)| *code).min()
    }

    /// Returns a line of text for each replayed `.run` file that failed. These lines are printed after the report card,
    /// which does not count such runs.
    pub(super) fn reminder(&self) -> String {
        self.failures.iter().flat_map(|(_, line)| [line, "\n"]).collect()
    }

    /// Replays one saved run and records its failure, if any. The callback `say` receives the run's report, and either
    /// prints it or returns it to be printed later.
    fn run(
        &mut self,
        job: Job,
        saved: &Saved,
        setting: &Setting,
        budget: VariationBudget,
        say: &dyn Fn(Report) -> Option<Report>,
    ) {
        let Some(result) = replay_and_vary(job, saved, setting, budget) else {
            let line = format!("{} did not run to completion", saved.path);
            eprintln!("note: {line}");
            return self.failures.push((interrupted().unwrap_or(Kind::Harness.exit_code()), line));
        };
        latest_failure::record(&result);
        known_failures::add(&result);
        let line = format!("a saved run failed: cargo lab run {}", result.command_arguments());
        self.failures.extend(result.run.kind().map(|kind| (kind.exit_code(), line)));
        let ends_process = result.run.process.must_exit() && setting.workers == 0;
        self.unreported.extend(say(result));
        if ends_process {
            labsim::exit(self.code().map_or(0, i32::from));
        }
    }
}

/// Replays a saved run, and tries variations if it passes. Returns `None` if a signal or the machine prevents a verdict.
fn replay_and_vary(job: Job, saved: &Saved, setting: &Setting, budget: VariationBudget) -> Option<Report> {
    let replayed = worker::pool(setting).replay(job, saved)?;
    if setting.workers == 0 {
        return Some(replayed); // With `--debug`, the user expects exactly one run.
    }
    let report = Pool::new(&Setting { shows_output: false, ..setting.clone() }).vary(replayed, budget);
    (report.run.failure().is_some() || interrupted().is_none()).then_some(report)
}

fn text(result: &Report, style: Style) -> String {
    match result.run.failure() {
        Some(_) if style.is_verbose => report::full_report(result, style) + "\n",
        Some(_) => report::full_report(result, style),
        None => report::warnings(result, style, |_| true) + &report::file_verdict(result),
    }
}

/// Replays the saved runs (`.run` files) that the command line names.
pub(super) fn run_files(
    paths: &[String],
    registry: &Registry,
    strict: StrictFlag,
    options: &ReplayOptions,
) -> Result<ExitCode, String> {
    let ReplayOptions { ref setting, shrinks, json, style } = *options;
    let read = |path: &String| {
        let run = RunSelector { what: path.clone(), seed: None, only: None, strict }.choose(registry)?;
        let saved = run
            .saved
            .ok_or_else(|| format!("{path} is a recording of a seed, not a saved run; use cargo lab replay"))?;
        Ok((run.job, saved))
    };
    let say = |result: Report| {
        print(&if json { RunSummary::of_replay(&result).json() + "\n" } else { text(&result, style) });
        if json && result.run.failure().is_none() {
            eprint!("{}", report::file_verdict(&result));
        } else if json && let Some(note) = report::recurrence(&result) {
            eprintln!("note: {note}: cargo lab run {}", result.command_arguments());
        }
        None
    };
    let mut results = SavedResults::default();
    for (job, saved) in paths.iter().map(read).collect::<Result<Vec<_>, String>>()? {
        results.run(job, &saved, setting, VariationBudget::for_named_file(shrinks), &say);
    }
    Ok(results.code().map_or(ExitCode::SUCCESS, ExitCode::from))
}

/// Replays the saved `.run` files that belong to `cases`. With `json`, their reports go to standard error.
pub(super) fn run_saved(
    cases: &[TestCase],
    registry: &Registry,
    strictness: Strictness,
    options: &ReplayOptions,
) -> SavedResults {
    let ReplayOptions { ref setting, shrinks, json, style } = *options;
    let say = |result: Report| {
        if json {
            eprint!("{}", text(&result, Style::for_stderr(style.is_verbose)));
        } else if style.is_verbose || result.run.process.must_exit() {
            print(&text(&result, style));
        } else {
            if result.run.failure().is_none() {
                print(&report::file_verdict(&result));
            }
            return Some(result);
        }
        None
    };
    // A saved run of a scenario file is replayed whenever a whole test of the same lab part is selected.
    let is_of_part = |job: Job, case: &TestCase| {
        job.case.file.is_some() && case.is_whole() && job.case.test.part.name == case.test.part.name
    };
    let mut results = SavedResults::default();
    let files = Saved::all();
    let budget = VariationBudget::shared_by(files.len(), shrinks);
    for saved in files.into_iter().take_while(|_| interrupted().is_none()) {
        match saved.map(|saved| (saved.find_job(registry, strictness), saved)) {
            Err(error) => results.failures.push((USAGE, format!("error: {error}"))),
            Ok((Err(_), saved)) if own_test::may_exist(&saved.file.test) => {}
            Ok((Err(unknown), _)) => eprintln!("note: {unknown}"),
            Ok((Ok(job), saved)) if cases.iter().any(|case| saved.belongs_to(*case) || is_of_part(job, case)) => {
                results.run(job, &saved, setting, budget, &say);
            }
            Ok(_) => {}
        }
    }
    results
}
