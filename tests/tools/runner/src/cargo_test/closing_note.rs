//! Prints a note at the end of a failed `cargo test`. It recommends `cargo lab watch` if the command has no filter, and
//! says how to run the student's own tests, which cargo now skips.
//!
//! Rust's test harness prints its list of failures last and then exits without calling back into this crate. To get the
//! note below that list, a child shell waits on a pipe that closes when this process exits, and then prints the note.
//! If no shell is available, the note is printed with the first failure instead.

use std::process::Child;
use std::sync::OnceLock;

use plumbing::test_arguments::TestArguments;

use crate::report;
use crate::run::own_test;

const WATCH: &str = "help: run `cargo lab watch` to see one failure at a time, with its task and hints\n";
const OWN_TESTS: &str =
    "note: after a lab test fails, your own tests run only if the command includes --no-fail-fast\n";

/// Arranges for the note to be printed when this process ends.
pub(super) fn arrange() {
    static SHELL: OnceLock<Option<Child>> = OnceLock::new();
    SHELL.get_or_init(|| {
        let note = note();
        if note.is_empty() {
            return None;
        }
        let shell = waiting_shell(&note);
        if shell.is_none() {
            report::to_stderr(&note);
        }
        shell
    });
}

fn note() -> String {
    let filters = TestArguments::of_this_program().filters;
    let skips_own_tests = own_test::targets().iter().any(|target| {
        target.has_added_test && (filters.is_empty() || filters.iter().any(|filter| target.may_match(filter)))
    });
    filters.is_empty().then_some(WATCH).into_iter().chain(skips_own_tests.then_some(OWN_TESTS)).collect()
}

#[cfg(unix)]
fn waiting_shell(note: &str) -> Option<Child> {
    use std::process::{Command, Stdio};

    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", r#"read -r line; printf %s "$0" >&2"#, note]);
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().ok()
}

#[cfg(not(unix))]
fn waiting_shell(_note: &str) -> Option<Child> {
    None
}
