//! Runs every action and trigger in the scenario language against the solution, and checks its effect on the run.

use std::collections::BTreeSet;

use course::cli_testing::Cli;
use serde_json::{Value, json};

use super::lab_command::solution;

/// The record of a run that has passed.
pub(crate) struct Played {
    pub(crate) header: Value,
    /// The events, each flattened so that its `fields` are at the top level next to `kind`, `node` and `at_us`.
    pub(crate) events: Vec<Value>,
}

impl Played {
    /// Replays the run that `arguments` select. Panics unless it passes and every scenario statement triggers.
    pub(crate) fn of(lab: &Cli, arguments: &str) -> Self {
        let finished = lab.run(&format!("replay {arguments} --ndjson -"));
        assert!(finished.code == Some(0) && !finished.stderr.contains(": line "), "{arguments}: {}", finished.stderr);
        let mut events = finished.json();
        let header = events.remove(0);
        for event in &mut events {
            let fields = event["fields"].take().as_object().cloned().unwrap_or_default();
            fields.into_iter().filter(|(name, _)| name != "kind").for_each(|(name, value)| event[name] = value);
            // Default `target` to `node`, because the record omits it when a server's own thread causes the fault.
            if event["target"].is_null() {
                event["target"] = event["node"].clone();
            }
        }
        Self { header, events }
    }

    /// Runs the scenario `text` with seed 0 and `--strict`, so that a warning also fails it.
    fn script(text: &str) -> Self {
        let lab = solution();
        lab.write("steps.scenario", text);
        Self::of(&lab, "steps.scenario --seed 0 --strict")
    }

    /// Returns the events that have all the fields of `pattern`.
    pub(crate) fn all(&self, pattern: &Value) -> Vec<&Value> {
        let fields = pattern.as_object().expect("a pattern is an object");
        self.events.iter().filter(|event| fields.iter().all(|(name, value)| event[name] == *value)).collect()
    }

    #[track_caller]
    pub(crate) fn first(&self, pattern: &Value) -> &Value {
        self.all(pattern).first().unwrap_or_else(|| panic!("no event is like {pattern}"))
    }

    /// Returns the events that match `pattern` and occur between `from_ms` and `to_ms` after the first election.
    pub(crate) fn between(&self, pattern: &Value, from_ms: f64, to_ms: f64) -> Vec<&Value> {
        let start = ms(self.first(&json!({"kind": "role", "role": "leader"})));
        self.all(pattern).into_iter().filter(|event| (from_ms..to_ms).contains(&(ms(event) - start))).collect()
    }

    /// Returns the first leader, the follower that a script names first, and the other follower.
    pub(crate) fn servers(&self) -> [u64; 3] {
        let leader =
            self.first(&json!({"kind": "role", "role": "leader"}))["server"].as_u64().expect("it has a server");
        [[0, 1, 2], [1, 0, 2], [2, 0, 1]][leader as usize]
    }

    /// Returns the longest transit time of any delivered message, in milliseconds.
    fn longest_delivery(&self) -> f64 {
        let took = |event: &Value| ms(event) - ms(self.first(&json!({"number": event["causes"][0]})));
        self.all(&json!({"kind": "deliver"})).into_iter().map(took).fold(0.0, f64::max)
    }
}

pub(crate) fn ms(event: &Value) -> f64 {
    event["at_us"].as_f64().expect("each event has a time") / 1000.0
}

/// Runs the scenario statements `steps` after waiting for a leader, named A, and naming one of its followers B.
pub(crate) fn with_leader(steps: &str) -> Played {
    Played::script(&format!("wait for a leader as A\nname a follower B\nwait 10ms\n{steps}"))
}

#[test]
fn the_end_of_an_earlier_fault_does_not_end_a_later_fault() {
    for faults in [
        "pause A for 100ms\nheal\npause A for 10s",
        "pause A for 10s, pause A for 50ms",
        "isolate A for 100ms\nconnect A\nisolate A",
        "isolate A\ncut from A for 50ms, cut to A for 50ms",
        "cut from A for 50ms, cut from A",
    ] {
        let run = with_leader(&format!("{faults}\nwait for a new leader"));
        assert!(run.all(&json!({"kind": "role", "role": "leader"})).len() > 1, "{faults}");
    }
}

