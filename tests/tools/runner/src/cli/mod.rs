//! Parses and dispatches the `cargo lab` subcommands: `watch`, `next`, `hint`, `list`, `run`, `report`, `replay`,
//! `why`, `debug`, `shrink`, `diff`, `scenario`, `explain` and `history`.
//!
//! Boundary: This module takes command-line arguments and produces printed output and an exit code.

// These replace std's macros, which panic if the reader has closed standard error, as in `2>&1 | head -1`.
macro_rules! eprint {
    ($($argument:tt)*) => { $crate::report::to_stderr(&format!($($argument)*)) };
}
macro_rules! eprintln {
    ($($argument:tt)*) => { $crate::report::to_stderr(&(format!($($argument)*) + "\n")) };
}

mod course_commands;
mod debug;
mod diff;
mod event_log;
mod explain;
mod field;
mod harm;
mod history;
mod lines;
mod list;
mod merge_results;
mod mit_name_hints;
mod obstacle;
mod outputs;
mod own_test_commands;
mod part_grade;
mod part_searches;
mod progress;
mod replay;
mod round;
mod run;
mod run_selector;
mod running_program;
mod saved_run_replay;
mod scenario;
mod shards;
mod shrink;
mod skipping;
mod strict_flag;
mod sweep;
mod sweep_record;
mod test_selector;
mod unknown_command;
mod without;

use std::ffi::OsString;
use std::io::{ErrorKind, IsTerminal, Write};
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

pub use self::lines::repeat_with_probes;
use crate::report::{self, Style};
use crate::run::own_test::{self, OwnTest};
use crate::run::{VERB, logger_detection, sources, submission};
use crate::worker;
use grading::check::Kind;
use grading::suites::{LabTest, Registry, check_course};
pub use guide::workspace;

/// The exit code for an invalid command line or unreadable input.
const USAGE: u8 = 2;

/// Test, debug and submit your solutions to the labs.
#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab", version = sources::version(), arg_required_else_help = true)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    Watch(guide::Watch),
    Next(guide::Next),
    Hint(guide::Hint),
    List(list::List),
    Run(run::RunCommand),
    Report(merge_results::ReportCommand),
    Replay(replay::Replay),
    Why(replay::Why),
    Debug(debug::Debug),
    Shrink(shrink::Shrink),
    Diff(diff::Diff),
    Scenario(scenario::ScenarioCommand),
    Explain(explain::Explain),
    History(history::History),
    #[command(name = guide::ROUND_VERB, hide = true)]
    Round(round::Round),
    /// Act as a worker process: execute the runs that the parent `lab` process sends (internal)
    #[command(name = VERB, hide = true)]
    Worker,
}

/// Parses and executes the `cargo lab` command line, with the labs' own tests.
pub fn main() -> ExitCode {
    main_with(&Registry::labs())
}

/// Runs a `lab` command that was forwarded to this test executable, which contains the student's own `test`.
pub(crate) fn main_in_own_test(test: &'static LabTest) -> ! {
    own_test_commands::swap_output_streams();
    let code = main_with(&registry_with(test));
    // An `ExitCode` does not reveal its number.
    let number = (0..=u8::MAX).find(|number| ExitCode::from(*number) == code);
    labsim::exit(number.unwrap_or(USAGE).into())
}

/// Returns the labs' tests together with the student's own `test`.
fn registry_with(test: &'static LabTest) -> Registry {
    let mut registry = Registry::labs();
    registry.tests.push(test);
    if registry.parts.iter().all(|part| part.name != test.part.name) {
        registry.parts = [registry.parts, &[test.part]].concat().leak();
    }
    registry
}

/// Returns the words that follow `cargo lab` in the user's command.
fn command_line() -> impl Iterator<Item = OsString> {
    std::env::args_os().skip(1 + own_test::prefix().len())
}

