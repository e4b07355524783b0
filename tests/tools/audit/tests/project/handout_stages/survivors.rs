//! Tests that the Raft steps accept the harmless mutants of the sample Raft, both with and without a no-op.
//!
//! A survivor may fail a step only if it contradicts that step's task. Its `Harmless:` entry must then name the step.
//! By default, only a few survivors are tested. Set `LAB_SURVIVORS=all` to test them all.

use std::fs;

use course::catalog::{BugSet, Edit, ScratchCopy, workspace_files};
use course::habits::{Grader, Program};
use course::mutants::{Mutant, MutantList, Verdict, stand_in};

use super::{TURN, root, seeds};

/// The mutants that are tested by default. Each makes a leader resend entries that its follower already has.
const FEW: [usize; 3] = [27, 75, 121];
const NO_OP: &str = "tests/tools/audit/tests/planted/bugs/no-op.edit";
const STEPS: [&str; 4] = ["steps_2a", "steps_2b", "steps_2c", "steps_2d"];

fn chosen_survivors(list: &MutantList) -> Vec<&Mutant> {
    let wants_all = std::env::var("LAB_SURVIVORS").is_ok_and(|value| value == "all");
    let survivors = list.mutants.iter().filter(|mutant| mutant.verdict == Verdict::Survives);
    survivors.filter(|mutant| wants_all || FEW.contains(&mutant.number)).collect()
}

fn switch_of(mutant: &Mutant) -> String {
    format!("mutant-{}", mutant.number)
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn a_harmless_mutant_fails_only_the_steps_that_its_entry_names() {
    let raft = Program::named("raft").unwrap();
    let list = MutantList::load(root(), raft).unwrap();
    let survivors = chosen_survivors(&list);
    assert!(survivors.len() >= FEW.len(), "a mutant in `FEW` no longer survives");
    let no_op = Edit::parse(&fs::read_to_string(root().join(NO_OP)).unwrap(), 1).unwrap();

    let _turn = TURN.lock();
    let copy = ScratchCopy::open(root()).unwrap();
    let mut objections = Vec::new();
    for (design, edits) in [("without a no-op", &[][..]), ("with a no-op", &no_op)] {
        let grader = build(&copy, raft, edits, &survivors);
        for mutant in &survivors {
            let failures = unexplained_failures(&grader, mutant);
            objections.extend(failures.iter().map(|run| format!("mutant {} {design} fails {run}", mutant.number)));
        }
    }
    assert!(objections.is_empty(), "{}", objections.join("\n"));
}

/// Builds `raft` with these `edits`, and with each of the `mutants` behind a switch.
fn build(copy: &ScratchCopy, raft: &Program, edits: &[Edit], mutants: &[&Mutant]) -> Grader {
    let mut files = workspace_files(root()).unwrap();
    stand_in(raft, edits, &mut files).unwrap();
    let mut set = BugSet::new(files, Vec::new()).unwrap();
    for mutant in mutants {
        set.add(&switch_of(mutant), &mutant.edits).unwrap();
    }
    let lab = set.build(copy).unwrap_or_else(|error| panic!("{error}"));
    Grader { lab, root: copy.root(), workers: 2 }
}

/// Returns the first failing run of each step that `mutant` fails although its entry does not name that step.
fn unexplained_failures(grader: &Grader, mutant: &Mutant) -> Vec<String> {
    let seeds = seeds();
    let grade = grader.grade(&[&switch_of(mutant)], &STEPS, Some(seeds.first..seeds.end)).unwrap();
    let reason = mutant.harmless.as_deref().unwrap_or_default();
    grade.failures.into_iter().filter(|(step, _)| !reason.contains(step)).map(|(_, run)| run).collect()
}
