//! Grades the hand-ins of a class: `lab grade`. `tests/docs/grading.md` is the manual.
//!
//! Three programs take part, and each trusts the next program less:
//!
//! | program | contains | knows | may |
//! |---|---|---|---|
//! | this crate | neither tests nor a Raft | the secret and all hand-ins | write the grades |
//! | the *supervisor*, a `lab` that is built with the skeletons | the tests | the seeds and one hand-in | count the runs, and write to a scratch folder |
//! | the *worker*, a `lab` that is built with the hand-in | the student's code | the seed of its run | answer the supervisor |
//!
//! | module | job |
//! |---|---|
//! | `grade` | defines an assignment and a grade |
//! | `hand_in` | finds the hand-ins, and reads their sources |
//! | `workspace` | chooses the workspace whose tests and points count |
//! | `framework` | builds that workspace once, and notes how cargo compiles a student's crates |
//! | `sandbox` | starts a program with limits, and with no access to anything else |
//! | `program` | compiles one hand-in, and starts its supervisor and its worker |
//! | `sweep` | turns the supervisor's output into points |
//! | `compiler_notes`, `refusals` | say where the grader differs from the student's machine, if that has cost points |
//! | `grader` | grades one hand-in with these modules |
//! | `student_report` | writes what a student gets back |
//! | `secret`, `journal` | keep the seeds and the finished grades |
//! | `class` | grades many hand-ins at a time |
//! | `results` | writes the table, the files for other programs and the instructor's page |
//! | `kit` | writes the files with which Gradescope or Slurm grades |
//! | `grade_command`, `report_command` | are `lab grade` and `lab report` |
//!
//! Boundary: links neither a student's code nor the tests, and names no part and no crate of the course.

#![warn(missing_docs, unreachable_pub)]
#![forbid(unsafe_code)]
#![cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux has the sandbox"))]

mod class;
mod compiler_notes;
mod files;
mod framework;
mod grade;
mod grade_command;
mod grader;
mod hand_in;
mod interrupt;
mod journal;
mod kit;
mod program;
mod refusals;
mod report_command;
mod results;
mod sandbox;
mod secret;
mod status;
mod student_report;
mod sweep;
mod timestamp;
mod workspace;

use std::process::ExitCode;

#[cfg(feature = "default")]
use workspace_features as _;

pub use self::grade_command::GradeArguments;
pub use self::report_command::{ReportArguments, is_class_report};

/// Does the work of this process and returns its exit code, if the grader has started the process as a helper. A program
/// that offers `lab grade` calls this function before anything else.
pub fn run_internal() -> Option<ExitCode> {
    sandbox::run_internal().or_else(framework::run_as_compiler_wrapper).or_else(kit::run_as_autograder)
}
