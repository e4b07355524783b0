//! Tests that the edits of every bug apply to the solution, and leave its unit tests alone.
//!
//! `cargo lab bugs` measures which tests find each bug.

use std::collections::BTreeSet;
use std::fs;

use course::catalog::{ASSERTIONS, Edit, load, load_alternative, load_hard};
use tests::suites::PARTS;

use super::root;

/// Returns the solution's file with `edit` applied. Fails if the edit does not apply or changes a unit test.
fn edited(name: &str, edit: &Edit) -> Result<String, String> {
    if !(["raft/", "kvraft/", "labs/"].iter().any(|lab| edit.file.starts_with(lab)) && edit.file.contains("/src/")) {
        return Err(format!("{name}: {} is not of the solution", edit.file));
    }
    let text =
        fs::read_to_string(root().join(&edit.file)).map_err(|error| format!("{name}: {}: {error}", edit.file))?;
    let after = edit.apply(&text).map_err(|error| format!("{name}: {error}"))?;
    let tests_of = |text: &str| text.split_once("#[cfg(test)]\nmod tests").map(|(_, tests)| tests.to_owned());
    if tests_of(&after) != tests_of(&text) {
        return Err(format!("{name} changes a test of {}", edit.file));
    }
    Ok(after)
}

#[test]
fn a_file_of_edits_is_applied_completely_or_not_at_all() {
    let lab = super::lab_command::solution();
    lab.write("a.rs", "one");
    lab.write("b.rs", "two");
    lab.write("own.edit", "in a.rs\nreplace one\nwith 1\nin b.rs\nreplace three\nwith 3\n");
    lab.run("apply own.edit .").rejects("own.edit: b.rs contains 0 matches");
    assert_eq!(lab.read("a.rs"), "one");

    lab.write("b.rs", "three");
    lab.run("apply own.edit .").exits(0);
    assert_eq!([lab.read("a.rs"), lab.read("b.rs")], ["1", "3"]);
}

#[test]
fn every_bug_finds_its_place_in_the_solution() {
    let catalog = load(root()).unwrap();
    assert!(catalog.len() >= 30, "{} bugs", catalog.len());
    let assertions = fs::read_to_string(root().join(ASSERTIONS)).unwrap();
    let [assertions] = &Edit::parse(&assertions, 1).unwrap()[..] else { panic!("{ASSERTIONS} has one edit") };
    edited(ASSERTIONS, assertions).unwrap();
    let misfits: Vec<String> = catalog
        .iter()
        .flat_map(|bug| bug.edits.iter().map(move |edit| (bug, edit)))
        .filter_map(|(bug, edit)| edited(&bug.name, edit).err())
        .collect();
    assert!(misfits.is_empty(), "{}", misfits.join("\n\n"));
    for bug in &catalog {
        assert!(PARTS.iter().any(|part| part.name == bug.part), "{}: there is no part {}", bug.name, bug.part);
        for (what, text) in [("story", &bug.leads_to), ("rule", &bug.breaks), ("title", &bug.title)] {
            assert!(text.len() > 10, "{} has no {what}", bug.name);
        }
    }
    let numbers: BTreeSet<_> = catalog.iter().map(|bug| bug.name.split('-').next()).collect();
    assert_eq!(numbers.len(), catalog.len(), "two bugs have one number");
}

#[test]
fn every_hard_bug_finds_its_place_too() {
    let bugs = load_hard(root()).unwrap();
    assert!(!bugs.is_empty());
    for bug in bugs {
        bug.edits.iter().for_each(|edit| drop(edited(&bug.name, edit).unwrap()));
    }
}

#[test]
fn every_bug_of_an_alternative_solution_applies() {
    let bugs = load_alternative(root()).unwrap();
    assert!(!bugs.is_empty());
    for edit in bugs.iter().flat_map(|bug| &bug.edits) {
        assert!(edit.file.contains("/solutions/"), "{}", edit.file);
        edit.apply(&fs::read_to_string(root().join(&edit.file)).unwrap()).unwrap();
    }
}
