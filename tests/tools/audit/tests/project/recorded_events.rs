//! Tests that recording a run does not change it, and that the recorded events are complete.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grading::events::short_digest;
use grading::model::Log;
use grading::raft_interface::{self as known, EntryId, PeerProgress};
use labsim::disk::{self, Change};
use labsim::{Config, record, simulate, watch};
use parking_lot::Mutex;
use raft::{RoleName, ServerId, Shown, View};
use serde_json::Value;
use story::events::{ClusterState, ServerState, node_of};
use tests::harness::{Lab, RunArtifacts};

use super::lab_command::solution;
use super::runs::{run_once, run_recorded};

/// A server's state at one unlock, as the test saw it directly: its `View`, its whole log, and the position in the
/// record at that time. The test compares it with the state that it rebuilds from the recorded events.
struct Observation {
    event: u64,
    view: View,
    log: Vec<Shown>,
    /// Whether the server has synced its disk since it last published a view. If so, the test expects this view's term,
    /// vote and log to be on disk.
    is_synced: bool,
}

/// Each server's log, as the last index of its snapshot and the entries after that.
type Logs = BTreeMap<ServerId, (u64, Vec<Shown>)>;

/// Replaying the recorded events reproduces each server's state at every moment at which it published a `View`.
#[test]
fn events_add_up_to_the_state_of_each_server() {
    for (name, seed) in [("figure8_2c", 2), ("backup_2b", 1), ("snapshot_install_crash_2d", 1), ("adversary_2d", 3)] {
        let test = tests::suites::find(name).expect("it is in the registry");
        let setup = test.setup.under(seed);
        let observations: Arc<Mutex<Vec<Observation>>> = Arc::default();
        let theirs = Arc::clone(&observations);
        let outcome = simulate(Config { record: true, ..Config::seed(seed) }, move || {
            let logs: Arc<Mutex<Logs>> = Arc::default();
            let known = Arc::clone(&logs);
            // Subscribe before the `Lab` does, and maintain a copy of each server's log.
            watch::subscribe(move |_, view: &View| {
                let mut logs = known.lock();
                let (base, log) = logs.entry(view.server).or_default();
                if view.changed_from == view.base.index + 1 {
                    log.clear();
                } else {
                    log.truncate(usize::try_from(view.changed_from - *base - 1).unwrap());
                    log.drain(..usize::try_from(view.base.index - *base).unwrap());
                }
                *base = view.base.index;
                log.extend(&view.changed);
            });
            let synced: Arc<Mutex<BTreeSet<ServerId>>> = Arc::default();
            let theirs_synced = Arc::clone(&synced);
            disk::observe(move |written| {
                if written.change == Change::Synced {
                    theirs_synced.lock().insert(ServerId(written.node.0));
                }
            });
            let lab = Lab::new(&setup, RunArtifacts::default());
            // Subscribe after the `Lab` does, so that each view has already been recorded when this listener runs.
            watch::subscribe(move |_, view: &View| {
                let log = logs.lock()[&view.server].1.clone();
                let event = record::emit("shown", Vec::new);
                let is_synced = synced.lock().remove(&view.server);
                theirs.lock().push(Observation { event, view: view.clone(), log, is_synced });
            });
            (test.body)(&lab);
        });
        outcome.result.unwrap();
        assert_eq!(outcome.record.dropped, 0);
        let observations = std::mem::take(&mut *observations.lock());
        assert!(observations.len() > 100, "{name}: {} views", observations.len());
        let mut cluster = ClusterState::new(setup.servers);
        let mut events = outcome.record.events.iter().peekable();
        for Observation { event, view, log, is_synced } in observations {
            while let Some(next) = events.next_if(|next| next.number <= event) {
                if next.kind == "append" {
                    let incarnation =
                        node_of(next).and_then(|node| cluster.server(known::ServerId(node.try_into().ok()?)));
                    let end = incarnation.map(|incarnation| incarnation.log.last().index + 1);
                    assert_eq!(next.number_of("from"), end, "{name}, event {}: what is new is at the end", next.number);
                }
                cluster.replay(next);
            }
            let incarnation = cluster.server(id(view.server)).expect("it has shown itself");
            let on_disk = (view.last.index, Some((view.term, view.voted_for.map(id))));
            let saved = if is_synced { on_disk } else { (incarnation.saved, incarnation.disk) };
            assert_eq!(*incarnation, expected(&view, &log, saved), "{name}, {} at event {event}", view.server);
        }
    }
}

fn id(server: ServerId) -> known::ServerId {
    known::ServerId(server.0)
}

