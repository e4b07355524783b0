//! Tests how events are read, completed, replayed and written.

use super::*;
use crate::events::text_log::plain;
use crate::events::{ClusterState, Header, LogFormat, VERSION, complete, read_ndjson, write_log, write_ndjson};

fn written(version: u32) -> (Record, Vec<u8>) {
    let mut written = Written::default();
    written.boots(0, 1, 0);
    let fields = [("text", "\u{fc} \"</script>".into()), ("due_us", Value::Fraction(1.5)), ("on", true.into())];
    written.add(1, "note", 1, &[&fields[..], &[("nested", vec![("a", Value::Nothing)].into())]].concat());
    let mut record = written.record();
    // Sort the fields, because reading a JSON object does not preserve their order.
    record.events.iter_mut().for_each(|event| event.fields.sort_by_key(|(name, _)| *name));
    let mut header = Header { version, servers: 3, ..Header::default() };
    header
        .take(&record, Some(&Violation::new(Kind::Safety, "Leaders.4", "it did").since([record.events[0].at]).into()));
    let mut bytes = Vec::new();
    write_ndjson(&header, &header.evidence, &record, &mut bytes).expect("memory takes it");
    (record, bytes)
}

#[test]
fn an_impossibly_large_index_is_ignored() {
    let huge = u64::MAX;
    let text = format!(
        "{{\"version\":1,\"servers\":1,\"nodes\":[\"S0\"],\"kind\":\"safety\",\"rule\":\"AppendEntries.2\",\"message\":\"S0 x\"}}\n\
         {{\"number\":1,\"at_us\":1,\"node\":0,\"kind\":\"boot\",\"fields\":{{\"server\":0,\"base\":{huge},\"from\":{huge},\"terms\":[{huge}]}}}}\n\
         {{\"number\":2,\"at_us\":1,\"node\":0,\"kind\":\"deliver\",\"fields\":{{\"leg\":\"request\",\"method\":\"AppendEntries\",\
         \"from\":0,\"to\":0,\"term\":{huge},\"prev\":{huge},\"prev_term\":1,\"terms\":[1]}}}}\n\
         {{\"number\":3,\"at_us\":1,\"node\":0,\"kind\":\"violation\",\"causes\":[2]}}\n"
    );
    let read = read_ndjson(text.as_bytes()).expect("the first line is a header");
    assert_eq!((read.record.events.len(), &read.ends_at), (3, &None));
    assert_eq!(read.record.events[0].number_of("base"), None);
    // Building the story must not panic with an arithmetic overflow.
    crate::Story::of_finding(&read.record, read.servers(), read.finding().as_ref());
}

#[test]
fn a_record_is_read_as_it_was_written() {
    for version in 1..=VERSION {
        let (record, bytes) = written(version);
        let read = read_ndjson(&bytes[..]).expect("it is one");
        assert_eq!((&read.record, &read.ends_at, read.servers()), (&record, &None, 3));
        let broken = read.finding().expect("it failed");
        assert_eq!(
            (broken.rule, &*broken.message(), &broken.moments[..]),
            (Some(grading::check::Rule::Leaders4), "it did", &[record.events[0].at][..])
        );
    }
}

#[test]
fn missing_lines_and_fields_are_reported_but_blank_lines_are_not() {
    let text = String::from_utf8(written(2).1).expect("it is text");
    let ends_at = |text: &str| read_ndjson(text.as_bytes()).expect("it has a header").ends_at.unwrap_or_default();
    assert_eq!(ends_at(&text.replace('\n', "\r\n\r\n")), "");
    let cut: String = text.split_inclusive('\n').take(2).collect();
    assert_eq!(ends_at(&cut), "event 2: the file ends there, but the run had 2 events");
    assert_eq!(ends_at(&text.replace("\"note\"", "\"append\"")), "line 3: this `append` event is missing a field");
}

#[test]
fn a_damaged_record_is_read_up_to_there() {
    let (record, mut bytes) = written(1);
    bytes.truncate(bytes.len() - 9);
    let read = read_ndjson(&bytes[..]).expect("it has a header");
    assert_eq!(read.record.events, record.events[..1]);
    assert!(read.ends_at.is_some_and(|why| why.starts_with("line 3: invalid event: EOF while parsing")));
    let twice = [&written(1).1[..], b"{\"number\":1,\"at_us\":1,\"node\":null,\"kind\":\"note\"}"].concat();
    let ends_at = read_ndjson(&twice[..]).expect("it has a header").ends_at;
    assert_eq!(ends_at.as_deref(), Some("line 4: event 1 comes after event 2"));
    let own_cause =
        [&written(1).1[..], b"{\"number\":7,\"at_us\":1,\"node\":null,\"kind\":\"a\",\"causes\":[7]}"].concat();
    let ends_at = read_ndjson(&own_cause[..]).expect("it has a header").ends_at;
    assert_eq!(ends_at.as_deref(), Some("line 4: event 7 lists event 7 as a cause, but a cause must come earlier"));
    for (text, expected) in [
        ("", "line 1: not an event file"),
        ("{\"version\":99}\n", "the file uses format version 99, but this program supports only versions up to"),
        ("{}", "line 1: not an event file written by --ndjson: it has no `version`"),
        ("{\"version\":1,\"servers\":9000000000}", "line 1: the header lists 9000000000 servers but only 0 nodes"),
    ] {
        let error = read_ndjson(text.as_bytes()).expect_err(text);
        assert!(error.starts_with(expected), "{error}");
    }
}

