//! Stores the most recent failure in a file, so that `lab debug` can open it when run without arguments.
//!
//! The file is written by the process that reports the failure, because a worker that has hung or crashed cannot do so.
//!
//! The file normally contains the command-line arguments of one run. If a `cargo test` process dies, each run that was
//! in progress is appended as a line of the form `TAG<tab>ARGUMENTS`, where the tag identifies the process.

use std::fs;
use std::path::PathBuf;

use plumbing::output_file;

use crate::run::paths::latest_failure_file;
use crate::run::sources::root;
use crate::run::{Report, submission};

/// The error if the file is missing or unreadable.
pub(crate) const NO_FAILURE: &str = "no run has failed yet; name a test and its --seed";

/// Records the run of `report` as the most recent failure. Does nothing if the run passed.
pub(crate) fn record(report: &Report) {
    if report.run.failure().is_none() {
        return;
    }
    let Some(file) = prepared_file() else { return };
    // The report itself shows the full command, so a failed write is not worth a message.
    let _ = output_file::replace(&file, |to| to.write_all(report.command_arguments().as_bytes()));
}

/// Creates the folder of the file that contains the failure's command-line arguments, and returns the file's path.
/// Returns `None` outside a workspace and during grading.
pub(crate) fn prepared_file() -> Option<PathBuf> {
    let file = root().filter(|_| !submission::is_graded())?.join(latest_failure_file());
    fs::create_dir_all(file.parent()?).ok()?;
    Some(file)
}

/// Returns the tag that marks the runs of this process in the file.
#[cfg(unix)]
pub(crate) fn process_tag() -> &'static str {
    static TAG: std::sync::LazyLock<String> = std::sync::LazyLock::new(crate::run::pool::protocol::draw_token);
    &TAG
}

/// Returns the command-line arguments that select the most recent failure, quoted as in a shell.
///
/// # Errors
///
/// If no run has failed, or if a process died during several runs, any of which may be the cause.
pub(crate) fn arguments() -> Result<String, String> {
    let text = root().and_then(|root| fs::read_to_string(root.join(latest_failure_file())).ok());
    arguments_in(&text.unwrap_or_default())
}

fn arguments_in(text: &str) -> Result<String, String> {
    let last = text.lines().last().ok_or(NO_FAILURE)?;
    let Some((tag, arguments)) = last.split_once('\t') else { return Ok(last.to_owned()) };
    let runs = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix(tag)?.strip_prefix('\t')));
    if runs.len() == 1 {
        return Ok(arguments.to_owned());
    }
    let commands = String::from_iter(runs.iter().map(|run| format!("\n  cargo lab debug {run}")));
    Err(format!("the test process ended while several tests were running; choose one of their runs:{commands}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_chosen_only_if_no_other_run_ended_with_it() {
        let reported = "a_2a --seed 0";
        let alone = format!("{reported}\n11\tb_2a --seed 1");
        let parallel = format!("{alone}\n22\tc_2a --seed 2\n22\td_2a --seed 3");
        assert_eq!(arguments_in(""), Err(NO_FAILURE.to_owned()));
        assert_eq!(arguments_in(reported).as_deref(), Ok(reported));
        assert_eq!(arguments_in(&alone).as_deref(), Ok("b_2a --seed 1"));
        let error = arguments_in(&parallel).unwrap_err();
        assert!(error.ends_with(":\n  cargo lab debug c_2a --seed 2\n  cargo lab debug d_2a --seed 3"), "{error}");
    }
}
