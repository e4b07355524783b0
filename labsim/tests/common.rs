//! Helps the two test binaries, `main.rs` and `interposed.rs`, to run a test in a process of its own.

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

/// Runs `scenario`, the body of the calling test, in a process of its own.
///
/// This is for a scenario that leaves its process unusable or a thread spinning, or that touches the panic hook. A panic
/// in a destructor leaves an OS thread parked within the hook, so that libtest would wait for ever to take its
/// own hook back.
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
