//! Tests that simulations and OS threads agree, by checking the outcomes of random programs against a model.
//!
//! labsim's claim is that a program means the same under a seed and on the real
//! machine. Here random small programs run on OS threads, again and again, and
//! in simulations under many seeds; and a model, which knows only what the
//! operations are documented to do, enumerates every outcome that each program
//! may have. An outcome is all that a program can notice: what each operation of
//! each thread returned, and the end, or that the threads wait for ever. Then
//!
//! - no world does what the model rules out;
//! - the seeds reach every outcome that OS threads had, except for a few rare ones; if a program
//!   has few outcomes, they reach all that the simulation can have;
//! - and the share of the model's outcomes that each of them reaches is counted.
//!
//! | file | is about |
//! |---|---|
//! | `program.rs` | operations, programs, outcomes, and how to add an operation |
//! | `outcome_enumeration.rs` | what operations mean, and every outcome of a program |
//! | `run.rs` | a program on threads, in each world |
//! | `comparison.rs` | one program in all worlds, and the count |
//! | `known_outcome_counts.rs` | programs whose outcomes were counted by hand |
//! | `known_differences.rs` | where the worlds differ, each with its smallest program |
//!
//! # A long run
//!
//! The suite's programs are the same each time. `LABSIM_AGREE_PROGRAMS` sets how
//! many there are, `LABSIM_AGREE_RNG` which, `LABSIM_AGREE_SEEDS` how many seeds
//! each gets:
//!
//! ```text
//! LABSIM_AGREE_PROGRAMS=5000 LABSIM_AGREE_RNG=2 cargo test -p labsim-tests --test agree random -- --nocapture
//! ```
//!
//! # Where the worlds differ on purpose
//!
//! - To receive, or to wait for room, with a lock held fails a simulation. The programs do not do
//!   it.
//! - A simulated thread loses the processor at points, and not everywhere. An
//!   atomic operation and an unlock right after it are one step there, since
//!   there is a point before the first and one after the second. So a simulation
//!   does not have every outcome: the model counts those that it can have apart
//!   (`Grain::Points`), and only these are asked of the seeds.
//! - OS threads wake the thread that has waited longest, and another one may take the lock first; a
//!   seed wakes any waiter. The model allows both.
//! - Programs that may wait for ever run in simulations only.
//!
//! `known_differences.rs` has a program for the first two, and for one difference that is not on purpose:
//! parking_lot refuses a condition that is used with two locks, and labsim's own conditions do not.
//!
//! Read-write locks, barriers, channels of capacity 0, selection, parking, the clock and dying
//! threads are not compared.

mod comparison;
mod known_differences;
mod known_outcome_counts;
mod outcome_enumeration;
mod program;
mod run;

use std::cell::RefCell;

use proptest::test_runner::{Config, RngSeed, TestCaseError, TestError, TestRunner};

use comparison::{Effort, Tally, examine, smallest};
use program::any_program;

/// How many random programs are tested, unless `LABSIM_AGREE_PROGRAMS` says otherwise.
const PROGRAMS: u64 = 100;

/// The number of programs between two progress reports of a long test run.
const PROGRAMS_PER_NEWS: u64 = 1000;

/// How thoroughly each random program is checked: the limit on the model's states, and the numbers of seeds and of runs
/// on OS threads.
const EFFORT: Effort =
    Effort { states_max: 20_000, seeds_min: 60, seeds: 300, seeds_more: 10_000, outside_runs: 60, real_world_runs: 15 };

/// The test fails unless the seeds produce at least this percentage of the outcomes that the model predicts for
/// simulations.
const SIMULATED_PERCENT_MIN: u64 = 60;

/// The test fails if more than this percentage of the outcomes seen on OS threads could occur in a simulation, but did
/// under no seed. Some are missed because an OS can starve a thread for long, which the simulator seldom does.
const MISSED_PERCENT_MAX: u64 = 3;

/// How many predicted outcomes, per 100 test programs, may be produced by no seed before the test fails. Only the
/// outcomes of programs that have few of them count. Some are missed because the simulator seldom starves a thread.
const UNREACHED_PERCENT_MAX: u64 = 2;

fn number(variable: &str, otherwise: u64) -> u64 {
    match std::env::var(variable) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{variable} is no number: {text}")),
        Err(_) => otherwise,
    }
}

#[test]
fn random_programs_have_the_same_outcomes_in_all_worlds() {
    let programs = number("LABSIM_AGREE_PROGRAMS", PROGRAMS);
    let effort = Effort { seeds: number("LABSIM_AGREE_SEEDS", EFFORT.seeds), ..EFFORT };
    let config = Config {
        cases: u32::try_from(programs).expect("fewer programs than 4 billion"),
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(number("LABSIM_AGREE_RNG", 1)),
        max_shrink_iters: 0, // `smallest` knows programs better.
        ..Config::default()
    };
    let tally = RefCell::new(Tally::default());
    let result = TestRunner::new(config).run(&any_program(), |program| {
        let mut tally = tally.borrow_mut();
        examine(&program, effort, &mut tally).map_err(TestCaseError::fail)?;
        if tally.programs.is_multiple_of(PROGRAMS_PER_NEWS) {
            println!("{tally}\n");
        }
        Ok(())
    });
    let tally = tally.into_inner();
    match result {
        Ok(()) => {}
        Err(TestError::Fail(difference, program)) => {
            let agreed = tally.programs;
            let (program, difference) = smallest(program, difference.message().to_owned(), effort);
            panic!(
                "{agreed} programs did the same everywhere, and then one did not. In short:{program:?}\n{difference}"
            );
        }
        Err(TestError::Abort(reason)) => panic!("proptest gave up: {reason}"),
    }
    println!("{tally}");
    let unreached = tally.unreached.len() as u64;
    assert!(
        100 * unreached <= UNREACHED_PERCENT_MAX * tally.programs,
        "of programs that do little else, no seed does this:\n{}",
        tally.unreached.join("\n")
    );
    assert!(tally.may_deadlock < tally.programs / 2, "too few programs fit for OS threads:\n{tally}");
    assert!(100 * tally.missed <= MISSED_PERCENT_MAX * tally.on_os, "OS threads do what no seed does:\n{tally}");
    assert!(100 * tally.simulated >= SIMULATED_PERCENT_MIN * tally.at_points, "the seeds reach too little:\n{tally}");
}
