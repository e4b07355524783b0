//! Tests a server whose disk is running out of space.

use std::time::{Duration, Instant};

use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, eventually, has, ports, run};

#[test]
fn a_file_size_limit_is_treated_as_a_full_disk() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), format!("--cluster=127.0.0.1:{}", ports()));
    let mut server = SingleServer::spawn(folder.path(), "-f 1200", &["--id=0", &cluster]);
    server.wait_for("leads");
    let large = "x".repeat(1 << 21);
    has(&run(&["put", "key", "--file=-", "--timeout=1", &cluster], &large).unwrap_err(), "error");
    server.wait_for("is full: File too large");
    assert_eq!(server.end_by(&["TERM"]), Some(0));
}

#[test]
fn a_snapshot_that_does_not_fit_is_rarely_retried_and_does_not_block_puts() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), format!("--cluster=127.0.0.1:{}", ports()));
    let [old, new] = ["old", "new"].map(|name| folder.path().join(name));
    let ask = |words: &[&str], input: &str| run(&[words, &[PATIENT, &cluster]].concat(), input).unwrap();

    // A restored folder has a large snapshot and a short journal, so a file size limit can block new snapshots while
    // still letting the journal grow.
    let mut server = SingleServer::start(&old, &["--id=0", &cluster, "--snapshot-kib=32"]);
    ask(&["put", "large", "--file=-"], &"x".repeat(3 << 20));
    let has_snapshot = || labsim::disk::read_folder(&old).is_ok_and(|files| files.contains_key("snapshot"));
    eventually("a snapshot", || has_snapshot().then_some(()));
    server.end_by(&["TERM"]);
    ask(&["restore", old.to_str().unwrap(), "--dir", new.to_str().unwrap()], "");
    // `ulimit -f` is measured in 512-byte blocks.
    let server = SingleServer::spawn(&new.join("S0"), "-f 4096", &["--snapshot-kib=32"]);
    server.wait_for("listening on");
    ask(&["put", "more", "--file=-"], &"x".repeat(1 << 20));
    server.wait_for("a large file is blocked");

    let written = || {
        let counts = std::fs::read_to_string(format!("/proc/{}/io", server.process.id())).unwrap();
        counts.lines().find_map(|line| line.strip_prefix("wchar: ")?.parse::<u64>().ok()).unwrap()
    };
    let (begun, before) = (Instant::now(), written());
    ask(&["put", "key", "value"], "");
    has(&ask(&["status"], ""), "NO ROOM FOR A SNAPSHOT");
    std::thread::sleep(Duration::from_secs(1));
    let tries = (written() - before) >> 21;
    assert!(tries <= 1 + begun.elapsed().as_secs() / 4, "{tries} tries in {:?}", begun.elapsed());
}
