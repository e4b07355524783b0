//! Forwards the maintainers' subcommands to the package `tests/course`, which only a workspace with the solution has.
//!
//! `cargo lab` lists and starts them, so that a maintainer has one command for everything.

use std::path::Path;
use std::process::{Command, ExitCode};

use clap::Arg;

/// The names and help texts of the maintainers' subcommands `cargo lab bugs` and `cargo lab starter`.
pub const COURSE_VERBS: [(&str, &str); 2] = [
    ("bugs", "Put known bugs into a copy of the solution, and see what finds them"),
    ("starter", "Make a student's workspace: everything except the solution, and places to fill in"),
];

/// The names and help texts of the maintainers' subcommands that `tests/course` implements. The public
/// [`COURSE_VERBS`] lacks `habits` and `mutants`, because a longer array would change its type.
pub(super) const VERBS: [(&str, &str); 4] = [
    COURSE_VERBS[0],
    ("habits", "Put harmless habits into programs like those of students, and see what they cost"),
    ("mutants", "Make small mechanical changes to a correct Raft, and see which of them the tests find"),
    COURSE_VERBS[1],
];

/// True if the workspace has the package `tests/course`.
pub(super) fn has_course(root: &Path) -> bool {
    root.join("tests/course/Cargo.toml").is_file()
}

/// Adds the subcommands of `tests/course` to the argument parser. They accept any arguments.
pub(super) fn extended(command: clap::Command) -> clap::Command {
    let any = || Arg::new("any").num_args(0..).trailing_var_arg(true).allow_hyphen_values(true).hide(true);
    let verbs = VERBS.map(|(name, about)| clap::Command::new(name).about(about).disable_help_flag(true).arg(any()));
    command.subcommands(verbs)
}

/// Runs the program of `tests/course` with the arguments of this process.
pub(super) fn start(root: &Path) -> Result<ExitCode, String> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(cargo);
    command.arg("run").arg("--quiet").arg("--manifest-path").arg(root.join("Cargo.toml"));
    command.args(["--package", "course", "--bin", "course", "--"]).args(std::env::args_os().skip(1));
    let status = command.status().map_err(|error| format!("cargo cannot be started: {error}"))?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
}
