//! Tests a server with more connections than it has file descriptors, and with requests that are too large.

use std::io::{Read, Write};
use std::net::TcpStream;

use labrpc::{CallError, tcp};

use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, eventually, has, ports, run};

#[test]
fn a_connection_flood_does_not_block_peers_clients_scrapers_or_snapshots() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let [own, peer, metrics] = [port, port + 1, port + 10].map(|port| format!("127.0.0.1:{port}"));
    let cluster = format!("--cluster={own},{peer}");
    let flags = ["--id=0", &cluster, "--snapshot-kib=32", "--metrics", &metrics];
    let mut server = SingleServer::spawn(&folder.path().join("0"), "-n 128", &flags);
    server.wait_for("listening on");

    let greeted = [&b"labrpc 1\n"[..], &[0; 17]].concat();
    let openings = [&b""[..], b"labrpc", &greeted, b"\xFFgarbage of any kind"];
    let connect = |opening: &&[u8]| {
        let mut stream = TcpStream::connect(&own).unwrap();
        let _ = stream.write_all(opening);
        stream
    };
    let _crowd: Vec<_> = openings.iter().cycle().take(300).map(connect).collect();
    server.wait_for("clients have reached the limit of 64 connections");

    // This load needs spare file descriptors: every commit requires the peer's connection, and the values are large
    // enough for snapshots to be stored in separate files.
    let _peer = SingleServer::start(&folder.path().join("1"), &["--id=1", &cluster]);
    run(&["load", "--clients=1", "--calls=10", "--value-bytes=100000", PATIENT, &cluster], "").unwrap();
    let (mut scraper, mut page) = (TcpStream::connect(&metrics).unwrap(), String::new());
    scraper.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").and_then(|()| scraper.read_to_string(&mut page)).unwrap();
    has(&page, "raft_term");
    assert_eq!(server.process.try_wait().unwrap(), None);
}

#[test]
fn a_server_raises_its_soft_limit_and_rejects_an_oversized_request() {
    let (folder, address) = (tempfile::tempdir().unwrap(), format!("127.0.0.1:{}", ports()));
    let server = SingleServer::spawn(folder.path(), "-S -n 100", &["--id=0", "--cluster", &address]);
    server.wait_for("listening on");
    let limits = std::fs::read_to_string(format!("/proc/{}/limits", server.process.id())).unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    assert!(line.split_whitespace().next().unwrap().parse::<u64>().unwrap() > 100, "{line}");

    let (end, large) = (tcp::end(&address), "x".repeat(5 << 20));
    eventually("a refusal", || (end.call::<_, ()>("Get", &large) == Err(CallError::Refused)).then_some(()));
    has(&end.last_error().unwrap().to_string(), "but the server accepts at most");
    server.wait_for("refused a client's request of more than");
}
