//! Tests `put` and `append` with values from files and from standard input.

use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, has, ports, run};

#[test]
fn a_value_comes_from_a_file_or_from_standard_input_up_to_the_limit() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), format!("--cluster=127.0.0.1:{}", ports()));
    let _server = SingleServer::start(&folder.path().join("data"), &["--id=0", &cluster]);
    let ask = |words: &[&str], input: &str| run(&[words, &[PATIENT, &cluster]].concat(), input);
    let path = folder.path().join("value");
    let file = path.to_str().unwrap();

    ask(&["put", "k", "-"], "").unwrap();
    ask(&["append", "k", "--file", "-"], "two\nlines\n").unwrap();
    std::fs::write(file, "grüße").unwrap();
    ask(&["append", "k", "--file", file], "").unwrap();
    ask(&["append", "k", "-1"], "").unwrap();
    assert_eq!(ask(&["get", "k"], "").unwrap(), "-two\nlines\ngrüße-1\n");

    let largest = "x".repeat((4 << 20) - 1);
    ask(&["put", "k", "--file", "-"], &largest).unwrap();
    has(&ask(&["put", "kk", "--file", "-"], &largest).unwrap_err(), "4 MiB");
    has(&ask(&["put", "k", "--file", "/dev/zero"], "").unwrap_err(), "4 MiB");
    std::fs::write(file, b"ab\xFF").unwrap();
    has(&ask(&["put", "k", "--file", file], "").unwrap_err(), "is not valid UTF-8 at byte 2");
    has(&ask(&["put", "k"], "").unwrap_err(), "required arguments");
    has(&ask(&["put", "k", "v", "--file", file], "").unwrap_err(), "cannot be used with");
    assert!(ask(&["get", "k"], "").unwrap() == largest + "\n");
}

#[test]
fn the_shell_keeps_standard_input_for_its_commands() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports().to_string());
    let flags = ["up", PATIENT, "--servers=1", "--port", &port, "--dir", folder.path().to_str().unwrap()];
    let output = run(&flags, "put k --file -\nput k v\n").unwrap_err();
    ["ok\n", "pass a file name to --file"].iter().for_each(|part| has(&output, part));
}