/// Converts a server's published `view` and its `log` into the state that the test expects to rebuild from the recorded
/// events. `saved` is the last log index on disk, and `disk` is the term and vote on disk.
fn expected(view: &View, log: &[Shown], (saved, disk): (u64, Option<(u64, Option<known::ServerId>)>)) -> ServerState {
    let entries = log.iter().map(|entry| (entry.term, short_digest(entry.digest))).collect();
    let progress =
        |peer: &raft::PeerProgress| PeerProgress { server: id(peer.server), next: peer.next, matched: peer.matched };
    ServerState {
        term: view.term,
        role: match view.role {
            RoleName::Follower => known::RoleName::Follower,
            RoleName::Candidate => known::RoleName::Candidate,
            RoleName::Leader => known::RoleName::Leader,
        },
        vote: view.voted_for.map(id),
        log: Log { base: EntryId { index: view.base.index, term: view.base.term }, entries },
        commit: view.commit_index,
        applied: view.last_applied,
        saved,
        disk,
        progress: view.progress.iter().map(progress).collect(),
    }
}

#[test]
fn a_recorded_run_is_the_same_run() {
    for name in ["reelection_2a", "fail_agree_2b", "persist2_2c", "snapshot_install_unreliable_2d", "adversary_2c"] {
        let test = tests::suites::find(name).expect("it is in the registry");
        let plain = run_once(test, 5).stats;
        let (report, record) = run_recorded(test, 5);
        let recorded = report.run.stats;
        assert_eq!(
            (plain.hash, plain.steps, plain.elapsed),
            (recorded.hash, recorded.steps, recorded.elapsed),
            "{name}"
        );
        assert!(record.events.len() > 100, "{name}");
    }
}

#[test]
fn a_replay_writes_lines_that_a_program_can_read_and_replay() {
    let cli = solution();
    let replayed =
        cli.run("replay persist1_2c --seed 3 --ndjson run").exits(0).prints(&["passed persist1_2c --seed 3: "]);
    let text = cli.read("run");
    let mut lines = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("each line is JSON"));
    let header = lines.next().expect("there is a header");
    assert_eq!((&header["version"], &header["test"], &header["seed"]), (&2.into(), &"persist1_2c".into(), &"3".into()));
    assert_eq!((&header["servers"], &header["verdict"], &header["dropped"]), (&3.into(), &"pass".into(), &0.into()));
    let events: Vec<Value> = lines.collect();
    assert_eq!(header["events"].as_u64(), Some(events.len() as u64));
    let mut before = (0, 0.0);
    for event in &events {
        let (number, at) = (event["number"].as_u64().expect("a number"), event["at_us"].as_f64().expect("a time"));
        assert!(number == before.0 + 1 && at >= before.1, "{event}");
        let causes = event["causes"].as_array().expect("causes");
        assert!(causes.iter().all(|cause| cause.as_u64().is_some_and(|cause| cause < number)), "{event}");
        before = (number, at);
    }
    for kind in [
        "send", "deliver", "timer", "term", "role", "vote", "append", "commit", "apply", "sync", "crash", "restart",
        "boot", "call", "check",
    ] {
        assert!(events.iter().any(|event| event["kind"] == kind), "no event is a {kind}");
    }

    cli.run("replay run --seed 4").rejects("already specifies its seed");
    let again = cli.run("replay run").exits(0);
    assert!(again.stdout == replayed.stdout && !again.stderr.contains("another build"), "{again}");
}

/// Saving a run's events to an existing file replaces the old contents completely, whichever of the two is longer.
#[test]
fn a_file_has_one_record() {
    let cli = solution();
    let [long, short, long_again] = ["persist1_2c", "initial_election_2a", "persist1_2c"].map(|test| {
        cli.run(&format!("replay {test} --seed 3 --ndjson run")).exits(0);
        let text = cli.read("run");
        let header: Value = serde_json::from_str(text.lines().next().unwrap()).unwrap();
        assert_eq!(header["events"], text.lines().count() - 1, "{test}");
        text.lines().count()
    });
    assert!(short < long && long_again == long, "{short} after {long} lines");
}

#[test]
fn a_dash_stands_for_standard_output() {
    let replay = "replay initial_election_2a --seed 3 --ndjson -";
    let lines = solution().run(replay).exits(0).warns(&["passed initial_election_2a"]).json();
    assert_eq!(lines[0]["events"], lines.len() - 1);
    solution().run(&format!("{replay} --log short")).rejects("name a file instead");
}

#[cfg(target_os = "linux")]
#[test]
fn a_file_that_cannot_be_written_is_named_beside_the_report() {
    let output = solution().run("replay initial_election_2a --seed 3 --ndjson /dev/full").exits(2);
    output.prints(&["passed initial_election_2a"]).warns(&["/dev/full cannot be written"]);
}

/// The number of characters that precede an event's description in each line that `lab replay --log short` prints.
const COLUMNS: usize = 57;

