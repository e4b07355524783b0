//! The tests for lab 4, the sharded store. Start reading at `part_4a.rs`.
//!
//! A run consists of the configuration store (`store/S0`), groups of three servers (`g1/S0` and so on), clients (`C0`),
//! controllers (`controller0`), and a node that replays requests from earlier shard moves (`echo`). Each group is a
//! Raft group from the `grading` crate, so all the Raft watchers check it. An additional watcher checks the messages
//! between groups, clients and controllers, and each test ends by checking the clients' history.
//!
//! | File | Contents |
//! |---|---|
//! | `student.rs` | The interface that the tests use to run a student's code and inspect its messages |
//! | `watch/` | The watcher that checks the sharded store's rules |
//! | `faults.rs` | Targeted controller faults, delayed duplicates, and lost replies |
//! | `cluster.rs` | Starting and controlling the servers |
//! | `actors.rs` | Running clients and controllers, and waiting for their calls |
//! | `driver.rs`, `workload.rs` | High-level test actions and the client workload |
//! | `disk_usage.rs` | The check that moved shards are deleted from disk |
//! | `part_4a.rs`, `part_4b.rs`, `part_4c.rs` | The scripted tests |
//! | `adversary.rs` | The tests that choose changes and faults based on the seed |
//! | `steps.rs` | The handout steps |
//! | `page/` | The shard chart and lab-specific text for a run's HTML page |
//!
//! Boundary: this crate builds on `grading`, and accesses a student's code only through the interface in [`student`].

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

/// A setup with a reliable network and no servers. Each test adds its own servers.
const RELIABLE: Setup = Setup::empty();
const UNRELIABLE: Setup = Setup::unreliable(0);

/// The script that this lab adds to a run's HTML page.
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
