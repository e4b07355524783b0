//! Runs a lab test as a `#[test]` in the current process. The test's saved runs (`.run` files) are replayed first, and
//! then the test runs with a few seeds.
//!
//! Boundary: This module reads the `LAB_*` environment variables. It relies on `run` to execute tests and on `report`
//! to format their results.

mod closing_note;
mod crash_reporter;
mod output_labels;
mod stub_notice;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{LazyLock, Once};
use std::time::Duration;

use grading::check::{Class, Signature};
use grading::suites::{self, LabTest, Registry};
use parking_lot::Mutex;
use plumbing::process_status::ProcessStatus;

use self::crash_reporter::CrashReporter;
use crate::debug::latest_failure;
use crate::report::{self, FullReports, Style};
use crate::run::own_test::{FIND, OwnTest};
use crate::run::pool::AS_WORKER;
use crate::run::pool::protocol::Task;
use crate::run::sources::{self, Difference};
use crate::run::{
    Job, Limits, Mode, Pool, Report, Run, Saved, SeedRange, Setting, ShrinkBudget, TestCase, VariationBudget, once,
    parse_seed, strictness, variable,
};
use crate::worker;

/// How many seeds `cargo test` runs of each test, unless `LAB_SEEDS` or `LAB_SEED` is set.
pub const CARGO_TEST_SEEDS: SeedRange = SeedRange { first: 0, end: 3 };

/// How long to wait for the lock on standard output after a run, before concluding that a stuck thread of the run will
/// never release it. The time is long because other tests print too, and the machine may be busy.
const PRINT_TIMEOUT: Duration = Duration::from_secs(10);

/// The limit on what one run may print in a worker: 1 GiB.
const WORKER_OUTPUT_KIB: u64 = 1 << 20;

/// Runs a lab test as a `#[test]`: under a few seeds, in this process.
///
/// `LAB_SEED` chooses one seed, `LAB_SEEDS` several (`20`, or `100..200`), and `LAB_ONLY` one
/// scenario of an adversary. `LAB_RUN` chooses the run of a file instead, and `LAB_SHRINK=0` reports a run as it is.
/// Warnings are printed, and fail the test only with `LAB_STRICT=1`. `LAB_VERBOSE=1` asks for reports with all notes.
///
/// # Panics
///
/// If the test fails under any seed. The report of the first failure is printed.
pub fn cargo_test(name: &str) {
    match (suites::find(name), suites::part_of_compiled(name)) {
        (Some(test), _) => {
            static WARNED: Once = Once::new();
            WARNED.call_once(warn_of_unlisted_tests);
            run_test(test);
        }
        (None, Some(part)) => {
            suites::check_course().unwrap_or_else(|error| panic!("{error}"));
            panic!("{name} cannot run because this workspace has no part {part}; remove its #[test]")
        }
        (None, None) => panic!(
            "this workspace has no test named {name}; run `cargo lab list` to see the tests, or `cargo lab generate` \
             to regenerate their #[test] functions"
        ),
    }
}

/// Warns if a registered test has no `#[test]`, since `cargo test` would pass without it.
fn warn_of_unlisted_tests() {
    let list = sources::root().and_then(|root| course_config::TestList::read(&root));
    let Some(list) = list.filter(|_| std::env::var_os(AS_WORKER).is_none()) else { return };
    let listed = Vec::from_iter(list.names());
    if let Some(test) = Registry::labs().with_steps().find(|test| !listed.contains(&test.name)) {
        let name = test.name;
        report::to_stderr(&format!(
            "warning: {name} will not run because it is missing from {}; run `cargo lab generate`\n",
            course_config::TestList::FILE
        ));
    }
}

/// Runs a test of your own as a `#[test]`, with the same `LAB_` environment variables and reports as [`cargo_test`].
pub fn cargo_test_of(test: &'static LabTest) {
    // `cargo lab` may have started this program, for this test or for another one.
    match (variable(FIND), OwnTest::current()) {
        (None, None) => run_test(test),
        (Some(name), _) if name == test.name => {
            report::to_stderr(&format!("\n{FIND} {}\n", test_function().unwrap_or(name)));
            labsim::exit(0);
        }
        (_, Some(own)) if own.name == test.name => crate::cli::main_in_own_test(test),
        _ => {}
    }
}

/// Returns the name of the current `#[test]`, after which Rust's test harness names the thread.
fn test_function() -> Option<String> {
    std::thread::current().name().filter(|name| *name != "main").map(str::to_owned)
}

