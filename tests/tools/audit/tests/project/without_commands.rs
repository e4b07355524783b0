//! Tests `lab why --without`, which repeats a run without one decision. `../planted` tests it on failing runs.

use std::fs;

use course::cli_testing::{Cli, Finished};
use labsim::rand::Stream;
use serde_json::json;

use super::html_pages::failure_path;
use super::lab_command::solution;
use super::project_file;
use super::switch_commands::numbered;

const LOSSY: &str = "raft/scenarios/lossy.scenario";

/// For each kind of decision: a test, its log, the words of a line that has one, and the flags that omit it.
const KINDS: [[&str; 5]; 5] = [
    [LOSSY, "calls", " lost (link)", "--call", " loss"],
    [LOSSY, "calls", "(duplicated)", "--call", " duplicate"],
    [LOSSY, "calls", " ms  yes, ", "--call", " delay"],
    ["reelection_2a", "calls", "request lost (cut link)", "--call", " cut"],
    ["basic_agree_2b", "threads", " is preempted (", "--switch", ""],
];

fn workspace() -> Cli {
    let lab = solution();
    lab.write(LOSSY, project_file(LOSSY));
    lab
}

fn after<'a>(output: &'a Finished, label: &str) -> &'a str {
    let rest = output.stdout.split_once(label).unwrap_or_else(|| panic!("no {label:?}: {}", output.stdout)).1;
    rest.lines().next().unwrap()
}

fn saved_run(output: &Finished) -> &str {
    after(output, "B is saved: cargo lab replay ")
}

