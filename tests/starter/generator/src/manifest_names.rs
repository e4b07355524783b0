//! Checks that the crates, tests and steps listed in the course configuration exist, by searching the sources without
//! compiling them.
//!
//! `lab run` performs an exact check against the linked tests, but by then the starter may already have been
//! distributed to students.

use std::collections::HashSet;
use std::path::Path;

use course_config::layout::CHECKS;
use course_config::{Course, Part};

use crate::{Files, collect};

/// The folder that defines the generated tests for all Raft-based labs.
const GENERATED_TESTS: &str = "tests/framework/grading/src/suites";

/// Fails if `course` names a crate, test or step that the workspace at `root` lacks. The error names the file and key.
pub(crate) fn check(root: &Path, course: &Course) -> Result<(), String> {
    let generators = collect(root, Some(GENERATED_TESTS).filter(|folder| root.join(folder).is_dir()))?;
    let generated = HashSet::from_iter(names_in(&generators));
    for lab in &course.labs {
        let checks = format!("{}/{CHECKS}/src", lab.folder);
        if !root.join(&checks).is_dir() {
            continue;
        }
        let files = collect(root, [&*checks])?;
        let mut names = generated.clone();
        names.extend(names_in(&files));
        for part in course.parts.iter().filter(|part| lab.part(&part.name).is_some()) {
            check_crate(root, course, part)?;
            check_tests(course, part, &names).map_err(|error| format!("{error}, or define it in {checks}"))?;
        }
    }
    Ok(())
}

/// Returns every identifier in `files` that contains an underscore, as all test names do.
fn names_in(files: &Files) -> impl Iterator<Item = &str> {
    let is_in_name = |char: char| char == '_' || char.is_ascii_alphanumeric();
    let texts = files.values().filter_map(|bytes| str::from_utf8(bytes).ok());
    texts.flat_map(move |text| {
        text.match_indices('_').map(move |(at, _)| {
            let before = text[..at].trim_end_matches(is_in_name);
            let after = text[at..].trim_start_matches(is_in_name);
            &text[before.len()..text.len() - after.len()]
        })
    })
}

fn check_crate(root: &Path, course: &Course, Part { name, package, .. }: &Part) -> Result<(), String> {
    if root.join(package).join("Cargo.toml").is_file() {
        return Ok(());
    }
    let file = course.file_with(name, |own| own.package == *package);
    Err(format!("{file}: `crate` of part {name} names `{package}`, which contains no Cargo.toml; correct the path"))
}

/// Checks that each test and step of `part` is among `names`, the identifiers found in its lab's sources.
fn check_tests(course: &Course, part: &Part, names: &HashSet<&str>) -> Result<(), String> {
    let name = &part.name;
    // A bare suffix such as `_2a` means that a macro builds the test names, so a text search cannot find them.
    if names.contains(&*format!("_{name}")) {
        return Ok(());
    }
    let tests = part.tests.keys().map(|test| ("tests", test));
    let steps = part.steps.iter().map(|step| ("steps", step));
    let Some((key, test)) =
        tests.chain(steps).find(|(_, test)| !names.contains(test.as_str()) || !test.ends_with(name))
    else {
        return Ok(());
    };
    let file = course.file_with(name, |own| own.tests.contains_key(test) || own.steps.contains(test));
    Err(format!("{file}: `{key}` of part {name} names `{test}`, which that part does not define; correct the name"))
}