fn run_test(test: &'static LabTest) {
    let registry = Registry { parts: &[], tests: vec![test] };
    if let Some(name) = variable(AS_WORKER) {
        if name != test.name {
            return; // One `#[test]` may run several lab tests.
        }
        worker::serve(&registry);
        labsim::exit(0);
    }
    suites::check_course().unwrap_or_else(|error| panic!("{error}"));
    // Files that were saved after cargo checked them are built next time; files that cargo missed are not.
    static MISSED: LazyLock<Option<Difference>> =
        LazyLock::new(|| sources::difference().filter(Difference::is_missed_by_cargo));
    if let Some(missed) = &*MISSED {
        panic!("{}", missed.refusal_of_tests());
    }
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        report::to_stderr(&report::dependency_warnings());
        report::to_stderr(&report::std_use_warnings(Style::for_stderr(false)));
    });
    let _running = output_labels::RunningTest::begin();
    let mut crash_reporter = CrashReporter::start();
    let failed = first_failure(test, &registry, &mut crash_reporter).unwrap_or_else(|error| panic!("{error}"));
    if let Some(failed) = failed {
        if suites::find(test.name).is_some_and(|registered| std::ptr::eq(registered, test)) {
            closing_note::arrange();
        }
        fail(failed, crash_reporter);
    }
}

/// Runs `test` with its saved runs and seeds, as the `LAB_` environment variables select them, and returns the
/// first run that fails. Returns `Err` for an invalid variable or `.run` file.
fn first_failure(
    test: &'static LabTest,
    registry: &Registry,
    crash_reporter: &mut CrashReporter,
) -> Result<Option<Report>, String> {
    let (seeds, case, strictness) = (chosen_seeds()?, chosen_case(test)?, strictness::from_environment()?);
    let (files, seeds) = match variable("LAB_RUN") {
        Some(path) => {
            let saved = Saved::read(&path).map_err(|error| format!("LAB_RUN: {error}"))?;
            if !saved.belongs_to(case) {
                report::to_stderr(&format!("skipped {case}: LAB_RUN is a saved run of {}\n", saved.file.test));
            }
            (vec![Ok(saved)], SeedRange { first: 0, end: 0 })
        }
        None if seeds.len() == 1 => (Vec::new(), seeds),
        None => (Saved::all(), seeds),
    };
    let budget = match variable("LAB_RUN") {
        Some(_) => VariationBudget::for_named_file(report::is_shrinking_wanted()),
        None => VariationBudget::shared_by(files.len(), report::is_shrinking_wanted()),
    };
    for saved in files {
        let Some(saved) = Some(saved?).filter(|saved| saved.belongs_to(case)) else { continue };
        let job = saved.find_job(registry, strictness)?;
        crash_reporter.begins(job, Some(&saved.path));
        let report = replay(job, saved, budget);
        if report.run.failure().is_some() {
            return Ok(Some(report));
        }
        report::to_stderr(&report::file_verdict_in(&report, Style::default().under_cargo_test(false)));
        print_new_warnings(&report);
    }
    for job in seeds.iter().map(|seed| Job { case, seed, strictness }) {
        crash_reporter.begins(job, None);
        output_labels::announce(test, &job.to_string());
        let Ok(report) = once::until_known(|| Ok::<_, Infallible>(Run::once(job, Mode::Simulated).into()));
        if !report.run.process.must_exit() {
            // If the lock on the output is never free again, the test runner would wait for it too, and print nothing.
            if !once::printing_works(PRINT_TIMEOUT) {
                end_process(&format!("test {case} seed {} never released the lock on standard output\n", job.seed));
            }
            print!("{}", report::remarks(&report.run));
        }
        if report.run.failure().is_some() {
            return Ok(Some(report));
        }
        print_new_warnings(&report);
        if report.run.process.is_thread_abandoned() {
            break; // The thread may still spin.
        }
    }
    Ok(None)
}

/// Replays a saved run, and tries variations if it passes. A worker can label the run's output with servers and times,
/// so it is preferred. A user who watches this process gets exactly one run, in this process.
fn replay(job: Job, saved: Saved, budget: VariationBudget) -> Report {
    let is_watched = output_labels::is_uncaptured() || ProcessStatus::own().is_traced;
    let in_worker = worker_pool(job).filter(|_| !is_watched).and_then(|mut pool| pool.replay(job, &saved));
    let replayed = in_worker.filter(|report| report.run.has_ended_cleanly()).unwrap_or_else(|| {
        output_labels::announce(job.case.test, &saved.path);
        worker::execute(job, Mode::Simulated, &Task::Replay(saved))
    });
    if is_watched {
        return replayed;
    }
    worker_pool(job).unwrap_or_else(|| worker::pool(&Setting::of(0))).vary(replayed, budget)
}

/// Returns a pool whose worker is this very `#[test]` in another process. The output of its runs is not shown, they
/// stop at no breakpoint, and a run that dies harms no other test.
fn worker_pool(job: Job) -> Option<Pool> {
    let function = test_function()?;
    // This process has no limit on output, so a run that has ended here must also be able to end there.
    let limits = Limits { output_kib: WORKER_OUTPUT_KIB, ..Limits::default() };
    Some(Pool::of_test(&Setting { limits, ..Setting::of(1) }, &function, job.case.test.name))
}

