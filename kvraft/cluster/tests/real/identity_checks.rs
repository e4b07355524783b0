//! Tests that servers and clients detect wiped data folders, recreated clusters, and callers that claim a false
//! identity.
//!
//! The tests control the order of events by cutting links rather than by relying on timing.

use std::fs;
use std::process::{Command, Stdio};
use std::sync::Arc;

use labrpc::tcp::{self, Gate, Host, Pass, Visitor};
use labrpc::{CallError, ClientEnd, Service};
use serde_json::{Value, json};

use crate::cluster_fixture::Machines;
use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, PROGRAM, eventually, has, ports, run};

/// A connection handshake that sends the given JSON, so that a test can claim any identity.
pub(crate) struct Claim(pub(crate) Value);

impl Gate for Claim {
    fn introduction(&self) -> Vec<u8> {
        self.0.to_string().into_bytes()
    }

    fn admit(&self, _visitor: Visitor<'_>) -> Result<Pass, String> {
        Err("it serves nobody".to_owned())
    }

    fn approve(&self, _introduction: &[u8]) -> Result<(), String> {
        Ok(())
    }
}

/// Fetches a server's status, and returns its `identity` field.
pub(crate) fn identity(end: &ClientEnd) -> Value {
    let text: String = eventually("a status", || end.call("cluster.Status", &()).ok());
    serde_json::from_str::<Value>(&text).unwrap()["identity"].take()
}

/// Makes a call that the server must reject, and returns the server's reason.
#[track_caller]
pub(crate) fn rejection_reason(end: &ClientEnd, method: &'static str) -> String {
    eventually("a refusal", || {
        assert_eq!(end.call::<(), ()>(method, &()), Err(CallError::Lost));
        let Some(tcp::ConnectionError::Refused(why)) = end.last_error() else { return None };
        Some(why)
    })
}

pub(crate) fn start_empty(machines: &mut Machines, machine: usize) -> Result<String, String> {
    machines.try_start(machine, &[&format!("--id={machine}"), &machines.cluster(3)])
}

pub(crate) fn wait_for_line(machines: &Machines, machine: usize, part: &str) {
    eventually(part, || machines.log(machine).contains(part).then_some(()));
}

#[test]
fn only_a_server_with_a_known_folder_may_send_raft_rpcs() {
    let machines = Machines::new();
    let (address, calls) = (machines.address(0), ["RequestVote", "AppendEntries", "SnapshotPiece"]);
    let anonymous = tcp::end(&address);
    let mut cluster = eventually("all tokens", || Some(identity(&anonymous)).filter(|own| own["tokens"]["1"].is_u64()));
    calls.iter().for_each(|call| has(&rejection_reason(&anonymous, call), "only servers in this cluster"));

    let as_s1 = |cluster: &Value| Host::default().with_gate(Arc::new(Claim(json!({"server": 1, "cluster": cluster}))));
    // With a valid identity, the call reaches Raft and fails only because its arguments cannot be decoded.
    eventually("a call of a peer", || {
        (as_s1(&cluster).end(&address).call::<(), ()>(calls[0], &()) == Err(CallError::Refused)).then_some(())
    });
    cluster["tokens"]["1"] = (cluster["tokens"]["1"].as_u64().unwrap() ^ 1).into();
    let (emptied, why) = (as_s1(&cluster).end(&address), "S1 is not using the data folder that S0 expects");
    calls.iter().for_each(|call| has(&rejection_reason(&emptied, call), why));
    assert_eq!(machines.log(0).matches(why).count(), 1);
}

#[test]
fn a_wiped_server_cannot_elect_a_stale_server() {
    let mut machines = Machines::new();
    machines.ask("put x old").unwrap();
    let leader = machines.leader();
    let (emptied, stale) = ((leader + 1) % 3, (leader + 2) % 3);
    machines.cut(|from, to| from == stale || to == stale);
    machines.ask("put x new").unwrap();
    machines.kill(&[leader, emptied]);
    fs::remove_dir_all(machines.path(emptied, "data")).unwrap();
    start_empty(&mut machines, emptied).unwrap();
    eventually("its line", || machines.ask("status").err().filter(|output| output.contains("different clusters")));

    machines.cut(|_, _| false);
    assert_eq!(machines.wait_for_exit(emptied), Some(1));
    has(&machines.log(emptied), &format!("S{stale} reports that S{emptied} used to have another data folder"));
    machines.start(leader, &[]);
    assert_eq!(machines.ask("get x").unwrap(), "new\n");
}