/// Returns the time in microseconds and the kind of each event, and whether it is a random loss. It leaves out the
/// decisions of a saved run, and the periodic states that those shift.
fn outline(events: &str) -> Vec<(f64, &str, bool)> {
    fn field<'a>(line: &'a str, key: &str) -> &'a str {
        line.split_once(key).unwrap().1.split(',').next().unwrap().trim_matches('"')
    }
    let all = events.lines().skip(1).map(|line| {
        let kind = field(line, r#""kind":"#);
        (field(line, r#""at_us":"#).parse().unwrap(), kind, kind == "loss" && line.contains(r#""by":"rules""#))
    });
    all.filter(|(_, kind, _)| !["decision", "state"].contains(kind)).collect()
}

fn events(lab: &Cli, run: &str) -> String {
    lab.run(&format!("replay {run} --ndjson -")).exits(0).stdout
}

fn first_with(lab: &Cli, run: &str, log: &str, words: &str) -> u64 {
    let list = lab.run(&format!("replay {run} --log {log}")).exits(0).stdout;
    numbered(&list).into_iter().find(|(_, line)| line.contains(words)).unwrap_or_else(|| panic!("{list}")).0
}

/// Omits a random decision of each kind from the runs of `count` seeds.
fn omit_seeded_decisions(count: usize) {
    let lab = workspace();
    for [test, log, words, flag, fault] in KINDS {
        let with_decision = (0..).filter_map(|seed| {
            let run = format!("{test} --seed {seed}");
            let list = lab.run(&format!("replay {run} --log {log}")).exits(0).stdout;
            let mut lines = Vec::from_iter(numbered(&list).into_iter().filter(|(_, line)| line.contains(words)));
            lines.retain(|(_, line)| fault != " delay" || !line.contains(".0 ms") && !line.contains(" 0."));
            let (number, _) =
                lines.get(Stream::new(seed, "decision", 0, 0).below(lines.len().max(1) as u64) as usize)?;
            Some((run, *number))
        });
        // If the test cuts off two servers at once, the link between them has no decision of its own.
        let omit = |(run, number)| (lab.run(&format!("why {run} {flag} {number} --without{fault}")), run);
        let has_decision =
            |(output, _): &(Finished, _)| fault != " cut" || !output.stderr.contains("several decisions");
        let outputs = Vec::from_iter(with_decision.take(2 * count + 2).map(omit).filter(has_decision).take(count));
        assert_eq!(outputs.len(), count);
        for (output, run) in outputs {
            let output = output.exits(0);
            let at = after(&output, "B omits this decision: ").split(' ').next().unwrap().parse::<f64>().unwrap() * 1e6;
            let both = [&run, saved_run(&output)].map(|run| events(&lab, run));
            let [a, b] = both.each_ref().map(|events| outline(events));
            let [before_a, before_b] = [&a, &b].map(|events| &events[..events.partition_point(|it| it.0 < at - 0.5)]);
            assert!(before_a == before_b && a != b, "{}", output.stdout);

            // A new process finds the same difference in the saved run.
            let seed = run.rsplit(' ').next().unwrap();
            let difference = lab.run(&format!("diff {seed} {}", saved_run(&output))).exits(1).stdout;
            let difference = &difference[difference.find("the runs diverge").unwrap()..];
            assert!(output.stdout.contains(difference), "{difference}\n{}", output.stdout);
        }
    }
}

#[test]
fn the_runs_agree_up_to_the_decision_and_the_saved_run_repeats_the_new_one() {
    omit_seeded_decisions(1);
}

/// `LAB_DECISIONS` sets how many.
#[test]
#[ignore = "takes several seconds"]
fn several_decisions_of_each_kind_are_omitted() {
    omit_seeded_decisions(std::env::var("LAB_DECISIONS").map_or(5, |count| count.parse().unwrap()));
}

#[test]
fn a_lost_request_arrives_and_the_page_offers_that_command() {
    let (lab, run) = (solution(), "unreliable_agree_2c --seed 1");
    let command = format!("why {run} --call 1 --without loss");
    let output = lab.run(&command).exits(0).prints(&["the loss of the request", "\nB: passes\n"]);
    lab.run(&format!("why {} --call 1", saved_run(&output))).prints(&["The handler ran once."]);

    // A saved run works as the original too, and keeps what it already lacks.
    let later = first_with(&lab, saved_run(&output), "calls", " lost (rules)");
    let again = lab.run(&format!("why {} --call {later} --without", saved_run(&output))).exits(0);
    lab.run(&format!("why {} --call 1", saved_run(&again))).prints(&["The handler ran once."]);
    assert!(first_with(&lab, saved_run(&again), "calls", " lost (rules)") > later);

    let events = lab.run(&format!("replay {run} --ndjson - --html page.html")).json();
    let loss = events.iter().find(|event| event["kind"] == "loss" && event["fields"]["call"] == 1).unwrap();
    fs::write(failure_path("what-if-loss.html"), lab.read("page.html")).unwrap();
    let offer = json!({"event": loss["causes"][0], "command": command});
    fs::write(failure_path("what-if-loss.json"), offer.to_string()).unwrap();
}

#[test]
#[ignore = "takes several seconds"]
fn faults_after_the_end_of_the_original_run_still_happen() {
    let lab = solution();
    let has_later_loss = |seed| {
        let run = format!("unreliable_agree_2c --seed {seed}");
        let call = first_with(&lab, &run, "calls", " lost (rules)");
        let output = lab.run(&format!("why {run} --call {call} --without")).exits(0);
        let end = outline(&events(&lab, &run)).last().unwrap().0;
        outline(&events(&lab, saved_run(&output))).iter().any(|(at, _, is_loss)| *is_loss && *at > end)
    };
    assert!((0..20).any(has_later_loss));
}

#[test]
fn a_scripted_test_has_no_verdict_without_its_fault() {
    let lab = solution();
    let without =
        |run, result| lab.run(&format!("why {run} --call {} --without", first_with(&lab, run, "calls", result)));
    let output =
        without("reelection_2a --seed 1", "request lost (cut link)").prints(&[" is cut off\n", "\nB: no verdict"]);
    let replayed = lab.run(&format!("run {}", saved_run(&output))).prints(&["no verdict"]);
    assert!(!replayed.stdout.contains("passed"), "{}", replayed.stdout);
    assert_eq!(lab.run(&format!("replay {} --ndjson -", saved_run(&output))).json()[0]["verdict"], "unknown");
    assert_eq!(lab.run(&format!("run {} --json", saved_run(&output))).json()[0]["verdict"], "unknown");
    lab.run(&format!("replay {} --ndjson events.ndjson", saved_run(&output)));
    lab.run("diff events.ndjson 1").prints(&["A: events.ndjson has no verdict\n"]);

    // Removing something else from that run does not give it a verdict.
    let switch = first_with(&lab, saved_run(&output), "threads", " is preempted (");
    lab.run(&format!("why {} --switch {switch} --without", saved_run(&output)))
        .prints(&[" has no verdict\nB: no verdict"]);
    lab.run(&format!("diff {} 1", saved_run(&output))).prints(&[" has no verdict\n"]);

    // The checks of this test hold with any faults.
    without("persist2_2c --seed 1", "(server down)").prints(&[" crashes\n", "\nB: passes\n"]);
}

#[test]
fn the_step_that_drops_a_message_is_found_among_others() {
    let lab = solution();
    let steps = "when a server replies to entries: drop, pause A for 2s\ngive A a command\nwait 3s\n";
    lab.write("paused.scenario", format!("part 2b\nseed 0\nwait for a leader as A\n{steps}"));
    let call = first_with(&lab, "paused.scenario", "calls", "reply lost (diversion)");
    let output = lab.run(&format!("why paused.scenario --call {call} --without")).exits(0);
    assert!(after(&output, "B omits this decision: ").contains(" drop"), "{}", output.stdout);
}

#[test]
fn the_latest_outage_before_the_call_is_omitted() {
    let lab = solution();
    for (fault, repair, result, words) in [
        ("isolate B", "connect B", "(cut link)", "the cut of the link"),
        ("crash B", "restart B", "(server down)", "the crash of"),
        ("hold from A to B", "release", "", "the hold of the link"),
        ("pause B for 120ms", "wait 1ms", "", "the pause of"),
    ] {
        let outage = format!("{fault}\nwait 120ms\n{repair}\n");
        let steps = format!("wait for a leader as A\nname a follower B\nwait 50ms\n{outage}wait 1s\n{outage}wait 1s\n");
        lab.write("twice.scenario", format!("part 2c\nseed 1\n{steps}"));
        let list = lab.run("replay twice.scenario --log calls --time 1.3..1.7").exits(0).stdout;
        let is_affected = |line: &str| match result {
            "" => line.split_whitespace().nth(3).unwrap().parse::<f64>().unwrap() > 15.0,
            _ => line.contains(result),
        };
        let (call, _) =
            numbered(&list).into_iter().find(|(_, line)| is_affected(line)).unwrap_or_else(|| panic!("{list}"));
        let output = lab.run(&format!("why twice.scenario --call {call} --without")).exits(0).prints(&[words]);
        assert!(after(&output, "B omits this decision: ").starts_with("1."), "{}", output.stdout);
    }
}

#[test]
fn a_step_that_fires_often_is_one_decision() {
    let lab = solution();
    let steps = "whenever B replies to AppendEntries: drop, drift B +1%\nwait 1s\n";
    lab.write("often.scenario", format!("part 2a\nseed 1\nwait for a leader as A\nname a follower B\n{steps}"));
    let call = first_with(&lab, "often.scenario --time 0.8..", "calls", "reply lost (diversion)");
    let output = lab.run(&format!("why often.scenario --call {call} --without")).exits(0);
    assert!(after(&output, " later repetitions: ").contains(" drop"), "{}", output.stdout);
    assert!(!output.stdout.contains("the result of call"), "{}", output.stdout);
}

#[test]
fn it_says_so_if_no_decision_is_responsible() {
    let (lab, run) = (solution(), "initial_election_2a --seed 0");
    lab.run(&format!("why {run} --call 1 --without")).rejects("no decision has lost, delayed or duplicated call 1");
    lab.run(&format!("why {run} --call 1 --without duplicate")).rejects("call 1 has no duplicate");
    lab.run(&format!("why {run} --call 9999 --without")).rejects("its calls are 1 to ");
    let sleep = first_with(&lab, run, "threads", " sleeps (");
    lab.run(&format!("why {run} --switch {sleep} --without")).rejects("no scheduling decision is responsible");
    lab.run(&format!("why {run} --switch 2 --without loss")).rejects("--without takes no value");
    lab.run(&format!("why {run} --without")).rejects("--call <NUMBER>|--switch <NUMBER>");
}
