//! Helpers for running a test in its own process, shared by the `main.rs` and `interposed.rs` test binaries.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::{Command, Output};
use std::time::Duration;

pub(crate) const MS: Duration = Duration::from_millis(1);

/// Reruns the calling test in a child process, and returns the child's output. In the child, returns `None`.
pub(crate) fn in_own_process() -> Option<Output> {
    const IS_ALONE: &str = "LABSIM_TEST_IS_ALONE";
    std::env::var_os(IS_ALONE).is_none().then(|| {
        let mut command = Command::new(std::env::current_exe().expect("a test knows its own file"));
        command.arg(std::thread::current().name().expect("it is named after its test"));
        command.args(["--exact", "--nocapture", "--include-ignored"]);
        command.env(IS_ALONE, "1").output().expect("a test can be started again")
    })
}

/// Runs `scenario`, the body of the calling test, in its own process.
///
/// Use this for a scenario that leaves the process unusable, leaves a thread spinning, or involves the panic hook. For
/// example, a panic in a destructor leaves an OS thread parked inside the hook, so libtest would hang when it tried to
/// restore its own hook.
pub(crate) fn alone(scenario: impl FnOnce()) {
    const PASSED: i32 = 99;
    let Some(inner) = in_own_process() else {
        labsim::exit(if catch_unwind(AssertUnwindSafe(scenario)).is_ok() { PASSED } else { 1 });
    };
    assert_eq!(
        inner.status.code(),
        Some(PASSED),
        "{}",
        String::from_utf8_lossy(&[inner.stdout, inner.stderr].concat())
    );
}