#[test]
fn a_server_learns_tokens_from_its_leader() {
    let mut machines = Machines::unstarted();
    machines.cut(|from, _| from != 0);
    [0, 2, 1].into_iter().for_each(|machine| _ = start_empty(&mut machines, machine).unwrap());
    machines.ask("put x 1").unwrap();
    let end = tcp::end(machines.address(2));
    eventually("the token of S1 at S2", || identity(&end)["tokens"]["1"].as_u64());

    machines.kill(&[0, 1, 2]);
    machines.cut(|_, _| false);
    machines.start(2, &[]);
    fs::remove_dir_all(machines.path(1, "data")).unwrap();
    if start_empty(&mut machines, 1).is_ok() {
        assert_eq!(machines.wait_for_exit(1), Some(1));
    }
    has(&machines.log(1), "S2 reports that S1 used to have another data folder");
}

#[test]
fn an_added_server_that_is_wiped_does_not_answer_under_its_old_id() {
    let mut machines = Machines::new();
    let (address, cluster) = (machines.address(3), machines.cluster(3));
    let join =
        |machines: &mut Machines| eventually("a join", || machines.try_start(3, &["--join", &address, &cluster]).ok());
    has(&join(&mut machines), "S3 is listening");
    eventually("an addition", || machines.ask(&format!("member add {address}")).ok());
    machines.kill(&[3]);
    fs::remove_dir_all(machines.path(3, "data")).unwrap();
    has(&join(&mut machines), "S4 is listening");
    wait_for_line(&machines, 3, "the caller asked for `S3 ");
    assert_eq!(eventually("its log", || machines.status()[3]["figures"]["log"]["last"].as_u64()), 0);
}

#[test]
#[ignore = "takes more than a second"]
fn a_survivor_keeps_its_data_when_the_cluster_is_recreated() {
    let mut machines = Machines::new();
    machines.ask("put x first").unwrap();
    machines.leader();
    machines.kill(&[0, 1, 2]);
    for machine in 0..3 {
        fs::rename(machines.path(machine, "data"), machines.path(machine, "aside")).unwrap();
        start_empty(&mut machines, machine).unwrap();
    }
    for _ in 0..3 {
        machines.ask("put x second").unwrap();
    }
    machines.leader();
    machines.kill(&[2]);
    fs::remove_dir_all(machines.path(2, "data")).unwrap();
    fs::rename(machines.path(2, "aside"), machines.path(2, "data")).unwrap();
    machines.start(2, &[]);
    wait_for_line(&machines, 2, "is not using the data folder that S2 expects");
    eventually("a refusal", || {
        machines.ask("get x").err().filter(|output| output.contains("belong to different clusters"))
    });
    assert_eq!(run(&["get", "x", PATIENT, &machines.cluster(2)], "").unwrap(), "second\n");

    // The survivor can also restart while the new cluster is running. `kill` checks that none of the three servers has
    // exited on its own.
    machines.kill(&[2]);
    machines.start(2, &[]);
    machines.kill(&[0, 1]);
    fs::remove_dir_all(machines.path(0, "data")).unwrap();
    fs::rename(machines.path(0, "aside"), machines.path(0, "data")).unwrap();
    machines.start(0, &[]);
    assert_eq!(machines.ask("get x").unwrap(), "first\n");
}

