//! Identifies the source files that the course provides for the part under test, so that reports do not blame them or
//! present their notes as the student's output.
//!
//! This covers more files than [`layout::is_given`], which gives the same answer for every part and also determines
//! where threads may be stalled. For example, `replica` is part of the solution to lab 3, but is provided in lab 4.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use course_config::layout;
use grading::suites::{self, Registry};
use labsim::Failure;
use labsim::record::{Event, Record, Value};
use plumbing::place::Place;

use super::{Run, sources, variable};

/// The names of the folders in which a lab keeps the crates that it provides.
const PROVIDED_CRATES: [&str; 2] = ["interface", "config"];

/// Adds two fields to the `fail` event of a record, so that its reader needs no workspace: `provided` lists the provided
/// files that the record mentions, and `stack` lists the failing thread's source lines, outermost first.
pub(super) fn annotate(record: &mut Record, run: &Run) {
    let Some(end) = record.events.iter().rposition(|event| event.kind == "fail") else { return };
    let backtrace = run.caused_by().and_then(|by| by.backtrace.as_deref()).unwrap_or_default();
    let lines = backtrace.lines().rev().filter_map(|frame| Some(frame.rsplit_once(" at ")?.1.to_owned().into()));
    record.events[end].fields.push(("stack", Value::List(lines.collect())));

    let mut places = BTreeSet::from_iter(run.finding().and_then(|finding| finding.place.as_deref()));
    for (name, value) in record.events.iter().flat_map(|event| &event.fields) {
        collect_places(name, value, &mut places);
    }
    let files = BTreeSet::from_iter(places.into_iter().map(|place| Place::parse(place).file));
    let provided = files.into_iter().filter(|file| is_provided(file, run.job.case.test.part.name));
    let provided = Value::List(provided.map(|file| file.to_owned().into()).collect());
    record.events[end].fields.push(("provided", provided));
}

/// If `failure` is located in provided code or in a library, moves it to the innermost of the student's lines that led
/// there. `part` is the part under test.
pub(super) fn move_to_caller(failure: &mut Failure, part: &str) {
    let is_own = |place: &&str| {
        let place = Place::parse(place);
        place.is_in_workspace() && !is_provided(place.file, part)
    };
    let Some(backtrace) = &failure.backtrace else { return };
    if failure.place.as_deref().filter(is_own).is_none()
        && let Some(caller) = backtrace.lines().filter_map(|frame| Some(frame.rsplit_once(" at ")?.1)).find(is_own)
    {
        failure.place = Some(caller.to_owned());
    }
}

/// Hides the notes written by crates that the starter provides already solved, unless `LAB_VERBOSE` is set.
pub(super) fn hide_notes() {
    static FOLDERS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
        let starter = &suites::course().starter;
        let assigned = Vec::from_iter(Registry::labs().parts.iter().filter_map(|part| crate_of(part.name)));
        let solved = starter.given_solved.iter().filter(|folder| !assigned.contains(&folder.as_str()));
        solved.map(|folder| format!("{folder}/src")).collect()
    });
    if !FOLDERS.is_empty() && variable("LAB_VERBOSE").is_none_or(|value| value == "0") {
        labsim::note::hide_from(|file| FOLDERS.iter().any(|folder| Path::new(file).starts_with(folder)));
    }
}

/// Returns true for a note that [`hide_notes`] keeps out of the output.
pub(crate) fn is_hidden_note(event: &Event) -> bool {
    event.kind == "note" && event.fields.iter().any(|(name, _)| *name == "hidden")
}

fn collect_places<'a>(name: &str, value: &'a Value, places: &mut BTreeSet<&'a str>) {
    match (name, value) {
        ("place" | "site" | "stack", Value::Text(place)) => _ = places.insert(place),
        ("place" | "site" | "stack", Value::Shared(place)) => _ = places.insert(place),
        (_, Value::List(values)) => values.iter().for_each(|value| collect_places(name, value, places)),
        (_, Value::Fields(fields)) => fields.iter().for_each(|(name, value)| collect_places(name, value, places)),
        _ => {}
    }
}

/// Returns the Rust files that a student who works on `part` has written, and that a run may execute if it has reached
/// these `places`. Files that come with a skeleton and need no changes are left out.
pub(crate) fn own_files(part: &str, places: &BTreeSet<&str>) -> BTreeSet<&'static str> {
    let mut unused = BTreeSet::from_iter(suites::course().parts.iter().map(|part| format!("{}/src/", part.package)));
    unused.retain(|folder| !places.iter().any(|place| place.starts_with(folder)));
    unused.remove(&format!("{}/src/", crate_of(part).unwrap_or_default()));

    let mut given = BTreeSet::new();
    for copy in suites::course().labs.iter().flat_map(|lab| &lab.copies) {
        let Some(folder) = copy.to.strip_suffix("/skeleton") else { continue };
        given.extend(copy.files.iter().map(|file| format!("{folder}/{file}")));
    }
    let files = sources::listed_files().filter(|file| file.ends_with(".rs") && !given.contains(*file));
    files.filter(|file| !unused.iter().any(|folder| file.starts_with(folder)) && !is_provided(file, part)).collect()
}

/// Returns the source locations of the events in `record`.
pub(crate) fn places_in(record: &Record) -> BTreeSet<&str> {
    record.events.iter().filter_map(|event| event.text_of("place")).collect()
}

/// Returns true if a student who works on `part` has not written `file`.
pub(super) fn is_provided(file: &str, part: &str) -> bool {
    if layout::is_given(file) {
        return true;
    }
    let Some((folder, _)) = file.split_once("/src/") else { return false };
    if PROVIDED_CRATES.iter().any(|name| Path::new(folder).ends_with(name)) {
        return true;
    }
    let manifest = sources::compiled_file(&format!("{folder}/Cargo.toml")).unwrap_or_default();
    let solved = course_config::solved_parts(&String::from_utf8_lossy(&manifest));
    // Any solution code in a starter was provided for other labs to build on.
    let is_starter = || sources::compiled_file(layout::FILE_LIST).is_some();
    !solved.is_empty() && (is_starter() || solved.iter().all(|solved| crate_of(solved) != crate_of(part)))
}

pub(crate) fn crate_of(part: &str) -> Option<&'static str> {
    suites::course().parts.iter().find(|known| known.name == part).map(|known| &*known.package)
}
