//! Implements `lab next` and `lab hint`, which run one round of tests and print the result. Neither requires a
//! terminal.

use std::io::{IsTerminal, Write};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use console::Term;
use plumbing::signals::{STOP_OR_HANG_UP, Signals};

use crate::message::Standing;
use crate::round::{Event, Options, Request, Round, Trouble};
use crate::text;

/// The width of the output, which matches the width of failure reports.
const COLUMNS: usize = 80;
/// The exit code when the workspace does not compile. Cargo uses the same code.
const NOT_BUILT: u8 = 101;
/// The exit code when the only failures are skipped violations. `lab run` uses the same code for a rule violation.
const RULE_BROKEN: u8 = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Print the first failing step or test and its task. Unlike `watch`, this runs once and needs no terminal.
#[derive(Args)]
pub struct Next {
    #[command(flatten)]
    options: Options,
    /// Also print the first hint, or the first N hints
    #[arg(long, value_name = "N", num_args = 0..=1, require_equals = true, default_missing_value = "1")]
    hint: Option<usize>,
    /// Skip the current safety violation, unless a search shows that it causes harm, such as a lost command
    #[arg(long)]
    pass_over: bool,
}

/// Print the first failing step or test and its first hint. Equivalent to `next --hint`.
#[derive(Args)]
pub struct Hint {
    #[command(flatten)]
    options: Options,
    /// Print the first N hints
    #[arg(long, value_name = "N", default_value = "1")]
    hint: usize,
}

impl Hint {
    /// Runs one round and returns the same exit code as [`Next::execute`].
    ///
    /// # Errors
    ///
    /// If there is no workspace or no such part, or the tests cannot be run.
    pub fn execute(self) -> Result<ExitCode, String> {
        Next { options: self.options, hint: Some(self.hint), pass_over: false }.execute()
    }
}

impl Next {
    /// Runs one round. Returns exit code 0 if all parts are done or rechecked, and the failed run's exit code otherwise.
    ///
    /// # Errors
    ///
    /// If there is no workspace or no such part, or the tests cannot be run.
    pub fn execute(self) -> Result<ExitCode, String> {
        let (mut request, signals) = (Request::new(self.options)?, Signals::noting(STOP_OR_HANG_UP)?);
        let mut result = last_standing(&request, &signals);
        if self.pass_over
            && let Ok(Some(standing)) = &mut result
        {
            match standing.obstacle.as_ref().and_then(|obstacle| obstacle.passable.clone()) {
                Some(run) => {
                    request.run_to_skip = Some(run);
                    result = last_standing(&request, &signals);
                }
                None => standing.notes.push(text::NOT_SKIPPABLE.to_owned()),
            }
        }
        show_activity("");
        let (lines, code) = match result {
            Ok(Some(standing)) => (lines(&standing, self.hint.unwrap_or(0)), exit_code(&standing)),
            Ok(None) => {
                let code = signals.exit_code().ok_or("the tests gave no result")?;
                (vec!["Interrupted before the tests finished. Run the command again for a result.".to_owned()], code)
            }
            Err(Trouble::Build(errors)) => (text::report(&errors, usize::MAX), NOT_BUILT),
            Err(Trouble::Other(message)) => return Err(message),
        };
        // A reader such as `head` may close the pipe.
        let _ = writeln!(std::io::stdout(), "{}", lines.join("\n"));
        Ok(code.into())
    }
}

fn exit_code(standing: &Standing) -> u8 {
    match &standing.obstacle {
        Some(obstacle) => obstacle.exit_code,
        None if standing.has_skipped_violations() => RULE_BROKEN,
        None => 0,
    }
}

/// Runs a round and returns its last result. Returns `None` if a signal interrupts it.
fn last_standing(request: &Request, signals: &Signals) -> Result<Option<Standing>, Trouble> {
    let (mut round, mut last) = (Round::begin(request)?, None);
    while signals.exit_code().is_none() {
        match round.poll() {
            None => std::thread::sleep(POLL_INTERVAL),
            Some(Event::Activity(activity)) => show_activity(&activity),
            Some(Event::Standing(standing)) => last = Some(*standing),
            Some(Event::End(result)) => return result.map(|()| last),
        }
    }
    Ok(None)
}

/// Shows `activity` by overwriting the last line of standard error, if standard error is a terminal.
fn show_activity(activity: &str) {
    if std::io::stderr().is_terminal() {
        let term = Term::stderr();
        let line = text::prose(activity, usize::from(term.size().1).max(2) - 1).swap_remove(0);
        let _ = term.clear_line().and_then(|()| term.write_str(&line));
    }
}

fn lines(standing: &Standing, hints: usize) -> Vec<String> {
    let header = text::header(standing, COLUMNS);
    let warnings = text::report(&standing.warnings, usize::MAX);
    let Some(obstacle) = &standing.obstacle else { return text::joined([header, warnings]) };
    let offer = (hints < obstacle.hints.len()).then(|| match hints {
        0 => "For a hint, add --hint.".to_owned(),
        _ => format!("For another hint, use --hint={}.", hints + 1),
    });
    // The report is not wrapped, so that the commands in it can be copied.
    let (task, report) = (text::task(obstacle, COLUMNS), text::failure(obstacle, usize::MAX));
    let passing = "If you think this violation is harmless, run `next --pass-over`. It skips the violation unless \
        a search shows that it causes harm.";
    let passing = obstacle.passable.as_ref().map_or(Vec::new(), |_| text::prose(passing, COLUMNS));
    let offers = [Vec::from_iter(offer), passing].concat();
    text::joined([header, task, report, warnings, text::hints(obstacle, hints, COLUMNS), offers])
}
