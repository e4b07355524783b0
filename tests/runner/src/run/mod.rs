//! A test under a seed, and many of them at once.
//!
//! `sweep` makes runs in this process. `supervise`, which `lab run` uses, makes them in other
//! processes, so that a run may kill its process.
//!
//! Boundary: runs tests and returns their results. Prints nothing.

mod alone;
mod interrupt;
mod lateness;
mod once;
mod output;
mod seeds;
pub mod sources;
mod supervisor;
mod sweep;
mod trace;
mod twice;
mod wire;
mod worker;

pub use self::alone::{again_alone, run_alone};
pub use self::interrupt::{interrupted, note_signals};
pub use self::once::{CausedBy, Died, Mode, RunResult, run_once, run_recorded, run_until_known, run_watching};
pub use self::output::Output;
pub use self::seeds::{SeedRange, parse_seed};
pub use self::supervisor::{Limits, Patience, Setting, VERB, had_to_be_stopped, supervise, supervise_after};
pub use self::sweep::{Job, Jobs, sweep};
pub use self::twice::has_ended;
pub use self::worker::serve;

use std::sync::LazyLock;
use std::time::Duration;

use self::sources::Difference;
use crate::report;
use grading::suites::{self, LabTest};

/// How many seeds `cargo test` runs of each test, unless `LAB_SEEDS` or `LAB_SEED` is set.
pub const CARGO_TEST_SEEDS: SeedRange = SeedRange { first: 0, end: 3 };

/// How long standard output may be locked after a run of `cargo test` that ended well. Other tests
/// print, and the machine may be busy: after this time it counts as locked for ever.
const PRINT_PATIENCE: Duration = Duration::from_secs(10);

/// Runs a lab test as a `#[test]`: under a few seeds, in this process.
///
/// `LAB_SEED` chooses one seed, `LAB_SEEDS` several (`20`, or `100..200`), and `LAB_ONLY` one
/// scenario of an adversary.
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
    // Files that were saved after cargo checked them are built next time; files that cargo missed are not.
    static MISSED: LazyLock<Option<Difference>> =
        LazyLock::new(|| sources::difference().filter(Difference::is_missed_by_cargo));
    if let Some(missed) = &*MISSED {
        panic!("{}", missed.refusal_of_tests());
    }
    let is_named = |word: String| test.name.contains(&word) && word.ends_with(test.part.name);
    if !test.is_expected() && !std::env::args().any(is_named) {
        let (name, part) = (test.name, test.part.name);
        return report::to_stderr(&format!(
            "{name} is not run: it is a bonus that you have not begun (raft/docs/{part}.md)\n"
        ));
    }
    let seeds = seeds::from_environment().unwrap_or_else(|error| panic!("{error}"));
    let only = seeds::only_from_environment().unwrap_or_else(|error| panic!("{error}"));
    let test = only.map_or(Ok(test), |number| test.only(number)).unwrap_or_else(|error| panic!("LAB_ONLY: {error}"));
    for seed in seeds.unwrap_or(CARGO_TEST_SEEDS).iter() {
        // This bypasses the output capture of the test runner: if the run is killed, its seed is
        // known.
        report::announce(test.name, seed);
        let result = run_until_known(test, seed, Mode::Simulated);
        if !result.fatal {
            // The lock that printing waits for may never be free again: then the test runner would wait
            // as well, and print nothing.
            if !once::printing_works(PRINT_PATIENCE) {
                end_process(&format!("test {} seed {seed} keeps the lock on what tests print to\n", test.name));
            }
            print!("{}", report::notices(&result));
        }
        if result.broken.is_some() {
            let result = alone::again_here(result);
            let report = report::failure(&result);
            if result.fatal {
                end_process(&report);
            }
            print!("{report}");
            // The report is complete. A panic message would only repeat it.
            std::panic::resume_unwind(Box::new("see the report above"));
        }
        if result.abandoned {
            break; // It may have left an OS thread behind that spins.
        }
    }
}

/// Prints the reason past the output capture of the test runner, which will not get to show it.
fn end_process(why: &str) -> ! {
    report::to_stderr(&format!("{why}  it has ended the process: the other tests of it are not run\n"));
    labsim::exit(101)
}