#[test]
fn a_client_rejects_addresses_from_two_clusters() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let addresses = [port, port + 1].map(|port| format!("127.0.0.1:{port}"));
    let _servers =
        addresses.each_ref().map(|own| SingleServer::start(&folder.path().join(own), &["--id=0", "--cluster", own]));
    let get = |address: &str| run(&["get", "x", PATIENT, "--cluster", address], "").unwrap();
    addresses.iter().for_each(|address| _ = get(address));
    for _ in 0..5 {
        let output = run(&["append", "x", "1", "--cluster", &addresses.join(",")], "").unwrap_err();
        has(&output, "belong to different clusters: they were created with different --cluster lists");
    }
    addresses.iter().for_each(|address| assert_eq!(get(address), "\n"));
}

#[test]
fn a_running_client_stays_with_its_cluster() {
    let (folder, address) = (tempfile::tempdir().unwrap(), format!("127.0.0.1:{}", ports()));
    let start = |name: &str| SingleServer::start(&folder.path().join(name), &["--id=0", "--cluster", &address]);
    let get = || run(&["get", "load/00000000", PATIENT, "--cluster", &address], "").unwrap();
    let first = start("first");
    let mut load = Command::new(PROGRAM);
    load.args(["load", "--clients=1", "--keys=1", "--pause-ms=10", "--seconds=120", "--cluster", &address]);
    let mut load = load.stdout(Stdio::null()).spawn().unwrap();
    eventually("its first put", || (get() != "\n").then_some(()));
    drop(first);
    let second = start("second");
    second.wait_for("the client and the server belong to different clusters");
    assert_eq!(get(), "\n");
    load.kill().and_then(|()| load.wait()).unwrap();
}

#[test]
fn mismatched_cluster_lists_are_logged_once_and_reported_by_status() {
    let mut machines = Machines::new();
    let list = format!("--cluster={},{},{}", machines.address(3), machines.address(1), machines.address(2));
    machines.start(3, &["--id=0", &list]);
    wait_for_line(&machines, 1, "the caller asked for `S1 of");
    wait_for_line(
        &machines,
        3,
        "S0 and S1 belong to different clusters: they were created with different --cluster lists",
    );
    let output = eventually("both refusals", || {
        let output = run(&["status", "--cluster", &machines.address(3)], "").unwrap_err();
        output.contains("the connection to S1, S2 was rejected").then_some(output)
    });
    assert!(!output.contains("start "), "{output}");
    assert_eq!(machines.log(3).matches("S0 and S1 belong to").count(), 1);
    machines.kill(&[3]);
}

#[test]
fn a_peer_without_an_identity_is_named_in_the_log() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let list = format!("127.0.0.1:{port},127.0.0.1:{}", port + 1);
    let peer = tcp::Server::bind(("127.0.0.1", port + 1)).unwrap();
    let serving = peer.named(format!("S1 of {list}")).serve(Service::new());
    SingleServer::start(folder.path(), &["--id=0", "--cluster", &list]).wait_for("the peer did not identify itself");
    serving.stop();
}

/// A cluster's sole initial server exits if it restarts with a wiped data folder after other servers have joined. The
/// test gives it a long election timeout so that the others reach it before it can elect itself.
#[test]
fn a_wiped_initial_server_exits_after_the_cluster_has_grown() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let [first, second, third] = [0, 1, 2].map(|offset| format!("127.0.0.1:{}", port + offset));
    let (cluster, data) = (format!("--cluster={first}"), folder.path().join("founder"));
    let founder = SingleServer::start(&data, &["--id=0", &cluster]);
    run(&["put", "x", "old", PATIENT, &cluster], "").unwrap();
    let _added = [&second, &third].map(|address| {
        let server = SingleServer::start(&folder.path().join(address), &["--join", address, &cluster]);
        run(&["member", "add", address, &cluster], "").unwrap();
        server
    });
    drop(founder);
    fs::remove_dir_all(&data).unwrap();

    let mut emptied = SingleServer::spawn(&data, "-n 256", &["--id=0", "--election-ms=600000", &cluster]);
    emptied.wait_for("reports that S0 used to have another data folder");
    assert_eq!(emptied.end_by(&[]), Some(1));
    assert_eq!(run(&["get", "x", PATIENT, "--cluster", &second], "").unwrap(), "old\n");
}