/// Returns the seeds in `LAB_SEED` or `LAB_SEEDS`, or the default seeds.
fn chosen_seeds() -> Result<SeedRange, String> {
    match (variable("LAB_SEED"), variable("LAB_SEEDS")) {
        // A report's command must work in a shell that has exported `LAB_SEEDS`.
        (Some(seed), seeds) => {
            static NOTED: Once = Once::new();
            if seeds.is_some() {
                NOTED.call_once(|| report::to_stderr("note: LAB_SEEDS is ignored because LAB_SEED is set\n"));
            }
            parse_seed(&seed).map(SeedRange::only).map_err(|error| format!("LAB_SEED: {error}"))
        }
        (None, Some(seeds)) => seeds.parse().map_err(|error| format!("LAB_SEEDS: {error}")),
        (None, None) => Ok(CARGO_TEST_SEEDS),
    }
}

/// Returns the test case to run: all of `test`, or only one scenario of an adversary test if the variable `LAB_ONLY`
/// gives its number.
fn chosen_case(test: &'static LabTest) -> Result<TestCase, String> {
    let number = |value: String| value.trim().parse().map_err(|_| format!("`{value}` is not a number"));
    let scenario = variable("LAB_ONLY").map(number).transpose();
    scenario.and_then(|scenario| TestCase::new(test, scenario)).map_err(|error| format!("LAB_ONLY: {error}"))
}

/// Prints the warnings that no test of this process has printed yet. The test runner would not show the captured
/// output of a test that passes.
fn print_new_warnings(report: &Report) {
    static PRINTED: Mutex<BTreeSet<Signature>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock();
    let style = Style::for_stderr(false).under_cargo_test(false);
    let text = report::warnings(report, style, |warning| printed.insert(warning.signature()));
    if !text.is_empty() {
        report::to_stderr(&format!("\n{text}"));
    }
}

/// Reduces a failed run to a smaller one that still fails, for its report. If shrinking is off or not possible, repeats
/// the run with event recording.
fn investigate(run: Run) -> Report {
    let mut pool = worker_pool(run.job);
    let shrunk = pool.as_mut().filter(|_| report::is_shrinking_wanted()).and_then(|pool| pool.shrink(&run));
    let mut pool = pool.unwrap_or_else(|| worker::pool(&Setting::of(0)));
    let mut report = shrunk.map_or_else(|| pool.explain(run.clone()), |shrunk| shrunk.report);
    pool.add_scenario(&mut report, &run, ShrinkBudget::REPORT);
    latest_failure::record(&report);
    report
}

/// Returns the name of another test in this process that has already failed with the same diagnosis, so that this run's
/// report can be short.
fn reported_by(failed: &Report) -> Option<String> {
    static REPORTED: Mutex<FullReports> = Mutex::new(FullReports::new());
    // One safety rule can be broken by several bugs, which only a recorded run tells apart.
    let is_safety = failed.run.finding()?.class() == Class::Safety;
    let explained = (is_safety && failed.story.is_none()).then(|| {
        let mut pool = worker_pool(failed.run.job).unwrap_or_else(|| worker::pool(&Setting::of(0)));
        pool.explain(failed.run.clone())
    });
    REPORTED.lock().earlier_test(explained.as_ref().unwrap_or(failed))
}

fn fail(failed: Report, mut crash_reporter: CrashReporter) -> ! {
    let style = Style::for_stdout(variable("LAB_VERBOSE").is_some_and(|value| value != "0"));
    latest_failure::record(&failed);
    let must_exit = failed.run.process.must_exit();
    let may_be_brief = !style.is_verbose && !must_exit;
    let notice = if may_be_brief { stub_notice::notice(&failed.run, &mut crash_reporter) } else { None };
    let report = notice.unwrap_or_else(|| {
        let first = may_be_brief.then(|| reported_by(&failed)).flatten();
        let is_replay = failed.saved.is_some();
        let reported = if first.is_some() || is_replay { failed } else { investigate(failed.run) };
        let is_shrunk = !is_replay && reported.saved.is_some();
        let preface = output_labels::preface(&reported, is_shrunk);
        let style = style.under_cargo_test(preface.has_output && (!must_exit || output_labels::is_live()));
        let report = match first {
            Some(first) => report::repeated(&reported, &first, style),
            None => report::full_report(&reported, style),
        };
        // If the process ends, the captured output that a label refers to is never shown.
        let label = if must_exit { String::new() } else { preface.text };
        label + &report + &report::std_use_reminder()
    });
    drop(crash_reporter);
    if must_exit {
        end_process(&report);
    }
    print!("{report}");
    // The report is complete. A panic message would only repeat it.
    std::panic::resume_unwind(Box::new("see the report above"))
}

/// Prints `why` to standard error, past the test runner's output capture, and exits the process.
fn end_process(why: &str) -> ! {
    let lost = if output_labels::is_live() { "" } else { "  any captured output is lost; use --nocapture to see it\n" };
    report::to_stderr(&format!(
        "{why}{lost}  this failure ended the test process, so the remaining tests did not run\n"
    ));
    crash_reporter::dismiss_all();
    labsim::exit(101)
}