/// Parses and executes the `cargo lab` command line, with the tests in `registry`. Worker processes are started from
/// the same program, which must call this function with the same registry.
pub fn main_with(registry: &Registry) -> ExitCode {
    logger_detection::note_command_line();
    let root = workspace().ok();
    let forwarding_root = root.as_deref().filter(|_| OwnTest::current().is_none());
    if let Some(done) = forwarding_root.and_then(course_commands::forward) {
        return finish(done);
    }
    let parser = course_commands::extended(Arguments::command(), root.as_deref());
    let matches = parser.try_get_matches_from(std::env::args_os().take(1).chain(command_line()));
    let (arguments, matches) = match matches.and_then(|matches| Ok((Arguments::from_arg_matches(&matches)?, matches))) {
        Ok(parsed) => parsed,
        // Clap's error covers both usage errors and `--help`, and provides the exit code for each.
        Err(error) => {
            if let Some(message) = unknown_command::suggestion(&error, registry) {
                return finish(Err(message));
            }
            let _ = error.print();
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(USAGE));
        }
    };
    let runs_code =
        matches!(arguments.verb, Verb::Run(_) | Verb::Replay(_) | Verb::Why(_) | Verb::Shrink(_) | Verb::Diff(_));
    if (runs_code || matches!(arguments.verb, Verb::Debug(_) | Verb::Explain(_)))
        && let Some(root) = forwarding_root.filter(|_| !submission::is_graded())
        && let Some(done) = own_test_commands::forward(root, &matches, registry).transpose()
    {
        return finish(done);
    }
    let done = match arguments.verb {
        Verb::Watch(watch) => watch.execute(),
        Verb::Next(next) => next.execute(),
        Verb::Hint(hint) => hint.execute(),
        Verb::Round(round) => round.execute(registry),
        Verb::List(list) if std::env::var_os(plumbing::launch::IS_LAST_BUILD).is_some() => {
            check_course().and_then(|()| list.execute(registry))
        }
        Verb::List(list) => with_own_code().and_then(|()| list.execute(registry)),
        Verb::Run(run) => with_own_code().and_then(|()| run.execute(registry)),
        Verb::Report(report) => check_course().and_then(|()| report.execute(registry)),
        Verb::Replay(replay) => with_own_code().and_then(|()| replay.execute(registry)),
        Verb::Why(why) => with_own_code().and_then(|()| why.execute(registry)),
        Verb::Debug(debug) => debug.execute(registry),
        Verb::Shrink(shrink) => with_own_code().and_then(|()| shrink.execute(registry)),
        Verb::Diff(diff) => with_own_code().and_then(|()| diff.execute(registry)),
        Verb::Scenario(scenario) => with_own_code().and_then(|()| scenario.execute(registry)),
        Verb::Explain(explain) => explain.execute(registry),
        Verb::History(history) => history.execute(),
        Verb::Worker => return worker::serve(registry),
    };
    // Print these warnings last, because they may explain the failure reported above them.
    if runs_code && done.is_ok() {
        report::to_stderr(&report::dependency_warnings());
        report::to_stderr(&report::std_use_warnings(Style::for_stderr(false)));
    }
    finish(done)
}

/// Converts the worst kind of failure that a command has found to the exit code of the process. `None` gives success.
fn exit_code(worst: Option<Kind>) -> ExitCode {
    worst.map_or(ExitCode::SUCCESS, |kind| ExitCode::from(kind.exit_code()))
}

/// Returns the exit code of a command, and prints its error if it has one.
pub fn finish(done: Result<ExitCode, String>) -> ExitCode {
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(USAGE)
    })
}

/// Checks that this executable is up to date: that it was built from the tests and the Raft that are now in the current
/// workspace.
///
/// # Errors
///
/// Fails if `tests/course.toml` is invalid, or if the executable was built from different sources. In the latter case,
/// the error includes the command to run instead.
pub fn with_own_code() -> Result<(), String> {
    check_course()?;
    let Some(difference) = sources::difference() else { return Ok(()) };
    if difference.is_of_late() {
        eprintln!("note: {} changed during the build, so this run may use the old code", difference.files());
        return Ok(());
    }
    let arguments: Vec<_> = command_line().map(|word| word.to_string_lossy().into_owned()).collect();
    Err(difference.refusal(&arguments))
}

/// Prints to standard output. Exits the process if writing fails, for example because the pipe was closed.
pub fn print(text: &str) {
    let mut out = std::io::stdout().lock();
    if let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        if error.kind() != ErrorKind::BrokenPipe {
            eprintln!("error: could not write to standard output: {error}");
        }
        std::process::exit(i32::from(USAGE));
    }
}

/// Returns the number of available processors, which is how many runs can execute at a time. In a process that
/// `watch`, `next` or `hint` started, their `--jobs` takes precedence.
pub fn processors() -> usize {
    let jobs = std::env::var(guide::JOBS_VARIABLE).ok().and_then(|jobs| jobs.parse().ok());
    jobs.or_else(|| std::thread::available_parallelism().ok()).map_or(1, usize::from)
}

/// Creates a progress bar, which is visible only if standard error is a terminal.
pub fn progress_bar(count: u64) -> ProgressBar {
    if !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::with_draw_target(Some(count), ProgressDrawTarget::stderr_with_hz(10));
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len}  {eta}  {prefix}{wide_msg}");
    bar.set_style(style.expect("the template is right").progress_chars("=> "));
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The help text is built from `plumbing::commands::ALL`, so a command that is missing there would not be listed.
    #[test]
    fn every_visible_command_is_in_the_table() {
        let parser = Arguments::command();
        let visible = parser.get_subcommands().filter(|command| !command.is_hide_set()).map(clap::Command::get_name);
        let listed = plumbing::commands::ALL.iter().filter(|command| course_commands::is_built_in(command));
        assert_eq!(Vec::from_iter(visible), Vec::from_iter(listed.map(|command| command.name)));
    }
}
