//! Tests the scoring and formatting of report cards.

use super::*;
use crate::report::diagnostic::COLUMNS;
use crate::run::{Continuation, Outcome, Run};
use grading::check::{Code, Finding, Harm};

#[test]
fn a_card_of_stripped_lines_is_the_same_card() {
    let (mut whole, mut stored) = (Card::default(), Card::default());
    for (name, seed) in [("rpc_bytes_2b", 0), ("rpc_bytes_2b", 1), ("backup_2b", 0), ("backup_2b", 1)] {
        let mut run = run(name, ((name, seed) == ("backup_2b", 1)).then_some(Code::NoProgress), &[]);
        run.seed = seed;
        run.usage.insert("bytes".to_owned(), ResourceUsage { most: 7 - seed, allowed: 9, is_usual: false });
        whole.count(&run);
        stored.strip(&mut run);
        assert_eq!((run.goals.is_empty(), run.usage.is_empty()), (seed == 1, seed == 1), "{run:?}");
        stored.count(&serde_json::from_str(&run.whole()).expect("it is a line"));
    }
    let [card, expected] = [&stored, &whole].map(|card| card.long(&Registry::labs(), Duration::ZERO));
    assert_eq!((&card, stored.worst()), (&expected, Some(Kind::Liveness)));
    for part in ["up to 7 bytes (limit 9)", "backup_2b: 1 of 2 seeds failed; the shortest is --seed 1", "3/4"] {
        assert!(card.contains(part), "{part}: {card}");
    }
}

/// A run with an unknown result counts neither as passed nor as failed in the points.
#[test]
fn what_is_unknown_is_left_out_of_the_points() {
    let card_of = |runs: &str| {
        let mut card = Card::default();
        for letter in runs.chars() {
            let mut run = Run::sample("reelection_2a", 0, (letter == 'f').then(|| Finding::new(Code::NoProgress)));
            if letter == '?' {
                run.outcome = Outcome::Unknown("it had no processor".to_owned());
            }
            card.count(&(&run).into());
        }
        (card.long(&Registry::labs(), Duration::ZERO), card.worst())
    };
    let (card, worst) = card_of(".?.?f.");
    let row = card.lines().nth(1).expect("there is a row").split_whitespace().take(3).collect::<Vec<_>>();
    let points = f64::from(grading::suites::find("reelection_2a").expect("it is a test").points);
    assert_eq!(row, ["reelection_2a", &format!("{:.1}/{points}", 0.75 * points), "3/4"], "{card}");
    assert!(card.contains("reelection_2a: 2 of 6 runs were inconclusive and do not affect the score\n"), "{card}");
    assert_eq!(worst, Some(Kind::Liveness));
    assert_eq!(card_of("..?").1, None, "all that is known passed");
    let (card, worst) = card_of("???");
    assert!(card.contains("0.0/0") && worst == Some(Kind::Harness), "nothing is known of it: {card}");
}

#[test]
fn a_raft_that_shows_no_state_gets_a_note_unless_all_its_runs_failed() {
    let has_note = |test, finding: Option<Code>| {
        let mut card = Card::default();
        card.count(&(&Run::sample(test, 0, finding.map(Finding::new))).into());
        card.long(&Registry::labs(), Duration::ZERO).contains("note: no server publishes its state")
    };
    assert!(has_note("reelection_2a", None));
    assert!(!has_note("reelection_2a", Some(Code::NoProgress)));
    assert!(!has_note("reliable_put_1a", None), "this part has no Raft");
}

/// Builds the summary of a run of `test` that ends with `finding`, if any, and has these warnings.
fn run(test: &str, finding: Option<Code>, warnings: &[Code]) -> RunSummary {
    let mut run = Run::sample(test, 0, finding.map(Finding::new));
    run.warnings = warnings.iter().copied().map(Finding::new).collect();
    run.stats.goals.insert(Goal::View);
    RunSummary::from(&run)
}

/// Returns a card with two seeds of each 2A and 2B test. Seed 1 of `reelection_2a` violates a safety rule and has the
/// given `continuation`.
fn card_with(continuation: Option<Continuation>) -> Card {
    let mut card = Card::default();
    for test in Registry::labs().all().filter(|test| ["2a", "2b"].contains(&test.part.name)) {
        card.count(&run(test.name, None, &[]));
        let mut second = run(test.name, (test.name == "reelection_2a").then_some(Code::SecondVote), &[]);
        second.seed = 1;
        second.continuation = continuation.clone().filter(|_| second.verdict == Verdict::Fail);
        card.count(&serde_json::from_str(&second.whole()).expect("it is a line"));
    }
    card
}

fn search(from: &str, harm: Option<Harm>) -> PartSearch {
    let harmful = harm.map(|_| "swarm_2a --seed 9".to_owned());
    PartSearch {
        part: "2a".to_owned(),
        from: from.to_owned(),
        runs: 70,
        steps: 1,
        harm,
        harmful,
        is_complete: true,
        cut_short: None,
    }
}

/// Returns the scores of 2A and 2B in tenths of a point, and the short card with its whitespace collapsed.
fn graded(card: &Card) -> (Vec<u64>, String) {
    let text = card.short(&Registry::labs(), Duration::ZERO);
    let tenths = card.points(&Registry::labs()).iter().map(|part| part.tenths).collect();
    (tenths, Vec::from_iter(text.split_whitespace()).join(" "))
}

