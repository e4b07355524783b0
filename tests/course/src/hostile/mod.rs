//! Programs that are bad on purpose: the harm that a student's code may do to the person who runs it. Each ends,
//! blocks, fills or floods its process, or only seems to, and declares the report that it must get.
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

/// A bad program, and how it must be reported.
pub struct Program {
    /// The test that `lab` and `cargo test` run. The line about its failure must contain its title.
    pub test: LabTest,
    /// The kind of the program's failure. None if it passes.
    pub kind: Option<Kind>,
    /// The thread that the report must name, together with a line of the program's file.
    pub thread: Option<&'static str>,
    /// How the program must be run to be caught.
    pub needs: Needs,
    /// The fate of the process that runs it under `cargo test`.
    pub under_cargo: UnderCargo,
}

/// How a program must be run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needs {
    /// The program is caught however it is run.
    Nothing,
    /// The program runs until its CPU time is used up, so it needs a low limit: [`CPU_LIMIT_MS`].
    CpuLimit,
    /// The program needs a memory limit that the pool enforces before the simulator does.
    LittleMemory,
    /// The program is caught only if each seed is run twice.
    CheckDeterminism,
}

/// The fate of a `cargo test` process in which a program is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnderCargo {
    /// The process lives, and runs the other tests.
    Lives,
    /// The process reports, and ends before the other tests are run.
    Ends,
    /// The process ends without a report. Its last line names the run.
    Dies,
    /// The program finishes, but destroys the output of the test runner, or prints more than a user wants to read.
    Spoils,
}

impl Program {
    /// Asserts that a command's output has the long report that this program must get, or no report if it is harmless.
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

/// A program that fails, with a thread and a line that can be named.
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

/// A program that passes.
const fn good(part: Part, name: &'static str, body: fn(&Lab)) -> Program {
    Program::new(part, name, body, None, "")
}

/// A program that ends or hangs its process, so that no code in the process can report the place.
const fn lost(part: Part, name: &'static str, body: fn(&Lab), kind: Kind, says: &'static str) -> Program {
    Program::new(part, name, body, Some(kind), says)
}

/// Runs a function on a thread of this name, and waits for its end.
fn run(name: &'static str, body: impl FnOnce() + Send + 'static) {
    let _ = thread::spawn(name, body).join();
}

/// A program that does nothing wrong: its neighbours must not harm it.
fn innocent(_: &Lab) {
    println!("nobody needs to read this");
    let other = thread::spawn("other", || thread::sleep(Duration::from_millis(10)));
    other.join().expect("it only sleeps");
}

/// All groups of programs, between two innocent programs. Each group is a part of the registry.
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

/// Every program, in order.
pub fn all() -> impl Iterator<Item = &'static Program> {
    GROUPS.iter().copied().flatten()
}

/// Returns the program of this name, which has to exist.
pub fn find(name: &str) -> &'static Program {
    all().find(|program| program.test.name == name).unwrap_or_else(|| panic!("there is no program {name}"))
}
