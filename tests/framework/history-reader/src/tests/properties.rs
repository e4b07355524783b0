//! Property tests that check that random values and histories survive a round trip through each notation.

use std::borrow::Cow;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use crate::edn::{Notation, Reader};
use crate::edn_value::Value;
use crate::{decode, read};
use linear::{Call, Operation, Outcome};

/// Runs a property test on 1000 generated cases, with a fixed seed.
fn each<S: Strategy>(strategy: S, test: impl Fn(S::Value) -> Result<(), TestCaseError>) {
    let config = Config { cases: 1000, failure_persistence: None, ..Config::default() };
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    if let Err(error) = TestRunner::new_with_rng(config, rng).run(&strategy, test) {
        panic!("{error}");
    }
}

/// Generates random values that `notation` can express.
fn value(notation: Notation) -> impl Strategy<Value = Value<'static>> {
    let text = "[a\\\\\"\n\t; :é🦀/,\\[{#]{0,6}".prop_map(|text| Value::Text(Cow::Owned(text)));
    let number = prop_oneof![
        any::<i64>().prop_map(|number| number.to_string()),
        any::<f64>()
            .prop_filter("it is a number", |number| number.is_finite())
            .prop_map(|number| format!("{:?}", number + 0.0)),
        Just("true".to_owned()),
    ];
    let number = number.prop_map(|word| Value::Atom(Cow::Owned(word)));
    let plain = prop_oneof![Just(Value::Nil), text.clone(), number];
    let word = "[a-z][a-z0-9-]{0,3}";
    let leaf = match notation {
        Notation::Json => plain.boxed(),
        Notation::Edn => prop_oneof![
            3 => plain,
            1 => word.prop_map(|word| Value::Keyword(Cow::Owned(word))),
            1 => "\\\\[a-z(;\"]".prop_map(|char| Value::Atom(Cow::Owned(char))),
            1 => "[0-9]{1,3}/(7|11)".prop_filter("it is in its lowest terms", |ratio| {
                let (over, under) = ratio.split_once('/').expect("it is a ratio");
                over.parse::<u32>().expect("it is short") % under.parse::<u32>().expect("it is short") != 0
                    && !over.starts_with('0')
            }).prop_map(|ratio| Value::Atom(Cow::Owned(ratio))),
        ]
        .boxed(),
    };
    leaf.prop_recursive(3, 12, 3, move |inner| {
        let items = prop::collection::vec(inner.clone(), 0..4);
        let map = |key: BoxedStrategy<Value<'static>>| {
            let entries = prop::collection::vec((key, inner.clone()), 0..3);
            entries.prop_map(|mut entries| {
                entries.dedup_by(|(one, _), (other, _)| one == other);
                Value::Map(entries)
            })
        };
        match notation {
            Notation::Json => prop_oneof![items.prop_map(Value::List), map(text.clone().boxed())].boxed(),
            Notation::Edn => prop_oneof![
                items.clone().prop_map(Value::List),
                items.prop_map(Value::Set),
                map(inner.clone().boxed()),
                (word, inner.clone()).prop_map(|(tag, value)| Value::Tagged(Cow::Owned(tag), Box::new(value))),
            ]
            .boxed(),
        }
    })
}