#[test]
fn a_leader_without_peers_is_waited_for_too() {
    let run =
        Played::script("servers 1\nwait for a leader as A\nwhen A commits: name it B\ngive A 3 commands\nwait 5ms");
    assert_eq!(run.all(&json!({"kind": "role", "role": "leader"})).len(), 1);
}

#[test]
#[ignore = "takes more than a second"]
fn a_link_fault_keeps_requests_from_one_follower_until_it_is_repaired() {
    for (fault, repair, reaches_b) in [
        ("isolate B", "connect B", false),
        ("isolate B for 140ms", "", false),
        ("partition A B", "partition all", true),
        ("cut from A to B", "heal", false),
        ("cut to B for 140ms", "", false),
        ("partition A B | all", "partition all", true),
        ("cut between B and A", "heal", false),
        ("hold between B and A for 140ms", "", false),
        ("hold from A to B", "release", false),
        ("hold to B for 140ms", "", false),
        ("whenever A sends a heartbeat to B: drop", "heal", false),
        ("crash B", "restart B", false),
        ("crash B for 140ms", "", false),
        ("pause B for 140ms", "", false),
    ] {
        let run = with_leader(&format!("{fault}\nwait 140ms\n{repair}\nwait 100ms"));
        let reached = |from_ms, to_ms| -> BTreeSet<u64> {
            let requests = run.between(&json!({"kind": "deliver", "leg": "request"}), from_ms, to_ms);
            requests.iter().filter_map(|event| event["to"].as_u64()).collect()
        };
        let [_, b, c] = run.servers();
        assert_eq!(reached(20.0, 145.0), [if reaches_b { b } else { c }].into(), "{fault}");
        assert_eq!(reached(190.0, 245.0), [b, c].into(), "{fault}, {repair}");
        let is_kept_back = fault.starts_with("hold") || fault.starts_with("pause");
        assert_eq!(run.longest_delivery() > 40.0, is_kept_back, "{fault}");
    }
}

#[test]
fn a_random_fault_has_its_effect_and_no_other() {
    let effects = |fault: &str| {
        let run = with_leader(&format!("network {fault}\ngive A 2 commands\nwait 1s"));
        let has = |pattern| !run.all(&pattern).is_empty();
        let first_commit = ms(run.first(&json!({"kind": "commit"}))) - ms(run.first(&json!({"kind": "call"})));
        let is_slow = run.longest_delivery() > 5.0 || first_commit > 5.0;
        (has(json!({"kind": "loss", "why": "lost"})), has(json!({"kind": "duplicate"})), is_slow)
    };
    assert_eq!(effects(""), (false, false, false));
    assert!(effects("loss 20%").0);
    assert_eq!(effects("duplicate 50%"), (false, true, false));
    for fault in ["delay 30ms", "late 50% by 60ms", "sync 50ms", "threads 30ms"] {
        assert_eq!(effects(fault), (false, false, true), "{fault}");
    }
}

#[test]
fn a_paused_server_does_nothing_and_no_timer_check_blames_it() {
    let run = with_leader("pause A for 2s\nwait 2500ms");
    let [a, ..] = run.servers();
    let [pause, resume] = ["pause", "resume"].map(|kind| ms(run.first(&json!({"kind": kind, "target": a}))));
    assert!((2000.0..2001.0).contains(&(resume - pause)));
    assert_eq!(run.between(&json!({"kind": "send", "from": a}), 20.0, 2000.0).len(), 0);
    assert_eq!(run.between(&json!({"kind": "role", "role": "leader"}), 20.0, 2000.0).len(), 1);
    assert!(run.header["story"]["steps"].to_string().contains(&format!("S{a} is paused")));

    let lab = solution();
    let steps =
        "wait for a leader\npause the leader for 1s\npause a follower for 2s\nwait 3s\npause all for 1s\nwait 2s";
    lab.write("pause.scenario", steps);
    lab.run("run pause.scenario --seeds 10 --strict").exits(0);
}

