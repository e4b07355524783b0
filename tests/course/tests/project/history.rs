//! `cargo lab history`: files in, verdicts and exit codes out.

use std::fs;
use std::io::Write;
use std::process::{Command, Output, Stdio};

use serde_json::Value;
use tests::events::{self, Header, write_ndjson};
use tests::run::run_recorded;
use tests::suites::{LabTest, PART_3A, Setup};

use super::command::{lab, own_workspace, stderr, stdout};

/// A file of this test, with these lines.
fn file(name: &str, lines: &[&str]) -> String {
    let path = own_workspace().join(name);
    fs::write(&path, lines.join("\n") + "\n").expect("the file can be written");
    path.to_str().expect("the folder has a name in UTF-8").to_owned()
}

/// What the command says of a history that is piped into it.
fn piped(input: &[u8], arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.arg("history").args(arguments).current_dir(own_workspace());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the lab command starts");
    // A command that refuses its arguments reads nothing.
    let _ = child.stdin.take().expect("it is piped").write_all(input);
    child.wait_with_output().expect("the lab command ends")
}

fn right() -> String {
    let lines = [
        r#"{:process 0, :type :invoke, :f :append, :key "a", :value "x 0 0 y"}"#,
        r#"{:process 1, :type :invoke, :f :get, :key "a", :value nil}"#,
        r#"{:process 0, :type :ok, :f :append, :key "a", :value "x 0 0 y"}"#,
        r#"{:process 1, :type :ok, :f :get, :key "a", :value "x 0 0 y"}"#,
        r#"{:process 1, :type :invoke, :f :put, :key "b", :value ""}"#,
    ];
    file("right.edn", &lines)
}

fn wrong() -> String {
    let lines = [
        "INFO  jepsen.util - 0\t:invoke\t:write\t4",
        "INFO  jepsen.util - 0\t:ok\t:write\t4",
        "INFO  jepsen.util - 1\t:invoke\t:read\tnil",
        "INFO  jepsen.util - 1\t:ok\t:read\tnil",
    ];
    file("wrong.log", &lines)
}

const WRONG: &str = "client 1's Read() at lines 3..4 returned nil, but client 0's Write(4) at lines 1..2 had returned before, and is newer";

