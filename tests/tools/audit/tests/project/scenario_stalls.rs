//! Runs scenarios that stall individual threads of the solution, and checks when each stall begins and ends.

use serde_json::json;

use super::lab_command::solution;
use super::scenario_steps::{Played, ms, with_leader};

/// Returns the times at which the only stall of a run begins and ends.
fn only_stall(run: &Played) -> [f64; 2] {
    assert_eq!(run.all(&json!({"kind": "stall"})).len(), 1);
    ["stall", "stall_end"].map(|kind| ms(run.first(&json!({"kind": kind, "target": run.servers()[0]}))))
}

#[test]
fn a_call_of_start_stalls_until_the_term_changes_while_its_server_continues() {
    let run = with_leader(
        "stall a thread of A named start until its term changes for 5s\ngive A a command\nwait 300ms\n\
         depose the leader\nwait 1s",
    );
    let ([begin, end], a) = (only_stall(&run), run.servers()[0]);
    let deposed = ms(run.first(&json!({"kind": "role", "server": a, "before": "leader"})));
    assert!((deposed..deposed + 31.0).contains(&end), "{begin} to {end}, deposed at {deposed}");
    assert!(ms(run.first(&json!({"kind": "commit", "server": a}))) < begin + 300.0);
    assert!(ms(run.first(&json!({"kind": "return"}))) >= end);
    assert!(run.first(&json!({"kind": "stall"}))["place"].to_string().contains("raft/src/"));
}

#[test]
fn a_stall_ends_with_its_time_or_with_a_heal() {
    for (steps, lasts) in
        [("for 700ms\ngive A a command\nwait 1s", 700.0), ("\ngive A a command\nwait 200ms\nheal\nwait 3s", 201.0)]
    {
        let [begin, end] =
            only_stall(&with_leader(&format!("stall a thread of A named start until its role changes {steps}")));
        assert!((end - begin - lasts).abs() < 3.0, "{steps}: {begin} to {end}");
    }
}

#[test]
fn no_check_of_time_blames_a_candidate_whose_election_thread_stalls() {
    let run = with_leader("isolate B, stall a thread of B named elections for 3s\nwait 3s");
    let [begin, end] = ["stall", "stall_end"].map(|kind| ms(run.first(&json!({"kind": kind}))));
    assert!(end - begin > 2000.0, "{begin} to {end}");
}

#[test]
fn drawn_stalls_reach_the_threads_of_raft_and_of_a_service() {
    let round = "stall some threads of all for 300ms\nwrite at A\nwrite at A\nwait 400ms\n";
    let run = with_leader(&round.repeat(6));
    let stalls = run.all(&json!({"kind": "stall"}));
    let places = Vec::from_iter(stalls.iter().map(|stall| stall["place"].as_str().expect("it is text")));
    for folder in ["raft/src", "kvraft"] {
        assert!(places.iter().any(|place| place.starts_with(folder)), "{folder}: {places:?}");
    }
}

#[test]
fn a_stall_that_has_ended_excuses_nobody() {
    let lab = solution();
    for end in ["give A a command", "crash all for 1ms"] {
        let stall = "stall a thread of all named AppendEntries until its log changes for 20s";
        let start = format!("wait for a leader as A\n{stall}\nwait 200ms\n{end}\nwait 1s");
        // The leader no longer receives replies, but its heartbeats prevent an election.
        lab.write("a.scenario", format!("{start}\nwait for a leader as B\ncut to B\nexpect a leader"));
        let run = lab.run("run a.scenario --seed 0 --json");
        assert_eq!(run.json()[0]["code"], "no-leader", "{end}: {run}");
    }
}

#[test]
fn a_misspelled_thread_name_gets_a_note_with_the_real_names() {
    let lab = solution();
    let output = |name: &str| {
        lab.write(
            "a.scenario",
            format!("wait for a leader as A\nstall a thread of A named {name}\ngive A a command\nwait 1s"),
        );
        let run = lab.run("run a.scenario --seed 0").exits(0);
        run.stdout + &run.stderr
    };
    let misspelled = output("strat");
    assert!(misspelled.contains("no thread named `strat`") && misspelled.contains(" start"), "{misspelled}");
    assert!(!output("start").contains("no thread named"));
}
