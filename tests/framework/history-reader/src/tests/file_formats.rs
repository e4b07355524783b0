//! Tests each supported history file format with an example.

use std::sync::Arc;

use linear::{Call, Clock, Model, Operation, Outcome};

use crate::{History, initial, parse, read};

fn operation(client: u64, call: Call, called_at: u64, outcome: Outcome, returned_at: u64) -> Operation {
    Operation { client, call, called_at, outcome, returned_at }
}

fn value(text: &str) -> Outcome {
    Outcome::Value(Some(text.into()))
}

fn cas(expected: &str, new: &str) -> Call {
    Call::CompareAndSet { expected: expected.into(), new: new.into() }
}

fn at(key: &str, call: Call) -> Call {
    Call::At { key: key.into(), call: Box::new(call) }
}

fn history(text: &str) -> History {
    read(text, true).unwrap_or_else(|malformed| panic!("{malformed}: {text}"))
}

/// Parses a history, and returns its operations as one string for a test to compare, such as `0: Write(1) Done, 1:
/// Read() = 1`.
fn describe(text: &str) -> String {
    let operation = |operation: &Operation| match &operation.outcome {
        Outcome::Value(value) => {
            format!("{}: {} = {}", operation.client, operation.call, value.as_deref().unwrap_or("nil"))
        }
        outcome => format!("{}: {} {outcome:?}", operation.client, operation.call),
    };
    history(text).operations.iter().map(operation).collect::<Vec<_>>().join(", ")
}

#[test]
fn logs_are_read_with_their_lines() {
    let text = "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n\
                INFO  jepsen.util - 1\t:invoke\t:cas\t[0 3]\n\
                \n\
                INFO  jepsen.util - 0\t:ok\t:read\tnil\n\
                INFO  jepsen.util - 1\t:fail\t:cas\t[0 3]\n\
                INFO  jepsen.util - 1\t:invoke\t:write\t4 \n\
                INFO  jepsen.util - 0\t:invoke\t:read\tnil\n\
                INFO  jepsen.util - 0\t:fail\t:read\t:timed-out\n\
                INFO  jepsen.util - 1\t:info\t:write\t:timed-out\n\
                INFO  jepsen.util - 2\t:invoke\t:read\tnil\n\
                INFO  jepsen.util - 2\t:ok\t:read\t4\n\
                INFO  jepsen.util - 3\t:invoke\t:write\t-5";
    let expected = [
        operation(0, Call::Read, 1, Outcome::Value(None), 4),
        operation(1, cas("0", "3"), 2, Outcome::Failed, 5),
        operation(1, Call::Write("4".into()), 6, Outcome::Unknown, 9),
        operation(0, Call::Read, 7, Outcome::Failed, 8),
        operation(2, Call::Read, 10, value("4"), 11),
        operation(3, Call::Write("-5".into()), 12, Outcome::Unknown, 0),
    ];
    assert_eq!(parse(text).expect("it is right"), expected);
}

/// An operation in a Jepsen log is parsed the same, whatever prefix (level, time, logger name) its line has.
#[test]
fn each_logger_is_understood() {
    for before in [
        "",
        "INFO  jepsen.util - ",
        "INFO [2026-03-01 08:15:00,123] jepsen worker 3 - jepsen.util ",
        "2026-03-01 08:15:00,123{GMT}\tINFO\t[jepsen worker 3] jepsen.util: ",
        "INFO\t[jepsen worker 3] jepsen.print: ",
        "[worker 3] \u{1b}[32mINFO\u{1b}[0m jepsen.util - ",
        "Mar 01 08:15:00 control lein[811]: INFO  jepsen.util - ",
    ] {
        let line = |text: &str| format!("{before}{text}\n");
        let text = [
            line(":nemesis\t:info\t:start\t[:isolated {\"n1\" #{\"n2\"}}]"),
            line("3\t:invoke\t:write\t\"a b\""),
            line("3\t:info\t:write\t\"a b\"\tjava.net.SocketTimeoutException: Read timed out"),
            line("8\t:invoke\t:read\tnil"),
            line("8\t:ok\t:read\t\"a b\""),
        ];
        assert_eq!(describe(&text.concat()), "3: Write(\"a b\") Unknown, 8: Read() = \"a b\"", "{before}");
    }
}

