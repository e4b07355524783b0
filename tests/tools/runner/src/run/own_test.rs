//! Lets a `#[test]` of the student's own act as the `lab` command.
//!
//! `lab` does not contain the student's tests, so it passes any command that names one to the test's own program:
//!
//! ```text
//! PROGRAM FUNCTION --exact .. -- lab-command NAME --package=tests --test=mine ARGUMENT..
//! ```
//!
//! Rust's test harness treats the words after `--` as filters. It calls the function, which finds them in its command
//! line. A debugger or a pool can therefore start the program like `lab`, by putting a prefix before the arguments.

use std::sync::OnceLock;

use course_config::own_tests::TestTarget;
use grading::suites::{self, LabTest};

use super::sources;

/// The argument that distinguishes a `lab` command from an ordinary test run.
const MARKER: &str = "lab-command";

/// The flags that run a single `#[test]`. With several threads, the harness would report a slow test after a minute.
pub(crate) const HARNESS_FLAGS: [&str; 5] =
    ["--exact", "--nocapture", "--include-ignored", "--quiet", "--test-threads=1"];

/// The environment variable that asks which `#[test]` runs the lab test with the given name. The matching function
/// prints the variable's name followed by its own name, and exits the process.
pub(crate) const FIND: &str = "LAB_FIND_TEST";

/// A lab test that the student has written, and the `#[test]` that runs it.
pub(crate) struct OwnTest {
    /// The name of the `LabTest`.
    pub(crate) name: String,
    /// The path of the `#[test]` function in its program.
    pub(crate) function: String,
    /// The arguments that select the program for `cargo test`.
    pub(crate) selection: [String; 2],
}

impl OwnTest {
    /// Returns the test that acts as `lab` in this process, if there is one.
    pub(crate) fn current() -> Option<&'static Self> {
        static CURRENT: OnceLock<Option<OwnTest>> = OnceLock::new();
        CURRENT.get_or_init(Self::from_command_line).as_ref()
    }

    fn from_command_line() -> Option<Self> {
        let mut words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
        let function = words.next()?;
        words.find(|word| word == MARKER)?;
        Some(Self { function, name: words.next()?, selection: [words.next()?, words.next()?] })
    }

    /// Returns the arguments that make the test's program act as `lab`.
    pub(crate) fn prefix(&self) -> Vec<String> {
        let words = [&*self.function].into_iter().chain(HARNESS_FLAGS).chain(["--", MARKER, &self.name]);
        words.map(str::to_owned).chain(self.selection.clone()).collect()
    }
}

/// Returns the arguments that must precede those of `lab` when this program is started again.
pub(crate) fn prefix() -> Vec<String> {
    OwnTest::current().map(OwnTest::prefix).unwrap_or_default()
}

/// Returns the workspace's programs that may contain tests of the student's own.
pub(crate) fn targets() -> &'static [TestTarget] {
    static TARGETS: OnceLock<Vec<TestTarget>> = OnceLock::new();
    TARGETS.get_or_init(|| sources::root().map(|root| TestTarget::all(&root, suites::course())).unwrap_or_default())
}

/// Returns true if the student may have written a lab test with this name.
pub(crate) fn may_exist(name: &str) -> bool {
    targets().iter().any(|target| target.may_define_lab_test(name))
}

/// Returns true if a `cargo lab` command that names `test` runs that test. A registered test takes precedence.
pub(crate) fn is_known_to_lab(test: &LabTest) -> bool {
    suites::find(test.name).map_or_else(|| may_exist(test.name), |registered| std::ptr::eq(registered, test))
}
