//! Tests that a new cluster forms only once all its initial servers have met, and that older folders are exempt.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use kvraft::Clerk;
use labrpc::tcp::{self, Host};
use serde_json::json;

use crate::cluster_fixture::Machines;
use crate::identity_checks::{Claim, identity, rejection_reason, start_empty, wait_for_line};
use crate::{PATIENCE, PATIENT, eventually, has, ports, run};

const ONLY_S2_IS_MISSING: &str = "the cluster has not formed yet: it is waiting for S2 (";

/// Runs a command that must fail, until it fails because the cluster is waiting for S2. Returns its output.
#[track_caller]
fn refusal(machines: &Machines, words: &str) -> String {
    eventually(words, || Some(machines.ask(words).unwrap_err()).filter(|output| output.contains(ONLY_S2_IS_MISSING)))
}

/// Returns a clerk that calls S0 and S1 directly, without the checks of the `cluster` program's client.
fn bare_clerk(machines: &Machines, patience: Duration) -> Clerk {
    Clerk::new(Vec::from_iter([0, 1].map(|machine| tcp::end(machines.address(machine))))).with_patience(patience)
}

/// Starts S0 and S1 of a new cluster, and waits until each knows the other's token.
fn two_of_three() -> Machines {
    let mut machines = Machines::unstarted();
    for machine in [0, 1] {
        start_empty(&mut machines, machine).unwrap();
    }
    for (machine, peer) in [(0, "1"), (1, "0")] {
        eventually("a token", || identity(&tcp::end(machines.address(machine)))["tokens"][peer].as_u64());
    }
    machines
}

#[test]
fn two_empty_folders_do_not_replace_a_cluster() {
    let mut machines = Machines::new();
    machines.ask("put key precious").unwrap();
    machines.kill(&[0, 1, 2]);
    for machine in [0, 1] {
        fs::rename(machines.path(machine, "data"), machines.path(machine, "unmounted")).unwrap();
        start_empty(&mut machines, machine).unwrap();
    }
    assert!(bare_clerk(&machines, Duration::from_secs(2)).put("key", "other").is_err());
    refusal(&machines, "get key --timeout=0.2");
    refusal(&machines, "put key other --timeout=0.2");

    // The third server remembers the original folders, so its return ends the other two.
    machines.start(2, &[]);
    for machine in [0, 1] {
        assert_eq!(machines.wait_for_exit(machine), Some(1));
    }
    fs::remove_dir_all(machines.path(0, "data")).unwrap();
    fs::rename(machines.path(0, "unmounted"), machines.path(0, "data")).unwrap();
    machines.start(0, &[]);
    assert_eq!(machines.ask("get key").unwrap(), "precious\n");
}

#[test]
fn a_new_cluster_waits_across_restarts_until_its_last_server_has_started() {
    let mut machines = two_of_three();
    machines.kill(&[0, 1]);
    machines.start(0, &[]);
    start_empty(&mut machines, 1).unwrap();
    wait_for_line(&machines, 0, "S0 is waiting for S2");
    has(&refusal(&machines, "status"), &machines.address(2));
    let status =
        eventually("a status", || Some(machines.status()[1].take()).filter(|line| line["figures"].is_object()));
    assert_eq!(status["role"], "waiting");
    assert_eq!(status["waits_for"], json!([2]));

    // Even a peer with the right identity cannot send a Raft RPC, and the membership cannot change.
    let claim = Claim(json!({"server": 1, "cluster": identity(&tcp::end(machines.address(1)))}));
    let peer = Host::default().with_gate(Arc::new(claim)).end(machines.address(0));
    has(&rejection_reason(&peer, "RequestVote"), "S0 is waiting for S2");
    refusal(&machines, "member remove S2");
    let join = ["--join", &machines.address(3), &machines.cluster(3)];
    eventually("a refusal", || machines.try_start(3, &join).unwrap_err().contains(ONLY_S2_IS_MISSING).then_some(()));

    // Once all have met, a majority is enough, even after a restart.
    start_empty(&mut machines, 2).unwrap();
    machines.ask("put key value").unwrap();
    machines.leader();
    machines.kill(&[0, 1, 2]);
    machines.start(0, &[]);
    start_empty(&mut machines, 1).unwrap();
    assert_eq!(machines.ask("get key").unwrap(), "value\n");
}

#[test]
fn a_server_that_is_wiped_while_its_cluster_waits_can_be_replaced() {
    let mut machines = two_of_three();
    machines.kill(&[1]);
    fs::remove_dir_all(machines.path(1, "data")).unwrap();
    if start_empty(&mut machines, 1).is_ok() {
        assert_eq!(machines.wait_for_exit(1), Some(1));
    }
    has(&machines.log(1), "If the original folder is lost, first start S2, so that the cluster can form");

    start_empty(&mut machines, 2).unwrap();
    machines.ask("put key value").unwrap();
    machines.replace(1, 1);
    machines.kill(&[0]);
    assert_eq!(machines.ask("get key").unwrap(), "value\n");
}

#[test]
#[ignore = "`up` waits ten election timeouts for a leader"]
fn up_does_not_replace_a_cluster_whose_last_folder_does_not_open() {
    let folder = tempfile::tempdir().unwrap();
    let port = ports().to_string();
    let up = |timeout: &str, input: &str| {
        run(&["up", timeout, "--port", &port, "--dir", folder.path().to_str().unwrap()], input)
    };
    up(PATIENT, "put key precious\n").unwrap();
    fs::remove_dir_all(folder.path().join("S0")).unwrap();
    fs::remove_dir_all(folder.path().join("S1")).unwrap();
    fs::remove_file(folder.path().join("S2/journal")).unwrap();
    eventually("a refusal", || up("--timeout=1", "get key\n").unwrap_err().contains(ONLY_S2_IS_MISSING).then_some(()));
}

/// The stored folders, which are never regenerated, were written by a release in which a majority formed a cluster.
/// They belong to S0 and S1 of a cluster on ports 7400 to 7402, whose S2 never started.
#[test]
fn folders_from_before_the_wait_need_only_a_majority() {
    let mut machines = Machines::unstarted();
    machines.stored_port = Some(7400);
    let mut tar = Command::new("tar");
    tar.args(["-xzf", "tests/stored/1-two-of-three.tar.gz", "-C"]).arg(machines.folder.path());
    assert!(tar.status().unwrap().success());
    for machine in [0, 1] {
        machines.start(machine, &["--listen", &machines.address(machine)]);
    }
    let mut clerk = bare_clerk(&machines, PATIENCE);
    assert_eq!(clerk.get("key").unwrap(), "stored by two of three");
    clerk.put("key", "new").unwrap();

    // The missing server can still start late, and then stands in for another.
    let cluster = "--cluster=127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402";
    machines.start(2, &["--id=2", cluster, "--listen", &machines.address(2)]);
    machines.kill(&[1]);
    let ends = [0, 2].map(|machine| tcp::end(machines.address(machine)));
    assert_eq!(Clerk::new(ends.into()).with_patience(PATIENCE).get("key").unwrap(), "new");
}
