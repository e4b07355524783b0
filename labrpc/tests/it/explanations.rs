//! Tests what the record says about each way to lose, delay or duplicate a message.

use std::path::Path;

use labrpc::{CallError, CallPhase, Diversion, Responder, Service};
use labsim::record::{Event, Field, Record, Value};
use labsim::{Config, simulate, thread};

use super::{Action, Pair, SLOW_MS, ms};

const TIMEOUT_MS: u64 = 10_000;

/// Records one call to a slow server, after `prepare` has set up its faults.
fn record_call(seed: u64, prepare: Action) -> (Result<u64, CallError>, Record) {
    let outcome = simulate(Config::seed(seed).record(true), move || {
        let pair = Pair::new();
        pair.serve_slow();
        prepare(&pair);
        let end = pair.end.clone();
        let result = pair.client.spawn("caller", move || end.call_timeout("echo", &7_u64, ms(TIMEOUT_MS))).join();
        thread::sleep(ms(3 * TIMEOUT_MS));
        result.unwrap()
    });
    (outcome.result.unwrap(), outcome.record)
}

fn text<'a>(fields: &'a [Field], name: &str) -> &'a str {
    match fields.iter().find(|(known, _)| *known == name) {
        Some((_, Value::Text(text))) => text,
        Some((_, Value::Shared(text))) => text,
        _ => "",
    }
}

/// Formats an explanation as `STAGE BY: REASON`.
fn summary(fields: &[Field]) -> String {
    let stage = match fields.iter().find(|(name, _)| *name == "stage") {
        Some((_, Value::Number(stage))) => stage.to_string(),
        _ => "-".to_owned(),
    };
    format!("{stage} {}: {}", text(fields, "by"), text(fields, "reason"))
}

/// Returns the text of the line of labrpc that an explanation cites.
fn cited_line(fields: &[Field]) -> String {
    let [file, line, _] = Vec::from_iter(text(fields, "decided_at").split(':'))[..] else { return String::new() };
    let source = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file)).unwrap();
    source.lines().nth(line.parse::<usize>().unwrap() - 1).unwrap().to_owned()
}

fn first<'a>(record: &'a Record, kind: &str) -> Option<&'a Event> {
    record.events.iter().find(|event| event.kind == kind)
}

fn divert(pair: &Pair, phase: CallPhase, diversion: Diversion) {
    pair.network.divert(1, phase, diversion);
}

fn add_fault(pair: &Pair, is_reply: bool, fault: fn(&mut labrpc::Arrival)) {
    pair.network.add_fault(move |arrival| _ = (arrival.is_reply == is_reply).then(|| fault(arrival)));
}

/// The time at which the slow handler has nearly finished, and the caller has made its last periodic check.
const JUST_BEFORE_REPLY_MS: u64 = SLOW_MS - 20;

/// Each way to lose a message: how to cause it, the code that decides, and the loss as `LEG WHY STAGE BY: REASON`.
#[rustfmt::skip]
const LOSSES: [(Action, &str, &str); 19] = [
    (|pair| pair.change_request_link(|link| link.up = false), "Cut",
        "request cut 2 link: the link from client to server is cut"),
    (|pair| pair.server.crash(), "NoServer", "request crashed 2 server: server is down or offers no service"),
    (|pair| pair.change_request_link(|link| link.loss = 1.0), "request.lose(layer",
        "request lost 3 link: the link from client to server loses 100% of its messages"),
    (|pair| divert(pair, CallPhase::RequestLeaves, Diversion::Lose), "request.lose(layer",
        "request lost 3 diversion: the test or scenario diverts this message"),
    (|pair| pair.network.set_reliable(false), "request.lose(Rules",
        "request lost 3 rules: an unreliable network drops 10% of all messages"),
    (|pair| { pair.change_request_link(|link| link.delay = ms(50)..ms(50)); pair.after(20, |pair| pair.server.crash()) },
        "ServerGone", "request crashed 4 server: server has crashed or stopped serving during the call"),
    (|pair| add_fault(pair, false, |arrival| arrival.lose()), "ArrivalFault",
        "request lost 4 arrival fault: a fault that the test has added drops it"),
    (|pair| add_fault(pair, false, |arrival| arrival.bytes_mut().clear()), "Corrupted",
        "reply lost 4 arrival fault: a fault that the test has added makes it impossible to decode"),
    (|pair| pair.network.serve(pair.server, Service::new().method_later("echo", |_: u64, _: Responder<u64>| ())),
        "Abandoned", "reply lost 4 handler: the handler has dropped its `Responder`"),
    (|pair| pair.after(20, |pair| pair.server.crash()), "",
        "reply crashed 4 server: server has crashed or stopped serving during the call"),
    (|pair| pair.after(JUST_BEFORE_REPLY_MS, |pair| pair.network.withdraw(pair.server)), "ServerGone",
        "reply crashed 5 server: server has crashed or stopped serving during the call"),
    (|pair| pair.after(JUST_BEFORE_REPLY_MS, Pair::cut), "reply.lose(Cut",
        "reply cut 5 link: the link from client to server is cut, and a call needs both links"),
    (|pair| pair.after(JUST_BEFORE_REPLY_MS, |pair| pair.change_reply_link(|link| link.up = false)), "ReturnCut",
        "reply cut 5 link: the link from server to client is cut"),
    (|pair| pair.network.set_reliable(false), "reply.lose(Rules",
        "reply lost 6 rules: an unreliable network drops 10% of all messages"),
    (|pair| pair.change_reply_link(|link| link.loss = 1.0), "reply.lose(layer",
        "reply lost 6 link: the link from server to client loses 100% of its messages"),
    (|pair| divert(pair, CallPhase::ReplyLeaves, Diversion::Lose), "reply.lose(layer",
        "reply lost 6 diversion: the test or scenario diverts this message"),
    (|pair| pair.change_reply_link(|link| link.held = true), "Timeout", "reply late 7 timeout: the caller's timeout has expired"),
    (|pair| add_fault(pair, true, |arrival| arrival.lose()), "ArrivalFault",
        "reply lost 8 arrival fault: a fault that the test has added drops it"),
    (|pair| add_fault(pair, true, |arrival| arrival.bytes_mut().clear()), "Corrupted",
        "reply lost 8 arrival fault: a fault that the test has added makes it impossible to decode"),
];

