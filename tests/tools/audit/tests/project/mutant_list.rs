//! Tests that every mutant still applies to its Raft implementation, and that the manual's mutation statistics match
//! the list.
//!
//! `cargo lab mutants` measures whether the tests detect each mutant.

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
