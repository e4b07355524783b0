//! Tests that a bug gets the same verdict whether or not the Raft publishes a view.

use crate::report::Report;
use crate::workspace::Workspace;

/// Returns the output of `lab run` for a bug, with a view and without one.
fn both(bug: &str, run: &str) -> [String; 2] {
    [bug.to_owned(), format!("{bug},no-view")].map(|switches| Workspace::with(&switches).report(run))
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_unsaved_term_is_a_violation() {
    // Use fresh runs to see how often the bug is found. Replaying a saved run would enable additional checks.
    for output in both("term-not-saved", "adversary_2c --seeds 6 --no-shrink --search-steps 0") {
        assert!(output.contains("error[term-not-saved]") && output.contains(" 0/6"), "{output}");
    }
    Report::of("term-not-saved,no-view", "adversary_2c --seed 0").says("error[term-not-saved]");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_repeated_full_batch_earns_no_extra_time() {
    for output in both("full-batch-ignored", "swarm_2b --seed 0 --no-shrink") {
        assert!(output.contains("error[no-progress]"), "{output}");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_start_that_appends_after_its_leader_is_deposed_is_found() {
    for bug in ["start-unlocks", "start-unlocks-with-term"] {
        for output in both(bug, "adversary_2b --only 12 --seeds 3 --no-shrink --search-steps 0") {
            assert!(output.contains("error[entry-not-"), "{output}");
        }
    }
    Report::of("start-unlocks,no-view", "adversary_2b --only 12 --seed 0").says("`start` returned that entry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_deposed_leader_with_its_old_deadline_passes_with_a_note() {
    for output in both("deadline-kept", "step_steps_down_2a") {
        assert!(output.contains("started an election less than a timeout") && !output.contains("error["), "{output}");
    }
}