#[test]
fn only_harm_limits_a_part_and_the_card_is_provisional_until_its_search() {
    let mut card = card_with(Some(Continuation { passed: true, ..Continuation::default() }));
    let due = |card: &Card| Vec::from_iter(card.due_searches(&Registry::labs()).iter().map(Job::to_string));
    assert_eq!(due(&card), ["reelection_2a --seed 1"]);
    card.add_search(search("reelection_2a --seed 7", None));
    let (tenths, text) = graded(&card);
    assert!(
        tenths == [170, 300] && text.contains("provisional score; to search for harm, run: cargo lab run 2a"),
        "{text}"
    );

    card.add_search(search("reelection_2a --seed 1", None));
    let (tenths, text) = graded(&card);
    assert!(text.contains("2a: 3.0 points lost for safety violations; no harm was found in 71 runs"), "{text}");
    assert!(tenths == [170, 300] && !text.contains("provisional") && due(&card).is_empty(), "{text}");
    assert_eq!(card.worst(), Some(Kind::Safety));

    card.add_search(search("reelection_2a --seed 7", Some(Harm::TwoLeaders)));
    let (tenths, text) = graded(&card);
    assert!(
        tenths == [100, 300] && text.contains("lead the same term: cargo lab run swarm_2a --seed 9 --harm"),
        "{text}"
    );
}

#[test]
fn a_failing_continuation_loses_its_share_and_a_missing_one_leaves_the_score_provisional() {
    assert_eq!(graded(&card_with(Some(Continuation::default()))).0, [150, 300]);
    let stored = card_with(None);
    let (tenths, text) = graded(&stored);
    assert!(tenths == [180, 300] && text.contains("2a: provisional score"), "{text}");
    assert!(stored.due_searches(&Registry::labs()).is_empty());
}

#[test]
fn waste_counts_as_one_warning_that_names_each_test() {
    let (registry, mut card) = (Registry::labs(), Card::default());
    for (test, most) in [("count_2b", 8), ("backup_2b", 9), ("basic_agree_2b", 7)] {
        let mut run = run(test, None, &[]);
        run.usage.insert("leaders".to_owned(), ResourceUsage { most, allowed: 7, is_usual: true });
        card.count(&run);
    }
    let points = |name| u64::from(registry.find(name).expect("it is there").points);
    let lost = card.points(&registry)[0].lost_to_warnings;
    let wasteful = points("count_2b") + points("backup_2b");
    assert_eq!(lost, (wasteful + points("basic_agree_2b")).div_ceil(5));
    let text = card.long(&registry, Duration::ZERO);
    assert!(
        text.contains("warning: backup_2b, count_2b: up to 9 leaders; an efficient solution needs at most 7\n"),
        "{text}"
    );
}

#[test]
fn findings_count_for_their_part_and_the_short_card_says_so() {
    let (registry, mut card) = (Registry::labs(), Card::default());
    for test in registry.all() {
        (0..100).for_each(|_| card.count(&run(test.name, None, &[])));
    }
    // Two of these warning codes belong to the same rule, so the part is penalized for two rules.
    card.count(&run("reelection_2a", None, &[Code::HeartbeatLate, Code::FirstHeartbeatLate]));
    card.count(&run("many_elections_2a", None, &[Code::HeartbeatLate, Code::WaitUnderLock]));
    card.count(&run("adversary_2b --only 3", Some(Code::CommandsAppliedDiffer), &[]));
    card.count(&run("persist1_2c", Some(Code::NoProgress), &[]));
    let longest = registry.all().max_by_key(|test| test.name.len()).expect("there are tests").name;
    let mut alone = Card::default();
    alone.count(&run(longest, Some(Code::Panic), &[]));
    let text = alone.short(&registry, Duration::ZERO);
    assert!(text.contains(longest) && text.lines().all(|line| line.len() <= COLUMNS), "{text}");
    // A warning that fails a strict run does not count as a safety violation, whatever its exit code.
    card.count(&run("adversary_2d", Some(Code::MatchIndexFalls), &[]));
    let tenths = Vec::from_iter(card.points(&registry).iter().map(|part| part.tenths));
    assert_eq!(tenths, [100, 100, 192, 150, 299, 199, 0, 600, 400]);
    let text = card.short(&registry, Duration::ZERO);
    for part in [
        "2a: 0.8 points lost for warnings about Leaders.1, LockHeld\n",
        "2b: 15.0 points lost for a safety",
        "persist1_2c",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!text.contains("backup_2b") && !text.contains("more seeds"), "{text}");

    registry.all().for_each(|test| card.count(&run(test.name, Some(Code::Panic), &[])));
    let text = card.short(&registry, Duration::ZERO);
    assert!(text.contains("5 of 5 tests fail") && text.lines().count() <= 15, "{text}");
    assert!(text.lines().all(|line| line.len() <= COLUMNS), "{text}");
}

#[test]
fn the_card_explains_full_points_beside_failed_seeds() {
    for passed in [true, false] {
        let (_, text) = graded(&card_with(Some(Continuation { passed, ..Continuation::default() })));
        assert_eq!(text.contains("may keep its points"), passed, "{text}");
    }
}
