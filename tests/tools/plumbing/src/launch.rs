//! Starts the program of a workspace that implements a command. `cargo lab` and the installed `lab` both do so here.
//!
//! A *question* is a command that runs none of the student's code, such as `explain` or a request for help. If that code
//! does not compile, the last successful build answers it. Other commands never use an old build, because their results
//! would be misleading.

use std::ffi::OsString;
use std::io::{ErrorKind, IsTerminal, Write};
use std::path::Path;
use std::process::{Command, ExitCode};

use crate::build_progress::output_with_progress;
use crate::cargo::{self, Program, hand_over};
use crate::commands::{self, Subcommand};

/// The environment variable that tells `lab` that it is known to be older than the sources.
pub const IS_LAST_BUILD: &str = "RAFTLAB_IS_LAST_BUILD";

/// The questions, apart from requests for help.
const QUESTIONS: [&str; 5] = ["explain", "list", "history", "--version", "-V"];

/// The options that keep cargo's progress bar despite `--quiet`.
const PROGRESS_BAR: [&str; 2] = ["--config=term.progress.when='always'", "--config=term.progress.width=80"];

/// Returns true if `words` ask for the list of commands.
pub fn asks_for_commands(words: &[OsString]) -> bool {
    words == ["help"] || words.first().is_none_or(|word| word == "--help" || word == "-h")
}

/// Returns true if `words` are a question.
pub fn is_question(words: &[OsString]) -> bool {
    help_topic(words).is_some() || words.first().is_some_and(|word| QUESTIONS.iter().any(|name| word == name))
}

/// Returns the program that takes the command in `words`. Two programs start without the student's code. `lab` takes all
/// other commands, and forwards or rejects those that are not its own.
pub fn program_for(words: &[OsString]) -> Program {
    let command = help_topic(words).or_else(|| commands::find(words.first()?.to_str()?));
    let program = command.map(|command| command.program);
    program.filter(|program| [Program::GUIDE, Program::SUBMIT].contains(program)).unwrap_or(Program::LAB)
}

/// Returns a `cargo run` for `program`, whose executable belongs in the folder `built`.
///
/// A first build may take minutes, so it lists the crates. Later builds show only diagnostics, and a progress bar on a
/// terminal, because `cargo lab` has already printed cargo's "Finished" and "Running" lines.
pub fn cargo_run(program: Program, built: &Path) -> Command {
    let mut cargo = cargo::command();
    cargo.arg("run");
    if program.executable_in(built).is_file() {
        cargo.arg("--quiet");
        if std::io::stderr().is_terminal() {
            cargo.args(PROGRESS_BAR);
        }
    }
    cargo
}

/// Builds and runs the command in `words`, in the workspace at `root`, whose executables are in the folder `built`.
///
/// # Errors
///
/// If the workspace lacks the program, or if cargo or the last build cannot be started.
pub fn start(cargo_run: &mut Command, root: &Path, built: &Path, words: &[OsString]) -> Result<ExitCode, String> {
    let program = program_for(words);
    if !program.is_in(root) {
        let folder = program.folder;
        return Err(format!(
            "this workspace lacks {folder}; to update it, run this in its root: lab starter . --update"
        ));
    }
    if let Some(answered) = answer_without_build(program, root, built, words) {
        return answered;
    }
    program.run(cargo_run, root, words).map_err(|error| match error.kind() {
        ErrorKind::NotFound => "cargo is not installed; install Rust from https://rustup.rs first".to_owned(),
        _ => cargo::unstarted(error),
    })
}

/// Answers a question if its program cannot be built. Returns `None` if the program should be started as usual.
fn answer_without_build(
    program: Program,
    root: &Path,
    built: &Path,
    words: &[OsString],
) -> Option<Result<ExitCode, String>> {
    let topic = help_topic(words);
    // A failed build leaves the previous executable in place.
    let last_build = Some(program.executable_in(built)).filter(|file| file.is_file());
    let is_answerable = topic.is_some() || is_question(words) && last_build.is_some();
    if !is_answerable {
        return None;
    }
    if let Some(topic) = topic.filter(|_| last_build.is_none()) {
        note(&format!("listing the options of `{}` needs a first build, which may take a few minutes", topic.name));
    }
    let obstacle = match output_with_progress(&mut program.build(root)) {
        Ok(build) if build.status.success() => return None,
        Ok(_) => "the workspace does not compile".to_owned(),
        Err(error) => cargo::unstarted(error),
    };
    let Some(executable) = last_build else {
        note(&format!("{obstacle}, so the options cannot be listed; see tests/docs/commands.md"));
        // A reader such as `head` may close the pipe.
        let _ = writeln!(std::io::stdout(), "{}", topic?.summary);
        return Some(Ok(ExitCode::SUCCESS));
    };
    note(&format!("{obstacle}; using the last successful build"));
    let started = hand_over(Command::new(&executable).args(words).env(IS_LAST_BUILD, "1"));
    Some(started.map_err(|error| format!("could not start {}: {error}", executable.display())))
}

/// If `words` request help for a command, as in `run 2a --help` or `help run`, returns that command.
pub fn help_topic(words: &[OsString]) -> Option<&'static Subcommand> {
    let has_flag = words.iter().take_while(|word| *word != "--").any(|word| word == "--help" || word == "-h");
    match words {
        [first, name] if first == "help" => commands::find(name.to_str()?),
        [name, ..] if has_flag => commands::find(name.to_str()?),
        _ => None,
    }
}

fn note(text: &str) {
    let _ = writeln!(std::io::stderr(), "note: {text}");
}
