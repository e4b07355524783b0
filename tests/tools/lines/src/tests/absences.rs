//! Tests the facts about what did not happen.

use plumbing::listing_request::{Choice, Question, Relevance};

use super::program::{Answer, SAMPLE};

/// Lists a failure of the sample called `name` that is about the last turn with `code`.
fn failure(name: &str, code: &str) -> Answer {
    let mut run = SAMPLE.run(name);
    let turns = vec![run.turn_of(code, Relevance::Stalled)];
    run.ask(Question::Failure(Choice { turns, is_omission: true, ..Choice::default() }))
}

#[test]
fn a_write_that_a_waiting_thread_has_missed_is_named() {
    let listing = failure("unwoken", "while state.commit < 40").has(&["`applier` runs no line after"]);
    listing.row("state.commit = 40", "state.commit = 40");
}

#[test]
fn a_write_that_a_waiting_thread_has_seen_is_not_called_missed() {
    failure("woken", "while state.commit < 40").has(&["19 < 40: yes"]).lacks("no further line");
}

#[test]
fn each_branch_that_never_ran_is_named_once() {
    let listing =
        failure("unwoken", "while state.commit < 40").has(&["Never reached by traced code: `keep(\"applies\")` at"]);
    listing.lacks("and again").lacks("`changed.wait");
}

#[test]
fn a_stub_is_named_if_it_has_run_in_any_turn() {
    let listing = failure("helpers", "guard.term = 60");
    listing.has(&["use none of their parameters", "fn save(", "Ok(())", "fn restore(", "return None;"]);
    failure("unwoken", "while state.commit < 40").lacks("fn save(");
}

#[test]
fn stubs_beyond_the_third_are_counted() {
    failure("stubs", "guard.term = 60").has(&["fn restore(", "and 2 more"]);
}

#[test]
fn a_parameter_in_a_format_string_is_used() {
    failure("formatted", "peer_name(74)").lacks("use none of their parameters");
}
