//! Implements the installed `lab` command, which works without a clone of the repository. Start with `main` below.
//!
//! `lab starter my-raft` creates a workspace. The `grader` feature, which is disabled for students, adds `lab package`
//! for creating packages and `lab grade` for grading a class. All other commands go to the current
//! workspace's own programs, in the same way as with `cargo lab`. With the grader, that workspace may be a submission,
//! so questions such as `--version` do not go to it.
//!
//! Boundary: this crate only dispatches commands. It contains neither lab tests nor student code.

mod first_build;
mod missing_command;

use std::ffi::OsString;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use clap::{CommandFactory, Parser, Subcommand};
#[cfg(feature = "grader")]
use grader::may_build_workspace;
use plumbing::build_progress::{continue_in, output_with_progress};
use plumbing::cargo::Program;
use plumbing::{commands, launch};
use starter::{Sources, StarterArguments, workspace_around};

/// The embedded archive of the files from which workspaces and packages are created.
const COURSE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/course.tar.gz"));
/// The exit code for a usage error. All `lab` commands use the same code.
const USAGE: u8 = 2;

/// MIT 6.824's labs in Rust: create a workspace and test your solutions.
#[derive(Parser)]
#[command(name = "lab", version, arg_required_else_help = true)]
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
    /// Any command that the workspace provides, such as `watch` or `run 2a`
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
        workspace if launch::asks_for_commands(&words) => print_help(workspace.as_deref(), &words),
        Some(workspace) if is_for_workspace(&words) => start(&workspace, &words),
        Some(_) if let Some(topic) = topic_without_build(&words) => {
            eprintln!("note: {}", missing_command::not_built(&format!("{} --help", topic.name)));
            // A reader such as `head` may close the pipe.
            let _ = writeln!(std::io::stdout(), "{}", topic.summary);
            Ok(ExitCode::SUCCESS)
        }
        workspace => execute(Arguments::parse().verb, workspace.as_deref()),
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(USAGE)
    })
}

/// Lists the commands of this program and of the workspace, without building anything, and exits.
fn print_help(workspace: Option<&Path>, words: &[OsString]) -> ! {
    let parser = Arguments::command();
    let template = commands::help_template(|command| match workspace {
        _ if parser.find_subcommand(command.name).is_some() => true,
        Some(workspace) => command.program.is_in(workspace),
        None => [Program::GUIDE, Program::LAB, Program::SUBMIT].contains(&command.program),
    });
    let help = parser.help_template(template).after_help(match workspace {
        Some(_) => "Run `lab COMMAND --help` to see a command's options.",
        None => "Most commands need a workspace. To get started:\n  lab starter my-raft\n  cd my-raft\n  lab watch",
    });
    let arguments = std::iter::once("lab".into()).chain(words.iter().cloned());
    help.try_get_matches_from(arguments).expect_err("clap returns help as an error").exit()
}

/// Returns true if these arguments should go to the workspace's own binary, even though this program also accepts them.
/// Only that binary knows the workspace's version and command flags, and can report on sweeps.
fn is_for_workspace(words: &[OsString]) -> bool {
    let word = |position: usize| words.get(position).map(|word| word.to_string_lossy());
    may_build_workspace(words)
        && match word(0).as_deref() {
            Some("--version" | "-V" | "report") => true,
            Some("help") => word(1).is_some_and(|verb| !["starter", "package", "grade"].contains(&&*verb)),
            _ => false,
        }
}

/// Without the grader, `lab` belongs to a student, who trusts the workspace.
#[cfg(not(feature = "grader"))]
fn may_build_workspace(_: &[OsString]) -> bool {
    true
}

/// Returns the workspace's command that `words` ask for help with, if that workspace must not be built.
fn topic_without_build(words: &[OsString]) -> Option<&'static commands::Subcommand> {
    let topic = launch::help_topic(words).filter(|_| !may_build_workspace(words))?;
    Arguments::command().find_subcommand(topic.name).is_none().then_some(topic)
}

fn execute(verb: Verb, workspace: Option<&Path>) -> Result<ExitCode, String> {
    // Inside a clone of the repository, use the clone's files instead of the embedded archive. Grading never does,
    // because a submission can look like a clone.
    let clone = workspace.filter(|folder| folder.join("raft/skeleton").is_dir());
    let carried =
        || Sources::unpack(COURSE).map_err(|error| format!("this program is corrupted ({error}); reinstall it"));
    let sources = || clone.map_or_else(carried, Sources::read);
    match verb {
        Verb::Starter(starter) => starter.execute(&sources()?, clone).map(|()| ExitCode::SUCCESS),
        #[cfg(feature = "grader")]
        Verb::Package(package) => package.execute(&sources()?, clone).map(|()| ExitCode::SUCCESS),
        #[cfg(feature = "grader")]
        Verb::Grade(grade) => grade.execute(grader::Installation::Embedded(&carried)),
        #[cfg(feature = "grader")]
        Verb::Report(report) => report.execute(),
        Verb::Other(words) => {
            let verb = words[0].to_string_lossy();
            let workspace = missing_command::workspace_for(&verb, workspace)?;
            if !may_build_workspace(&words) {
                return Err(missing_command::not_forwarded(&verb));
            }
            start(workspace, &words)
        }
    }
}

/// Builds and runs the workspace's program for the command in `words`.
fn start(workspace: &Path, words: &[OsString]) -> Result<ExitCode, String> {
    let built = target_folder(workspace).join("debug");
    let mut guide_build = None;
    if !Program::LAB.executable_in(&built).is_file()
        && let Some(welcome) = first_build::welcome(workspace, words)
    {
        let _ = std::io::stdout().write_all(welcome.as_bytes());
        // Cargo's own output would scroll the task off the screen. If this build fails, `cargo run` reports why.
        let began = Instant::now();
        let build = output_with_progress(&mut Program::GUIDE.build(workspace));
        guide_build = build.ok().map(|build| (build, began.elapsed()));
    }
    let mut cargo_run = launch::cargo_run(launch::program_for(words), &built);
    if let Some((build, elapsed)) = guide_build {
        continue_in(&mut cargo_run, &build, elapsed);
    }
    launch::start(&mut cargo_run, workspace, &built, words)
}

fn target_folder(workspace: &Path) -> PathBuf {
    let chosen = ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR"].into_iter().find_map(std::env::var_os);
    chosen.map_or_else(|| workspace.join("target"), PathBuf::from)
}
