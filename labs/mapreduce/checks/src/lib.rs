//! The tests for the MapReduce lab. Start reading at `graded.rs`.
//!
//! The tests treat the student's code as a black box. Because they supply the file system and the job, they can observe
//! every file operation and every call to map and reduce. Each module depends only on those above it in this table.
//!
//! | File | Contents |
//! |---|---|
//! | `codes.rs` | finding codes for the rules in `docs/rules.md` |
//! | `workload.rs` | job inputs and task durations |
//! | `faults.rs` | worker crashes and pauses |
//! | `scenario.rs` | the description of one run |
//! | `file_table.rs` | in-memory storage for the shared files |
//! | `ledger.rs` | everything observed during a run |
//! | `outputs.rs` | output validation, and the evidence for any findings |
//! | `machine.rs` | worker and coordinator nodes, and fault injection |
//! | `watched_files.rs`, `watched_job.rs` | the `Files` and `Job` implementations passed to the student's code |
//! | `network.rs` | message loss and busy-polling detection |
//! | `progress.rs` | findings for jobs that make no progress |
//! | `director.rs` | the thread that starts, resumes and replaces workers until the job ends |
//! | `graded.rs`, `steps.rs` | the tests |
//!
//! Boundary: never inspects message contents, and makes no assumptions about the names or formats of files other than
//! the inputs and outputs.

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
        include_str!("page/tasks.js"),
        include_str!("page/look.js"),
        include_str!("page/chart.js"),
        include_str!("page/hooks.js"),
    ),
}
