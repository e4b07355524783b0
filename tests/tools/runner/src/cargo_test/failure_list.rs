//! Lists the tests that have failed so far if the process ends before its report, for example after Ctrl-C.
//!
//! As in `crash_reporter.rs`, a child shell does the printing. It collects one line for each failure, and prints the
//! lines when its pipe closes. If no shell is available, each line is printed immediately.

use std::io::Write;
use std::process::Child;

use parking_lot::Mutex;

use super::crash_reporter::{self, start_shell};
use crate::report;

// A signal interrupts `read`, which must then be repeated.
const SCRIPT: &str = r#"trap 'signaled=yes' HUP INT QUIT TERM
    echo ready
    set --
    while signaled=; { IFS= read -r line && set -- "$@" "$line"; } || [ -n "$signaled" ]; do :; done
    printf '%s\n' '' 'Failures so far, with the commands that show them:' "$@" '' >&2"#;

/// Started when the first test fails.
static SHELL: Mutex<Option<Child>> = Mutex::new(None);

/// Adds the `line` that describes a failure.
pub(super) fn add(line: &str) {
    let mut shell = SHELL.lock();
    if shell.is_none() {
        *shell = start_shell(SCRIPT, []);
    }
    let pipe = shell.as_mut().and_then(|shell| shell.stdin.as_mut());
    if pipe.is_none_or(|pipe| pipe.write_all(line.as_bytes()).is_err()) {
        report::to_stderr(line);
    }
}

/// Prints the list, because a running test is about to end the process.
pub(super) fn print_now() {
    // `wait` closes the shell's standard input, which makes the shell print the list.
    if let Some(mut shell) = SHELL.try_lock().and_then(|mut shell| shell.take()) {
        let _ = shell.wait();
    }
}

/// Discards the list, because the report replaces it.
pub(super) fn dismiss() {
    crash_reporter::dismiss(&mut SHELL.lock());
}
