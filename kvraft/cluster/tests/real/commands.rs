//! Tests the commands that the manual describes, with valid and invalid input.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::cluster_fixture::Machines;
use crate::{PATIENT, eventually, has, ports, run};

#[test]
fn the_readme_session_works_and_its_data_persists() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports().to_string());
    let up = |input: &str| run(&["up", PATIENT, "--port", &port, "--dir", folder.path().to_str().unwrap()], input);
    let typed = include_str!("../../README.md").lines().filter_map(|line| line.strip_prefix("> "));
    let output =
        up(&typed.filter(|line| *line != "status").map(|line| format!("{line}\n")).collect::<String>()).unwrap();
    has(&output, "ok\nS0 was killed\nhello\n");
    has(&output, "S3 was added; the members are S1, S2, S3\n");

    std::fs::remove_dir_all(folder.path().join("S0.removed")).unwrap();
    let output = up("\u{feff}append greeting ' $wörld\r\nquit\n'\r\nkill S9\r\nmember remove S9\r\nget greeting\r\n")
        .unwrap_err();
    ["ok\nhello $wörld\nquit\n", "there is no S9", "2 of the commands failed"]
        .iter()
        .for_each(|part| has(&output, part));
    assert!(!output.contains("S0 "));
}

#[test]
fn invalid_input_is_rejected_with_advice() {
    let folder = tempfile::tempdir().unwrap();
    let (path, port) = (folder.path().to_str().unwrap(), ports().to_string());
    std::fs::write(folder.path().join("notes"), "mine").unwrap();
    for (words, output) in [
        ("get x --cluster=127.0.0.1:PORT", "start a cluster with `up`"),
        ("get x --cluster=PORT", "HOST:PORT"),
        ("get x --cluster=127.0.0.1:PORT --history=DIR/notes", "choose another file"),
        ("up --port=PORT --dir=DIR", "contains unrelated files"),
        ("serve --dir=DIR/new", "pass --id and --cluster"),
        ("serve --dir=DIR/new --id=1 --cluster=127.0.0.1:PORT", "0 to 0"),
        ("serve --dir=DIR/new --id=0 --cluster=127.0.0.1:PORT,127.0.0.1:PORT", "twice"),
        ("serve --dir=DIR/new --heartbeat-ms=400", "--election-ms 800"),
    ] {
        let words: Vec<String> =
            words.split(' ').map(|word| word.replace("PORT", &port).replace("DIR", path)).collect();
        has(&run(&Vec::from_iter(words.iter().map(String::as_str)), "").unwrap_err(), output);
    }
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1, "nothing was made");
    assert_eq!(std::fs::read(folder.path().join("notes")).unwrap(), b"mine");
}

#[test]
fn a_server_accepts_the_insecure_flag() {
    let mut machines = Machines::unstarted();
    machines.start(0, &["--id=0", &machines.cluster(1), "--insecure"]);
    machines.ask("put key value").unwrap();
}

#[test]
fn metrics_show_what_has_happened() {
    let mut machines = Machines::new();
    assert!(!machines.log(0).contains("its own timeouts"));
    let away = (machines.leader() + 1) % 3;
    machines.kill(&[away]);
    let lag = format!("raft_follower_lag_entries{{follower=\"S{away}\"}}");
    let least = [
        (&*lag, 20),
        ("raft_commit_seconds_count", 20),
        ("raft_sync_seconds_count", 20),
        ("raft_elections_total", 1),
        ("raft_election_seconds_count", 1),
    ];
    eventually("a leader's metrics", || {
        machines.ask("load --calls=20 --clients=1").unwrap();
        let (mut stream, mut page) =
            (TcpStream::connect(machines.address(machines.leader() + 10)).unwrap(), String::new());
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        stream.read_to_string(&mut page).unwrap();
        let value = |name: &str| page.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
        least.iter().all(|(name, least)| value(name) >= Some(*least)).then_some(())
    });
}

#[test]
fn a_new_server_may_take_the_port_of_a_member_that_is_dead() {
    let mut machines = Machines::new();
    machines.kill(&[2]);
    std::fs::remove_dir_all(machines.path(2, "data")).unwrap();
    machines.start(2, &["--join", &machines.address(2), &machines.cluster(1)]);
    let ask = |words: [&str; 3]| run(&[&words[..], &[&machines.cluster(1)]].concat(), "").unwrap();
    ask(["member", "add", &machines.address(2)]);
    has(&ask(["member", "remove", "S2"]), "the members are S0, S1, S3\n");
}
