//! Tests the commands that follow the scheduler: `lab replay --log threads`, and `lab why --switch`.

use super::lab_command::solution;

const RUN: &str = "basic_agree_2b --seed 5";

/// Returns the number and the rest of each line of a log, without its header.
pub(super) fn numbered(log: &str) -> Vec<(u64, &str)> {
    let rows = log.lines().skip(1).map(|line| line.trim_start().split_once(' ').unwrap());
    rows.map(|(number, rest)| (number.parse().unwrap(), rest.trim_start())).collect()
}

#[test]
fn the_log_has_one_line_for_each_switch_and_leads_to_its_explanation() {
    let lab = solution();
    let events = lab.run(&format!("replay {RUN} --ndjson -")).exits(0).json();
    let log = lab.run(&format!("replay {RUN} --log threads --ndjson run.ndjson")).exits(0).stdout;
    let switches = numbered(&log);
    assert!(switches.iter().map(|(number, _)| *number).eq(1..=switches.len() as u64));
    assert_eq!(lab.read("run.ndjson").lines().count(), events.len(), "switches are not events");
    assert_eq!(lab.run("replay run.ndjson --log threads").exits(0).stdout, log);

    let preemptions = events.iter().filter(|event| event["kind"] == "preempt");
    let is_preemption = |line: &str| line.contains(" is preempted (") || line.contains("its time slice");
    assert_eq!(switches.iter().filter(|(_, line)| is_preemption(line)).count(), preemptions.count());

    let why = |words| {
        let (number, _) = switches.iter().find(|(_, line)| line.contains(words)).unwrap();
        lab.run(&format!("why {RUN} --switch {number}")).exits(0).prints(&[words, "strategy Priorities(4): "])
    };
    why(" is preempted (raft/src/").prints(&["the lowest rank runs", "decided at labsim/src/sim/strategies/mod.rs:"]);
    why(" waits for a lock (").prints(&[" has held since raft/src/", "picked at labsim/src/sim/scheduler_loop.rs:"]);
    why("the run begins").prints(&["`main`"]);
    for missing in [0, switches.len() + 1] {
        lab.run(&format!("why {RUN} --switch {missing}")).rejects(&format!("its switches are 1 to {}", switches.len()));
    }
    lab.run(&format!("why {RUN} --switch 1 --call 1")).rejects("cannot be used with");
}

#[test]
fn the_filters_narrow_the_switches() {
    let lab = solution();
    let log = |filter: &str| lab.run(&format!("replay {RUN} --log threads{filter}")).exits(0).stdout;
    let all = log("");
    let narrowed = |filter, is_wanted: &dyn Fn(&str) -> bool| {
        let expected = Vec::from_iter(numbered(&all).into_iter().filter(|(_, line)| is_wanted(line)));
        assert!((1..numbered(&all).len()).contains(&expected.len()), "{filter}");
        assert_eq!(numbered(&log(filter)), expected, "{filter}");
    };
    narrowed(" --server S1", &|line| line.contains("` of S1"));
    narrowed(" --time 0.3..0.5", &|line| line.starts_with("0.3") || line.starts_with("0.4"));
    let votes = log(" --method RequestVote");
    assert!(votes.contains("  `RequestVote` of ") && numbered(&votes).len() < 20, "{votes}");
}

#[test]
fn a_topic_selects_notes() {
    let lab = solution();
    let all = lab.run(&format!("replay {RUN} --log short")).exits(0).stdout;
    let notes = lab.run(&format!("replay {RUN} --log short --topic Election")).exits(0).stdout;
    let is_note = |line: &&str| line.split_whitespace().nth(3) == Some("note");
    assert!(!notes.is_empty() && notes.lines().eq(all.lines().filter(is_note)), "{notes}");
    lab.run(&format!("replay {RUN} --log short --topic votes")).rejects("its topics are election");
    lab.run(&format!("replay {RUN} --log calls --topic election")).rejects("use `--log short`");
}
