//! Tests the cases in which a listing could easily say something false.

use plumbing::listing_request::{Choice, ChosenTurn, Moment, Question, Relevance};
use probed::protocol::Search;

use super::program::{Run, SAMPLE};
use crate::replay::Replay;

/// Returns the choice of the run's first turn.
fn first_turn(run: &Run<'_>) -> Choice {
    let turn = run.replays().record(&Default::default(), Search::Hit(1)).unwrap().found[0];
    let chosen = ChosenTurn { moment: Moment { turn, event: u64::MAX }, relevance: Relevance::Marked };
    Choice { turns: vec![chosen], ..Choice::default() }
}

#[test]
fn a_heading_gives_a_clock_that_differs() {
    SAMPLE.run("clock").at("Instant::now() + MILLISECOND").has(&["0.000 fast (its own clock shows 0.200s)"]);
}

#[test]
fn a_heading_omits_a_clock_that_its_lines_do_not_read() {
    SAMPLE.run("clock").at(r#"keep("woken")"#).lacks("own clock");
}

#[test]
fn a_let_chain_binds_its_variables_before_its_block() {
    SAMPLE.run("patterns").at("keep(found + 14)").has(&["taken; found = 19"]).lacks("in the end, found");
}

#[test]
fn a_heading_truncates_a_wait_as_the_story_does() {
    SAMPLE.run("clock").at(r#"keep("woken")"#).has(&["wakes after 28 ms"]);
}

#[test]
fn a_lock_never_gets_the_mark() {
    let mut run = SAMPLE.run("folding");
    let choice = Choice { mark: Some(SAMPLE.place("let mut state = shared.lock();")), ..first_turn(&run) };
    run.ask(Question::Failure(choice)).has(&["sorted.sort()"]).lacks("\n>");
}

#[test]
fn the_only_change_of_the_field_that_a_failure_is_about_gets_the_mark_of_its_lock() {
    let mut run = SAMPLE.run("folding");
    let mut ask = |word: &str| {
        let mark = Some(SAMPLE.place("let mut state = shared.lock();"));
        let choice = Choice { mark, field_word: Some(word.to_owned()), ..first_turn(&run) };
        run.ask(Question::Failure(choice))
    };
    ask("commit").lacks("\n>"); // A loop changes it three times.
    ask("vote").lacks("\n>");

    let mut run = SAMPLE.run("helpers");
    let choice = Choice { field_word: Some("term".to_owned()), ..first_turn(&run) };
    run.ask(Question::Failure(choice)).marks("guard.term = 60");
}

#[test]
fn long_operands_show_where_they_differ() {
    SAMPLE.run("folding").line("let is_same =").has(&[", 1, 1", "==", ": no"]).lacks("not printed");
}

#[test]
fn only_the_execution_that_panics_is_marked_and_nothing_after_it_is_listed() {
    let mut run = SAMPLE.run("panic");
    let choice = first_turn(&run);
    let stack = ["call: checked(count)", "it is positive"].map(|code| SAMPLE.place(code)).to_vec();
    let panic = Some((choice.turns[0].moment.turn, stack.clone()));
    let listing = run.ask(Question::Failure(Choice { mark: stack.last().cloned(), panic, ..choice }));
    let listing = listing.has(&["and panics", "count = 1", "count = 0", "> sample.rs"]).marks("checked_sub");
    assert_eq!(listing.0.matches("is_stale: count > 9").count(), 1);
}

#[test]
fn a_panic_in_untraced_code_is_named() {
    let mut run = SAMPLE.run("folding");
    let choice = first_turn(&run);
    let panic = Some((choice.turns[0].moment.turn, vec!["src/view.rs:7:1".to_owned()]));
    run.ask(Question::Failure(Choice { panic, ..choice })).has(&["it panics at src/view.rs:7:1"]);
}

#[test]
fn an_endless_loop_shows_its_first_iterations_and_the_origin_of_its_condition() {
    let mut run = SAMPLE.run_without_record("endless");
    run.request.run.hangs = true;
    run.request.run.identity = SAMPLE.identity_of_hang("endless");
    let listing = run.ask(Question::Failure(Choice::default())).marks("while state.term > 10");
    let listing = listing.has(&["50 > 10: yes", "50 > 10: yes", "still repeating"]);
    listing.row("state.term = 50", "state.term = 50");
    assert!(listing.0.lines().count() < 30);
    run.line("while state.term > 10").has(&["times before the run was stopped"]);
}

#[test]
fn a_value_that_its_debug_code_changes_is_not_shown() {
    SAMPLE.run("debug").at("keep(left)").has(&["plain = 8", "left = 10"]).lacks("emptied =");
}

#[test]
fn unusual_statements_keep_their_probes_and_labels() {
    SAMPLE
        .run("unusual")
        .at("keep((is_path")
        .has(&["first = 4; second = 12"])
        .has(&["Counter { count } =", "// count", "6"])
        .lacks("// count }")
        .has(&["name.push('!');", r#"name: "a//b" -> "a//b!""#])
        .has(&[r#"name.contains("a//b"): yes"#])
        .has(&["commit: 0 -> 1", "term: 1 -> 0"])
        .lacks("missing");
}

#[test]
fn a_literal_is_not_the_writer_of_a_value_that_default_has_built() {
    SAMPLE.run("default").at("other.count + 9").has(&["thread `reader`"]).lacks("count: 0");
}

#[test]
fn a_replay_that_crashes_or_cannot_write_its_recording_says_so() {
    for (name, words) in [("crash", "the last words"), ("unwritable", "cannot write")] {
        let error = SAMPLE.run_without_record(name).replays().run().unwrap().err().unwrap().error();
        assert!(error.contains(words) && !error.contains("differs"), "{error}");
    }
}

#[test]
fn a_mark_before_the_reported_input_of_its_turn_is_listed_with_its_own_lines() {
    let mut run = SAMPLE.run("queued");
    let turns = vec![run.turn_of("all jobs", Relevance::Marked)];
    let choice = Choice { turns, mark: Some(SAMPLE.place("urgent job")), ..Choice::default() };
    let listing = run.ask(Question::Failure(choice)).marks("urgent job");
    listing.has(&["25 < 26: yes", "if is_urgent", "urgent job"]).lacks("26 < 26").lacks("  .. ");
}

#[test]
fn the_write_of_one_element_is_not_called_the_source_of_another() {
    SAMPLE.run("iterated").at("*stored + 72").has(&["*stored = 0", "it is in `counted.log`, which"]);
}

#[test]
fn an_atomic_is_not_linked_to_its_initial_value() {
    let mut run = SAMPLE.run("atomic");
    run.request.is_verbose = true;
    run.at("if is_done.load").has(&["is_done = true"]).lacks("AtomicBool::new");
}