fn completed(mut record: Record, name: &str) -> Vec<(u64, Value)> {
    complete(&mut record, 3);
    let once = record.clone();
    complete(&mut record, 3);
    assert_eq!(record, once, "a file that has the fields gets no more");
    record.events.iter().filter_map(|event| Some((event.number, event.field(name)?.clone()))).collect()
}

#[test]
fn the_last_link_of_a_partition_has_the_groups() {
    let mut written = Written::default();
    for (kind, from, to) in [("cut", 0_u64, 1_u64), ("cut", 0, 2), ("cut", 7, 1), ("cut", 1, 0), ("heal", 0, 2)] {
        written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
    }
    written.0[0].at = written.0[1].at;
    let groups = |all: [&[u64]; 2]| Value::List(all.map(|group| group.to_vec().into()).into());
    assert_eq!(completed(written.record(), "groups"), [(2, groups([&[0], &[1, 2]])), (5, groups([&[0, 2], &[1]]))]);
}

#[test]
fn a_timer_names_its_first_effect() {
    let mut written = Written::default();
    let idle = written.add(0, "timer", 0, &[]);
    let expired = written.add(0, "timer", idle, &[]);
    let term = written.add(0, "term", expired, &[]);
    written.add(0, "role", term, &[]);
    assert_eq!(completed(written.record(), "led_to"), [(idle, Value::Nothing), (expired, term.into())]);
}

#[test]
fn a_result_names_its_server_and_entry() {
    let mut written = Written::default();
    let invoke = written.add(5, "invoke", 0, &[]);
    let send = written.message("send", (5, 2), ("Put", "request", 1), invoke, &[]);
    let request = written.message("deliver", (5, 2), ("Put", "request", 1), send, &[]);
    written.appends(2, request, 8, &[1]);
    let sent = written.message("send", (2, 5), ("Put", "reply", 1), request, &[("delivery", request.into())]);
    let reply = written.message("deliver", (2, 5), ("Put", "reply", 1), sent, &[]);
    let result = written.add(5, "result", reply, &[("invoke", invoke.into())]);
    // The next call returns without any reply from a server.
    let next = written.add(5, "invoke", result, &[]);
    written.add(5, "result", next, &[("invoke", next.into())]);
    let record = written.record();
    assert_eq!(completed(record.clone(), "answered_by"), [(result, Value::Number(2))]);
    assert_eq!(completed(record, "entry"), [(request, Value::Number(8)), (result, Value::Number(8))]);
}

#[test]
fn brackets_are_escaped_so_that_dslogs_reads_no_style() {
    let rows = [
        ("entries [1, 2] of [S0, S1]", "entries [1, 2] of [S0, S1]"),
        ("[leader] [/] [#fff]", r"\[leader] \[/] \[#fff]"),
        ("[open [x]", r"[open \[x]"),
        (r"a\[x]", r"a\\\[x]"),
        (r"ends in \", r"ends in \\"),
        ("", ""),
    ];
    for (text, expected) in rows {
        assert_eq!(plain(text), expected, "{text}");
    }
}

#[test]
fn idle_timers_preemptions_and_the_threads_of_calls_are_left_out() {
    let mut written = Written::default();
    let idle = written.add(0, "timer", 0, &[]);
    let last = written.add(0, "timer", idle, &[]);
    written.add(0, "preempt", idle, &[]);
    written.add(0, "crash", last, &[]);
    written.add(1, "thread", 0, &[]);
    written.message("send", (1, 0), ("Ask", "request", 1), 0, &[]);
    written.add(1, "thread_end", 0, &[]);
    written.add(2, "thread_end", 0, &[]);
    let mut log = Vec::new();
    write_log(LogFormat::Short, &written.record(), &Default::default(), &mut log).expect("memory takes it");
    let log = String::from_utf8(log).expect("a log is text");
    let numbers: Vec<&str> = log.lines().filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(numbers, ["2", "4", "6", "8"], "{log}");
}

/// A crashed server has no state until it restarts, although the periodic `state` events still include it.
#[test]
fn a_server_that_is_down_has_no_state() {
    let mut written = Written::default();
    written.boots(1, 1, 0);
    written.add(0, "crash", 0, &[("target", 1_u64.into())]);
    let state = [("server", 1_u64.into()), ("role", "leader".into())];
    written.add(0, "state", 0, &state);
    let mut cluster = ClusterState::new(3);
    written.0.iter().for_each(|event| cluster.replay(event));
    assert_eq!((&cluster.servers[1], cluster.down[1]), (&None, true));
    written.add(0, "restart", 0, &[("target", 1_u64.into())]);
    written.add(0, "state", 0, &state);
    written.0[3..].iter().for_each(|event| cluster.replay(event));
    assert_eq!(cluster.servers[1].as_ref().map(|state| state.role), Some(raft_interface::RoleName::Leader));
}
