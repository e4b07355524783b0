//! The binary that `cargo lab grade` runs in a clone of the repository. The installed `lab` provides the same commands.

use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use grader::{GradeArguments, Installation, ReportArguments};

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
    let clone = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).expect("the package is three folders below");
    let done = match Verb::parse() {
        Verb::Grade(grade) => grade.execute(Installation::Clone(clone)),
        Verb::Report(report) => report.execute(),
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(2)
    })
}
