//! The binary that `cargo lab grade` runs in a clone of the repository. The installed `lab` provides the same commands.

use std::process::ExitCode;

use clap::Parser;
use grader::{GradeArguments, ReportArguments};

#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab")]
enum Verb {
    Grade(Box<GradeArguments>),
    Report(ReportArguments),
}

fn main() -> ExitCode {
    if let Some(code) = grader::run_internal() {
        return code;
    }
    let clone = || starter::Sources::read(&std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.."));
    let done = match Verb::parse() {
        Verb::Grade(grade) => grade.execute(&clone),
        Verb::Report(report) => report.execute(),
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(2)
    })
}
