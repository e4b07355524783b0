//! Implements `lab grade`, which grades a class's submissions. Start with `grade_command.rs`. See
//! `tests/docs/grading.md` for usage.
//!
//! Grading involves three programs, listed here from most to least trusted. The *supervisor* is a `lab` binary built
//! with the skeleton code, and the *worker* is a `lab` binary built with the submission.
//!
//! | Program | Contains | Has access to | Is allowed to |
//! |---|---|---|---|
//! | This crate | No lab tests or Raft code | The secret and all submissions | Write the grades |
//! | Supervisor | The lab tests | The seeds and one submission | Tally the runs and write to a scratch folder |
//! | Worker | The student's code | The seed of its current run | Reply to the supervisor |
//!
//! | Module | Purpose |
//! |---|---|
//! | `grade` | Defines the types for assignments and grades |
//! | `submission` | Finds the submissions and reads their sources |
//! | `workspace`, `installation` | Load the workspace that defines the tests and points |
//! | `separation`, `forwarding`, `regrading` | Reject a command that would trust a submission, or might regrade one wrongly |
//! | `framework` | Builds that workspace once, and records how cargo compiles the student crates |
//! | `sandbox` | Runs a program in isolation, with resource limits |
//! | `program` | Compiles one submission, and starts its supervisor and worker |
//! | `sweep` | Converts the supervisor's output to points |
//! | `compiler_notes`, `denials` | Explain points lost because the grader differs from the student's machine |
//! | `grader` | Grades one submission using the modules above |
//! | `student_report` | Writes each student's feedback |
//! | `secret`, `journal` | Store the secret that determines the seeds, and the completed grades |
//! | `class` | Grades submissions in parallel |
//! | `results` | Writes the grade table, the export files and the instructor's summary page |
//! | `kit` | Generates the files needed to grade on Gradescope or Slurm |
//! | `grade_command`, `report_command` | Implement `lab grade` and `lab report` |
//!
//! Boundary: this crate links neither student code nor the lab tests, and does not hard-code any of the course's parts
//! or crates.

#![warn(missing_docs, unreachable_pub)]
#![forbid(unsafe_code)]
#![cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux has the sandbox"))]

mod class;
mod compiler_notes;
mod denials;
mod files;
mod forwarding;
mod framework;
mod grade;
mod grade_command;
mod grader;
mod installation;
mod interrupt;
mod journal;
mod kit;
mod program;
mod regrading;
mod report_command;
mod results;
mod sandbox;
mod secret;
mod separation;
mod status;
mod student_report;
mod submission;
mod sweep;
mod timestamp;
mod workspace;

use std::process::ExitCode;

#[cfg(feature = "default")]
use workspace_features as _;

pub use self::forwarding::may_build_workspace;
pub use self::grade_command::GradeArguments;
pub use self::installation::Installation;
pub use self::report_command::ReportArguments;

/// If the grader started this process as a helper, runs the helper and returns its exit code. Any program that provides
/// `lab grade` must call this function first.
pub fn run_internal() -> Option<ExitCode> {
    sandbox::run_internal().or_else(framework::run_as_compiler_wrapper).or_else(kit::run_as_autograder)
}
