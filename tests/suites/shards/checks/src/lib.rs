//! The tests of lab 4, the sharded store.
//!
//! A run has the store of configurations (`store/S0`), groups of three servers (`g1/S0` and so on), clients (`C0`),
//! controllers (`controller0`), and a node that sends old steps again (`echo`). Each group is a Raft group of `grading`, with all of Raft's watchers. One more watcher
//! sees the messages between groups, clients and controllers, and each test ends with a check of the clients' history.
//!
//! | file | has |
//! |---|---|
//! | `student.rs` | the interface through which the tests reach the programs, and read their messages |
//! | `watch/` | the rules of the sharded store |
//! | `faults.rs` | traps for a controller's messages, late copies, and lost replies |
//! | `cluster.rs` | the servers of a run |
//! | `actors.rs` | clients and controllers, and the wait for their calls |
//! | `driver.rs`, `workload.rs` | the verbs in which the tests are written |
//! | `disk_usage.rs` | the check that the disks lose the shards that have moved |
//! | `part_4a.rs`, `part_4b.rs`, `part_4c.rs` | the scripted tests |
//! | `adversary.rs` | the test of each part that draws its changes and faults from the seed |
//! | `steps.rs` | the steps of the handouts |
//! | `page/` | the chart of the shards and the lab's words on the HTML page of a run |
//!
//! Boundary: knows `grading`, and a student's programs by the interface in [`student`].

mod actors;
mod adversary;
mod cluster;
mod disk_usage;
mod driver;
mod faults;
mod part_4a;
mod part_4b;
mod part_4c;
mod steps;
pub mod student;
mod watch;
mod workload;

use grading::suites::{Part, RunLimits, Setup};

const PART_4A: Part = Part { name: "4a", title: "moving shards" };
const PART_4B: Part = Part { name: "4b", title: "a controller fails" };
const PART_4C: Part = Part { name: "4c", title: "several controllers" };

/// The setups of the tests. Each test adds its servers itself.
const RELIABLE: Setup = Setup::empty();
const UNRELIABLE: Setup = Setup::unreliable(0);

/// What the lab adds to the HTML page of a run.
const PAGE_SCRIPT: &str = concat!(
    include_str!("page/holders.js"),
    include_str!("page/chart.js"),
    include_str!("page/moves.js"),
    include_str!("page/look.js"),
    include_str!("page/hooks.js"),
);

grading::register_lab! {
    tests: [part_4a::TESTS, part_4b::TESTS, part_4c::TESTS, adversary::TESTS],
    steps: [steps::STEPS],
    rules: include_str!("../../docs/rules.md"),
    codes: [watch::FROZEN_SHARD_LEFT],
    limits: RunLimits::SERVICE,
    page_script: PAGE_SCRIPT,
}
