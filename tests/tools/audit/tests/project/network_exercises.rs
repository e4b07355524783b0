//! Tests the answers to the exercises in labrpc's manual, under several seeds.

#[path = "../../../../../labrpc/examples/exercises.rs"]
#[allow(dead_code, reason = "the tests do not call its `main`")]
mod example;

use std::collections::BTreeSet;
use std::fs;

use super::lab_command::solution;
use super::root;
use super::starter::{starter, text};

const PAGE: &str = "labrpc/docs/exercises.md";
const SEEDS: u64 = 50;

/// Returns the first code block in this language from an exercise. A `text` block is in its answer.
fn block(page: &str, number: usize, language: &str) -> String {
    assert!(page.contains(&format!("--example exercises -- {number}\n")));
    let heading = if language == "text" { format!("\n### Answer {number}\n") } else { format!("\n## {number}. ") };
    let (_, rest) = page.split_once(&heading).unwrap().1.split_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0.to_owned()
}

fn events(number: usize, seed: u64) -> Vec<String> {
    example::timeline(number, seed).into_iter().map(|(_, text)| text).collect()
}

#[test]
fn a_starter_contains_the_code_that_the_page_shows() {
    let starter = starter("2a");
    let source = text(&starter, "labrpc/examples/exercises.rs").replace("\n    ", "\n");
    for number in 1..=5 {
        let body = block(&text(&starter, PAGE), number, "rust,ignore");
        assert!(source.contains(&format!("{{\n{body}}}")), "exercise {number}");
    }
}

/// A terminal shows what a browser folds, so the answers have a section of their own.
#[test]
fn answers_come_after_all_questions() {
    for page in [PAGE, "labsim/docs/scheduler.md"] {
        let text = fs::read_to_string(root().join(page)).unwrap();
        let (questions, answers) = text.split_once("\n## Answers\n").unwrap();
        assert!(
            !questions.contains("<details>") && !questions.contains("# Answer") && !answers.contains("\n## "),
            "{page}"
        );
    }
}

#[test]
fn each_answer_shows_the_real_timeline() {
    let page = fs::read_to_string(root().join(PAGE)).unwrap();
    for number in 1..=5 {
        let lines = example::timeline(number, 0).into_iter();
        let printed = String::from_iter(lines.map(|(at, text)| format!("{:>4} ms  {text}\n", at.as_millis())));
        assert_eq!(block(&page, number, "text"), printed, "exercise {number}");
    }
}

#[test]
fn the_answers_about_cuts_and_crashes_hold_for_other_seeds() {
    for (number, reason) in [(1, "cut"), (3, "cut"), (4, "late"), (5, "crashed")] {
        let expected = events(number, 0);
        assert!(expected.contains(&format!("network drops the reply ({reason})")), "{expected:?}");
        (1..SEEDS).for_each(|seed| assert_eq!(events(number, seed), expected, "exercise {number}, seed {seed}"));
    }
}

#[test]
fn held_requests_all_arrive_and_in_either_order() {
    let mut orders = BTreeSet::new();
    for seed in 0..SEEDS {
        let mut timeline = example::timeline(2, seed);
        timeline.retain(|(at, text)| (500..520).contains(&at.as_millis()) && text.contains("gets Ok"));
        assert_eq!(timeline.len(), 2, "seed {seed}");
        orders.insert(timeline.iter().any(|(_, text)| text.ends_with("Ok(1) for A")));
    }
    assert_eq!(orders.len(), 2);
}

#[test]
fn held_requests_are_executed_after_the_release() {
    for seed in 0..SEEDS {
        let events = events(2, seed);
        let release = events.iter().position(|event| event == "link to the server is released").unwrap();
        for execution in ["server executes A", "server executes B"] {
            let position = events.iter().position(|event| event.starts_with(execution));
            assert!(position.is_some_and(|position| position > release), "seed {seed}: {events:?}");
        }
    }
}

#[test]
fn the_suggested_seed_shows_the_other_order() {
    let page = fs::read_to_string(root().join(PAGE)).unwrap();
    let seed = page.split_once("such as `--seed ").and_then(|(_, rest)| rest.split_once('`')).unwrap().0;
    let events = events(2, seed.parse().unwrap());
    assert!(events.contains(&"client gets Ok(1) for B".to_owned()), "{events:?}");
}

#[test]
fn the_story_does_not_call_one_cut_link_a_partition() {
    let lab = solution();
    lab.write("one-way.scenario", "wait for a leader as A\nname a follower B\nwait 20ms\ncut from B to A\nwait 1s\n");
    lab.run("replay one-way.scenario --seed 0 --html page.html").exits(0);
    assert!(lab.read("page.html").contains("\"Cut links: from S0 to S2\""));
}