/// Writes a value in one of its many equivalent spellings, which the bits of `style` choose.
fn write(value: &Value<'_>, notation: Notation, style: &mut u64) -> String {
    let mut draw = |count: u64| {
        let drawn = *style % count;
        *style = (*style / count).rotate_left(17) ^ 0x9e37_79b9;
        drawn as usize
    };
    let is_json = notation == Notation::Json;
    let noise: &[&str] =
        if is_json { &["", " ", "\n\t"] } else { &["", " ", "\n ", ", ", " ; } \" \n", " #_ [a #_ b] ", " ^{:a 1} "] };
    let before = noise[draw(noise.len() as u64)];
    let separator = if is_json { "," } else { [" ", ", ", "\n"][draw(3)] };
    let brackets = if is_json { ["[", "]"] } else { [["[", "]"], ["(", ")"]][draw(2)] };
    let is_escaped = draw(2) == 1;
    let mut all = |items: &[Value<'_>]| {
        let items = items.iter().map(|item| write(item, notation, style)).collect::<Vec<_>>();
        items.join(separator)
    };
    let written = match value {
        Value::Nil if is_json => "null".to_owned(),
        Value::Text(text) if is_escaped => {
            let units = text.encode_utf16().map(|unit| format!("\\u{unit:04x}"));
            format!("\"{}\"", units.collect::<String>())
        }
        Value::List(items) => format!("{}{}{}", brackets[0], all(items), brackets[1]),
        Value::Set(items) => format!("#{{{}}}", all(items)),
        Value::Map(entries) => {
            let colon = if is_json { ": " } else { " " };
            let entries = entries.iter().map(|(key, value)| {
                format!("{}{colon}{}", all(std::slice::from_ref(key)), all(std::slice::from_ref(value)))
            });
            format!("{{{}}}", entries.collect::<Vec<_>>().join(separator))
        }
        Value::Tagged(tag, inside) => format!("#{tag} {}", all(&[(**inside).clone()])),
        _ => value.to_string(),
    };
    format!("{before}{written}")
}

#[test]
fn a_value_is_read_however_it_is_written() {
    for notation in [Notation::Edn, Notation::Json] {
        each((value(notation), any::<u64>()), |(value, mut style)| {
            let text = write(&value, notation, &mut style);
            let mut reader = Reader::new(&text, notation);
            let read = reader.value().map_err(|message| TestCaseError::fail(format!("{message}: {text}")))?;
            prop_assert_eq!(read.map(|read| read.to_string()), Some(value.to_string()), "{}", text);
            prop_assert_eq!(reader.peek(), None);
            Ok(())
        });
    }
}

/// Generates random calls and returns of a few clients, each as process, type, function and value.
fn events() -> impl Strategy<Value = Vec<[String; 4]>> {
    let event = (0..4_usize, 0..3_usize, value(Notation::Edn), any::<bool>());
    prop::collection::vec(event, 1..12).prop_map(|drawn| {
        let mut open: [Option<[String; 2]>; 4] = Default::default();
        let mut events = Vec::new();
        for (client, function, value, is_odd) in drawn {
            let (kind, [function, value]) = match (open[client].take(), is_odd) {
                (Some(call), true) => (":info", call),
                (Some(call), false) if call[0] == ":read" => (":ok", [call[0].clone(), value.to_string()]),
                (Some(call), false) => (":ok", call),
                (None, _) => {
                    let value = if function == 2 { format!("[{value} {value}]") } else { value.to_string() };
                    let value = if function == 0 { "nil".to_owned() } else { value };
                    open[client] = Some([[":read", ":write", ":cas"][function].to_owned(), value]);
                    (":invoke", open[client].clone().expect("it is there"))
                }
            };
            events.push([client.to_string(), kind.to_owned(), function, value]);
        }
        events
    })
}

#[test]
fn a_history_is_the_same_in_all_forms() {
    each(events(), |events| {
        let lines = |line: fn(&[String; 4]) -> String| events.iter().map(line).collect::<Vec<_>>().join("\n");
        let maps =
            lines(|[process, kind, f, value]| format!("{{:process {process}, :type {kind}, :f {f}, :value {value}}}"));
        let expected = read(&maps, false).map_err(|malformed| TestCaseError::fail(malformed.to_string()))?;
        prop_assert_eq!(&names(&expected.operations), &calls(&events));
        for text in [
            lines(|event| event.join("\t")),
            lines(|event| format!("INFO  jepsen.util - {}", event.join("\t"))),
            lines(|event| format!("[{}]", event.join(" "))),
            lines(|[process, kind, f, value]| {
                format!("#a.Op{{:value {value} :f {f} :time 1 :type {kind} :process {process}}}")
            }),
            format!("[{maps}]"),
        ] {
            let read = read(&text, false).map(|read| read.operations);
            prop_assert_eq!(read.as_ref(), Ok(&expected.operations), "{}", text);
        }
        Ok(())
    });
}

