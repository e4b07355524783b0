//! Tests that the list of mutants fits the Raft that it changes, and that the manual quotes its figures.
//!
//! What the tests make of each mutant is measured by `cargo lab mutants`.

use std::fs;

use course::mutants::{MutantList, Verdict};

use super::root;

#[test]
fn the_mutants_fit_their_raft_and_the_manual_has_their_figures() {
    let mutants = MutantList::load(root()).unwrap().mutants;
    let manual = fs::read_to_string(root().join("tests/docs/mistakes.md")).unwrap();
    for verdict in Verdict::ALL {
        let count = mutants.iter().filter(|mutant| mutant.verdict == verdict).count();
        let row = format!("| {} | {count} |", verdict.words());
        assert!(manual.contains(&row), "tests/docs/mistakes.md lacks the row {row}");
    }
    for mutant in mutants {
        let (number, has_reason) = (mutant.number, mutant.harmless.is_some());
        assert!(mutant.verdict != Verdict::Survives || has_reason, "mutant {number} survives, and has no reason");
        assert!(mutant.verdict != Verdict::Fails || !has_reason, "mutant {number} fails, and is called harmless");
    }
}
