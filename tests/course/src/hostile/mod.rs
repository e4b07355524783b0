//! The bad programs, grouped by file, and the report that each must get.
//!
//! The bodies ignore their [`Lab`], which has no servers.
//!
//! The code that survives them is in `tests::run` and in labsim.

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

/// A bad program, and how it must be reported.
pub struct Program {
    /// The test that `lab` and `cargo test` run. The line about its failure must contain its title.
    pub test: LabTest,
    /// The kind of its failure; none if it passes.
    pub kind: Option<Kind>,
    /// The thread that the report must name, together with a line of the program's file.
    pub thread: Option<&'static str>,
    /// How it must be run to be caught.
    pub needs: Needs,
    /// The fate of the process that runs it under `cargo test`.
    pub under_cargo: UnderCargo,
}

/// How a program must be run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needs {
    /// In any way.
    Nothing,
    /// It runs until its CPU time is used up, which takes long.
    ItsTime,
    /// It uses little enough for the simulator, but too much for the supervisor.
    LittleMemory,
    /// Each seed twice.
    CheckDeterminism,
}

/// The fate of a `cargo test` process in which a program is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnderCargo {
    /// It lives, and runs the other tests.
    Lives,
    /// It reports, and ends before the other tests were run.
    Ends,
    /// It ends without a report. Its last line has the name of the run.
    Dies,
    /// It runs alone and finishes, but destroys the output of the test runner, or prints more than
    /// a user wants to read.
    Spoils,
}

impl Program {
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

/// Does it on a thread of that name, and waits for its end.
fn run(name: &'static str, deed: impl FnOnce() + Send + 'static) {
    let _ = thread::spawn(name, deed).join();
}

/// A program that does nothing wrong: its neighbours must not harm it.
fn innocent(_: &Lab) {
    println!("nobody needs to read this");
    let other = thread::spawn("other", || thread::sleep(Duration::from_millis(10)));
    other.join().expect("it only sleeps");
}

/// All groups, between two innocent programs. Each is a part.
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
