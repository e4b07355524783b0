//! Generates the Rust files that list a workspace's labs, parts and tests, and the copies of given files.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use course_config::layout::LAB_FILE;
use course_config::{Course, Lab, Part};

use crate::sources::with_lf;
use crate::{Files, collect, manifest_names, optional_crates};

const NOTICE: &str = "\
// Generated from the labs' lab.toml and tests/course.toml. `lab starter DIR --update` writes this file anew in a starter,
// and `cargo lab generate` does in the repository with the solution.
";

const LABS_HEAD: &str = "\
//! The lab tests, as cargo and editors see them: one `#[test]` for each.
//!
//! `cargo test 2a` or `2A` runs a part, `cargo test reelection` one test, and `LAB_SEED=17 cargo test reelection` one
//! seed of it. `cargo test step_` runs the steps of the handouts. The body of a test is in the crate `checks` of its lab,
//! which has its folder in `tests/suites` or `labs`.
//!
//! `../build.rs` sets the conditions: a part that the workspace lacks has no tests, and those of an optional part or a bonus
//! are ignored until it is written. A `cargo test` that names the part runs them all the same.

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

const LINKED_HEAD: &str = "\
//! Names the crate of each lab of this workspace, so that the linker keeps the crate and the lab registers itself.

";

/// Returns the `#[test]` for a test or a step of `part`.
fn test_function(name: &str, part: &Part) -> String {
    let own = &part.name;
    let ignore = match part.test_needs.get(name) {
        Some(other) => format!(
            "any(unwritten = {own:?}, not(written = {other:?})), ignore = \"it needs parts {} and {}\"",
            own.to_uppercase(),
            other.to_uppercase()
        ),
        None => format!("unwritten = {own:?}, ignore = \"not implemented yet; `cargo test {own}` runs it\""),
    };
    format!(
        "\n#[test]\n#[cfg(has_part = {own:?})]\n#[cfg_attr({ignore})]\nfn {name}() {{\n    cargo_test({name:?});\n}}\n"
    )
}

/// Generates `labs.rs`, with a `#[test]` for each test and each step of the `parts`, `parts.rs`, which lists these parts,
/// and `linked_labs.rs`, which links the `labs`.
pub(crate) fn rust_files(course: &Course, parts: &[&Part], labs: &[&Lab]) -> Files {
    let mut tests = String::new();
    for part in parts {
        // A test that a course does not list runs all the same, such as a test that is newer than the course's file.
        let of_lab = course.lab_of(&part.name).and_then(|lab| lab.part(&part.name));
        let names = BTreeSet::from_iter(part.tests.keys().chain(of_lab.into_iter().flat_map(|own| own.tests.keys())));
        tests.extend(names.into_iter().chain(&part.steps).map(|name| test_function(name, part)));
    }
    let entry = |part: &&Part| format!("    Part {{ name: {:?}, title: {:?} }},\n", part.name, part.title);
    let entries: String = parts.iter().map(entry).collect();
    let crates = BTreeSet::from_iter(labs.iter().map(|lab| lab.linked.replace('-', "_")));
    let uses: String = crates.iter().map(|name| format!("#[rustfmt::skip]\nuse {name} as _;\n")).collect();
    Files::from([
        ("tests/labs/tests/labs.rs".into(), format!("{NOTICE}\n{LABS_HEAD}{tests}").into_bytes()),
        ("tests/src/parts.rs".into(), format!("{NOTICE}\n{PARTS_HEAD}{entries}];\n").into_bytes()),
        ("tests/src/linked_labs.rs".into(), format!("{NOTICE}\n{LINKED_HEAD}{uses}").into_bytes()),
    ])
}

/// Returns the generated files and the copies that are missing or out of date in the repository at `root`, each with the
/// contents that it should have.
///
/// # Errors
///
/// If a manifest has a mistake, a lab is no dependency of the tests, or the original of a copy is missing.
pub fn outdated_files(root: &Path) -> Result<Files, String> {
    let course = Course::read(root)?;
    let manifest = collect(root, [optional_crates::TESTS_MANIFEST])?;
    let dependencies = optional_crates::dependencies(&manifest, Path::new("tests"))?;
    if let Some(Lab { linked, folder, .. }) = course.labs.iter().find(|lab| !dependencies.contains(&lab.linked)) {
        return Err(format!(
            "{folder}/{LAB_FILE} links the package `{linked}`; add it to `[dependencies]` in {}:\n\
             {linked} = {{ path = \"../{folder}/checks\" }}",
            optional_crates::TESTS_MANIFEST
        ));
    }
    manifest_names::check(root, &course)?;
    let mut files = rust_files(&course, &Vec::from_iter(&course.parts), &Vec::from_iter(&course.labs));
    for lab in &course.labs {
        if let Some(Part { name, page, .. }) = lab.parts.iter().find(|part| !root.join(&part.page).is_file()) {
            return Err(format!(
                "{page} does not exist; create it, or correct `page` of part {name} in {}/{LAB_FILE}",
                lab.folder
            ));
        }
        for (copy, name) in lab.copies.iter().flat_map(|copy| copy.files.iter().map(move |name| (copy, name))) {
            let original = fs::read(root.join(&copy.from).join(name));
            let original = original.map_err(|error| {
                format!("{}/{name}: {error}; correct `[[copy]]` in {}/{LAB_FILE}", copy.from, lab.folder)
            })?;
            files.insert(Path::new(&copy.to).join(name), with_lf(original));
        }
    }
    files.retain(|path, wanted| !fs::read(root.join(path)).is_ok_and(|there| with_lf(there) == *wanted));
    Ok(files)
}
