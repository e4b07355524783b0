//! Links the lab tests with the student's code in this workspace. This crate is the entry point for both `cargo lab`
//! and `cargo test 2a`.
//!
//! Each lab's tests are in a separate crate, which `linked_labs.rs` links in. [`grading`] provides the test registry,
//! [`runner`] runs the tests, and [`linear`] checks client histories. Adapter modules such as `student_adapter.rs`
//! connect the tests to the student's code.
//!
//! Start with this file, which exports everything that you need to write your own tests; see `tests/README.md` for
//! examples.
//!
//! Boundary: this crate only connects other crates and re-exports their items. The exception is the event types, which
//! are defined here because they contain the student's own message types.

mod linked_labs;
mod observed_events;
mod parts;
mod raft_calls;
#[cfg(feature = "shard-tests")]
mod shards_adapter;
#[cfg(feature = "single-tests")]
mod single_adapter;
mod student_adapter;

pub mod linear {
    //! Checks whether a client history is linearizable, and reads histories from files.
    pub use ::linear::{
        Breach, BreachKind, Call, Clock, Judgement, Limits, Model, Operation, Outcome, Verdict, check, missing_initial,
        quoted,
    };
    pub use history_reader::{History, Malformed, decode, initial, parse, read};
}

pub mod adversary {
    //! Randomized tests that search for bugs by injecting faults chosen by the seed.
    pub use grading::adversary::{
        Allowed, FaultAction, FaultProfile, Moment, RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A,
        RECIPE_3B, Recipe, ScenarioKind, Trigger, run,
    };
}

pub mod check {
    //! The problems that tests and invariant checks report, and the rules that those problems violate.
    pub use grading::check::{Class, Code, CodeDefinition, Finding, Kind, ResourceUsage, Rule, RuleId, Violation};
}

pub mod cli {
    //! Entry points for the `lab` command, using either the lab tests or your own test registry.
    pub use runner::cli::{main, main_with};
}

pub mod harness {
    //! Harnesses that run the servers under test, either as one Raft group or as several groups in a testbed.
    pub use crate::observed_events::ServerEvent;
    pub use grading::harness::{
        Client, ClientHandle, Cue, ELECTION_TIME, Lab, RaftGroup, Retry, RunArtifacts, Service, Setup, TIME_LIMIT,
        TermHistory, Watching, WeakLab, command,
    };
    pub use testbed::{Group, Host, Testbed};
}

pub mod run {
    //! Lets a `#[test]` function run a lab test with one or more seeds.
    #[cfg(not(feature = "probed"))]
    pub use runner::cargo_test::cargo_test_of;
    pub use runner::cargo_test::{CARGO_TEST_SEEDS, cargo_test};

    /// Repeats a run of `test` with probes, if `lab why` has started this program for that.
    #[cfg(feature = "probed")]
    pub fn cargo_test_of(test: &'static crate::suites::LabTest) {
        probed::serve(Some(test.name), |run| runner::cli::repeat_with_probes(run, Some(test)));
    }
}

pub mod suites {
    //! The course's lab parts, such as 2A, and their tests.
    pub use crate::parts::PARTS;
    pub use grading::lab_test;
    pub use grading::suites::{
        HandoutStep, LabTest, PART_1A, PART_1B, PART_2A, PART_2B, PART_2C, PART_2D, PART_2E, PART_3A, PART_3B, Part,
        Registry, Service, Setup, all, find, handout_steps,
    };
}

pub mod watch {
    //! The Raft messages that a test can observe, and the coverage goals that it is meant to reach.
    pub use crate::observed_events::{MessageEvent, RaftMessage};
    pub use grading::watch::Goal;
}

#[doc(hidden)]
pub use self::student_adapter::hide_views;

// Make `HashMap` order, `rand::rng()` and std's clocks in the student's code depend only on the seed.
labsim::interpose!();
