//! Tests which rows a turn gets.

use plumbing::listing_request::{Choice, Question, Relevance};

use super::program::SAMPLE;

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
fn a_listing_ends_at_its_mark() {
    let listing = SAMPLE.run("helpers").at("guard.term = 60").marks("guard.term = 60");
    listing.has(&["--verbose adds", "the folded lines"]).lacks("sorted");
}

#[test]
fn a_short_reaction_is_followed_by_one_related_turn_and_the_next_is_a_row() {
    let mut run = SAMPLE.run("fields");
    let marked = "state.log.len(), state.next.len()";
    let mut turns = vec![run.turn_of(marked, Relevance::Marked)];
    turns.extend(["push(7)", "state.term.max(2)"].map(|code| run.turn_of(code, Relevance::Related)));
    let listing = run.ask(Question::Failure(Choice { turns, mark: Some(SAMPLE.place(marked)), ..Choice::default() }));
    let listing = listing.has(&["`appender` starts", "log: [] -> [7]", "Other turns", "`repeater` starts"]);
    let other = listing.row("", "state.term.max(2)");
    run.ask(other).marks("state.term.max(2)");
}

#[test]
fn the_line_that_defines_a_closure_is_shown_only_if_the_closure_runs() {
    SAMPLE.run("closure").at("filter(is_large)").has(&["let is_large", "81 > 80: yes"]).lacks("_unused");
}

#[test]
fn a_helper_that_has_chosen_the_arm_of_the_marked_line_is_not_folded() {
    SAMPLE.run("helpers").at("guard.term = 60").has(&["match guard.lag()", "- self.term", "returns 59"]);
}

#[test]
fn a_helper_that_ignores_its_parameters_is_not_folded() {
    SAMPLE.run("helpers").at("guard.term = 60").has(&["keep(guard.save())", "| Ok(())"]).has(&["| return None;"]);
}