/// The reader ignores log lines that are not operations, and a final summary that repeats operations.
#[test]
fn other_lines_of_a_log_are_ignored() {
    let text = "INFO  jepsen.core - Worker 0 starting\n\
                INFO  jepsen.util - 0\t:invoke\t:write\t1\n\
                WARN  jepsen.core - Process 0 :info after 5 :ok answers\n\
                java.lang.AssertionError: nil\n\
                \tat jepsen.client$invoke.invoke(client.clj:31)\n\
                INFO  jepsen.util - 0\t:ok\t:write\t1\n\
                INFO  jepsen.core - {:valid? true,\n :last-op\n {:process 0, :type :ok, :f :write, :value 1}}\n\
                0\t:invoke\t:write\t1\n\
                0\t:ok\t:write\t1\n";
    assert_eq!(describe(text), "0: Write(1) Done");
    assert_eq!(describe("INFO  jepsen.core - Worker 0 starting\n"), "");
    // An error message may span several lines, even in a file that is not a log.
    let text = "0\t:invoke\t:write\t1\n0\t:info\t:write\t1\tindeterminate: reset\nby peer\n1\t:invoke\t:read\tnil\n";
    assert_eq!(describe(text), "0: Write(1) Unknown, 1: Read() Unknown");
}

#[test]
fn maps_are_read() {
    let text = r#"{:process 0, :type :invoke, :f :append, :key "0", :value "x 0 \"0\" }\n"}
{:type :invoke :process 1 :f :get :key "0" :value nil :time 17 :index [1 2]}
{:process 0, :type :ok, :f :append, :key "0", :value "x 0 \"0\" }\n"}
  {:process 1, :type :ok, :f :get, :key "0", :value ""}
{:process 1, :type :invoke, :f :put, :key 7, :value 8}
{:process 1, :type :info, :f :put, :key 7, :value :timed-out}"#;
    let key: Arc<str> = "0".into();
    let expected = [
        operation(0, Call::Append { key: key.clone(), value: "x 0 \"0\" }\n".into() }, 1, Outcome::Done, 3),
        operation(1, Call::Get { key }, 2, value(""), 4),
        operation(1, Call::Put { key: "7".into(), value: "8".into() }, 5, Outcome::Unknown, 6),
    ];
    assert_eq!(parse(text).expect("it is right"), expected);
}

/// The same operations are read, whatever brackets, comments or tags surround the maps.
#[test]
fn maps_are_read_in_every_layout() {
    let expected = "0: Write(1) Done, 1: Read() = 1";
    let maps = [
        "{:process 0, :type :invoke, :f :write, :value 1}",
        "{:process :nemesis, :type :info, :f :kill, :value {\"n1\" :killed}}",
        "{:process 0, :type :ok, :f :write, :error [:odd \"n1\" {:a #{1}}], :exception {:via [{:at [a.B c \"d\" 1]}]}}",
        "{:process 1, :type :invoke, :f :read}",
        "{:process 1, :type :ok, :f :read, :value 1}",
    ];
    let lines = maps.join("\n");
    let tagged = lines.replace("{:process", "#jepsen.history.Op{:index 1, :process");
    let tuples =
        "[0 :invoke :write 1]\n[:nemesis :info :kill nil]\n[0 :ok :write 1]\n(1 :invoke :read nil)\n[1 :ok :read 1]";
    for text in [
        lines.clone(),
        tagged,
        format!("[{lines}]"),
        format!("\n; from a test\n({lines}) ; done\n"),
        lines.replace(", ", ",\n   "),
        lines
            .replace("{:process 1, :type :invoke", "#_{:process 1} #_ #_ :a [b] ^{:line 3} {:process 1, :type :invoke"),
        tuples.to_owned(),
        format!("[{tuples}]"),
    ] {
        assert_eq!(describe(&text), expected, "{text}");
    }
}