/// Lists the process and the function of each call among `events`.
fn calls(events: &[[String; 4]]) -> Vec<String> {
    let calls = events.iter().filter(|[_, kind, ..]| kind == ":invoke");
    calls.map(|[process, _, f, _]| format!("{process} {f}")).collect()
}

fn names(operations: &[Operation]) -> Vec<String> {
    let name = |call: &Call| match call {
        Call::Read => ":read",
        Call::Write(_) => ":write",
        _ => ":cas",
    };
    operations.iter().map(|operation| format!("{} {}", operation.client, name(&operation.call))).collect()
}

/// Reading a randomly corrupted history file never panics. It succeeds, or gives an error with a message and a valid
/// line number.
#[test]
fn a_damaged_file_causes_no_panic() {
    const FILES: [&str; 4] = [
        "{:process 0, :type :invoke, :f :cas, :key \"k\", :value [1 \"\\u00fc\"]}\n#a{:process 0 :type :ok :f :cas #_ x}\n",
        "INFO  jepsen.util - 0\t:invoke\t:write\t[1 2]\nINFO  jepsen.util - 0\t:ok\t:write\t[1 2]\terror\n",
        "[{\"process\": 0, \"type\": \"invoke\", \"f\": \"get\", \"key\": 1, \"value\": null},\r\n {\"process\": \"nemesis\"}]",
        "{\"version\":1,\"fingerprint\":\"\",\"dropped\":0}\n{\"number\":1,\"at_us\":1.5,\"kind\":\"invoke\",\"fields\":{\"client\":0,\"what\":\"Put(\\\"a\\\", \\\"b\\\")\"}}\n",
    ];
    let damage = prop::collection::vec((any::<prop::sample::Index>(), prop::option::of(any::<u8>()), 0..3_usize), 0..4);
    each((0..FILES.len(), damage), |(file, damage)| {
        let mut bytes = FILES[file].as_bytes().to_vec();
        for (place, byte, cut) in damage {
            let at = place.index(bytes.len() + 1);
            let end = (at + cut).min(bytes.len());
            bytes.splice(at..end, byte);
        }
        let lines = 1 + bytes.iter().filter(|byte| b"\r\n".contains(byte)).count() as u64;
        if let Err(malformed) = decode(bytes).and_then(|text| read(&text, true)) {
            prop_assert!(malformed.line <= lines && !malformed.message.is_empty(), "{}", malformed);
        }
        Ok(())
    });
    assert!(FILES.iter().all(|file| read(file, true).is_ok()));
}

/// Records from older releases can be read. Such a record is rejected if it lacks the run's early events, or has only a
/// shortened form of a long value.
#[test]
fn older_records_are_read_as_far_as_they_go() {
    let record = |dropped: u32, what: &str| {
        format!(
            "{{\"version\":1,\"fingerprint\":\"d5\",\"rerun\":\"cargo lab replay a --seed 5\",\"dropped\":{dropped}}}\n\
             {{\"number\":7,\"at_us\":1.5,\"kind\":\"send\",\"fields\":{{\"what\":3}}}}\n\
             {{\"number\":8,\"at_us\":31972.52,\"kind\":\"invoke\",\"fields\":{{\"client\":2,\"what\":\"{what}\"}}}}\n\
             {{\"number\":9,\"at_us\":40000,\"kind\":\"result\",\"fields\":{{\"invoke\":8,\"outcome\":\"Done\"}}}}\n"
        )
    };
    let put = "Put(\\\"\\\\u{e9}\\\", \\\"a \\\\\\\"b\\\\\\\"\\\\n\\\")";
    let expected = Operation {
        client: 2,
        call: Call::Put { key: "é".into(), value: "a \"b\"\n".into() },
        called_at: 31_972_520,
        outcome: Outcome::Done,
        returned_at: 40_000_000,
    };
    assert_eq!(read(&record(0, put), true).expect("it is right").operations, [expected]);
    let rejected = |text: String| read(&text, true).expect_err("it lacks something").to_string();
    assert_eq!(
        rejected(record(3, put)),
        "line 3: the record is missing earlier calls; record the run again: cargo lab replay a --seed 5 --ndjson FILE"
    );
    let cut = "Append(\\\"k\\\", \\\"xx..xx\\\" (90 characters))";
    assert!(
        rejected(record(0, cut)).starts_with("line 3: the record contains a truncated value in "),
        "{}",
        rejected(record(0, cut))
    );
    let newer = record(0, put).replace("version\":1", "version\":3");
    assert!(rejected(newer).starts_with("line 1: expected a record of version 2 or older, found version 3"));
}

