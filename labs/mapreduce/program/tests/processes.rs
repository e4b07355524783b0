//! Runs the `wordcount` program on real files, with real processes.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// Returns a command that runs a coordinator in `folder`, with its temporary files in `folder/tmp`.
fn coordinator(folder: &Path) -> Command {
    fs::create_dir_all(folder.join("tmp")).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_wordcount"));
    command.arg("coordinator").current_dir(folder).env("TMPDIR", folder.join("tmp"));
    command
}

fn assert_nothing_is_left(folder: &Path) {
    assert_eq!(fs::read_dir(folder.join("tmp")).unwrap().count(), 0, "the job's folder is still there");
}

#[test]
fn three_workers_give_the_sequential_counts() {
    count_words(&[]);
}

#[test]
#[ignore = "waits for a real timeout of 10 s"]
fn three_workers_give_the_sequential_counts_although_a_worker_is_killed() {
    let log = count_words(&["--kill"]);
    assert!(log.contains("exited"), "{log}");
}

/// Runs a job with these flags, checks its counts, and returns its log.
fn count_words(flags: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let long = String::from_iter((0..400_000_u64).map(|number| format!("wörd\\{}\r\n", number * number % 9973)));
    let texts = [("a book", "\u{feff}first last\n\u{feff}first la\u{feff}st \u{feff}"), ("empty", ""), ("long", &long)];
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for (name, text) in texts {
        fs::write(folder.path().join(name), text).unwrap();
        for word in text.replace('\u{feff}', "").split_whitespace() {
            *counts.entry(word.to_owned()).or_default() += 1;
        }
    }

    let output = coordinator(folder.path()).args(flags).args(texts.map(|(name, _)| name)).output().unwrap();
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && log.contains("map tasks: 3"), "{log}");
    let expected = String::from_iter(counts.iter().map(|(word, count)| format!("{count:>7} {word}\n")));
    assert!(output.stdout == expected.as_bytes(), "the counts differ");
    assert_nothing_is_left(folder.path());
    log.into_owned()
}

#[test]
fn a_worker_joins_with_the_command_that_the_coordinator_prints() {
    let folder = tempfile::Builder::new().prefix("it's a folder").tempdir().unwrap();
    fs::write(folder.path().join("text"), "b a b").unwrap();
    let mut command = coordinator(folder.path());
    let mut job =
        command.args(["--workers", "0", "text"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut log = BufReader::new(job.stderr.take().unwrap()).lines().map(Result::unwrap);
    let words = log.nth(1).and_then(|line| shlex::split(line.strip_prefix("start each worker with: ")?));
    let status = words.and_then(|words| Command::new(&words[0]).args(&words[1..]).status().ok());
    // Without a worker, the coordinator would wait forever.
    if !status.is_some_and(|status| status.success()) {
        job.kill().unwrap();
    }
    assert_eq!(job.wait_with_output().unwrap().stdout, b"      1 a\n      2 b\n");
}

#[test]
#[cfg(unix)]
fn other_users_cannot_read_the_copies_of_the_inputs() {
    use std::os::unix::fs::PermissionsExt;

    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("text"), "secret").unwrap();
    let mut job = coordinator(folder.path()).args(["--workers", "0", "text"]).stderr(Stdio::piped()).spawn().unwrap();
    BufReader::new(job.stderr.take().unwrap()).lines().next();
    job.kill().and_then(|()| job.wait()).unwrap();
    let left_behind = fs::read_dir(folder.path().join("tmp")).unwrap().next().unwrap().unwrap();
    assert_eq!(left_behind.metadata().unwrap().permissions().mode() & 0o777, 0o700);
}

#[test]
fn invalid_input_is_rejected_before_any_worker_starts() {
    let folder = tempfile::tempdir().unwrap();
    let endless = vec![b'a'; 2 << 20];
    let files: [(&str, &[u8]); 5] =
        [("good", b"a"), ("latin", b"a\ncaf\xe9"), ("wide", b"\xff\xfea\0"), ("binary", b"a\0"), ("endless", &endless)];
    files.iter().for_each(|(name, bytes)| fs::write(folder.path().join(name), bytes).unwrap());
    for (name, reason) in [
        ("missing", "cannot read missing: "),
        ("tmp", "tmp is a folder"),
        ("latin", "latin: line 2 is not UTF-8; convert"),
        ("wide", "wide: it is UTF-16; convert"),
        ("binary", "binary: line 1 contains a NUL byte"),
        ("endless", "endless: line 1 contains a word longer than 1 MiB"),
    ] {
        let output = coordinator(folder.path()).args(["good", name]).output().unwrap();
        let log = String::from_utf8_lossy(&output.stderr);
        assert!(log.starts_with(&format!("error: {reason}")), "{log}");
        assert_eq!((output.status.code(), output.stdout.len()), (Some(1), 0), "{name}");
        assert_nothing_is_left(folder.path());
    }
}
