//! Tests which rows a turn gets.

use plumbing::listing_request::{Choice, Question, Relevance};

use super::program::{Answer, SAMPLE};

#[test]
fn a_turn_shows_its_changes_and_callees_but_not_its_locks() {
    let listing = SAMPLE.run("folding").at("keep((is_same,");
    listing
        .has(&["double(number = 1)", "| number * 2 // returns 2"])
        .has(&["sorted.sort(); // sorted: [3, 2, 1] -> [1, 2, 3]"])
        .has(&["state.commit += number; // commit: 0 -> 1", "2 more repetitions"])
        .has(&["sorted[sorted.len() / 2]", "index 1"])
        .marks("keep((is_same,")
        .lacks("shared.lock()");
}

#[test]
fn verbose_folds_nothing() {
    let mut run = SAMPLE.run("folding");
    run.request.is_verbose = true;
    run.at("keep((is_same,")
        .has(&["shared.lock()", "commit: 0 -> 1", "commit: 1 -> 3", "commit: 3 -> 6"])
        .lacks("repetition");
}

#[test]
fn the_iteration_that_sends_is_not_folded() {
    SAMPLE.run("folding").at("keep((is_same,").has(&["for target", "1 more repetition", "for target", "open.send(0)"]);
}

#[test]
fn a_function_that_should_have_an_effect_but_only_returns_is_not_folded() {
    let listing = SAMPLE.run("stub").at("guard.term = 60");
    listing.has(&["guard.save()", "| Ok(())", "guard.compact()", "does nothing", "Folded", "`advance`"]);
}

/// Lists a failure of the sample called `name` whose report marks one line, and is related to the turn of another.
fn failure(name: &str, marked: &str, related: &str) -> Answer {
    let mut run = SAMPLE.run(name);
    let turns = vec![run.turn_of(marked, Relevance::Marked), run.turn_of(related, Relevance::Related)];
    run.ask(Question::Failure(Choice { turns, mark: Some(SAMPLE.place(marked)), ..Choice::default() }))
}

#[test]
fn a_call_that_ignores_its_arguments_is_listed_although_no_value_leads_to_it() {
    let claim = "`quorum` returns without using `self` or `members`:";
    failure("stubs", "term + 11", "quorum(3)").has(&["thread `voter`", claim, "thread `counter`", "quorum(3)", " 1 "]);
}

#[test]
fn a_call_that_computes_its_result_or_uses_an_argument_in_a_macro_is_not_taken_for_a_stub() {
    failure("finished", "term + 12", "state.patience()").lacks("returns without using");
}

#[test]
fn the_line_that_defines_a_closure_is_shown_only_if_the_closure_runs() {
    SAMPLE.run("closure").at("filter(is_large)").has(&["let is_large", "81 > 80: yes"]).lacks("_unused");
}

#[test]
fn a_helper_that_has_chosen_the_arm_of_the_marked_line_is_not_folded() {
    SAMPLE.run("stub").at("guard.term = 60").has(&["match guard.lag()", "- self.term", "returns 59"]);
}