#[test]
fn a_drifting_clock_changes_the_number_of_heartbeats() {
    let heartbeats = |percent| {
        let run = with_leader(&format!("drift A {percent}%\nwait 2100ms"));
        run.between(&json!({"kind": "send", "leg": "request", "to": run.servers()[1]}), 50.0, 2050.0).len()
    };
    assert_eq!([0, 50, -50].map(heartbeats), [20, 30, 10]);
}

#[test]
fn commands_members_and_clients_reach_the_servers() {
    let run = with_leader("give A 3 commands of 500 bytes\ndepose the leader\nwait 200ms");
    let calls = run.between(&json!({"kind": "call", "server": run.servers()[0]}), 0.0, 20.0);
    assert_eq!(calls.iter().filter(|call| call["command"].to_string().contains("(500 bytes)")).count(), 3);
    let [deposed, successor] =
        [json!({"role": "follower", "before": "leader"}), json!({"role": "leader", "before": "candidate"})];
    assert!(ms(run.first(&deposed)) - ms(run.all(&successor)[1]) < 110.0, "the old leader is connected again");

    let run = with_leader("stall B for 1s\ngive A a command\nwait 200ms\ngive A a command\nwait 1200ms");
    let applied = |node| run.between(&json!({"kind": "apply", "node": node, "index": 2}), 0.0, 1000.0).len();
    assert_eq!(run.servers().map(applied), [1, 0, 1]);

    let run = Played::script("servers 4\nmembers 3\nwait for a leader\nask the leader for members S2 S3\nwait 1s");
    run.first(&json!({"kind": "members", "stage": "stable", "new": [2, 3]}));

    let run = with_leader("write\nread\nwrite at B\nread at B\nwait 200ms");
    assert!(run.first(&json!({"kind": "invoke", "client": 0}))["what"].to_string().contains("Append"));
    assert!(run.all(&json!({"kind": "result"}))[1]["outcome"].to_string().contains("0.0,"));
    assert!(run.first(&json!({"kind": "result", "ending": "value"}))["returned"].to_string().contains("0.0,"));
    for client in [2, 3] {
        let requests = run.between(&json!({"kind": "send", "from": 3 + client}), 0.0, 200.0);
        assert!(requests.len() > 3 && requests.iter().all(|request| request["to"] == run.servers()[1]));
    }
}

#[test]
#[ignore = "takes several seconds"]
fn each_moment_comes_with_its_event() {
    // This script causes every event in the list below at least once.
    const STEPS: &str = "wait for a leader as A\nname a follower B, isolate B, give A 6 commands\nwait 200ms\nconnect B\n\
                         wait 400ms\ndepose the leader\nwait 300ms\nask the leader for members S0 S1 S2 S3\nwait 300ms";
    let message = |kind, leg, method| json!({"kind": kind, "leg": leg, "method": method});
    for (moment, pattern) in [
        ("sends a request", json!({"kind": "send"})),
        ("sends another request", message("send", "request", "PreVote")),
        ("sends entries", json!({"kind": "send", "terms": [1]})),
        ("receives a heartbeat", json!({"kind": "deliver", "terms": []})),
        ("replies to InstallSnapshot", message("send", "reply", "InstallSnapshot")),
        ("receives the reply to RequestVote", message("deliver", "reply", "RequestVote")),
        ("votes", json!({"kind": "send", "granted": true})),
        ("acknowledges entries", json!({"kind": "send", "success": true})),
        ("accepts a command", json!({"kind": "append"})),
        ("applies a command", json!({"kind": "apply"})),
        ("writes", json!({"kind": "write"})),
        ("saves a snapshot", json!({"kind": "snapshot"})),
        ("installs a snapshot", json!({"kind": "installed"})),
        ("becomes candidate", json!({"kind": "role", "role": "candidate"})),
        ("becomes leader", json!({"kind": "role", "role": "leader"})),
        ("becomes follower", json!({"kind": "role", "role": "follower"})),
        ("commits", json!({"kind": "commit"})),
        ("changes its configuration", json!({"kind": "members"})),
    ] {
        let settings = "servers 4\nmembers 3\npre-vote\nsnapshot-every 2\nbatch-entries 1";
        let run = Played::script(&format!("{settings}\nwhen a server {moment}: pause it for 7ms\n{STEPS}"));
        let pause = run.first(&json!({"kind": "pause"}));
        let is_its = |event: &&Value| {
            let server = event.get("server").unwrap_or(&event["node"]);
            *server == pause["target"] && (0.0..0.2).contains(&(ms(pause) - ms(event)))
        };
        assert!(run.all(&pattern).iter().any(is_its), "{moment}: {pause}");
    }
}

