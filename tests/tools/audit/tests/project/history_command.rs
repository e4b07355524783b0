//! Tests `cargo lab history`, which checks history files for linearizability.

use std::io::Write;
use std::process::Stdio;

use course::cli_testing::{Cli, Finished};
use grading::events;
use serde_json::json;
use story::events::{Header, write_ndjson};
use tests::suites::{LabTest, PART_3A, Setup};

use super::lab_command::solution;
use super::runs::run_recorded;

const RIGHT: &str = r#"{:process 0, :type :invoke, :f :append, :key "a", :value "x 0 0 y"}
{:process 1, :type :invoke, :f :get, :key "a", :value nil}
{:process 0, :type :ok, :f :append, :key "a", :value "x 0 0 y"}
{:process 1, :type :ok, :f :get, :key "a", :value "x 0 0 y"}
{:process 1, :type :invoke, :f :put, :key "b", :value ""}"#;

const MESSAGE: &str = "client 1's Read() at lines 3..4 returned nil, but a newer operation, \
    client 0's Write(4) at lines 1..2, had already returned";

/// Formats `operations` as the lines of a Jepsen log.
fn log<T: AsRef<str>>(operations: impl IntoIterator<Item = T>) -> String {
    operations
        .into_iter()
        .map(|operation| format!("INFO  jepsen.util - {}\n", operation.as_ref().replace(' ', "\t")))
        .collect()
}

/// Creates a workspace with a linearizable history, `right.edn`, and a non-linearizable one, `wrong.log`.
fn cli() -> Cli {
    let cli = solution();
    cli.write("right.edn", RIGHT);
    cli.write("wrong.log", log(["0 :invoke :write 4", "0 :ok :write 4", "1 :invoke :read nil", "1 :ok :read nil"]));
    cli
}