#[test]
fn each_way_to_lose_a_message_has_its_own_explanation() {
    for (prepare, code, expected) in LOSSES {
        let describe = |loss: &Event| {
            format!("{} {} {}", text(&loss.fields, "leg"), text(&loss.fields, "why"), summary(&loss.fields))
        };
        // Only the rules need more than one seed.
        let seeds = if expected.contains("rules") { 100 } else { 1 };
        let mut runs = (0..seeds).map(|seed| record_call(seed, prepare));
        let found = runs.find(|(_, record)| first(record, "loss").is_some_and(|loss| describe(loss) == expected));
        let Some((result, record)) = found else {
            panic!("expected {expected:?}, found {:?}", first(&record_call(0, prepare).1, "loss").map(describe));
        };
        let line = cited_line(&first(&record, "loss").unwrap().fields);
        assert!(line.contains(code) && line.is_empty() == code.is_empty(), "{expected}: {line}");
        assert_eq!(result, Err(CallError::Lost), "{expected}");
        assert_eq!(record.events.iter().filter(|event| event.kind == "no_reply").count(), 1, "{expected}");
    }
}

#[test]
fn every_line_of_call_rs_that_loses_a_message_is_in_the_table() {
    let runs = LOSSES.iter().flat_map(|(prepare, _, expected)| {
        (0..if expected.contains("rules") { 100 } else { 1 }).map(|seed| record_call(seed, *prepare).1)
    });
    let cited = Vec::from_iter(runs.filter_map(|record| Some(cited_line(&first(&record, "loss")?.fields))));
    let losing = Vec::from_iter(include_str!("../../src/call.rs").lines().filter(|line| line.contains(".lose(")));
    assert!(losing.len() >= 10);
    for line in losing {
        assert!(cited.iter().any(|known| known == line), "no test explains this loss: {line}");
    }
}

#[test]
fn the_record_says_when_and_why_the_caller_stops_waiting() {
    #[rustfmt::skip]
    let endings: [(Action, std::ops::Range<u64>, &str); 6] = [
        (Pair::cut, 101..7000, "- link: the network with long delays reports such a loss at a random time within 7000 ms"),
        (|pair| { pair.network.set_long_delays(false); pair.cut() }, 0..100,
            "- link: the network reports such a loss at a random time within 100 ms"),
        (|pair| pair.after(150, Pair::cut), 200..201,
            "5 link: a periodic check finds that the link from client to server is cut"),
        (|pair| pair.after(150, Pair::restart_server), 200..201,
            "5 server: a periodic check finds that server has crashed or stopped serving during the call"),
        (|pair| add_fault(pair, false, |arrival| arrival.lose()), 100..101,
            "5 server: a periodic check finds that the request has been lost at server"),
        (|pair| pair.change_request_link(|link| link.held = true), TIMEOUT_MS..TIMEOUT_MS + 1,
            "5 timeout: the caller's timeout has expired"),
    ];
    for (prepare, time_ms, expected) in endings {
        let (_, record) = record_call(0, prepare);
        let ending = first(&record, "no_reply").unwrap();
        assert_eq!(summary(&ending.fields), expected);
        assert!(time_ms.contains(&(ending.at.as_millis() as u64)), "{expected}: {:?}", ending.at);
        assert_eq!(&*record.threads[ending.thread as usize].name, "caller");
    }
    assert!(first(&record_call(0, |_| ()).1, "no_reply").is_none());
}

#[test]
fn a_delay_a_hold_and_a_duplicate_name_their_layer_and_its_setting() {
    let (result, record) = record_call(0, |pair| {
        pair.change_request_link(|link| (link.delay, link.duplicate, link.held) = (ms(5)..ms(15), 1.0, true));
        pair.after(500, |pair| pair.change_request_link(|link| link.held = false));
        divert(pair, CallPhase::RequestLeaves, Diversion::Delay(ms(40)));
    });
    assert_eq!(result, Ok(7));
    let nested = |value: &Value| if let Value::Fields(fields) = value { summary(fields) } else { panic!("{value:?}") };
    let send = first(&record, "send").unwrap();
    let Some(Value::List(delays)) = send.field("delays") else { panic!("{send:?}") };
    let expected = [
        "3 link: the link from client to server delays each message by 5 to 15 ms",
        "3 diversion: the test or scenario diverts this message",
    ];
    assert_eq!(Vec::from_iter(delays.iter().map(nested)), expected);
    for hold in ["hold", "duplicate_hold"] {
        assert_eq!(nested(send.field(hold).unwrap()), "4 link: the link from client to server is held");
    }
    let copied = summary(&first(&record, "duplicate").unwrap().fields);
    assert_eq!(copied, "3 link: the link from client to server duplicates 100% of its requests");
    assert_eq!(summary(&first(&record, "loss").unwrap().fields), "- caller: the caller is no longer waiting");
}
