//! Deliberately misbehaving programs, used to test that the runner survives and reports whatever a student's code does.
//! Each program terminates, blocks or floods its process (or only appears to), and declares the report it expects.
//!
//! The `hostile` executable is a `lab` command that runs these programs as its tests. The programs ignore their [`Lab`]
//! argument, which has no servers.
//!
//! Boundary: this module defines only the programs. The code that handles their misbehavior is in `runner` and labsim.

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

/// The value of `LAB_CPU_LIMIT_MS` that tests must set when they run the programs with [`Needs::CpuLimit`].
pub const CPU_LIMIT_MS: &str = "1000";
/// A short `LAB_STALL_LIMIT_MS`, so that tests of hanging programs need not wait for the default limit.
pub const STALL_LIMIT_MS: &str = "500";

/// A deliberately misbehaving test program, with the report that it must get.
pub struct Program {
    /// The program as a test for `lab` and `cargo test`. Its `title` is the text that the failure message must contain.
    pub test: LabTest,
    /// The kind of failure that the runner must report, or `None` if the program must pass.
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
    /// The program runs until it exceeds the CPU limit, so the test lowers that limit to [`CPU_LIMIT_MS`].
    CpuLimit,
    /// The program must run with a very low memory limit, so that the runner kills its worker process before labsim's
    /// own memory check reports it.
    LittleMemory,
    /// The program's nondeterminism is detected only with `--check-determinism`, which runs each seed twice and
    /// compares the runs.
    CheckDeterminism,
}

/// What happens to a `cargo test` process that runs a misbehaving program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnderCargo {
    /// The `cargo test` process survives the misbehaving program, and continues with the other tests.
    Survives,
    /// The process prints the failure report, and then ends without running the other tests.
    Ends,
    /// The process ends without a failure report. Its last line of output names the test and seed that were running.
    Dies,
    /// The process exits, but the program has destroyed or flooded the output of `cargo test`.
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
        if report.is_empty() {
            return;
        }
        assert!(report.contains(title), "expected `{title}` in:\n{report}");
        if let Some(thread) = self.thread {
            let has_place = report.contains(&format!("/{}.rs", part.name));
            assert!(
                report.contains(&format!("`{thread}`")) && has_place,
                "expected `{thread}` and its line in:\n{report}"
            );
        }
    }

    const fn new(part: Part, name: &'static str, body: fn(&Lab), kind: Option<Kind>, says: &'static str) -> Self {
        let test = LabTest { name, part, title: says, points: 1, setup: Setup::reliable(0), must_see: &[], body };
        let (needs, under_cargo) = (Needs::Nothing, UnderCargo::Survives);
        Self { test, kind, thread: None, needs, under_cargo }
    }

    const fn needs(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    const fn under_cargo(self, under_cargo: UnderCargo) -> Self {
        Self { under_cargo, ..self }
    }
}

/// Defines a program that must fail with `kind`. Its report must contain the text `says`, blame the thread `by`, and
/// give a source line.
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

/// Defines a program that must fail with `kind` and a report that contains `says`. Unlike with `bad`, the report need
/// not name a thread or source line.
const fn lost(part: Part, name: &'static str, body: fn(&Lab), kind: Kind, says: &'static str) -> Program {
    Program::new(part, name, body, Some(kind), says)
}

/// Runs `body` on a new thread called `name`, and waits for it to finish.
fn run(name: &'static str, body: impl FnOnce() + Send + 'static) {
    let _ = thread::spawn(name, body).join();
}

/// A well-behaved program, which must pass even when it runs next to misbehaving ones.
fn innocent(_: &Lab) {
    println!("nobody needs to read this");
    let other = thread::spawn("other", || thread::sleep(Duration::from_millis(10)));
    other.join().expect("it only sleeps");
}

/// All test programs of this module, grouped by the kind of misbehaviour, with a well-behaved program first and last.
/// The `hostile` binary presents each group as one lab part.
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

/// Returns the program with this name. Panics if there is none.
pub fn find(name: &str) -> &'static Program {
    all().find(|program| program.test.name == name).unwrap_or_else(|| panic!("there is no program {name}"))
}
