//! Generates the Rust files that list a workspace's labs, parts and tests. Also keeps duplicated files, such as those
//! shared by a solution and its skeleton, in sync.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use course_config::layout::LAB_FILE;
use course_config::{Course, Lab, Part};

use crate::sources::with_lf;
use crate::{Files, collect, manifest_names, optional_crates};

const NOTICE: &str = "\
// Generated from each lab's lab.toml and from tests/course.toml. To regenerate this file, run `lab starter DIR --update`
// for a starter, or `cargo lab generate` in the repository that contains the solutions.
";

const LABS_HEAD: &str = r#"
//! Declares one `#[test]` per lab test, so that cargo and editors can find and run the lab tests.
//!
//! `cargo test 2a` runs a part, `cargo test reelection` runs one test, and `LAB_SEED=17 cargo test reelection` runs that
//! test with one seed. `cargo test step_` runs the handouts' steps. The body of each test is in its lab's `checks` crate,
//! under `tests/suites` or `labs`.
//!
//! `../build.rs` sets the `cfg` options that are used below. A part that is not in the workspace has no tests. The tests of
//! an optional or bonus part are ignored until the part is implemented, unless the `cargo test` command names the part.

use tests::run::cargo_test;

/// Declares a test of `$part`, which may also need the part `$other`. Cargo prints `$reason` if the test is ignored.
macro_rules! lab_test {
    ($name:ident, $part:literal, $(needs $other:literal,)? if_ignored $reason:literal) => {
        #[test]
        #[cfg(has_part = $part)]
        #[cfg_attr(any(unwritten = $part, $(not(written = $other))?), ignore = $reason)]
        fn $name() {
            cargo_test(stringify!($name));
        }
    };
}

/// Cargo would never run a registered test that is missing from this file.
#[test]
fn every_lab_test_is_here() {
    let words = Vec::from_iter(include_str!("labs.rs").split([' ', ',', '(']));
    for name in tests::suites::Registry::labs().with_steps().map(|test| test.name) {
        assert!(words.contains(&name), "{name} has no #[test] in tests/labs/tests/labs.rs; see the first lines there");
    }
}
"#;

const PARTS_HEAD: &str = "\
//! Defines the constant that lists this workspace's lab parts.

use grading::suites::Part;

/// The parts of this workspace, in the order in which they are solved.
#[rustfmt::skip]
pub const PARTS: &[Part] = &[
";

const LINKED_HEAD: &str = "\
//! Imports each lab's test crate, so that the linker keeps the crate and the lab can register itself.

";

/// Returns the line that declares a test or a step of `part`. Each test has its own macro call, so that an editor can
/// show a run button on that line.
fn test_line(name: &str, part: &Part) -> String {
    let own = &part.name;
    let conditions = match part.test_needs.get(name) {
        Some(other) => {
            format!(
                "needs {other:?}, if_ignored \"it needs parts {} and {}\"",
                own.to_uppercase(),
                other.to_uppercase()
            )
        }
        None => format!("if_ignored \"not implemented yet; `cargo test {own}` runs it\""),
    };
    format!("lab_test! {{ {name}, {own:?}, {conditions} }}\n")
}

/// Generates `labs.rs` (a `#[test]` for each test and step of `parts`), `parts.rs` (the list of `parts`),
/// `linked_labs.rs` (an import for each of `labs`) and `crate_links.txt` (the list of crates for `cargo doc`).
pub(crate) fn rust_files(course: &Course, parts: &[&Part], labs: &[&Lab]) -> Files {
    let mut tests = String::new();
    for part in parts {
        // Include the tests that only the lab's manifest lists, such as a test that is newer than the course file.
        let of_lab = course.lab_of(&part.name).and_then(|lab| lab.part(&part.name));
        let names = BTreeSet::from_iter(part.tests.keys().chain(of_lab.into_iter().flat_map(|own| own.tests.keys())));
        tests.push('\n');
        tests.extend(names.into_iter().chain(&part.steps).map(|name| test_line(name, part)));
    }
    let entry = |part: &&Part| format!("    Part {{ name: {:?}, title: {:?} }},\n", part.name, part.title);
    let entries: String = parts.iter().map(entry).collect();
    let crates = BTreeSet::from_iter(labs.iter().map(|lab| lab.linked.replace('-', "_")));
    let uses: String = crates.iter().map(|name| format!("#[rustfmt::skip]\nuse {name} as _;\n")).collect();
    Files::from([
        ("tests/labs/start/src/crate_links.txt".into(), crate_links(parts).into_bytes()),
        ("tests/labs/tests/labs.rs".into(), format!("{NOTICE}{LABS_HEAD}{tests}").into_bytes()),
        ("tests/src/parts.rs".into(), format!("{NOTICE}\n{PARTS_HEAD}{entries}];\n").into_bytes()),
        ("tests/src/linked_labs.rs".into(), format!("{NOTICE}\n{LINKED_HEAD}{uses}").into_bytes()),
    ])
}

/// Returns a Markdown list that links to the documentation of the parts' crates.
fn crate_links(parts: &[&Part]) -> String {
    let crates = BTreeSet::from_iter(parts.iter().map(|part| part.package_name().replace('-', "_")));
    crates.iter().map(|name| format!("- [`{name}`](../{name}/index.html)\n")).collect()
}

/// Returns the generated or copied files that are missing or out of date in the repository at `root`, along with the
/// contents that they should have.
///
/// # Errors
///
/// Fails if a manifest is invalid, a lab is not a dependency of the `tests` crate, or a file to be copied is missing.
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
            // The original may itself be a copy that is about to be updated.
            let from = Path::new(&copy.from).join(name);
            let original = files.get(&from).cloned().map_or_else(|| fs::read(root.join(&from)), Ok);
            let original = original.map_err(|error| {
                format!("{}/{name}: {error}; correct `[[copy]]` in {}/{LAB_FILE}", copy.from, lab.folder)
            })?;
            files.insert(Path::new(&copy.to).join(name), with_lf(original));
        }
    }
    files.retain(|path, wanted| !fs::read(root.join(path)).is_ok_and(|there| with_lf(there) == *wanted));
    Ok(files)
}
