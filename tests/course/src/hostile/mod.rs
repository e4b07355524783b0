//! Defines deliberately misbehaving programs, to test that the runner survives and reports any student's code. Each
//! ends, blocks or floods its process, or only seems to, and declares the report that it must get.
//!
//! The `hostile` executable is the `lab` command over these programs. Their bodies ignore their [`Lab`], which has no
//! servers.
//!
//! Boundary: only the programs. The code that survives them is in `runner` and in labsim.

mod dice;
mod endings;
mod floods;
mod harmless;
mod locks;
mod loops;
mod outside;
mod panics;
mod pretenders;

use labsim::thread;
use labsim::time::Duration;
use tests::check::Kind;
use tests::harness::Lab;
use tests::suites::{LabTest, Part, Setup};

use crate::cli_testing::report_of;

/// The CPU time after which the slow programs expect to be stopped, as a value of `LAB_CPU_LIMIT_MS`.
pub const CPU_LIMIT_MS: &str = "1000";

/// A deliberately misbehaving test program, with the report that it must get.
pub struct Program {
    /// The program as a test for `lab` and `cargo test`. Its `title` is the text that the failure message must contain.
    pub test: LabTest,
    /// The kind of failure that the program must get, or `None` if it must pass.
    pub kind: Option<Kind>,
    /// The thread that the failure report must blame, if any. The report must then also give a line of the program's
    /// source file.
    pub thread: Option<&'static str>,
    /// The special limit or option that the runner needs to detect this program's misbehaviour.
    pub needs: Needs,
    /// What happens to a `cargo test` process that runs this program.
    pub under_cargo: UnderCargo,
}

/// The special limit or option that the runner needs to detect a program's misbehaviour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needs {
    /// The program's misbehaviour is detected without any special limit or option.
    Nothing,
    /// The program runs until its CPU time is used up, so it needs a low limit: [`CPU_LIMIT_MS`].
    CpuLimit,
    /// The program needs a memory limit so low that the worker pool enforces it before the simulator does.
    LittleMemory,
    /// The program is caught only if each seed is run twice.
    CheckDeterminism,
}

/// What happens to a `cargo test` process that runs a misbehaving program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnderCargo {
    /// The process survives, and runs the other tests.
    Lives,
    /// The process prints the failure report, and then ends without running the other tests.
    Ends,
    /// The process ends without a failure report. Its last line of output names the test and seed that were running.
    Dies,
    /// The program finishes, but destroys the output of the test runner, or prints more than a user wants to read.
    Spoils,
}

impl Program {
    /// Asserts that `output` contains the failure report expected for this program, or no report if the program must
    /// pass.
    #[track_caller]
    pub fn assert_reported(&self, output: &str) {
        let LabTest { name, title, part, .. } = self.test;
        let report = report_of(output, name);
        assert_eq!(report.is_empty(), self.kind.is_none(), "{name} should come to {:?}:\n{output}", self.kind);
        let (Some(failure), text) = (report.get(1), report.join("\n")) else { return };
        assert!(failure.contains(title), "expected `{title}` in:\n{text}");
        if let Some(thread) = self.thread {
            // A mistake that was reported before is not explained again, and has no place.
            let has_place = text.contains(&format!("/{}.rs", part.name)) || text.contains("  the same mistake as in ");
            assert!(text.contains(&format!("`{thread}`")) && has_place, "expected `{thread}` and its line in:\n{text}");
        }
    }

    const fn new(part: Part, name: &'static str, body: fn(&Lab), kind: Option<Kind>, says: &'static str) -> Self {
        let test = LabTest { name, part, title: says, points: 1, setup: Setup::reliable(0), must_see: &[], body };
        let (needs, under_cargo) = (Needs::Nothing, UnderCargo::Lives);
        Self { test, kind, thread: None, needs, under_cargo }
    }

    const fn needs(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    const fn under_cargo(self, under_cargo: UnderCargo) -> Self {
        Self { under_cargo, ..self }
    }
}

/// Defines a test program that must fail with `kind`. Its report must contain the text `says`, the thread name `by` and
/// a source line.
const fn bad(
    part: Part,
    name: &'static str,
    body: fn(&Lab),
    kind: Kind,
    by: &'static str,
    says: &'static str,
) -> Program {
    Program { thread: Some(by), ..Program::new(part, name, body, Some(kind), says) }
}

/// Defines a program that must pass.
const fn good(part: Part, name: &'static str, body: fn(&Lab)) -> Program {
    Program::new(part, name, body, None, "")
}

/// Defines a test program that ends or hangs its process. Its failure report therefore names no thread or source line.
const fn lost(part: Part, name: &'static str, body: fn(&Lab), kind: Kind, says: &'static str) -> Program {
    Program::new(part, name, body, Some(kind), says)
}

/// Runs a function on a thread of this name, and waits for its end.
fn run(name: &'static str, body: impl FnOnce() + Send + 'static) {
    let _ = thread::spawn(name, body).join();
}

/// A well-behaved program, which must pass even when it runs next to misbehaving ones.
fn innocent(_: &Lab) {
    println!("nobody needs to read this");
    let other = thread::spawn("other", || thread::sleep(Duration::from_millis(10)));
    other.join().expect("it only sleeps");
}

/// All test programs in groups, with a well-behaved program first and last. Each group is one `Part` of the test
/// registry.
pub const GROUPS: &[&[Program]] = &[
    &[good(Part { name: "first", title: "an innocent" }, "innocent_first", innocent)],
    panics::PROGRAMS,
    endings::PROGRAMS,
    locks::PROGRAMS,
    loops::PROGRAMS,
    outside::PROGRAMS,
    floods::PROGRAMS,
    pretenders::PROGRAMS,
    harmless::PROGRAMS,
    dice::PROGRAMS,
    &[good(Part { name: "last", title: "another innocent" }, "innocent_last", innocent)],
];

/// Returns all test programs in the order of `GROUPS`.
pub fn all() -> impl Iterator<Item = &'static Program> {
    GROUPS.iter().copied().flatten()
}

/// Returns the program of this name, which has to exist.
pub fn find(name: &str) -> &'static Program {
    all().find(|program| program.test.name == name).unwrap_or_else(|| panic!("there is no program {name}"))
}
