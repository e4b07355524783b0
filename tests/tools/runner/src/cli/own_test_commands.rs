//! Forwards a command that names one of the student's own tests to that test's executable. See `run/own_test.rs`.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::ArgMatches;
use grading::suites::Registry;
use plumbing::cargo;

use super::run::earlier_sweep;
use crate::debug::{latest_failure, launch};
use crate::run::own_test::{self, FIND, OwnTest};
use crate::run::{TestCase, parse_seed};

/// How many bytes at the start of a file are searched for a test name.
const HEAD_BYTES: u64 = 16 << 10;

/// If the command names one of the student's own tests, runs it in that test's executable. Otherwise returns `None`.
pub(super) fn forward(root: &Path, command: &ArgMatches, registry: &Registry) -> Result<Option<ExitCode>, String> {
    let mut names = mentioned_names(root, command, registry);
    names.retain(|name| TestCase::find(registry, name).is_none() && parse_seed(name).is_err());
    names.retain(|name| registry.parts.iter().all(|part| part.name != name));

    for name in names {
        for target in own_test::targets().iter().filter(|target| target.may_define_lab_test(&name)) {
            if cfg!(windows) {
                super::running_program::move_aside(); // Cargo may relink the running `lab` with the tests.
            }
            let program = launch::build(root, Some(&target.selection), &[])?;
            let Some(function) = function_of(&program, &name) else { continue };
            let test = OwnTest { name, function, selection: target.selection.clone() };
            swap_output_streams();
            let started = cargo::hand_over(Command::new(program).args(test.prefix()).args(std::env::args_os().skip(1)));
            swap_output_streams();
            return started.map(Some).map_err(|error| format!("cannot start the program of {}: {error}", test.name));
        }
    }
    Ok(None)
}

/// Returns the command's arguments that may be test names, and the tests of the files that it refers to.
fn mentioned_names(root: &Path, command: &ArgMatches, registry: &Registry) -> BTreeSet<String> {
    let Some((verb, arguments)) = command.subcommand() else { return BTreeSet::new() };
    let values = |id| arguments.try_get_many::<String>(id).ok().flatten().into_iter().flatten();
    let mut words = Vec::from_iter(values("words").chain(values("what")).filter(|word| !word.is_empty()).cloned());
    if verb == "debug" && words.is_empty() {
        words.extend(latest_failure::arguments().ok().and_then(|line| shlex::split(&line)?.into_iter().next()));
    }

    let mut files = Vec::from_iter(words.iter().flat_map(|word| [PathBuf::from(word), root.join(word)]));
    files.extend(values("resume").flat_map(|word| earlier_sweep(word, false, registry)));
    files.extend(values("failed").flat_map(|word| earlier_sweep(word, true, registry)));
    words.retain(|word| !word.contains('.'));
    words.into_iter().chain(files.iter().filter(|file| file.is_file()).flat_map(|file| tests_in(file))).collect()
}

/// Returns the words that follow `test` in a file. Saved runs, scenarios, records and sweeps all name a test this way.
fn tests_in(file: &Path) -> Vec<String> {
    let mut head = Vec::new();
    let _ = File::open(file).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    // A saved run may contain a scenario as a JSON string.
    let head = labsim::text::decode_lossy(&head).replace("\\n", "\n");
    let words = head.split(|char: char| char.is_whitespace() || "\":,{}".contains(char));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    words.windows(2).filter(|pair| pair[0] == "test").map(|pair| pair[1].to_owned()).collect()
}

/// Asks a test program which `#[test]` runs the lab test `name`.
fn function_of(program: &Path, name: &str) -> Option<String> {
    // The function is usually named after its lab test, so try that name first to avoid running other tests.
    [[name, "--include-ignored"], ["", "--quiet"], ["", "--ignored"]].into_iter().find_map(|arguments| {
        let output = Command::new(program).args(arguments).env(FIND, name).output().ok()?;
        let answer = String::from_utf8_lossy(&output.stderr);
        answer.lines().find_map(|line| Some(line.strip_prefix(FIND)?.trim().to_owned()))
    })
}

/// Swaps standard output and standard error. They stay swapped while a test executable starts, so that the harness's
/// "running 1 test" line does not end up in JSON output. This does nothing on Windows.
pub(super) fn swap_output_streams() {
    #[cfg(unix)]
    if let Ok(stdout) = rustix::io::dup(std::io::stdout()) {
        let _ = rustix::stdio::dup2_stdout(std::io::stderr()).and_then(|()| rustix::stdio::dup2_stderr(stdout));
    }
}
