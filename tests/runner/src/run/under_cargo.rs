//! A lab test as a `#[test]`: its saved runs and a few seeds, in this process.
//!
//! The command is in `cli`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use std::time::Duration;

use parking_lot::Mutex;

use super::sources::{self, Difference};
use super::supervisor::AS_WORKER;
use super::witness::Witness;
use super::{Job, Mode, Pool, Run, Saved, SeedRange, Setting, once, seeds, serve, strictness_from_environment};
use crate::report::{self, Style};
use grading::check::{Code, Signature};
use grading::suites::{self, LabTest, Registry};
use grading::watch::Strictness;

/// How many seeds `cargo test` runs of each test, unless `LAB_SEEDS` or `LAB_SEED` is set.
pub const CARGO_TEST_SEEDS: SeedRange = SeedRange { first: 0, end: 3 };

/// How long standard output may be locked after a run of `cargo test` that ended well. Other tests
/// print, and the machine may be busy: after this time it counts as locked for ever.
const PRINT_PATIENCE: Duration = Duration::from_secs(10);

/// Runs a lab test as a `#[test]`: under a few seeds, in this process.
///
/// `LAB_SEED` chooses one seed, `LAB_SEEDS` several (`20`, or `100..200`), and `LAB_ONLY` one
/// scenario of an adversary. `LAB_RUN` chooses the run of a file instead, and `LAB_SHRINK=0` reports a run as it is.
/// Warnings are printed, and fail the test only with `LAB_STRICT=1`. `LAB_VERBOSE=1` asks for the long reports.
///
/// # Panics
///
/// If the test fails under any of them, with the report of the first.
pub fn cargo_test(name: &str) {
    cargo_test_of(
        suites::find(name).unwrap_or_else(|| panic!("{name} is not in the registry of tests/grading/src/suites")),
    );
}

/// As [`cargo_test`], for a test of any registry.
pub fn cargo_test_of(test: &'static LabTest) {
    let registry = Registry { parts: &[], tests: vec![test] };
    if std::env::var_os(AS_WORKER).is_some() {
        serve(&registry);
        labsim::exit(0);
    }
    // Files that were saved after cargo checked them are built next time; files that cargo missed are not.
    static MISSED: LazyLock<Option<Difference>> =
        LazyLock::new(|| sources::difference().filter(Difference::is_missed_by_cargo));
    if let Some(missed) = &*MISSED {
        panic!("{}", missed.refusal_of_tests());
    }
    // A filter that finds only tests of the bonus asks for them.
    let finds_others = |word: &str| suites::all().any(|other| other.is_expected() && other.name.contains(word));
    let is_named = |word: String| test.name.contains(&word) && !finds_others(&word);
    if !test.is_expected() && !std::env::args().any(is_named) {
        let (name, part) = (test.name, test.part.name);
        return report::to_stderr(&format!(
            "{name} is not run: it is a bonus that you have not begun (raft/docs/{part}.md)\n"
        ));
    }
    let seeds = seeds::from_environment().unwrap_or_else(|error| panic!("{error}"));
    let only = seeds::only_from_environment().unwrap_or_else(|error| panic!("{error}"));
    let test = only.map_or(Ok(test), |number| test.only(number)).unwrap_or_else(|error| panic!("LAB_ONLY: {error}"));
    let strictness = strictness_from_environment().unwrap_or_else(|error| panic!("{error}"));
    let mut witness = Witness::start();
    if let Err(failed) = run_all(test, seeds, strictness, &registry, &mut witness) {
        fail(*failed, witness);
    }
}

