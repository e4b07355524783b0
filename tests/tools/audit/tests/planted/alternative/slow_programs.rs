//! Tests the reports of programs that are safe but too slow, and the lives of their entries.

use std::collections::BTreeMap;

use course::catalog::switch;
use labsim::rand::Stream;

use crate::report::Report;
use crate::workspace::{Workspace, output_of};

const SCREEN_LINES: usize = 48;

#[track_caller]
fn slow(switches: &str, run: &str) -> Report {
    Report::of_long_run(switches, &format!("{run} --no-shrink")).fits_in(SCREEN_LINES)
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn entries_that_wait_for_a_heartbeat_are_shown_with_their_stage() {
    slow("entries-wait-for-heartbeat", "speed_3a --seed 0")
        .marks_in("start", ".lock()")
        .says("although `ticker` wakes")
        .says("is appended, but not sent")
        .says("`ticker`")
        .says("= entry: cargo lab why speed_3a --seed 0 --entry ");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_slow_applier_is_shown_with_its_speed() {
    slow("applier-sleeps", "adversary_2c --seed 6")
        .marks_in("apply", "thread::sleep(")
        .says("is behind: its applied index moves from")
        .says("100 a second")
        .says("`applier` of S")
        .says("= rule: AllServers.1")
        .says("is known to be committed, but not applied")
        .omits("received nothing")
        .omits("crashes");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_run_that_advances_until_its_time_limit_is_measured() {
    slow("applier-polls-rarely", "snapshot_install_2d --seed 0")
        .says("error[time-limit]")
        .marks_in("apply", "thread::sleep(")
        .says("committed, but not applied");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn calls_that_keep_returning_until_the_time_limit_are_measured() {
    slow("clerk-sleeps", "snapshot_size_3b --seed 0")
        .says("reached its 120 s limit")
        .marks_in("call", "thread::sleep(")
        .says("on average");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn slow_backtracking_is_shown_without_a_view() {
    slow("backs-up-by-one,no-view", "adversary_2b --seed 0")
        .marks_in("answered", ".lock()")
        .says("is behind: the `prev` index that it rejects moves from")
        .says("`ticker` of S");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn slow_backtracking_is_blamed_on_the_exchange_if_the_round_trips_are_slow_too() {
    slow("backs-up-by-one", "figure8_unreliable_2c --seed 1")
        .marks_in("answered", ".lock()")
        .says("`ticker` of S3 sleeps")
        .says("messages are on their way through the network");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn deposed_leaders_are_shown_with_the_call_that_silences_them() {
    for switches in ["sender-awaits-each-reply", "sender-awaits-each-reply,no-view"] {
        slow(switches, "figure8_unreliable_2c --seed 0")
            .marks_in("exchange", ".call::<")
            .says("leaders send a follower nothing for")
            .says("`sender for S")
            .says("= rule: Leaders.1");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_leader_that_has_stepped_down_is_not_called_silent() {
    slow("steps-down-at-each-reply", "unreliable_agree_2c --seed 0").omits("= slow:");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_commit_that_is_not_announced_is_blamed_on_the_request() {
    slow("commit-never-announced", "basic_agree_2b --seed 0").says("this leads to the repeated request");
    assert!(first_life("commit-never-announced").contains("The record does not show that S0 and S1 apply it."));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_life_contains_neither_skipped_steps_nor_printed_lines() {
    let skipped = first_life("no-op,no-op-hidden");
    assert!(skipped.contains("does not show that any server applies it"), "{skipped}");
    assert_eq!(first_life("prints-each-request"), first_life(""));
}

fn first_life(switches: &str) -> String {
    let workspace = Workspace::with("prints-each-request");
    let mut lab = workspace.command();
    lab.env(switch::VARIABLE, switches).args(["why", "basic_agree_2b", "--seed", "0", "--entry", "1"]);
    String::from_utf8(lab.output().unwrap().stdout).unwrap()
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_sender_that_a_new_leader_does_not_wake_is_shown() {
    slow("senders-not-woken", "step_start_2b --seed 0")
        .marks_in("ask", ".lock()")
        .locates("`sender` of S0 waits on a Condvar", "send", ".wait(")
        .omits("leads to the last request")
        .omits("its whole log");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn frequent_heartbeats_are_shown_with_their_interval() {
    slow("heartbeats-too-often", "count_2b --seed 0").says("one every 2");
}

/// The words with which `lab why --entry` describes each step that `sleeps-in-a-stage.edit` can delay.
const STEPS: [(&str, &str); 5] = [
    ("appended", "appends it"),
    ("sent", "sends it"),
    ("stored", "stores it"),
    ("committed", "commits it"),
    ("applied", "applies it"),
];

/// Returns the number before the first `ms` in `text`.
fn millis_in(text: &str) -> f64 {
    text.split(" ms").next().and_then(|before| before.rsplit(' ').next()).unwrap().parse().unwrap()
}

/// Returns the longest wait before each of the [`STEPS`], in milliseconds.
fn waits_in(life: &str) -> BTreeMap<&'static str, f64> {
    let longest = |words| {
        life.lines().filter(|line| line.contains(" after ") && line.contains(words)).map(millis_in).reduce(f64::max)
    };
    STEPS.into_iter().map(|(step, words)| (step, longest(words).unwrap())).collect()
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_sleep_lengthens_its_own_stage_and_no_other() {
    /// The output is rounded to milliseconds, and the scheduler may order the threads differently.
    const TOLERANCE_MS: f64 = 1.5;

    let workspace = Workspace::with("sleeps-in-a-stage");
    let mut random = Stream::new(0, "sleeps", 0, 0);
    for _ in 0..25 {
        let seed = random.below(1000).to_string();
        let (delayed, _) = STEPS[random.below(STEPS.len() as u64) as usize];
        let sleep_ms = 5 + random.below(80);
        let life = |switch: &str| {
            let mut lab = workspace.command();
            lab.env(switch::VARIABLE, format!("sleeps-in-a-stage,{switch}"));
            output_of(lab.args(["why", "basic_agree_2b", "--seed", &seed, "--entry", "1"]))
        };
        let usual = waits_in(&life(""));
        let slow_life = life(&format!("{delayed}-{sleep_ms}"));
        for (step, wait) in waits_in(&slow_life) {
            let expected = usual[step] + if step == delayed { sleep_ms as f64 } else { 0.0 };
            assert!((wait - expected).abs() < TOLERANCE_MS, "{delayed}-{sleep_ms}: {step} takes {wait} ms");
        }
        assert!(slow_life.contains(&format!(" {sleep_ms} ms: ")) || sleep_ms < 10, "the sleep is not named");

        let times = Vec::from_iter(slow_life.lines().filter_map(|line| line.get(..8)?.trim().parse::<f64>().ok()));
        let whole = millis_in(slow_life.lines().last().unwrap());
        assert!((1000.0 * (times[times.len() - 1] - times[0]) - whole).abs() < TOLERANCE_MS);
    }
}
