//! Tests the folding with hand-written turns, whose probes report no values.

use super::*;
use crate::probe::Kind;
use crate::protocol::{Hit, Turn};
use crate::request::ChosenTurn;
use crate::request::Relevance::{self, Cited, Marked, Related};
use crate::source::Source;

const CODE: &str = "\
fn handle() {
    let last = double();
    for entry in entries {
        push();
    }
    done();
}
fn double() -> u8 {
    2 * 3
}
fn push() {
}
";
/// In a turn's lines, this stands for the return from a function.
const RETURN: usize = 0;
const HANDLE: [usize; 19] = [1, 2, 8, 9, RETURN, 3, 4, 11, RETURN, 3, 4, 11, RETURN, 3, 4, 11, RETURN, 6, RETURN];

/// Lists turns of different threads. Each is given as the lines that it runs, or whose loops it iterates.
fn listing(code: &str, turns: &[(Relevance, &[usize])], is_verbose: bool) -> String {
    let sources = Sources(vec![Source::new(0, "a.rs", code).unwrap()]);
    let probes = &sources.0[0].probes;
    let mut choice = Choice { is_of_failure: true, ..Choice::default() };
    let mut traces = Vec::new();
    let mut order = 0;
    for (thread, (relevance, lines)) in (0..).zip(turns) {
        let turn = Turn { thread, ..Turn::default() };
        choice.turns.push(ChosenTurn { turn, event: 0, relevance: *relevance, cause: "runs".to_owned() });
        let mut first = Vec::new();
        for line in *lines {
            let is_wanted = |kind: &Kind| matches!(kind, Kind::Outcome { .. }) || !kind.has_values();
            let own = Vec::from_iter(
                (0..probes.len()).filter(|it| probes[*it].line == *line && is_wanted(&probes[*it].kind)),
            );
            let iteration = own.iter().position(|index| matches!(probes[*index].kind, Kind::Iteration { .. }));
            let is_repeated = first.iter().any(|hit: &Hit| own.contains(&(hit.probe as usize)));
            let skipped = iteration.filter(|_| is_repeated).unwrap_or(0);
            first.extend(own[skipped..].iter().map(|index| Hit { probe: *index as u64, ..Hit::default() }));
            first.extend((*line == RETURN).then(|| Hit { is_return: true, ..Hit::default() }));
        }
        for hit in &mut first {
            order += 1;
            hit.order = order;
        }
        traces.push(Trace { turn, thread: format!("t{thread}"), first, ..Trace::default() });
    }
    let text = text(&sources, &choice, &traces, &[], is_verbose);
    String::from_iter(text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n"))
}

#[test]
fn the_marked_turn_shows_each_helper_once_and_counts_repetitions() {
    let expected = "\
0.000 test: thread `t0` runs
a.rs:2 let last = double();
a.rs:9 | 2 * 3
a.rs:3 for entry in entries {
a.rs:4 push();
a.rs:11 | fn push() { // does nothing
.. 2 more repetitions of these lines
a.rs:6 done();
";
    assert_eq!(listing(CODE, &[(Marked, &HANDLE)], false), expected);
    assert_eq!(listing(CODE, &[(Marked, &HANDLE)], true).matches("does nothing").count(), 3);
}

#[test]
fn another_turn_folds_a_helper_that_only_computes_and_names_it() {
    let text = listing(CODE, &[(Cited, &HANDLE), (Marked, &[6])], false);
    assert!(!text.contains("2 * 3") && text.contains("does nothing"), "{text}");
    assert!(text.ends_with("Folded (see --verbose): calls of `double`.\n"), "{text}");
}

#[test]
fn a_turn_without_new_lines_is_shown_only_if_it_is_cited() {
    let text = listing(CODE, &[(Related, &HANDLE), (Cited, &HANDLE), (Marked, &HANDLE)], false);
    assert!(!text.contains("`t0`") && text.contains("1 related turn"), "{text}");
    assert!(text.find("`t1`").unwrap() < text.find("`t2`").unwrap(), "{text}");
}

#[test]
fn a_long_listing_keeps_the_marked_turn_and_the_headings_of_the_others() {
    let code = "fn f() {\n".to_owned() + &"g();\n".repeat(300) + "}";
    let [first, second] = [2..52, 52..302].map(Vec::from_iter);
    let text = listing(&code, &[(Cited, &first), (Marked, &second)], false);
    assert!(text.starts_with("0.000 test: thread `t0` runs (50 lines folded)\n"), "{text}");
    assert!(text.contains(".. 130 lines are left out\n") && text.contains("a.rs:301"), "{text}");
    assert_eq!(listing(&code, &[(Cited, &first), (Marked, &second)], true).lines().count(), 302);
}

#[test]
fn a_turn_that_does_not_fit_keeps_only_its_new_lines() {
    let code = "fn f() {\n".to_owned() + &"g();\n".repeat(60) + "}";
    let [longer, shorter] = [2..62, 2..60].map(Vec::from_iter);
    let text = listing(&code, &[(Related, &longer), (Marked, &shorter)], false);
    assert!(text.starts_with("0.000 test: thread `t0` runs\n.. 58 lines folded\na.rs:60 g();\n"), "{text}");
}

#[test]
fn an_iteration_has_its_own_header_if_the_turn_begins_in_the_previous_one() {
    let code = "fn f() {\nwhile g() {\nh();\ni();\n}\n}";
    let sources = Sources(vec![Source::new(0, "a.rs", code).unwrap()]);
    let probes = &sources.0[0].probes;
    let iteration = probes.iter().position(|probe| matches!(probe.kind, Kind::Iteration { .. })).unwrap();
    let resumed_then_whole = (iteration + 1..probes.len()).chain(iteration..probes.len());
    let first =
        (0..).zip(resumed_then_whole).map(|(order, index)| Hit { probe: index as u64, order, ..Hit::default() });
    let chosen = ChosenTurn { turn: Turn::default(), event: 0, relevance: Marked, cause: String::new() };
    let choice = Choice { turns: vec![chosen], ..Choice::default() };
    let text = text(&sources, &choice, &[Trace { first: first.collect(), ..Trace::default() }], &[], false);
    assert_eq!(text.matches("while g()").count(), 2, "{text}");
}
