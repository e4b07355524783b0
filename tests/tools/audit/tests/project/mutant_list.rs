//! Tests that every mutant still applies to its solution, that the manual's mutation statistics match the lists, and
//! that `lab mutants` selects the right list.
//!
//! `cargo lab mutants` measures whether the tests detect each mutant.

use std::fs;
use std::path::Path;

use course::cli_testing::Cli;
use course::habits::Program;
use course::mutants::{Generated, MutantList, Verdict, stand_in};

use super::root;

#[test]
fn the_manual_counts_the_verdicts_in_each_list() {
    let lists = MutantList::load_all(root()).unwrap();
    let manual = fs::read_to_string(root().join("tests/docs/mistakes.md")).unwrap();
    for list in lists {
        let mut row = format!("| `{}` |", list.solution.name);
        for verdict in Verdict::ALL {
            let count = list.mutants.iter().filter(|mutant| mutant.verdict == verdict).count();
            row += &format!(" {count} |");
        }
        assert!(manual.contains(&row), "tests/docs/mistakes.md lacks the row {row}");
    }
}

#[test]
fn every_survivor_and_no_failing_mutant_is_called_harmless() {
    for list in MutantList::load_all(root()).unwrap() {
        for mutant in &list.mutants {
            let name = format!("mutant {} in {}", mutant.number, list.file());
            let has_reason = mutant.harmless.is_some();
            assert!(mutant.verdict != Verdict::Survives || has_reason, "{name} survives, and has no reason");
            assert!(mutant.verdict != Verdict::Fails || !has_reason, "{name} fails, and is called harmless");
        }
    }
}

/// Lab-defined finding codes all map to the built-in code `registered`, which would be uninformative in a result.
#[test]
fn a_recorded_result_names_the_code_that_its_lab_defines() {
    for list in MutantList::load_all(root()).unwrap() {
        let text = fs::read_to_string(root().join(list.file())).unwrap();
        assert!(!text.contains(": registered in "), "{} has a result without its own code", list.file());
    }
}

/// A mutant whose edit never reached the compiler would survive any test.
#[test]
fn every_mutant_changes_the_crate_that_is_graded() {
    for list in MutantList::load_all(root()).unwrap() {
        let solution = &list.solution;
        let original = starter::collect(root(), [solution.folder, solution.replaces]).unwrap();
        for mutant in &list.mutants {
            let mut files = original.clone();
            stand_in(solution, &mutant.edits, &mut files).unwrap();

            let edited = Path::new(&mutant.edits[0].file);
            let built = Path::new(solution.replaces).join(edited.strip_prefix(solution.folder).unwrap());
            assert!(files[&built] == files[edited], "{} is not the mutant", built.display());
            assert!(files[&built] != original[edited], "{} is unchanged", built.display());
        }
    }
}

/// Returns the `lab` command, set up to run in this repository.
fn lab() -> Cli {
    let mut lab = Cli::new(env!("CARGO_BIN_EXE_course"), env!("CARGO_TARGET_TMPDIR"));
    lab.folder = root().to_owned();
    lab
}

#[test]
fn numbers_refer_to_the_raft_unless_a_solution_is_named() {
    let lab = lab();
    lab.run("mutants 999").rejects("tests/suites/raft/solutions/handout.mutants lists mutants 1 to");
    lab.run("mutants --solution service 999").rejects("tests/suites/kv/solutions/handout.mutants lists mutants 1 to");
}

#[test]
fn an_unknown_solution_or_a_missing_list_is_rejected() {
    let lab = lab();
    lab.run("mutants --solution kv 999").rejects("there is no solution `kv`").warns(&["service"]);
    lab.run("mutants --solution px-log 999").rejects("labs/paxos/solutions/log.mutants");

    let empty = tempfile::tempdir().unwrap();
    assert!(MutantList::load_all(empty.path()).unwrap_err().contains("no solution has a `.mutants` file"));
}

#[test]
fn every_generated_mutant_applies_to_its_solution() {
    for (name, count) in [("raft-loop", 150), ("service-loop", 30), ("raft", 60)] {
        assert_eq!(Generated::load(root(), Program::named(name).unwrap()).unwrap().len(), count);
    }
}

#[test]
fn a_generated_list_is_not_overwritten_and_its_sets_are_kept_apart() {
    let lab = lab();
    lab.run("mutants --solution raft-loop --generate 5").rejects("delete it to draw a new list");
    lab.run("mutants --solution raft-loop --set tuning 2").rejects("mutant 2 is not in this set");
    lab.run("mutants --solution shards --set tuning").rejects("create it with --generate COUNT");
}
