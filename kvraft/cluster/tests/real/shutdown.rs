//! Tests how a server shuts down on a signal, when `up` exits, or after being removed, and how the others react.

use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::cluster_fixture::Machines;
use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, PROGRAM, eventually, has, ports, run};

#[test]
fn one_signal_stops_a_server_gracefully_and_a_second_stops_it_immediately() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), format!("--cluster=127.0.0.1:{}", ports()));
    assert_eq!(SingleServer::start(folder.path(), &["--id=0", &cluster]).end_by(&["INT"]), Some(0));

    // With a file size limit of 0, the server receives SIGXFSZ and never finishes starting.
    let mut starting = SingleServer::spawn(folder.path(), "-f 0", &[]);
    starting.wait_for("File too large");
    assert_eq!(starting.end_by(&["TERM"]), Some(0));

    eventually("an end by the second signal", || {
        let code = SingleServer::start(folder.path(), &[]).end_by(&["STOP", "TERM", "INT", "CONT"]);
        matches!(code, Some(130 | 143)).then_some(())
    });
}

#[test]
fn up_stops_its_servers_cleanly_and_keeps_its_files_private() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports().to_string());
    let data = folder.path().join("data");
    let flags = ["up", PATIENT, "--servers=2", "--port", &port, "--dir", data.to_str().unwrap()];
    let history = folder.path().join("history");
    let flags = [&flags[..], &["--history", history.to_str().unwrap()]].concat();
    has(&run(&flags, "stop S0\nstart S0\nput key value\nquit\n").unwrap(), "S0 was stopped\n");
    let log = |name: &str| std::fs::read_to_string(data.join(name)).unwrap();
    has(&log("S0.log"), "SIGTERM: shutting down");
    has(&log("S1.log"), "standard input was closed: shutting down");
    let mode = |name: &str| data.join(name).metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(["", "up.json", "S0.log", "../history"].map(mode), [0o700, 0o600, 0o600, 0o600]);
}

#[test]
fn up_handles_sigterm_while_its_shell_waits() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports().to_string());
    let mut up = Command::new(PROGRAM);
    up.args(["up", "--servers=1", "--port", &port, "--dir"]).arg(folder.path().join("data"));
    let mut up = SingleServer::watch(up.stdout(Stdio::null()));
    let log = || std::fs::read_to_string(folder.path().join("data/S0.log")).unwrap_or_default();
    eventually("a leader", || log().contains("leads term").then_some(()));
    assert_eq!(up.end_by(&["TERM"]), Some(143));
    eventually("a clean end", || log().contains("shutting down").then_some(()));
}

#[test]
fn a_removed_server_logs_its_removal_and_exits() {
    let mut machines = Machines::new();
    machines.start(3, &["--join", &machines.address(3), &machines.cluster(3)]);
    machines.ask(&format!("member add {}", machines.address(3))).unwrap();
    let remove = |machines: &mut Machines, machine: usize, is_absent: bool| {
        if is_absent {
            machines.kill(&[machine]);
        }
        eventually("a removal", || machines.ask(&format!("member remove S{machine}")).ok());
        if !is_absent || machines.try_start(machine, &[]).is_ok() {
            assert_eq!(machines.wait_for_exit(machine), Some(0));
        }
        has(&machines.log(machine), &format!("S{machine} was removed from its cluster"));
    };
    machines.leader();
    remove(&mut machines, 3, true);
    let follower = (machines.leader() + 1) % 3;
    remove(&mut machines, follower, false);
    let leader = machines.leader();
    remove(&mut machines, leader, false);

    // A server remembers its removal, even if there are no members left to ask.
    machines.kill(&machines.running());
    let output = machines.try_start(follower, &[]).unwrap_err();
    ["exit status: 0", "was removed from its cluster"].iter().for_each(|part| has(&output, part));
}

#[test]
fn a_server_that_is_not_yet_added_or_sees_an_older_configuration_keeps_running() {
    // The pause is long enough for a server to poll the members twice. `kill` fails if the server has already exited.
    let pause = || std::thread::sleep(Duration::from_millis(2500));
    let mut machines = Machines::new();
    machines.start(3, &["--join", &machines.address(3), &machines.cluster(3)]);
    machines.ask("put key value").unwrap();
    pause();
    machines.kill(&[0]);
    machines.ask(&format!("member add {}", machines.address(3))).unwrap();
    machines.leader();

    // No leader can be elected, so S0 keeps the initial configuration, which is committed and does not include S3.
    machines.kill(&[1, 2, 3]);
    [0, 3].into_iter().for_each(|machine| machines.start(machine, &[]));
    pause();
    machines.kill(&[3]);
}

#[test]
fn a_leader_transfers_leadership_before_exiting() {
    let mut machines = Machines::new();
    let term = |machines: &Machines, machine: usize| machines.status()[machine]["figures"]["term"].as_u64();
    let has_handed_over = (0..5).any(|_| {
        machines.ask("append key +").unwrap();
        let leader = machines.leader();
        let before = eventually("its term", || term(&machines, leader));
        machines.signal(leader, "TERM");
        assert_eq!(machines.wait_for_exit(leader), Some(0));

        // Restart the old leader alone. Pre-vote keeps it from starting a new term by itself, so a later term on its
        // disk must have come from its successor.
        let others = machines.running();
        machines.kill(&others);
        // The transfer may have timed out on a slow machine, so slow the clocks down for the next attempt.
        machines.rates = machines.rates.map(|percent| percent / 2);
        machines.start(leader, &[]);
        let after = eventually("its term", || term(&machines, leader));
        others.iter().for_each(|machine| machines.start(*machine, &[]));
        after > before
    });
    assert!(has_handed_over);
}

#[test]
fn status_shows_a_candidate() {
    let mut machines = Machines::new();
    // The two remaining servers cannot elect a leader, because one of them cannot persist its vote.
    let leader = machines.leader();
    machines.set_disk((leader + 1) % 3, "full", true);
    machines.kill(&[leader]);
    eventually("a candidate", || machines.status().iter().any(|line| line["role"] == "candidate").then_some(()));
}
