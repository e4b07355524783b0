//! Tests that simulations and OS threads agree, by checking the outcomes of random programs against a model.
//!
//! labsim promises that a program has the same semantics in a simulation as on a real machine. To check this, small
//! random programs are run repeatedly on OS threads and in simulations with many seeds. A model based only on the
//! documented behavior of each operation enumerates every outcome that a program may have. An *outcome* is everything
//! the program can observe: the result of each operation, and either the final state or a deadlock.
//!
//! - No run may produce an outcome that the model rules out.
//! - The seeds must reach every outcome seen on OS threads, apart from a few rare ones. If a program has only a few
//!   outcomes, the seeds must reach all those that are possible in a simulation.
//! - The test also measures what fraction of the model's outcomes the simulations and the OS threads each reach.
//!
//! | File | Topic |
//! |---|---|
//! | `program.rs` | operations, programs, outcomes, and how to add an operation |
//! | `outcome_enumeration.rs` | the model, which enumerates a program's outcomes |
//! | `run.rs` | running a program in each execution mode |
//! | `comparison.rs` | comparing a program's outcomes across modes, and collecting statistics |
//! | `known_outcome_counts.rs` | programs with a known number of outcomes |
//! | `known_differences.rs` | minimal programs for the known differences between the modes |
//!
//! # Running more programs
//!
//! By default, the same programs are generated every time. `LABSIM_AGREE_PROGRAMS` sets the number of programs,
//! `LABSIM_AGREE_RNG` seeds the program generator, and `LABSIM_AGREE_SEEDS` sets the number of seeds per program:
//!
//! ```text
//! LABSIM_AGREE_PROGRAMS=5000 LABSIM_AGREE_RNG=2 cargo test -p labsim-tests --test agree random -- --ignored --nocapture
//! ```
//!
//! # Intentional differences
//!
//! - Receiving, or blocking on a full channel, while holding a lock fails a simulation. The generated programs never do
//!   this.
//! - A simulated thread can be preempted only at preemption points. For example, an atomic operation followed by an
//!   unlock is indivisible, because the nearest points are before the atomic operation and after the unlock. Some
//!   outcomes are therefore impossible in a simulation. The model computes the possible ones separately
//!   (`Grain::Points`), and the seeds are expected to reach only those.
//! - On OS threads, the longest-waiting thread is woken, though another thread may still acquire the lock first. A
//!   simulation may wake any waiter. The model allows both.
//! - Programs that can deadlock are run only in simulations.
//!
//! `known_differences.rs` demonstrates the first two differences, as well as an unintentional one: parking_lot panics
//! if a condition variable is used with two locks, whereas labsim's own implementation does not.
//!
//! The comparison does not cover read-write locks, barriers, zero-capacity channels, `select`, parking, the clock or
//! killed threads.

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

/// The default number of random programs to test. `LABSIM_AGREE_PROGRAMS` overrides it.
const PROGRAMS: u64 = 100;

/// The number of programs tested between progress reports.
const PROGRAMS_PER_REPORT: u64 = 1000;

/// The limits on model states, seeds and OS-thread runs for each random program.
const EFFORT: Effort =
    Effort { states_max: 20_000, seeds_min: 60, seeds: 300, seeds_more: 10_000, outside_runs: 60, real_world_runs: 15 };

/// The test fails unless the seeds produce at least this percentage of the outcomes that the model predicts for
/// simulations.
const SIMULATED_PERCENT_MIN: u64 = 60;

/// The maximum percentage of OS-thread outcomes that the seeds may miss even though a simulation could produce them. A
/// few are missed because an OS can starve a thread for a long time, which the simulator rarely does.
const MISSED_PERCENT_MAX: u64 = 3;

/// The maximum number of predicted outcomes that the seeds may miss per 100 test programs. Only outcomes of programs
/// with few possible outcomes are counted. A few are missed because the simulator rarely starves a thread.
const UNREACHED_PERCENT_MAX: u64 = 2;

fn number(variable: &str, otherwise: u64) -> u64 {
    match std::env::var(variable) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{variable} is no number: {text}")),
        Err(_) => otherwise,
    }
}

/// Compares the outcomes of random programs in all worlds, and panics at the first difference.
fn compare_programs(programs: u64) -> Tally {
    let effort = Effort { seeds: number("LABSIM_AGREE_SEEDS", EFFORT.seeds), ..EFFORT };
    let config = Config {
        cases: u32::try_from(programs).expect("fewer programs than 4 billion"),
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(number("LABSIM_AGREE_RNG", 1)),
        max_shrink_iters: 0, // `smallest` shrinks programs better than proptest can.
        ..Config::default()
    };
    let tally = RefCell::new(Tally::default());
    let result = TestRunner::new(config).run(&any_program(), |program| {
        let mut tally = tally.borrow_mut();
        examine(&program, effort, &mut tally).map_err(TestCaseError::fail)?;
        if tally.programs.is_multiple_of(PROGRAMS_PER_REPORT) {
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
    tally
}

#[test]
fn a_few_programs_have_the_same_outcomes_in_all_worlds() {
    let tally = compare_programs(15);
    assert!(tally.on_os > 0, "no program ran on OS threads:\n{tally}");
}

#[test]
#[ignore = "takes several seconds"]
fn random_programs_have_the_same_outcomes_in_all_worlds() {
    let tally = compare_programs(number("LABSIM_AGREE_PROGRAMS", PROGRAMS));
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