/// A line that may be a malformed operation is an error, and is not silently skipped.
#[test]
fn no_operation_is_skipped() {
    let written = "0 :invoke :write 1\n0 :ok :write 1\n";
    let read_all = "1 :invoke :read nil\n1 :ok :read 1\n";
    let failed = "0 :invoke :write 1\n0 :fail :write 1\ttimed out\n";
    for (before, line) in [
        (written, "2 invoke write 2"),
        (written, "2 :INVOKE :write 2"),
        (written, "{:process 2, :type :invoke, :f :write, :value 2}"),
        (written, "2\0 \0:\0i\0n\0v\0o\0k\0e"),
        (written, "    at java.lang.Thread.run"),
        (failed, "2 invoke write 2"),
        (failed, "2 :INVOKE :write 2"),
        (failed, "{:process 2, :type :invoke, :f :write, :value 2}"),
        ("", "{:process 2, :type :invoke, :f :write, :value 2}"),
        (written, "about 2 :invoke :write 2"),
        (failed, "about 2 :invoke :write 2"),
        ("about 2 :invoke :write 2\n", "2 :ok :write 2"),
    ] {
        let rejected = read(&format!("{before}{line}\n{read_all}"), false).expect_err(line);
        assert_eq!(rejected.line, 1 + before.lines().count() as u64, "{rejected}");
    }
    let multiline = read(&format!("{failed}    at java.lang.Thread.run\n{read_all}"), false);
    assert_eq!(multiline.expect("an error may have several lines").operations.len(), 2);
    let logged = "INFO jepsen.util - 0 :invoke :write 1\n";
    let printed_again =
        format!("{logged}{}INFO jepsen.core - done\n0\t:invoke\t:write\t1\n", logged.replace("invoke", "ok"));
    assert_eq!(read(&printed_again, false).expect("it is a log").operations.len(), 1);
    let other = format!("{{:process 2, :type :invoke, :f :write, :value 2}}\n{logged}");
    assert!(read(&other, false).expect_err("two forms").to_string().starts_with("line 1: expected PROCESS :TYPE"));
}

