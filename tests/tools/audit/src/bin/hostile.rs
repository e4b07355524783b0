//! A variant of the `lab` command that runs the deliberately misbehaving programs of `course::hostile` as its tests.

use std::process::ExitCode;

use course::hostile;
use runner::run::VERB;
use tests::suites::{Part, Registry};

fn main() -> ExitCode {
    let is_worker = std::env::args().nth(1).is_some_and(|verb| verb == VERB);
    // If the variable names a file, only the worker that succeeds in creating that file survives.
    let dies = |path| std::fs::File::create_new(path).is_err();
    if is_worker && std::env::var_os("HOSTILE_WORKERS_DIE").is_some_and(dies) {
        eprintln!("this worker does not even start");
        return ExitCode::from(9);
    }
    let tests = hostile::all().map(|program| &program.test).collect();
    let parts: Vec<Part> = hostile::GROUPS.iter().map(|group| group[0].test.part).collect();
    tests::cli::main_with(&Registry { parts: parts.leak(), tests })
}
