//! Prints a note recommending `cargo lab watch` at the end of a failed, unfiltered `cargo test`.
//!
//! Rust's test harness prints its list of failures last and then exits without calling back into this crate. To get the
//! note below that list, a child shell waits on a pipe that closes when this process exits, and then prints the note.
//! If no shell is available, the note is printed with the first failure instead.

use std::process::Child;
use std::sync::OnceLock;

use crate::report;

const NOTE: &str = "help: run `cargo lab watch` to see one failure at a time, with its task and hints\n";

/// Has the note printed when this process ends, unless the command line names the test `failed` or its part.
pub(super) fn arrange(failed: &str) {
    static SHELL: OnceLock<Option<Child>> = OnceLock::new();
    if is_named(failed, std::env::args().skip(1)) {
        return;
    }
    SHELL.get_or_init(|| {
        let shell = waiting_shell();
        if shell.is_none() {
            report::to_stderr(NOTE);
        }
        shell
    });
}

/// True if a filter among the `arguments` of the test program finds the test.
fn is_named(test: &str, mut arguments: impl Iterator<Item = String>) -> bool {
    while let Some(word) = arguments.next() {
        if word == "--test-threads" {
            arguments.next(); // The number may be in the name of a test.
        } else if test.contains(&word) {
            return true;
        }
    }
    false
}

#[cfg(unix)]
fn waiting_shell() -> Option<Child> {
    use std::process::{Command, Stdio};

    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", r#"read -r line; printf %s "$0" >&2"#, NOTE]);
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().ok()
}

#[cfg(not(unix))]
fn waiting_shell() -> Option<Child> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_filter_names_a_test() {
        let names = |words: &str| is_named("reelection_2a", words.split_whitespace().map(str::to_owned));
        assert!(names("2a") && names("--exact reelection_2a") && names("--test-threads 1 2"));
        assert!(!names("") && !names("--skip _3a --quiet") && !names("--test-threads 2"));
    }
}