/// A truncated record is rejected, because checking a part of a run proves little about the whole.
#[test]
fn a_record_that_is_cut_off_is_rejected() {
    let header = r#"{"version":1,"fingerprint":"d5","rerun":"cargo lab replay a --seed 5","dropped":0,"events":4}"#;
    let event = |number: u32| format!(r#"{{"number":{number},"at_us":1.5,"kind":"send","fields":{{}}}}"#);
    let record = |numbers: &[u32]| {
        let events = numbers.iter().map(|number| event(*number) + "\n").collect::<String>();
        format!("{header}\n{events}")
    };
    for numbers in [&[1, 2, 3, 4][..], &[3, 4], &[1, 3], &[4]] {
        assert!(read(&record(numbers), true).is_ok(), "{numbers:?}: some may have been taken out");
    }
    let cut = "is truncated: its last event should be number 4; record the run again: cargo lab replay a --seed 5 \
        --ndjson FILE";
    for text in [record(&[1, 2, 3]), record(&[1]), record(&[1, 2]) + &event(3)[..20], format!("{header}\n{{\"num")] {
        assert_eq!(read(&text, true).expect_err("it goes on").to_string(), cut);
    }
    let twice = record(&[1, 2, 3, 4]).repeat(2);
    assert!(read(&twice, true).expect_err("they are two").to_string().starts_with("line 6: another record begins"));
}

/// A record is rejected if a result does not fit its call, as may happen in a file that was edited by hand.
#[test]
fn a_result_that_does_not_fit_its_call_is_rejected() {
    for (call, outcome, at, message) in [
        (r#"Get(\"k\")"#, "Done", 2, "expected a valid outcome for Get(\"k\"), found Done"),
        (r#"Put(\"k\", \"a\")"#, "Value(None)", 2, "expected a valid outcome for Put(\"k\", \"a\"), found Value(None)"),
        (r#"Get(\"k\")"#, "Value(None)", 0, "the result has an earlier timestamp than its call"),
    ] {
        let record = format!(
            r#"{{"version":1,"fingerprint":"d5","dropped":0}}
{{"number":1,"at_us":1,"kind":"invoke","fields":{{"client":2,"what":"{call}"}}}}
{{"number":2,"at_us":{at},"kind":"result","fields":{{"invoke":1,"outcome":"{outcome}"}}}}"#
        );
        assert_eq!(read(&record, true).expect_err(message).to_string(), format!("line 3: {message}"));
    }
}

/// The human-readable `outcome` text may change, so it is ignored if a result has the fields `ending` and `returned`.
#[test]
fn the_typed_fields_of_a_result_decide_its_outcome() {
    let outcome = |call: &str, fields: &str| {
        let record = format!(
            r#"{{"version":2,"fingerprint":"d5","dropped":0}}
{{"number":1,"at_us":1,"kind":"invoke","fields":{{"client":2,"what":"{call}"}}}}
{{"number":2,"at_us":2,"kind":"result","fields":{{"invoke":1,"outcome":"any words",{fields}}}}}"#
        );
        read(&record, true).map(|history| history.operations[0].outcome.clone()).map_err(|error| error.to_string())
    };
    let get = r#"Get(\"k\")"#;
    assert_eq!(outcome(get, r#""ending":"value","returned":"a\"b""#), Ok(linear::Outcome::Value(Some("a\"b".into()))));
    assert_eq!(outcome(get, r#""ending":"value""#), Ok(linear::Outcome::Value(None)));
    assert_eq!(outcome(get, r#""ending":"unknown""#), Ok(linear::Outcome::Unknown));
    assert_eq!(outcome(r#"Put(\"k\", \"a\")"#, r#""ending":"done""#), Ok(linear::Outcome::Done));
    assert!(outcome(get, r#""ending":"maybe""#).is_err_and(|error| error.contains("found maybe")));
}

/// All operations on a key share one copy of it, which saves memory in a long history.
#[test]
fn a_key_is_stored_once() {
    let history = read("0 :invoke :write [k 1]\n1 :invoke :write [k 2]\n", true).expect("it is right");
    let keys: Vec<_> = history.operations.iter().filter_map(|operation| operation.call.key()).collect();
    assert!(std::sync::Arc::ptr_eq(keys[0], keys[1]));
}

/// Octal, hexadecimal and signed numbers are read as Java reads them.
#[test]
fn integers_have_other_notations() {
    for (word, value) in [("010", "8"), ("-0x1F", "-31"), ("00", "0"), ("010.5", "10.5"), ("0e1", "0.0"), ("+7", "7")] {
        assert_eq!(crate::edn_value::number(word).as_deref(), Some(value), "{word}");
    }
    assert_eq!((crate::edn_value::number("089"), crate::edn_value::number("0+5")), (None, None));
}
