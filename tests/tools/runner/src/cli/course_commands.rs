//! Forwards the subcommands that other packages implement, such as the maintainers' `cargo lab bugs`.
//!
//! `cargo lab` lists and starts them, so that a user has one command for everything, and builds such a package only when
//! it is needed. A student's workspace lacks the packages that have or need the solution.

use std::path::Path;
use std::process::ExitCode;

use plumbing::cargo::{self, Program};
use plumbing::commands::{self, Subcommand};

/// The names and help texts of the maintainers' subcommands `cargo lab bugs` and `cargo lab starter`. The list lacks
/// the later subcommands, because a longer array would change its type.
pub const COURSE_VERBS: [(&str, &str); 2] = [
    ("bugs", "Put known bugs into a copy of the solution, and see what finds them"),
    ("starter", "Make a student's workspace: everything except the solution, and places to fill in"),
];

/// Returns the subcommands that other programs of the workspace at `root` implement. The guide is linked into `lab`.
fn forwarded(root: &Path) -> impl Iterator<Item = &'static Subcommand> {
    let others = commands::ALL.iter().filter(|command| ![Program::LAB, Program::GUIDE].contains(&command.program));
    others.filter(|command| command.program.is_in(root))
}

/// Adds the subcommands of the workspace's other programs to the help text.
pub(super) fn extended(command: clap::Command, root: &Path) -> clap::Command {
    command.subcommands(forwarded(root).map(|other| clap::Command::new(other.name).about(other.summary)))
}

/// Runs another program of the workspace with the arguments of this process, if that program implements the subcommand.
pub(super) fn forward(root: &Path) -> Option<Result<ExitCode, String>> {
    let words = Vec::from_iter(std::env::args_os().skip(1));
    let verb = words.first()?.to_str()?;
    // `report` joins the results of sweeps, which are files, and those of `lab grade`, which are folders.
    let is_about_class = verb == "report" && words[1..].iter().any(|word| Path::new(word).is_dir());
    let verb = if is_about_class { "grade" } else { verb };
    let Some(command) = forwarded(root).find(|command| command.name == verb) else {
        let advice =
            "a starter has no grader; instructors call their installed command here: `lab grade` or `lab report`";
        return (verb == "grade" && !is_about_class).then(|| Err(advice.to_owned()));
    };
    Some(command.program.run(cargo::command().args(["run", "--quiet"]), root, &words).map_err(cargo::unstarted))
}