#[test]
fn json_is_read_too() {
    let text = r#"{"process": 0, "type": "invoke", "f": "write", "value": "a\/b \ud83e\udd80", "time": 1.5e3}
{"process": "nemesis", "type": "info", "f": "start", "value": null}
{"process": 0, "type": "ok", "f": "write", "value": "a/b 🦀"}
{"process":1,"type":"invoke","f":"cas","value":["a/b 🦀",null]}
{"process":1,"type":"fail","f":"cas","value":["a/b 🦀",null],"error":{"code":22}}"#;
    let expected = "0: Write(\"a/b 🦀\") Done, 1: CompareAndSet(\"a/b 🦀\", nil) Failed";
    assert_eq!(describe(text), expected);
    assert_eq!(describe(&format!("[\n{}\n]", text.replace("}\n", "},\n"))), expected);

    let log = r#"{"@timestamp":"2026-03-01","message":"Worker 0 starting","logger_name":"jepsen.core","level":"INFO"}
{"@timestamp":"2026-03-01","message":"0\t:invoke\t:write\t1","logger_name":"jepsen.util","level":"INFO"}
{"@timestamp":"2026-03-01","message":"0\t:info\t:write\t1\ttimeout","logger_name":"jepsen.util","level":"INFO"}"#;
    assert_eq!(describe(log), "0: Write(1) Unknown");
}

/// In a file without timestamps, an event's time is its line number. If a line has several events, it is the event's
/// position in the file instead.
#[test]
fn moments_are_lines_or_events() {
    let [call, ok] = ["{:process 0 :type :invoke :f :read}", "{:process 0 :type :ok :f :read}"];
    for (text, clock, moments) in [
        (format!("{call}\n\n{ok}"), Clock::Lines, [1, 3]),
        (format!("[\n{call}\n{ok}]"), Clock::Lines, [2, 3]),
        (format!("[{call} {ok}]"), Clock::Events, [1, 2]),
    ] {
        let history = history(&text);
        let [read] = &history.operations[..] else { panic!("{history:?}") };
        assert_eq!((history.clock, [read.called_at, read.returned_at]), (clock, moments), "{text}");
    }
}

#[test]
fn keys_are_fields_or_halves_of_pairs() {
    let field = "{:process 0 :type :invoke :f :write :key :x :value [1 2]}\n\
                 {:process 0 :type :ok :f :write}\n\
                 {:process 0 :type :invoke :f :cas :key \"x\" :value [1 2]}";
    let expected = [
        operation(0, at(":x", Call::Write("[1 2]".into())), 1, Outcome::Done, 2),
        operation(0, at("\"x\"", cas("1", "2")), 3, Outcome::Unknown, 0),
    ];
    assert_eq!(parse(field).expect("it is right"), expected);

    let pairs = "0\t:invoke\t:write\t[7 1]\n0\t:ok\t:write\t[7 1]\n0\t:invoke\t:read\t[7 nil]\n0\t:ok\t:read\t[7 1]\n\
                 0\t:invoke\t:cas\t[8 [1 2]]\n0\t:fail\t:cas\t[8 [1 2]]\n";
    assert_eq!(
        describe(pairs),
        "0: Write(1) of key 7 Done, 0: Read() of key 7 = 1, 0: CompareAndSet(1, 2) of key 8 Failed"
    );
    assert!(history(pairs).by_pairs);
    let plain = read(pairs, false).expect("it is right");
    assert_eq!(plain.operations[0].call, Call::Write("[7 1]".into()));
    assert_eq!(plain.operations[1].outcome, value("[7 1]"));
    assert!(!plain.by_pairs);

    let texts =
        "0 :invoke :append [:k \"a\"]\n0 :ok :append [:k \"a\"]\n0 :invoke :get [:k nil]\n0 :ok :get [:k \"a\"]";
    assert_eq!(describe(texts), "0: Append(\":k\", \"a\") Done, 0: Get(\":k\") = a");
    assert_eq!(describe("0 :invoke :acquire [:a nil]\n0 :ok :acquire [:a 17]\n"), "0: Acquire() of key :a Done");
}

/// A value such as `[0 3]` is not always a key and its value. It is read as a plain value if another value in the file
/// is not a pair, or if it is the old and new value of a compare-and-set.
#[test]
fn pairs_may_be_values() {
    for (text, expected) in [
        ("0 :invoke :cas [0 3]", "0: CompareAndSet(0, 3) Unknown"),
        (
            "0 :invoke :write [0 3]\n1 :invoke :cas [[0 3] 4]",
            "0: Write([0 3]) Unknown, 1: CompareAndSet([0 3], 4) Unknown",
        ),
        (
            "0 :invoke :write [0 3]\n1 :invoke :read nil\n1 :ok :read [0 3]",
            "0: Write([0 3]) Unknown, 1: Read() = [0 3]",
        ),
        (
            "0 :invoke :write [0 3]\n0 :ok :write [0 3]\n0 :invoke :write (0 3 4)",
            "0: Write([0 3]) Done, 0: Write([0 3 4]) Unknown",
        ),
    ] {
        assert_eq!(describe(text), expected);
        assert!(!history(text).by_pairs);
    }
}