/// Runs `lab history` with these arguments, and with `input` on its standard input.
fn piped(input: impl AsRef<[u8]>, arguments: &str) -> Finished {
    let mut command = solution().command(&format!("history {arguments}"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // Ignore a broken pipe, because a command that rejects its arguments exits without reading its input.
    let _ = child.stdin.take().unwrap().write_all(input.as_ref());
    Finished::new(arguments, child.wait_with_output().unwrap())
}

#[test]
fn each_file_has_a_line_with_its_verdict() {
    let right =
        cli().run("history --model kv right.edn").exits(0).prints(&["right.edn: linearizable, 3 operations in "]);
    assert_eq!(right.stdout.lines().count(), 1);
    let wrong = cli()
        .run("history --model register wrong.log")
        .exits(1)
        .prints(&["wrong.log: not linearizable, 2 operations in "]);
    assert_eq!(Vec::from_iter(wrong.stdout.lines().skip(1)), [format!("  {MESSAGE}")]);
}

#[test]
fn json_has_every_field() {
    for (arguments, code, expected) in [
        ("kv right.edn", 0, json!(["right.edn", "linearizable", 3, 2, null])),
        ("register wrong.log", 1, json!(["wrong.log", "not", 2, 1, MESSAGE])),
    ] {
        for flags in ["--json", "--json --whole"] {
            let line = &cli().run(&format!("history --model {arguments} {flags}")).exits(code).json()[0];
            assert_eq!(json!(["file", "verdict", "operations", "keys", "message"].map(|key| &line[key])), expected);
            assert!(line["wall_us"].is_u64() && line["states"].is_u64(), "{line}");
        }
    }
}

/// Given several files, `lab history` checks each readable one. The worst exit code wins: 2, then 1, then 3.
#[test]
#[ignore = "takes more than a second"]
fn of_several_files_the_worst_decides() {
    let cli = cli();
    // The 30 writes overlap and no order explains the two reads, so the checker must try every subset of the writes.
    let writes =
        [":invoke", ":ok"].map(|kind| log((0..30).map(|process| format!("{process} {kind} :write {process}"))));
    let reads = log(["50 :invoke :read nil", "50 :ok :read 0", "50 :invoke :read nil", "50 :ok :read 1"]);
    cli.write("hard", writes.concat() + &reads);
    cli.write("damaged", log(["0 :ok :write 4"]));
    cli.write("fine", log(["0 :invoke :write 4"]));
    let judge = |arguments: &str| cli.run(&format!("history --model register --deadline 0.3 {arguments}"));
    for (files, code, lines) in
        [("fine", 0, 1), ("hard fine", 3, 2), ("hard wrong.log fine", 1, 3), ("damaged hard wrong.log fine", 2, 3)]
    {
        assert_eq!(judge(&format!("{files} --json")).exits(code).json().len(), lines, "{files}");
    }
    judge("hard").prints(&["hard: unknown, 32 operations in ", "\n  the search did not finish before the deadline\n"]);
}

#[test]
fn a_history_may_be_piped() {
    let utf16 = Vec::from_iter(format!("\u{feff}{RIGHT}").encode_utf16().flat_map(u16::to_le_bytes));
    for (input, file) in [(RIGHT.as_bytes(), ""), (RIGHT.as_bytes(), "-"), (&utf16, "-")] {
        piped(input, &format!("--model kv {file}"))
            .exits(0)
            .prints(&["standard input: linearizable, 3 operations in "]);
    }
    piped("", "--model kv").rejects("error: standard input is empty: expected a history");
}

#[test]
fn the_verdict_names_its_assumptions() {
    let nemesis = "[{:process :nemesis, :type :info, :f :start, :value nil}]";
    let starts_with_0 = "0 :invoke :read nil\n0 :ok :read 0\n";
    let pairs = "0 :invoke :write [7 1]\n0 :ok :write [7 1]\n0 :invoke :write [8 2]\n0 :ok :write [8 2]\n\
                 1 :invoke :read [7 nil]\n1 :ok :read [7 1]\n";
    let mutex = "0 :invoke :acquire nil\n0 :ok :acquire nil\n1 :invoke :acquire nil\n1 :fail :acquire nil\n";
    for (input, arguments, code, part) in [
        (nemesis, "register", 0, "0 operations in"),
        (nemesis, "register", 0, "\n  the history contains no client operations\n"),
        (starts_with_0, "register", 1, "returned 0, which nobody wrote. With --initial 0 it is linearizable\n"),
        (starts_with_0, "register --initial 0", 0, ": linearizable, 1 operations"),
        (starts_with_0, "register --initial -1", 1, "returned 0, which nobody wrote\n"),
        (pairs, "register", 0, "\n  all values are pairs, so they were read as [key value] (2 keys); use --no-keys"),
        (
            pairs,
            "register --no-keys",
            1,
            "client 1's Read() at lines 5..6 returned [7 1], but a newer operation, client 0's Write([8 2])",
        ),
        (mutex, "mutex", 0, ": linearizable, 2 operations"),
    ] {
        piped(input, &format!("--model {arguments}")).exits(code).prints(&[part]);
    }
    let line = &piped(nemesis, "--model register --json").json()[0];
    let expected = json!(["-", "linearizable", 0, "the history contains no client operations"]);
    assert_eq!(json!(["file", "verdict", "operations", "message"].map(|key| &line[key])), expected);
}

/// The output of `cargo lab replay --ndjson` is a valid history with all client calls, including long values.
#[test]
fn a_recorded_run_is_a_history() {
    /// Two clients write texts that no line shows whole.
    fn body(lab: &grading::harness::Lab) {
        let all = [0, 1, 2];
        let other = lab.client(&all, |client| client.append("k", &"'Müller'\n\u{1b}".repeat(20)));
        lab.with_client(|client| client.append("k", &"x".repeat(61)));
        lab.finish(other);
        lab.with_client(|client| (client.get("k"), client.get("\"l\"")));
    }
    const TEST: &LabTest = &grading::suites::test(PART_3A, "long_texts_3a", Setup::reliable(3).key_value(None), body);
    let (report, record) = run_recorded(TEST, 3);
    assert_eq!(report.run.finding(), None);
    let mut text = Vec::new();
    write_ndjson(&Header { version: 1, ..Header::default() }, &[], &record, &mut text).expect("memory takes it");
    let line = &piped(&text, "--model kv --json").json()[0];
    assert_eq!(json!([line["verdict"], line["operations"], line["keys"]]), json!(["linearizable", 4, 2]));

    // Changing a result makes the history non-linearizable. The message then cites times instead of line numbers.
    let text = String::from_utf8(text).unwrap();
    let of_earlier_release = text.replace(r#""ending":"#, r#""other":"#);
    for changed in [
        text.replace(r#""returned":"""#, r#""returned":"y""#),
        of_earlier_release.replace(r#"Value(Some(\"\"))"#, r#"Value(Some(\"y\"))"#),
    ] {
        piped(&changed, "--model kv").exits(1).prints(&["s returned \"y\", which nobody wrote"]);
    }
    piped(&text, "--model register").rejects(" is not an operation on a register; use --model kv");
}

/// A run's event log keeps all client calls even when it overflows, since the linearizability check needs them.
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
fn an_error_names_its_file_and_line() {
    let cli = cli();
    cli.write("empty", "\n");
    cli.write("half", "\n".to_owned() + &log(["0 :ok :write 4"]));
    cli.write("twice", log(["0 :invoke :write 4", "0 :invoke :write 5"]));
    cli.write("garbage", "hello");
    cli.write("txn", log(["0 :invoke :txn [[:r 1 nil]]"]));
    cli.write("bytes", [log(["0 :invoke :write 4"]).as_bytes(), b"\xff\xfe\n"].concat());
    for (arguments, reason) in [
        ("--model register no/such/file", "error: no/such/file cannot be read: "),
        ("--model register raft", "error: raft cannot be read: "),
        ("--model register empty", "empty is empty: expected a history"),
        ("--model register half", "half, line 2: process 0 returns without a matching call"),
        ("--model register twice", "twice, line 2: process 0 starts a new call, but its Write(4) on line 1 has not"),
        ("--model register garbage", "garbage, line 1: expected an operation (an EDN map or"),
        ("--model register txn", "txn, line 1: a :txn reads and writes several keys at once"),
        ("--model mutex --initial 1 wrong.log", "error: --initial applies only to registers and keys"),
        ("--model register bytes", "bytes, line 2: expected UTF-8 text"),
        ("--model kv wrong.log", "wrong.log, line 1: Write(4) is not an operation on keys; use --model register"),
        ("--model kvs wrong.log", "'kv'"),
        ("--model kv --deadline 0 wrong.log", "seconds greater than 0"),
        ("--model kv", "error: standard input is empty"),
        ("wrong.log", "--model <MODEL>"),
    ] {
        cli.run(&format!("history {arguments}")).rejects(reason);
    }
}