#[test]
fn a_moment_may_count_the_events_of_one_server() {
    let run = with_leader("when a follower receives a heartbeat 3 times: pause it for 1ms\nwait 1s");
    let pause = run.first(&json!({"kind": "pause"}));
    let heartbeats = run.between(&json!({"kind": "deliver", "leg": "request", "to": pause["target"]}), 20.0, 1000.0);
    assert_eq!(heartbeats.iter().filter(|heartbeat| ms(heartbeat) <= ms(pause)).count(), 3);
}

#[test]
fn staggered_snapshots_end_at_other_indexes_on_each_server() {
    for (setting, expected) in [("", [4, 4, 4]), ("staggered-snapshots", [4, 3, 2])] {
        let commands = "give A a command\nwait 150ms\n".repeat(5);
        let run = Played::script(&format!("snapshot-every 5\n{setting}\nwait for a leader as A\n{commands}"));
        let first = [0, 1, 2].map(|server| run.first(&json!({"kind": "snapshot", "server": server}))["index"].as_u64());
        assert_eq!(first, expected.map(Some), "{setting}");
    }
    let lab = solution();
    lab.write("alone.scenario", "staggered-snapshots\nwait 1s");
    lab.run("run alone.scenario").rejects("add `snapshot-every 5`");
    lab.write("service.scenario", "staggered-snapshots\nclients 2\nwait 1s");
    lab.run("run service.scenario").rejects("takes its own snapshots");
}

#[test]
fn a_delay_may_be_shorter_than_a_millisecond() {
    let run = with_leader("network delay 100us\nwait 1s");
    let took = |event: &Value| ms(event) - ms(run.first(&json!({"number": event["causes"][0]})));
    let replies = run.between(&json!({"kind": "deliver", "leg": "reply"}), 50.0, 1000.0);
    assert!(replies.len() > 10 && replies.into_iter().all(|reply| (0.1..0.15).contains(&took(reply))));
}

#[test]
fn each_side_of_a_partition_is_cut_off_from_the_others() {
    let run = Played::script("servers 5\npartition S0 S1 | S2\nwait 1s");
    let cut = run.all(&json!({"kind": "cut"})).into_iter().filter(|cut| ms(cut) < 1000.0);
    let cut = BTreeSet::from_iter(cut.filter_map(|cut| cut["from"].as_u64().zip(cut["to"].as_u64())));
    let all = (0..5).flat_map(|from| (0..from).map(move |to| (from, to)));
    assert_eq!(Vec::from_iter(all.filter(|link| !cut.contains(link))), [(1, 0), (4, 3)]);
}

#[test]
fn a_leader_is_required_only_of_a_majority_that_reaches_each_other() {
    let lab = solution();
    let run = |fault: &str| {
        lab.write("expect.scenario", format!("wait for a leader as A\n{fault}\nexpect a leader"));
        lab.run("run expect.scenario --seed 0")
    };
    for fault in ["isolate A", "stall A for 10s", "crash all, restart all", "network loss 10%"] {
        assert!(!run(fault).exits(0).stdout.contains("note:"), "{fault}");
    }
    assert!(run("isolate all").exits(0).stdout.contains("line 3: the leader check was skipped"));
    // A leader that can send but not receive still suppresses elections. `pre-vote` also enables check-quorum.
    let deaf = run("cut to A");
    assert!(deaf.code != Some(0) && deaf.stdout.contains("error[no-leader]"), "{deaf}");
    assert!(deaf.stdout.contains(" never requested votes"), "the leader has asked for votes: {deaf}");
    assert!(!run("pre-vote\ncut to A").exits(0).stdout.contains("note:"));
}