/// Many writes that overlap, and two reads that no order explains: all sets of them
/// have to be tried.
fn hard() -> String {
    let mut lines: Vec<String> = Vec::new();
    for kind in [":invoke", ":ok"] {
        lines.extend((0..30).map(|process| format!("INFO  jepsen.util - {process}\t{kind}\t:write\t{process}")));
    }
    for value in ["0", "1"] {
        lines.push("INFO  jepsen.util - 50\t:invoke\t:read\tnil".to_owned());
        lines.push(format!("INFO  jepsen.util - 50\t:ok\t:read\t{value}"));
    }
    file("hard.log", &lines.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn a_line_a_file_tells_its_verdict() {
    let right = right();
    let told = lab(&["history", "--model", "kv", &right]);
    assert_eq!(told.status.code(), Some(0), "{}", stderr(&told));
    assert!(stdout(&told).starts_with(&format!("{right}: linearizable, 3 operations in ")), "{}", stdout(&told));
    assert_eq!(stdout(&told).lines().count(), 1);

    let wrong = wrong();
    let told = lab(&["history", "--model", "register", &wrong]);
    assert_eq!(told.status.code(), Some(1));
    let text = stdout(&told);
    let lines: Vec<_> = text.lines().collect();
    assert!(lines[0].starts_with(&format!("{wrong}: not linearizable, 2 operations in ")), "{text}");
    assert_eq!(lines[1..], [format!("  {WRONG}")]);
}

#[test]
fn json_has_every_field() {
    for (model, file, code, verdict, operations, keys, message) in
        [("kv", right(), 0, "linearizable", 3, 2, Value::Null), ("register", wrong(), 1, "not", 2, 1, WRONG.into())]
    {
        for flags in [&["--json"][..], &["--json", "--whole"]] {
            let told = lab(&[&["history", "--model", model, &file], flags].concat());
            assert_eq!(told.status.code(), Some(code), "{}", stderr(&told));
            let line: Value = serde_json::from_str(&stdout(&told)).expect("one object on one line");
            assert_eq!((&line["file"], &line["verdict"]), (&file.as_str().into(), &verdict.into()));
            assert_eq!((&line["operations"], &line["keys"]), (&operations.into(), &keys.into()));
            assert!(line["wall_us"].is_u64() && line["states"].is_u64(), "{line}");
            assert_eq!(line["message"], message);
        }
    }
}

/// 2 before 1 before 3, and what can be judged is.
#[test]
fn of_several_files_the_worst_decides() {
    let (wrong, hard) = (wrong(), hard());
    let broken = file("broken.log", &["INFO  jepsen.util - 0\t:ok\t:write\t4"]);
    let fine = file("fine.log", &["INFO  jepsen.util - 0\t:invoke\t:write\t4"]);
    for (files, code, lines) in [
        (&[&fine][..], 0, 1),
        (&[&hard, &fine], 3, 2),
        (&[&hard, &wrong, &fine], 1, 3),
        (&[&broken, &hard, &wrong, &fine], 2, 3),
    ] {
        let mut arguments = vec!["history", "--model", "register", "--deadline", "0.05", "--json"];
        arguments.extend(files.iter().map(|file| file.as_str()));
        let told = lab(&arguments);
        assert_eq!(told.status.code(), Some(code), "{files:?}: {}", stdout(&told));
        assert_eq!(stdout(&told).lines().count(), lines, "{files:?}");
    }
    let told = lab(&["history", "--model", "register", "--deadline", "0.05", &hard]);
    assert!(stdout(&told).contains("hard.log: unknown, 32 operations in "), "{}", stdout(&told));
    assert!(stdout(&told).contains("\n  the time was up before the search was at its end\n"), "{}", stdout(&told));
}

#[test]
fn a_history_may_be_piped() {
    let text = fs::read(right()).expect("it has been written");
    let utf16 = String::from_utf8_lossy(&text).encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let utf16 = [&b"\xff\xfe"[..], &utf16].concat();
    for (input, file) in [(&text, None), (&text, Some("-")), (&utf16, Some("-"))] {
        let told = piped(input, &[&["--model", "kv"][..], file.as_slice()].concat());
        assert_eq!(told.status.code(), Some(0), "{}", stderr(&told));
        assert!(stdout(&told).starts_with("standard input: linearizable, 3 operations in "), "{}", stdout(&told));
    }
    let told = piped(b"", &["--model", "kv"]);
    assert_eq!(told.status.code(), Some(2));
    assert!(stderr(&told).contains("error: standard input is empty: expected a history"), "{}", stderr(&told));
}

/// What a verdict rests on, besides the operations, is part of the answer.
#[test]
fn the_answer_says_what_it_rests_on() {
    let nemesis = "[{:process :nemesis, :type :info, :f :start, :value nil}]";
    let starts_with_0 = "0 :invoke :read nil\n0 :ok :read 0\n";
    let pairs = "0 :invoke :write [7 1]\n0 :ok :write [7 1]\n0 :invoke :write [8 2]\n0 :ok :write [8 2]\n\
                 1 :invoke :read [7 nil]\n1 :ok :read [7 1]\n";
    let mutex = "0 :invoke :acquire nil\n0 :ok :acquire nil\n1 :invoke :acquire nil\n1 :fail :acquire nil\n";
    let rows: &[(&str, &[&str], i32, &str)] = &[
        ("register", &[nemesis], 0, "0 operations in"),
        ("register", &[nemesis], 0, "\n  there are no operations of clients in it\n"),
        ("register", &[starts_with_0], 1, "returned 0, which nobody wrote. With --initial 0 it is linearizable\n"),
        ("register", &[starts_with_0, "--initial", "0"], 0, ": linearizable, 1 operations"),
        ("register", &[starts_with_0, "--initial", "-1"], 1, "returned 0, which nobody wrote\n"),
        (
            "register",
            &[pairs],
            0,
            "\n  each value is a pair, and was read as [key value], with 2 keys; --no-keys turns",
        ),
        (
            "register",
            &[pairs, "--no-keys"],
            1,
            "client 1's Read() at lines 5..6 returned [7 1], but client 0's Write([8 2])",
        ),
        ("mutex", &[mutex], 0, ": linearizable, 2 operations"),
    ];
    for (model, arguments, code, part) in rows {
        let told = piped(arguments[0].as_bytes(), &[&["--model", model], &arguments[1..]].concat());
        assert_eq!(told.status.code(), Some(*code), "{arguments:?}: {}{}", stdout(&told), stderr(&told));
        assert!(stdout(&told).contains(part), "{arguments:?}: {}", stdout(&told));
    }
    let told = piped(nemesis.as_bytes(), &["--model", "register", "--json"]);
    let line: Value = serde_json::from_str(&stdout(&told)).expect("one object on one line");
    assert_eq!(
        (&line["file"], &line["verdict"], &line["operations"]),
        (&"-".into(), &"linearizable".into(), &0.into())
    );
    assert_eq!(line["message"], "there are no operations of clients in it");
}

/// What `cargo lab replay --ndjson` writes has the calls of all clients, long texts too.
#[test]
fn a_recorded_run_is_a_history() {
    const TEST: &LabTest = &LabTest {
        name: "long_texts_3a",
        part: PART_3A,
        title: "two clients and texts that no line shows whole",
        points: 0,
        setup: Setup::reliable(3).key_value(None),
        must_see: &[],
        body: |lab| {
            let all = [0, 1, 2];
            let other = lab.client(&all, |client| client.append("k", &"'Müller'\n\u{1b}".repeat(20)));
            lab.with_client(|client| client.append("k", &"x".repeat(61)));
            lab.finish(other);
            lab.with_client(|client| (client.get("k"), client.get("\"l\"")));
        },
    };
    let (result, record) = run_recorded(TEST, 3);
    assert!(result.broken.is_none(), "{:?}", result.broken);
    let mut text = Vec::new();
    write_ndjson(&Header { version: 1, ..Header::default() }, &record, &mut text).expect("memory takes it");
    let told = piped(&text, &["--model", "kv", "--json"]);
    let line: Value = serde_json::from_str(&stdout(&told)).unwrap_or_else(|_| panic!("{}", stderr(&told)));
    assert_eq!((&line["verdict"], &line["operations"], &line["keys"]), (&"linearizable".into(), &4.into(), &2.into()));

    // With another answer it is broken, and the moments are those of the run.
    let text =
        String::from_utf8(text).expect("JSON is text").replace("Value(Some(\\\"\\\"))", "Value(Some(\\\"y\\\"))");
    let told = piped(text.as_bytes(), &["--model", "kv"]);
    assert_eq!(told.status.code(), Some(1), "{}", stdout(&told));
    assert!(stdout(&told).contains("s returned \"y\", which nobody wrote"), "{}", stdout(&told));
    let told = piped(text.as_bytes(), &["--model", "register"]);
    assert!(stderr(&told).contains(" is no operation of a register: say --model kv"), "{}", stderr(&told));
}

/// A record has room for so many events. What clients did stays, or nothing could be judged.
#[test]
fn a_long_run_keeps_the_calls_of_its_clients() {
    let config = labsim::Config { record_limit: 10, ..labsim::Config::seed(1).record(true) };
    let outcome = labsim::simulate(config, || {
        for call in 0..20 {
            let event = events::invokes(0, || format!("Get(\"{call}\")"));
            events::results(event, || "Value(None)".to_owned());
            events::checks(|| "something else".to_owned());
        }
    });
    let count = |kind| outcome.record.events.iter().filter(|event| event.kind == kind).count();
    assert!(outcome.record.dropped > 0);
    assert_eq!((count("invoke"), count("result")), (20, 20));
}

#[test]
fn what_cannot_be_judged_is_said_with_its_line() {
    let wrong = wrong();
    let (empty, half) = (file("empty.log", &[]), file("half.log", &["", "INFO  jepsen.util - 0\t:ok\t:write\t4"]));
    let twice = file("twice.log", &["INFO jepsen.util - 0 :invoke :write 4", "INFO jepsen.util - 0 :invoke :write 5"]);
    let garbage = file("garbage.log", &["hello"]);
    let txn = file("txn.log", &["INFO jepsen.util - 0 :invoke :txn [[:r 1 nil]]"]);
    let bytes = file("bytes.log", &[""]);
    fs::write(&bytes, b"INFO  jepsen.util - 0\t:invoke\t:write\t4\n\xff\xfe\n").expect("the file can be written");
    let rows: &[(&[&str], &str)] = &[
        (&["--model", "register", "no/such/file"], "error: no/such/file cannot be read: "),
        (&["--model", "register", "raft"], "error: raft cannot be read: "),
        (&["--model", "register", &empty], "empty.log is empty: expected a history"),
        (&["--model", "register", &half], "half.log, line 2: process 0 returns, but has called nothing"),
        (&["--model", "register", &twice], "twice.log, line 2: process 0 calls, but its Write(4) of line 1 has not"),
        (&["--model", "register", &garbage], "garbage.log, line 1: expected an operation, as a map of EDN or as"),
        (&["--model", "register", &txn], "txn.log, line 1: a :txn reads and writes several keys at once"),
        (&["--model", "mutex", "--initial", "1", &wrong], "error: a mutex is free at first"),
        (&["--model", "register", &bytes], "bytes.log, line 2: expected text in UTF-8"),
        (&["--model", "kv", &wrong], "wrong.log, line 1: Write(4) is no operation of keys: say --model register"),
        (&["--model", "kvs", &wrong], "'kv'"),
        (&["--model", "kv", "--deadline", "0", &wrong], "write seconds, more than 0"),
        (&["--model", "kv"], "error: standard input is empty"),
        (&[&wrong], "--model <MODEL>"),
    ];
    for (arguments, part) in rows {
        let told = lab(&[&["history"], *arguments].concat());
        assert_eq!(told.status.code(), Some(2), "{arguments:?}");
        assert!(stderr(&told).contains(part), "{arguments:?}: {}", stderr(&told));
        assert!(told.stdout.is_empty(), "{arguments:?}: {}", stdout(&told));
    }
}