#[test]
fn mutexes_are_read() {
    let text = "[{:type :invoke, :f :acquire, :process 1} {:type :ok, :f :acquire, :process 1, :value 5}
                 {:type :invoke, :f :release, :process 1} {:type :fail, :f :release, :process 1, :error :not-held}]";
    assert_eq!(describe(text), "1: Acquire() Done, 1: Release() Failed");
}

/// Two spellings of a value, such as `2/4` and `1/2`, are read as the same value exactly if Clojure treats them as
/// equal.
#[test]
fn equal_values_have_one_notation() {
    for (one, other) in [
        ("[1 \"a\" nil]", "(1, \"a\", nil)"),
        ("#{1 2 3}", "#{3 1 2}"),
        ("{:a 1 :b {2 3}}", "{:b {2 3}, :a 1}"),
        ("#:n{:a 1 :m/b 2 :_/c 3}", "{:n/a 1 :m/b 2 :c 3}"),
        ("+7", "7N"),
        ("-0", "0"),
        ("2/4", "1/2"),
        ("-6/3", "-2"),
        ("1.50M", "1.5M"),
        ("100M", "1E+2M"),
        ("0.0010M", "1E-3M"),
        ("1e3", "1000.0"),
        ("-0.0", "0.0"),
        ("\"M\\u00fc\\154ler\"", "\"Müller\""),
        ("\\newline", "\\u000a"),
        ("\\u00fc", "\\ü"),
        ("^{:a 1} [2]", "[2 #_3]"),
        ("#inst \"2026-01-01\"", "#inst\"2026-01-01\""),
        ("##NaN", "##NaN"),
        ("#object[a.B 0x1f \"x\"]", "#object [a.B 0x1f \"x\"]"),
        ("#<A b: {c}>", "#<A b: {c}>"),
        ("#\"[a-z]\\\"+\"", "#\"[a-z]\\\"+\""),
    ] {
        let text = format!("0 :invoke :write {one}\n0 :ok :write {other}\n");
        assert_eq!(history(&text).operations[0].outcome, Outcome::Done, "{text}");
    }
    let different = [
        "1",
        "1.0",
        "1M",
        "\"1\"",
        ":1",
        "\\1",
        "[1]",
        "#{1}",
        "{1 1}",
        "#a 1",
        "1/2",
        "0.5",
        "true",
        "##Inf",
        "1000000000000000000000000001",
        "1000000000000000000000000002",
        "[[1] 2]",
        "[1 [2]]",
        "[\"a b\"]",
        "[a b]",
        "[\"a\" b]",
    ];
    for (at, one) in different.iter().enumerate() {
        for other in &different[..at] {
            let text = format!("0 :invoke :write {one}\n0 :ok :write {other}\n");
            assert!(read(&text, false).is_err(), "{text}");
        }
    }
}

#[test]
fn an_initial_value_is_read_from_the_command_line() {
    let initial = |model, word| initial(model, word).map(|value| value.to_string());
    for (word, register, text) in [
        ("0", "0", "0"),
        ("-1", "-1", "-1"),
        (":a", ":a", ":a"),
        ("nil", "nil", "nil"),
        ("true", "true", "true"),
        ("[1  2]", "[1 2]", "[1  2]"),
        ("a", "\"a\"", "a"),
        ("\"a\"", "\"a\"", "a"),
        ("a b", "\"a b\"", "a b"),
        ("", "\"\"", ""),
    ] {
        assert_eq!(initial(Model::Register, word).as_deref(), Ok(register), "{word}");
        assert_eq!(initial(Model::KeyValue, word).as_deref(), Ok(text), "{word}");
    }
    assert!(initial(Model::Mutex, "held").is_err());
    assert!(initial(Model::Register, "[1").is_err());
}
