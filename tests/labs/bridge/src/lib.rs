//! Runs the tests that a command such as `cargo test 2A` would otherwise miss. Start with `try_forward` in this file.
//!
//! The lab tests are the `#[test]` functions in `tests/labs/tests/labs.rs`. Cargo finds them only when it tests the
//! `lab-tests` package, and only if the filter is lowercase. Without this library, `cargo test 2A`, or `cargo test 2a`
//! in the `raft` folder, would run no tests and print `ok`.
//!
//! To prevent this, `lab-tests` and every student crate include the test program `bridge.rs`, which calls this library.
//! The library parses the filters, and invokes cargo to run any requested lab tests that no other test binary will run.
//!
//! The tests for an optional or bonus part are marked `#[ignore]` until that part is implemented. If a filter matches
//! only ignored tests, this library runs them anyway, so that testing an unimplemented part fails instead of silently
//! running nothing.
//!
//! The student's own tests are in packages that a plain `cargo test` does not select, so this library runs them too.
//!
//! Boundary: this crate only interprets arguments and invokes cargo. It neither links nor runs the tests itself.

mod left_out;
mod nested_cargo;
mod test_selection;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use course_config::own_tests::TestTarget;
use course_config::{Course, Metadata, TestList, workspace_around};
use plumbing::cargo;
use plumbing::test_arguments::TestArguments;

use self::left_out::LeftOut;
use self::test_selection::{LABS, LabTest, Request, Wanted};

/// The exit code that a Rust test binary uses when a test fails.
const FAILED: u8 = 101;

/// Invokes cargo to run the tests that the current `cargo test` command asks for but would otherwise miss. `package` is
/// the name of the calling package. Tests that another selected package will run are skipped.
pub fn forward(package: &str) -> ExitCode {
    try_forward(package).unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(FAILED)
    })
}

fn try_forward(package: &str) -> Result<ExitCode, String> {
    let mut selected: Vec<&str> = tested_packages();
    if !selected.contains(&package) {
        selected.push(package);
    }
    let root = workspace_root();
    let course = checked_course(&root)?;
    let list = TestList::read(&root).unwrap_or_default();
    let tests = lab_tests(&root, &course, &list);
    let request = Request::new(TestArguments::of_this_program(), TestTarget::all(&root, &course));

    if let Some(word) = request.missed_skip(&tests).filter(|_| package == LABS) {
        eprintln!(
            "note: test names are lowercase, so cargo ignored `--skip {word}`; use `--skip {}`",
            word.to_lowercase()
        );
    }
    let mut codes = Vec::new();
    if let Some(words) = request.forwarded(package, &selected, &course, &tests)? {
        codes.push(cargo_test(&[format!("--package={LABS}"), "--test=labs".to_owned()], &words)?);
    }
    // Run each test binary separately, so that a failure or compile error in one does not hide the others' results.
    for program in request.own_programs(package, &selected, &tests) {
        codes.push(cargo_test(&program.selection, &request.own_arguments())?);
    }
    Ok(codes.into_iter().find(|code| *code != ExitCode::SUCCESS).unwrap_or(ExitCode::SUCCESS))
}

/// Returns the packages that cargo is testing, each of which enables one of this library's features. Crates of later labs
/// have no such feature, so if cargo tests one of them together with another student crate, a lab test may run twice.
fn tested_packages() -> Vec<&'static str> {
    let features = [
        ("raft", cfg!(feature = "raft")),
        ("kvraft", cfg!(feature = "kvraft")),
        ("shards", cfg!(feature = "shards")),
        ("single", cfg!(feature = "single")),
        (LABS, cfg!(feature = "labs")),
    ];
    features.into_iter().filter_map(|(package, is_on)| is_on.then_some(package)).collect()
}

fn workspace_root() -> PathBuf {
    workspace_around(&std::env::current_dir().unwrap_or_default()).unwrap_or_default()
}

/// Reads the course configuration and validates the manifest's `parts`. If that list is invalid, there may be no lab
/// tests left to report the error.
fn checked_course(root: &Path) -> Result<Course, String> {
    let course = Course::read(root)?;
    if let Some(parts) = Metadata::read(root)?.parts {
        let manifest = root.join("Cargo.toml");
        course.select(&parts).map_err(|error| format!("{}: correct `parts`: {error}", manifest.display()))?;
    }
    Ok(course)
}

/// Returns the lab tests that cargo can run in the workspace at `root`.
///
/// The course determines which parts exist and when their tests are ignored. The test names come from `list`, which may
/// contain handwritten tests, or lack a part that was added after the list was generated.
fn lab_tests<'a>(root: &Path, course: &'a Course, list: &'a TestList) -> Vec<LabTest<'a>> {
    let left_out = LeftOut::read(root);
    let mut tests = Vec::new();
    for part in course.parts.iter().filter(|part| left_out.parts.contains(&part.name)) {
        for name in list.names().filter(|name| name.rsplit('_').next() == Some(&part.name)) {
            let wanted = if part.test_needs.get(name).is_some_and(|needed| !left_out.implemented.contains(needed)) {
                Wanted::ByItself
            } else if left_out.unimplemented.contains(&part.name) {
                Wanted::WithItsPart
            } else {
                Wanted::Always
            };
            tests.push(LabTest { name, part: &part.name, wanted });
        }
    }
    tests
}

/// Runs the test binary that the cargo options in `selection` select, and returns its exit code.
fn cargo_test(selection: &[String], arguments: &[String]) -> Result<ExitCode, String> {
    let status =
        nested_cargo::cargo_test(&workspace_root(), selection, arguments)?.status().map_err(cargo::unstarted)?;
    Ok(ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED)))
}
