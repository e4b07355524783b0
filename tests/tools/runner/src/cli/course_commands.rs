//! Forwards subcommands that are implemented in other packages, such as the maintainer command `cargo lab bugs`.
//!
//! `cargo lab` lists and launches these subcommands so that users have a single entry point. Each package is built only
//! when it is needed. Packages that contain or depend on the solutions are not included in student workspaces.

use std::path::Path;
use std::process::ExitCode;

use plumbing::cargo::{self, Program};
use plumbing::commands::{self, Subcommand};
use plumbing::launch;

/// Returns true if `lab` itself implements the subcommand. This includes the guide's, since the guide is linked in.
pub(super) fn is_built_in(command: &Subcommand) -> bool {
    [Program::LAB, Program::GUIDE].contains(&command.program)
}

/// Returns the subcommands that other programs of the workspace at `root` implement.
fn forwarded(root: &Path) -> impl Iterator<Item = &'static Subcommand> {
    commands::ALL.iter().filter(|command| !is_built_in(command) && command.program.is_in(root))
}

/// Adds the subcommands of the workspace's other programs to the help text, and groups all subcommands by audience.
pub(super) fn extended(command: clap::Command, root: Option<&Path>) -> clap::Command {
    let others = root.into_iter().flat_map(forwarded);
    let command = command.subcommands(others.map(|other| clap::Command::new(other.name).about(other.summary)));
    let template = commands::help_template(|listed| command.find_subcommand(listed.name).is_some());
    command.help_template(template).after_help(commands::HELP_ADVICE)
}

/// Runs another program of the workspace with the arguments of this process, if that program implements the subcommand.
pub(super) fn forward(root: &Path) -> Option<Result<ExitCode, String>> {
    let words = Vec::from_iter(std::env::args_os().skip(1));
    let verb = words.first()?.to_str()?;
    // `report` merges sweep results, which are files. Given folders, it is the grader's report on a class instead.
    let is_about_class = verb == "report" && words[1..].iter().any(|word| Path::new(word).is_dir());
    let verb = if is_about_class { "grade" } else { verb };
    let Some(command) = forwarded(root).find(|command| command.name == verb) else {
        return advice_for_missing(verb).filter(|_| !is_about_class).map(Err);
    };
    // The current folder may be a submission, and building its grader would run a student's code outside the sandbox.
    if command.program == Program::GRADER && !has_built_this_program(root) {
        return Some(Err(format!(
            "this `lab` was not built in {}, which may be a submission; run `cargo lab` in your own clone, or use the \
             installed `lab`",
            root.display()
        )));
    }
    let mut cargo_run = launch::cargo_run(command.program, &guide::built_folder());
    Some(command.program.run(&mut cargo_run, root, &words).map_err(cargo::unstarted))
}

fn has_built_this_program(root: &Path) -> bool {
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize();
    own.is_ok_and(|own| root.canonicalize().is_ok_and(|root| root == own))
}

/// Returns the error for a subcommand that a student's workspace lacks, but the installed `lab` provides.
fn advice_for_missing(verb: &str) -> Option<String> {
    let advice = match verb {
        "grade" => "a starter does not include the grader; use the installed `lab grade` or `lab report` instead",
        "starter" => {
            "`cargo lab` cannot create or update a workspace from here; use the installed `lab` instead, as in \
                      `lab starter . --update`"
        }
        "package" => "a starter cannot create packages; use the instructor's installed `lab package` instead",
        _ => return None,
    };
    Some(advice.to_owned())
}
