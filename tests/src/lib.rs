//! Links the tests of the labs with the Raft and the key-value service of this workspace.
//!
//! Each lab has its tests in a crate of its own, which `linked_labs.rs` links. The registry is in [`grading`], the code that runs them in [`runner`], and the check of histories
//! in [`linear`]. Here they meet the student's programs (`student_adapter.rs`). `cargo lab` and `cargo test 2a` start here.
//!
//! This file lists what a test of your own needs; `tests/README.md` has examples. `compat.rs` keeps the names that
//! earlier releases exported besides.
//!
//! Boundary: joins the crates. Everything that it exports is theirs, except for the events with a student's own types.

mod compat;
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
    //! Checks whether a history of clients is linearizable, and reads histories from files.
    pub use ::linear::{
        Breach, BreachKind, Call, Clock, Judgement, Limits, Model, Operation, Outcome, Verdict, check, missing_initial,
        quoted,
    };
    pub use history_reader::{History, Malformed, decode, initial, parse, read};
}

pub mod adversary {
    //! Randomized tests that search for bugs by injecting faults, which are drawn from the seed.
    pub use crate::compat::adversary::*;
    pub use grading::adversary::{
        Allowed, FaultAction, FaultProfile, Moment, RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A,
        RECIPE_3B, Recipe, ScenarioKind, Trigger, run,
    };
}

pub mod check {
    //! The findings of tests and invariant checks, and the rules that they break.
    pub use crate::compat::check::*;
    pub use grading::check::{Class, Code, CodeDefinition, Finding, Kind, ResourceUsage, Rule, RuleId, Violation};
}

pub mod cli {
    //! The `lab` command, for the labs or for a registry of your own.
    pub use crate::compat::cli::*;
    pub use runner::cli::{main, main_with};
}

pub mod harness {
    //! The servers under test: a Raft group, and a testbed for further groups.
    pub use crate::compat::harness::*;
    pub use crate::observed_events::ServerEvent;
    pub use grading::harness::{
        Client, ClientHandle, ELECTION_TIME, Lab, RaftGroup, Retry, RunArtifacts, Service, Setup, TIME_LIMIT, Watching,
        WeakLab, command,
    };
    pub use testbed::{Group, Host, Testbed};
}

pub mod run {
    //! Runs a lab test under seeds from a `#[test]` function.
    pub use crate::compat::run::*;
    pub use runner::cargo_test::{CARGO_TEST_SEEDS, cargo_test, cargo_test_of};
}

pub mod suites {
    //! The lab parts of the course, such as 2A, and their tests.
    pub use crate::compat::suites::*;
    pub use crate::parts::PARTS;
    pub use grading::suites::{
        HandoutStep, LabTest, PART_1A, PART_1B, PART_2A, PART_2B, PART_2C, PART_2D, PART_2E, PART_3A, PART_3B, Part,
        Registry, Service, Setup, all, find, handout_steps,
    };
}

pub mod watch {
    //! The Raft messages that a test can observe, and the coverage goals that it is meant to reach.
    pub use crate::compat::watch::*;
    pub use crate::observed_events::{MessageEvent, RaftMessage};
    pub use grading::watch::Goal;
}

#[doc(hidden)]
pub use self::compat::{events, report, story};

// A student's HashMap, `rand::rng()`, and std clocks obey the seed too.
labsim::interpose!();