/// Makes the runs of a test up to the first that fails.
fn run_all(
    test: &'static LabTest,
    seeds: Option<SeedRange>,
    strictness: Strictness,
    registry: &Registry,
    witness: &mut Witness,
) -> Result<(), Box<Run>> {
    if let Some(path) = std::env::var("LAB_RUN").ok().filter(|path| !path.is_empty()) {
        let saved = Saved::read(&path).unwrap_or_else(|error| panic!("LAB_RUN: {error}"));
        if saved.is_of(test) {
            return try_saved(&saved, strictness, registry, witness);
        }
        report::to_stderr(&format!("{} is not run: LAB_RUN is a run of {}\n", test.name, saved.file.test));
        return Ok(());
    }
    if seeds.is_none_or(|seeds| seeds.len() > 1) {
        let all = Saved::all().into_iter().map(|saved| saved.unwrap_or_else(|error| panic!("{error}")));
        all.filter(|saved| saved.is_of(test)).try_for_each(|saved| try_saved(&saved, strictness, registry, witness))?;
    }
    for seed in seeds.unwrap_or(CARGO_TEST_SEEDS).iter() {
        witness.begins(&format!("{} --seed {seed}", test.name));
        let run = Run::until_known(Job { test, seed }, Mode::Simulated, strictness);
        if !run.fatal {
            // The lock that printing waits for may never be free again: then the test runner would wait
            // as well, and print nothing.
            if !once::printing_works(PRINT_PATIENCE) {
                end_process(&format!("test {} seed {seed} keeps the lock on what tests print to\n", test.name));
            }
            print!("{}", report::notices(&run));
        }
        if run.finding.is_some() {
            return Err(Box::new(run));
        }
        print_new_warnings(&run);
        if run.abandoned {
            break; // It may have left an OS thread behind that spins.
        }
    }
    Ok(())
}

fn try_saved(
    saved: &Saved,
    strictness: Strictness,
    registry: &Registry,
    witness: &mut Witness,
) -> Result<(), Box<Run>> {
    let job = saved.job(registry).unwrap_or_else(|error| panic!("{error}"));
    witness.begins(&saved.path);
    let run = Pool::new(&Setting::of(0)).replay(job, strictness, saved).expect("it is made in this process");
    if run.finding.is_some() {
        return Err(Box::new(run));
    }
    report::to_stderr(&report::file_verdict(&run));
    print_new_warnings(&run);
    Ok(())
}

/// Prints the warnings that no test of this process has printed yet. The test runner would not show the captured
/// output of a test that passes.
fn print_new_warnings(run: &Run) {
    static PRINTED: Mutex<BTreeSet<Signature>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock();
    let text = report::warnings(run, Style::for_stderr(false), |warning| printed.insert(warning.signature()));
    if !text.is_empty() {
        report::to_stderr(&format!("\n{text}"));
    }
}

/// Trials are made by this very `#[test]` in another process: what they print is not shown, they stop at no
/// breakpoint, and one that dies harms no other test. The test runner names each thread after its test.
fn made_smaller(red: &Run) -> Option<Run> {
    let (thread, setting) = (std::thread::current(), Setting::of(1));
    let own = red.test.name.split(' ').next()?;
    let is_wanted = std::env::var_os("LAB_SHRINK").is_none_or(|value| value != "0");
    let name = thread.name().filter(|name| is_wanted && name.ends_with(own))?;
    Some(red.shrink(&mut Pool::of_test(&setting, name))?.run)
}

/// The test that has the whole report of this run's mistake, if that is another test of this process.
fn reported_by(run: &Run) -> Option<&'static str> {
    type Mistake = (Code, Option<String>);
    static FIRST: Mutex<BTreeMap<Mistake, &str>> = Mutex::new(BTreeMap::new());
    let finding = run.finding.as_ref()?;
    // One rule may be broken at several lines for one reason, but each line panics for a reason of its own.
    let place = finding.place.clone().filter(|_| finding.rule.is_none());
    let first = *FIRST.lock().entry((finding.code, place)).or_insert(run.test.name);
    (first != run.test.name).then_some(first)
}

fn fail(run: Run, witness: Witness) -> ! {
    let style =
        Style::for_stdout(std::env::var_os("LAB_VERBOSE").is_some_and(|value| !value.is_empty() && value != "0"));
    let is_fatal = run.fatal;
    let report = match reported_by(&run).filter(|_| !style.is_verbose && !is_fatal) {
        Some(first) => report::repeated(&run, first, style),
        None if run.saved.is_some() => report::whole(&run, style),
        None => report::whole(&made_smaller(&run).unwrap_or_else(|| run.again_here()), style),
    };
    drop(witness);
    if is_fatal {
        end_process(&report);
    }
    print!("{report}");
    // The report is complete. A panic message would only repeat it.
    std::panic::resume_unwind(Box::new("see the report above"))
}

/// Prints the reason past the output capture of the test runner, which will not get to show it.
fn end_process(why: &str) -> ! {
    report::to_stderr(&format!("{why}  it has ended the process: the other tests of it are not run\n"));
    labsim::exit(101)
}
