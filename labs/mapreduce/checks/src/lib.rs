//! The tests of MapReduce.
//!
//! They judge a program from outside. They supply the files and the job, so they see each file operation and each call
//! of map and reduce. Each file uses only the files above it in this table.
//!
//! | file | has |
//! |---|---|
//! | `codes.rs` | the ways to break a rule of `docs/rules.md` |
//! | `workload.rs` | the inputs of a job, and how long its tasks take |
//! | `faults.rs` | where a worker crashes or is paused |
//! | `scenario.rs` | the description of one run |
//! | `file_table.rs` | the shared files in memory |
//! | `ledger.rs` | all that a run has seen so far |
//! | `outputs.rs` | the check of the outputs, and the evidence for its findings |
//! | `machine.rs` | the node of a worker or of the coordinator, on which faults happen |
//! | `watched_files.rs`, `watched_job.rs` | the two traits that the student's code gets |
//! | `network.rs` | lost calls, and the count of polls |
//! | `progress.rs` | the findings of a job that does not get on |
//! | `director.rs` | the thread that starts, wakes and replaces workers, and waits for the end |
//! | `graded.rs`, `steps.rs` | the tests |
//!
//! Boundary: never looks into a message, and knows the name and the format of no file but the inputs and the outputs.

mod codes;
mod director;
mod faults;
mod file_table;
mod graded;
mod ledger;
mod machine;
mod network;
mod outputs;
mod progress;
mod scenario;
mod steps;
mod watched_files;
mod watched_job;
mod workload;

use grading::register_lab;
use grading::suites::{Part, RunLimits};

const PART: Part = Part::named("mr");

register_lab! {
    tests: [graded::TESTS],
    steps: [steps::STEPS],
    rules: include_str!("../../docs/rules.md"),
    codes: [
        codes::WRONG_MAP_INPUT,
        codes::READ_TOO_EARLY,
        codes::UNUSABLE_FILE,
        codes::KEY_LOST,
        codes::WRONG_VALUES,
        codes::WRONG_VALUES_UNUSED,
        codes::WRONG_OUTPUT,
        codes::MIXED_ATTEMPTS,
        codes::DONE_TOO_EARLY,
        codes::EXIT_TOO_EARLY,
        codes::OUTPUT_DAMAGED,
        codes::TASKS_IN_TURN,
        codes::TASK_REPEATED,
        codes::BUSY_POLLING,
        codes::WORKER_FAILS,
        codes::ENDLESS_WORK,
        codes::JOB_NEVER_ENDS,
        codes::WORKER_NEVER_RETURNS,
    ],
    limits: RunLimits::USUAL.with_time(director::RUN_TIME_MAX),
    page_script: concat!(
        include_str!("page/history.js"),
        include_str!("page/look.js"),
        include_str!("page/chart.js"),
        include_str!("page/hooks.js"),
    ),
}