#[test]
fn a_moment_may_name_a_time_and_a_peer() {
    let run = with_leader("at 1s: pause B for 1ms\nwhen B receives a request after 1.2s: crash its peer\nwait 2s");
    assert!((1000.0..1100.0).contains(&ms(run.first(&json!({"kind": "pause"})))));
    assert!((1200.0..1301.0).contains(&ms(run.first(&json!({"kind": "crash", "target": run.servers()[0]})))));
}

#[test]
fn a_crash_at_a_commit_or_a_sync_leaves_no_time_for_more() {
    let run = with_leader("give A a command\nwait until A commits: crash it");
    let [a, ..] = run.servers();
    let (commit, crash) = (run.first(&json!({"kind": "commit"})), run.first(&json!({"kind": "crash", "target": a})));
    let is_between = |event: &&Value| (ms(commit)..=ms(crash)).contains(&ms(event));
    assert!(run.all(&json!({"kind": "pause"})).is_empty(), "a report shows one fault");
    assert!(commit["server"] == a && ms(crash) - ms(commit) < 1.0);
    assert!(!["send", "apply"].iter().any(|kind| run.all(&json!({"kind": kind, "node": a})).iter().any(is_between)));

    let run = with_leader("when B syncs: crash it for 20ms\ngive A a command\nwait 200ms");
    let b = run.servers()[1];
    let (stored, boots) =
        (run.first(&json!({"kind": "append", "server": b})), run.all(&json!({"kind": "boot", "server": b})));
    assert!(ms(stored) < ms(boots[1]) && boots[1]["terms"] == json!([]), "the entry that was not synced is gone");
}

#[test]
#[ignore = "takes several seconds"]
fn steps_are_added_to_any_kind_of_test() {
    let lab = solution();
    for (test, call) in
        [("adversary_2c", "give the leader a command"), ("swarm_2c", "give all a command"), ("basic_3a", "write")]
    {
        let line = |arguments: &str| lab.run(&format!("run {arguments} --json")).exits(0).json().swap_remove(0);
        lab.write("never.scenario", format!("test {test}\nseed 1\nwhen S0 sends Nothing: drop"));
        assert_eq!(line("never.scenario")["hash"], line(&format!("{test} --seed 1"))["hash"], "{test}");

        lab.write(
            "added.scenario",
            format!(
                "test {test}\nseed 1\nat 400ms: pause S1 for 33ms, {call}\nwhen S0 syncs after 600ms: crash it for 20ms"
            ),
        );
        let run = Played::of(&lab, "added.scenario");
        let faults = run.header["faults"].to_string();
        assert!(
            faults.contains("pause S1 for 33ms") && faults.contains("crash S0 for 20ms, as S0 syncs"),
            "{test}: {faults}"
        );
        assert!(run.all(&json!({"kind": "crash", "target": 0})).iter().any(|crash| crash["node"] == 0), "{test}");
    }
}

#[test]
fn the_story_has_each_diverted_message_and_attributes_the_last_partition_to_the_recovery_check() {
    let lab = solution();
    for (name, fate) in [
        ("overtaking", "delays this request by 120 ms"),
        ("lost-reply", "drops this reply"),
        ("duplicate", "duplicates this request"),
    ] {
        let run = Played::of(&lab, &format!("raft/scenarios/{name}.scenario --seed 0"));
        let steps = run.header["story"]["steps"].as_array().expect("a story has steps");
        let step_with = |words: &str| steps.iter().find(|step| step["text"].to_string().contains(words));
        // The run page uses the `diverted` field to decide which messages to draw.
        let sent = run.first(&json!({"kind": "send", "diverted": fate}));
        assert_eq!(step_with(fate).map(|step| &step["event"]), Some(&sent["number"]), "{steps:?}");
        assert!(step_with("Partition").is_none() && step_with("recovery check").is_some(), "{steps:?}");
    }
}
