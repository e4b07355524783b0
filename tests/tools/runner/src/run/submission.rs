//! Lets `lab grade` use this program to supervise the test runs of a submission that is compiled into a separate
//! executable.
//!
//! The grader builds one `lab` executable from the skeleton code and another from each student's sources. The skeleton
//! build manages the worker pool, collects the results and writes the reports. The student's build runs only as a
//! worker, inside a sandbox.

/// The environment variable that holds the shell-quoted command for starting the submission's own `lab`.
const PROGRAM: &str = "LAB_HAND_IN";

/// Returns true if this process is grading a submission, in which case its folder contains the submission's sources.
pub(crate) fn is_graded() -> bool {
    std::env::var_os(PROGRAM).is_some()
}

/// Returns the command that starts the submission's own `lab`, if this process is grading a submission.
pub(super) fn command() -> Option<std::io::Result<std::process::Command>> {
    let words = std::env::var(PROGRAM).ok().map(|line| shlex::split(&line).unwrap_or_default())?;
    let Some((program, arguments)) = words.split_first() else {
        return Some(Err(std::io::Error::other(format!("{PROGRAM} does not specify a program"))));
    };
    let mut command = std::process::Command::new(program);
    command.args(arguments);
    Some(Ok(command))
}