#[test]
fn a_log_has_lines_that_others_read() {
    let dslogs = solution().run("replay persist1_2c --seed 3 --log dslogs").warns(&["passed persist1_2c"]);
    let mut topics = std::collections::BTreeSet::new();
    let mut last = 0;
    for line in dslogs.stdout.lines() {
        let mut words = line.splitn(3, ' ');
        let [time, topic, text] = [(); 3].map(|()| words.next().unwrap_or_else(|| panic!("too short: {line}")));
        assert!(time.len() >= 6, "{line}");
        last = time.parse().unwrap_or_else(|_| panic!("no number: {line}"));
        // MIT's `dslogs` script picks a column by the digit after `S`, for every topic except `TEST`.
        let column = text.chars().nth(1).and_then(|digit| digit.to_digit(10));
        let is_server = text.starts_with('S') && column.is_some_and(|column| column < 5);
        assert!(topic.len() == 4 && (topic == "TEST" || is_server), "{line}");
        topics.insert(topic.to_owned());
    }
    assert!(topics.len() >= 8, "{topics:?}");
    let elapsed = dslogs.stderr.split(" in ").nth(1).and_then(|end| end.split_once("s of")?.0.parse::<f64>().ok());
    let until = (last / 10) as f64 / 1000.0; // The run's reported duration is truncated to milliseconds.
    assert!(elapsed.is_some_and(|elapsed| (until..until + 1.0).contains(&elapsed)), "tenths of a millisecond: {last}");
    let short = solution().run("replay persist1_2c --seed 3 --log short").stdout;
    let numbers = short.lines().filter_map(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    let numbers: Vec<u64> = numbers.collect();
    assert!(numbers.len() == short.lines().count() && numbers.is_sorted_by(|one, next| one < next), "in their order");
    for line in short.lines() {
        if let Some((before, due)) = line.split_once("its election timer expires at ") {
            let now = before.split_whitespace().nth(1).expect("the time is the second column");
            let wait = due.parse::<f64>().unwrap() - now.parse::<f64>().unwrap();
            assert!((0.001..0.6).contains(&wait), "within an election timeout: {line}");
        }
        let kind = line.split_whitespace().nth(3).unwrap_or_else(|| panic!("too short: {line}"));
        let text: String = line.chars().skip(COLUMNS).collect();
        assert!(!["", kind].contains(&text.trim()), "an event has no words: {line}");
    }
    solution()
        .run("replay one_partition_3a --seed 3 --log short")
        .prints(&["Write request: Request { ", "Write reply: Ok("]);
}

#[test]
#[ignore = "takes more than a second"]
fn the_texts_of_a_sharded_run_have_its_narrations_and_the_names_of_its_servers() {
    let (lab, run) = (solution(), "step_move_4a --seed 0");
    starter::write_over(&super::lab_command::course_files(), &lab.folder).unwrap();
    for format in ["short", "dslogs"] {
        let parts = ["answers Ok to Freeze(shard", "makes configuration 2 current", "calls change_to"];
        lab.run(&format!("replay {run} --log {format}")).prints(&parts);
    }
    let changes = lab.run(&format!("why {run} --server g2/S1 --field commit")).exits(0).stdout;
    let mut lines = changes.lines().filter(|line| !line.contains("because"));
    assert!(changes.contains("commit index 0 -> ") && lines.all(|line| line.contains(" g2/S1 ")), "{changes}");
    lab.run(&format!("why {run} --server g1/S3 --field role")).rejects("store/S0, g1/S0 to g1/S2, g2/S0 to g2/S2");

    let parting = lab.run("diff step_move_4a 0 1").exits(1).stdout;
    let actors = parting.lines().rev().take(2).map(|line| line.split_whitespace().nth(2).unwrap_or_default());
    assert_eq!(actors.filter(|actor| actor.starts_with('g') && actor.contains("/S")).count(), 2, "{parting}");
}

#[test]
fn why_tells_each_change_and_its_cause() {
    let text = solution().run("why basic_agree_2b --seed 1 --server 0 --field commit").exits(0).stdout;
    for index in 1..=3 {
        let change = format!("commit index {} -> {index} (section at raft/src/", index - 1);
        let at =
            text.lines().position(|line| line.contains(&change)).unwrap_or_else(|| panic!("no `{change}`:\n{text}"));
        let because = text.lines().nth(at + 1).unwrap_or_default();
        assert!(because.trim_start().starts_with("because ") && because.contains("AppendEntries"), "{because}");
    }
    for (arguments, part) in [
        ("why basic_agree_2b --seed 1 --server 3 --field commit", "servers in this run are 0 to 2"),
        ("why basic_agree_2b --seed 1 --server 0 --field luck", "or one of the view: term, role, vote"),
        ("replay basic_agree_2b", "pass --seed"),
        ("replay 2b --seed 1", "is ambiguous"),
        ("replay basic_agree_2b --seed 1 --ndjson no/such/folder", "cannot be written"),
        ("replay gone.ndjson --seed 1", "gone.ndjson does not exist"),
    ] {
        solution().run(arguments).rejects(part);
    }
}
