//! Generates the two Rust files that list a workspace's lab parts and tests, from `tests/course.toml`.

use course_config::Part;

use crate::Files;

/// The file that has a `#[test]` for each test and each step.
pub(crate) const LABS_FILE: &str = "tests/labs/tests/labs.rs";

/// The test of part 2E that runs the key-value service of part 3A too.
const NEEDS_SERVICE: &str = "swarm_service_2e";

const NOTICE: &str = "\
// Generated from tests/course.toml. `lab starter DIR --update` writes this file anew in a starter, and
// `UPDATE_COPIES=1 cargo test -p course --test project copied_file` does in the repository with the solution.
";

const LABS_HEAD: &str = "\
//! The lab tests, as cargo and editors see them: one `#[test]` for each.
//!
//! `cargo test 2a` or `2A` runs a part, `cargo test reelection` one test, and `LAB_SEED=17 cargo test reelection` one
//! seed of it. `cargo test step_` runs the steps of the handouts. The body of a test is in `tests/suites/raft/harness/src/suites`, in
//! the file of its part, and that of a step is in the folder `steps` there.
//!
//! `../build.rs` sets the conditions: a part that the workspace lacks has no tests, and those of an optional part or a bonus
//! are ignored until it is written. `cargo test 1a` runs them all the same.

use tests::run::cargo_test;

/// A test of the registry that is missing here would never run under cargo.
#[test]
fn every_lab_test_is_here() {
    for test in tests::suites::Registry::labs().with_steps() {
        let is_here = include_str!(\"labs.rs\").contains(&format!(\"fn {}()\", test.name));
        assert!(is_here, \"{} has no #[test] in tests/labs/tests/labs.rs; see the first lines there\", test.name);
    }
}
";

const PARTS_HEAD: &str = "\
//! The parts of this workspace, as a constant.

use grading::suites::Part;

/// The parts of this workspace, in the order in which they are solved.
#[rustfmt::skip]
pub const PARTS: &[Part] = &[
";

/// Returns the names of the handouts' steps that a `labs.rs` has. This crate does not link the tests, so a starter gets
/// its steps from the repository's file.
pub(crate) fn step_names(labs: &str) -> Vec<&str> {
    let functions = labs.lines().filter_map(|line| line.strip_prefix("fn ")?.strip_suffix("() {"));
    functions.filter(|name| name.starts_with("step_")).collect()
}

/// Returns the `#[test]` for a test or a step, whose name ends in its part.
fn test_function(name: &str) -> String {
    let part = name.rsplit('_').next().unwrap_or_default();
    let ignore = if name == NEEDS_SERVICE {
        format!("any(unwritten = {part:?}, not(has_service)), ignore = \"it needs parts 2E and 3A\"")
    } else {
        format!("unwritten = {part:?}, ignore = \"not written yet; `cargo test {part}` runs it\"")
    };
    format!(
        "\n#[test]\n#[cfg(has_part = {part:?})]\n#[cfg_attr({ignore})]\nfn {name}() {{\n    cargo_test({name:?});\n}}\n"
    )
}

/// Generates `labs.rs`, with a `#[test]` for each test of the lab `parts` and for those `steps` that belong to them, and
/// `parts.rs`, which lists these parts.
pub fn rust_files(parts: &[&Part], steps: &[&str]) -> Files {
    // A test that a course does not list runs all the same, such as a test that is newer than the course's file.
    let usual = course_config::Course::default();
    let of_part = |part: &&Part| {
        let usual = usual.part(&part.name).into_iter().flat_map(|usual| usual.tests.keys());
        std::collections::BTreeSet::from_iter(part.tests.keys().chain(usual).cloned())
    };
    let steps = steps.iter().filter(|step| parts.iter().any(|part| step.ends_with(&format!("_{}", part.name))));
    let tests = parts.iter().flat_map(of_part).chain(steps.map(|step| (*step).to_owned()));
    let tests: String = tests.map(|name| test_function(&name)).collect();
    let entry = |part: &&Part| format!("    Part {{ name: {:?}, title: {:?} }},\n", part.name, part.title);
    let entries: String = parts.iter().map(entry).collect();
    Files::from([
        (LABS_FILE.into(), format!("{NOTICE}\n{LABS_HEAD}{tests}").into_bytes()),
        ("tests/src/parts.rs".into(), format!("{NOTICE}\n{PARTS_HEAD}{entries}];\n").into_bytes()),
    ])
}
