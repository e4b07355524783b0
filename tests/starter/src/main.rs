//! Implements the installed `lab` command, which works without a clone of the repository.
//!
//! `lab starter my-raft` makes a workspace. With the feature `grader`, which students leave out, `lab package` makes
//! packages and `lab grade` grades a class. All other commands are those of the workspace in which it is called: cargo
//! builds that workspace's own program, and runs it.
//!
//! Boundary: chooses who carries out a command. Contains no test and no code of a student.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode};

use clap::{CommandFactory, Parser, Subcommand};
use plumbing::cargo::{Program, unstarted};
use plumbing::commands;
use starter::{Sources, StarterArguments, workspace_around};

/// The embedded archive of the files from which workspaces and packages are made.
const COURSE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/course.tar.gz"));
/// The exit code for a usage error, as in all commands of the labs.
const USAGE: u8 = 2;

/// The labs of MIT 6.824 in Rust: make a workspace, and run its tests.
#[derive(Parser)]
#[command(name = "lab", version, arg_required_else_help = true)]
#[command(
    after_help = "In a workspace there are more commands, such as watch, run and submit.\nBegin with: lab starter my-raft && cd my-raft && lab watch"
)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    Starter(StarterArguments),
    #[cfg(feature = "grader")]
    Package(starter::PackageArguments),
    #[cfg(feature = "grader")]
    Grade(Box<grader::GradeArguments>),
    #[cfg(feature = "grader")]
    Report(grader::ReportArguments),
    /// In a workspace: any command of its own `lab`, such as `watch` or `run 2a`. `lab list --help` says more
    #[command(external_subcommand)]
    Other(Vec<OsString>),
}

fn main() -> ExitCode {
    #[cfg(feature = "grader")]
    if let Some(code) = grader::run_internal() {
        return code;
    }
    let words = Vec::from_iter(std::env::args_os().skip(1));
    let done = match workspace_around(&std::env::current_dir().unwrap_or_default()) {
        Some(workspace) if asks_for_help(&words) => print_help(&workspace, &words),
        Some(workspace) if is_for_workspace(&words) => start(&workspace, &words),
        workspace => execute(Arguments::parse().verb, workspace.as_deref()),
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(USAGE)
    })
}

fn asks_for_help(words: &[OsString]) -> bool {
    words == ["help"] || words.first().is_none_or(|word| word == "--help" || word == "-h")
}

/// Lists the commands of this program and of the workspace, without building anything, and exits.
fn print_help(workspace: &Path, words: &[OsString]) -> ! {
    let available = commands::ALL.iter().filter(|command| command.program.is_in_any_release(workspace));
    let mut help = Arguments::command().after_help("`lab COMMAND --help` describes the flags of one command.");
    for command in available {
        if help.find_subcommand(command.name).is_none() {
            help = help.subcommand(clap::Command::new(command.name).about(command.summary));
        }
    }
    let arguments = std::iter::once("lab".into()).chain(words.iter().cloned());
    help.try_get_matches_from(arguments).expect_err("clap returns help as an error").exit()
}

/// True if a workspace's own program answers these arguments, although this program understands them too. That program
/// knows the workspace's version and the flags of its commands, and it reports on sweeps.
fn is_for_workspace(words: &[OsString]) -> bool {
    let word = |position: usize| words.get(position).map(|word| word.to_string_lossy());
    match word(0).as_deref() {
        Some("--version" | "-V") => true,
        Some("help") => word(1).is_some_and(|verb| !["starter", "package", "grade"].contains(&&*verb)),
        #[cfg(feature = "grader")]
        Some("report") => !grader::is_class_report(&words[1..]),
        _ => false,
    }
}

fn execute(verb: Verb, workspace: Option<&Path>) -> Result<ExitCode, String> {
    // In a clone of the repository, its own files are the ones to hand out and to grade with.
    let clone = workspace.filter(|folder| folder.join("raft/skeleton").is_dir());
    let carried =
        || Sources::unpack(COURSE).map_err(|error| format!("this program is damaged; install it again: {error}"));
    let sources = || clone.map_or_else(carried, Sources::read);
    match verb {
        Verb::Starter(starter) => starter.execute(&sources()?, clone).map(|()| ExitCode::SUCCESS),
        #[cfg(feature = "grader")]
        Verb::Package(package) => package.execute(&sources()?, clone).map(|()| ExitCode::SUCCESS),
        #[cfg(feature = "grader")]
        Verb::Grade(grade) => grade.execute(&sources),
        #[cfg(feature = "grader")]
        Verb::Report(report) => report.execute(),
        Verb::Other(words) => match (&*words[0].to_string_lossy(), workspace) {
            (verb @ ("grade" | "package"), _) => Err(format!(
                "`lab {verb}` is for instructors, and this `lab` was installed without the grader\n\
                 to get it, run this in a clone of the repository: cargo install --locked --force --path tests/starter\n\
                 to see your own points, run `lab run` in your workspace"
            )),
            (_, Some(workspace)) => start(workspace, &words),
            (verb, None) => Err(format!(
                "`lab {verb}` needs a workspace, and this folder is in none; make one: lab starter my-raft"
            )),
        },
    }
}

/// Builds and runs the workspace's own `lab` through cargo, with `words` as its arguments.
fn start(workspace: &Path, words: &[OsString]) -> Result<ExitCode, String> {
    let verb = words.first().and_then(|verb| verb.to_str());
    // Some commands have a program of their own, which starts even if the student's code does not compile.
    let program = match verb {
        Some("watch" | "next" | "hint") if Program::GUIDE.is_in_any_release(workspace) => Program::GUIDE,
        Some("submit") if Program::SUBMIT.is_in_any_release(workspace) => Program::SUBMIT,
        Some("submit") => {
            return Err("this workspace is older than `lab submit`; in its folder, run: lab starter . --update".into());
        }
        _ => Program::LAB,
    };
    program.run(Command::new("cargo").arg("run"), workspace, words).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => "cargo is not installed; install Rust from https://rustup.rs first".to_owned(),
        _ => unstarted(error),
    })
}
