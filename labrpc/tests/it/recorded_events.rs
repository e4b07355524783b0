//! Tests the events recorded for calls: each event lists its causes, and each call ends exactly once.

use std::collections::BTreeMap;

use labrpc::{CallError, CallPhase, Network, Service};
use labsim::node::{Node, NodeId};
use labsim::record::{self, Event, Record};
use labsim::{Config, links, simulate, thread};

use super::{Action, Pair, SCENARIO_SEEDS, SLOW_MS, ms};

/// Runs four nodes that call each other over faulty links, and crashes two of them. Waits until all calls have ended.
fn lossy() -> Network {
    let network = Network::new();
    network.set_reliable(false);
    network.set_long_reordering(true);
    let nodes = ["a", "b", "c", "d"].map(Node::new);
    let serve = |node: Node| {
        let network = network.clone();
        let echo = move |n: u64| {
            thread::sleep(ms(n % 7));
            n
        };
        network.serve(node, Service::new().method("echo", echo));
    };
    nodes.into_iter().for_each(serve);
    for (from, to) in [(0, 1), (1, 0), (2, 3), (3, 1)] {
        links::change(nodes[from], nodes[to], |link| {
            link.delay = ms(1)..ms(50);
            link.loss = 0.1;
            link.duplicate = 0.3;
        });
    }
    for from in nodes {
        for to in nodes {
            let end = network.end(from, to);
            from.spawn("caller", move || {
                for n in 0..20 {
                    let _ = end.call::<u64, u64>(if n == 19 { "other" } else { "echo" }, &n);
                }
            });
        }
    }
    for round in 0..4 {
        thread::sleep(ms(300));
        links::change(nodes[0], nodes[2], |link| link.up = round % 2 == 1);
        links::change(nodes[2], nodes[1], |link| link.up = round == 3);
        nodes[3].crash();
        nodes[3].restart();
        serve(nodes[3]);
    }
    nodes[1].crash();
    thread::sleep(ms(60_000));
    network
}

fn events_of<'a>(record: &'a Record, kind: &'a str, leg: &'a str) -> impl Iterator<Item = &'a Event> {
    record.events.iter().filter(move |event| event.kind == kind && event.text_of("leg") == Some(leg))
}

fn number(event: &Event, name: &str) -> u64 {
    event.number_of(name).unwrap_or_else(|| panic!("no {name}: {event:?}"))
}

#[test]
fn every_call_ends_once() {
    let mut loss_counts: BTreeMap<(String, String), u64> = BTreeMap::new();
    let mut duplicates = 0;
    for seed in 0..SCENARIO_SEEDS {
        let outcome = simulate(Config::seed(seed).record(true), || lossy().traffic().calls());
        let (calls, record) = (outcome.result.unwrap(), outcome.record);
        assert_eq!(record.dropped, 0);

        let mut left: BTreeMap<u64, i64> = BTreeMap::new();
        for event in events_of(&record, "send", "request").chain(events_of(&record, "duplicate", "request")) {
            *left.entry(number(event, "call")).or_default() += 1;
        }
        let losses = || record.events.iter().filter(|event| event.kind == "loss");
        for event in events_of(&record, "deliver", "reply").chain(losses()) {
            *left.entry(number(event, "call")).or_default() -= 1;
        }
        assert_eq!(left.len() as u64, calls, "seed {seed}");
        let odd: Vec<_> = left.into_iter().filter(|(_, left)| *left != 0).collect();
        assert!(odd.is_empty(), "seed {seed}: calls with another number of ends: {odd:?}");

        // The counts must also balance for requests and replies separately.
        let count = |kind: &str, leg: &str| events_of(&record, kind, leg).count();
        assert_eq!(
            count("send", "request") + count("duplicate", "request"),
            count("deliver", "request") + count("loss", "request")
        );
        let unanswered = count("deliver", "request") - count("send", "reply");
        assert_eq!(count("send", "reply") + unanswered, count("deliver", "reply") + count("loss", "reply"));
        duplicates += count("duplicate", "request");
        for event in losses() {
            let text = |name| event.text_of(name).unwrap().to_owned();
            *loss_counts.entry((text("leg"), text("why"))).or_default() += 1;
        }
    }
    let all = ["lost", "cut", "crashed"].map(|why| ("request", why)).into_iter();
    let all = all.chain(["lost", "cut", "crashed", "late"].map(|why| ("reply", why)));
    let expected: Vec<_> = all.map(|(leg, why)| (leg.to_owned(), why.to_owned())).collect();
    assert!(
        expected.iter().all(|loss| loss_counts.contains_key(loss)),
        "never seen: some of {expected:?}, only {loss_counts:?}"
    );
    assert!(loss_counts.len() == expected.len() && duplicates > 100, "{loss_counts:?}, {duplicates} duplicates");
}

#[test]
fn every_delivery_was_sent() {
    for seed in 0..SCENARIO_SEEDS {
        let outcome = simulate(Config::seed(seed).record(true), || _ = lossy());
        outcome.result.unwrap();
        let record = outcome.record;
        let mut replies: BTreeMap<u64, u64> = BTreeMap::new();
        for leg in ["request", "reply"] {
            for event in events_of(&record, "deliver", leg) {
                let [cause] = event.causes[..] else { panic!("seed {seed}: {event:?}") };
                let send = record.event(cause).unwrap();
                assert_eq!((send.kind, send.text_of("leg")), ("send", Some(leg)));
                assert!(send.at <= event.at);
                for name in ["call", "from", "to", "method", "bytes"] {
                    assert_eq!(send.field(name), event.field(name), "{send:?} {event:?}");
                }
                assert_eq!(send.node, Some(NodeId(number(event, "from") as u32)));
                assert_eq!(event.node, Some(NodeId(number(event, "to") as u32)));
            }
            for event in events_of(&record, "loss", leg) {
                assert!(!event.causes.is_empty(), "{event:?}");
            }
        }
        for event in events_of(&record, "send", "reply") {
            let request = record.event(number(event, "delivery")).unwrap();
            assert_eq!((request.kind, request.text_of("leg")), ("deliver", Some("request")));
            assert_eq!(number(request, "call"), number(event, "call"));
            *replies.entry(request.number).or_default() += 1;
        }
        assert!(replies.values().all(|count| *count == 1), "seed {seed}: a delivery was answered twice");
    }
}

#[test]
fn recording_changes_nothing() {
    for seed in 0..SCENARIO_SEEDS {
        let facts = |record| {
            let outcome = simulate(Config::seed(seed).record(record), || lossy().traffic().bytes());
            (outcome.hash, outcome.steps, outcome.elapsed, outcome.result.unwrap())
        };
        assert_eq!(facts(true), facts(false), "seed {seed}");
    }
}

/// Runs `scenario` with a client and a server, and returns the run's event log. Panics if the run fails.
#[track_caller]
fn record_of(scenario: impl FnOnce(&Pair) + Send + 'static) -> Record {
    let outcome = simulate(Config::seed(1).record(true), move || scenario(&Pair::new()));
    outcome.result.unwrap();
    outcome.record
}

/// Runs `scenario` and returns a tuple for each lost message: its leg (request or reply), the reason for the loss, and
/// the kinds of events that caused it.
fn losses(scenario: impl FnOnce(&Pair) + Send + 'static) -> Vec<(String, String, Vec<&'static str>)> {
    let record = record_of(scenario);
    let losses = record.events.iter().filter(|event| event.kind == "loss");
    losses
        .map(|event| {
            let text = |name| event.text_of(name).unwrap().to_owned();
            let causes = event.causes.iter().map(|cause| record.event(*cause).unwrap().kind);
            (text("leg"), text("why"), causes.collect())
        })
        .collect()
}

#[test]
fn a_loss_has_its_reason_and_its_causes() {
    fn one(leg: &str, why: &str, causes: &[&'static str]) -> Vec<(String, String, Vec<&'static str>)> {
        vec![(leg.to_owned(), why.to_owned(), causes.to_vec())]
    }
    fn fails(pair: &Pair) {
        assert_eq!(pair.echo(7), Err(CallError::Lost));
    }
    assert_eq!(losses(fails), one("request", "crashed", &["send"]), "there is no server");
    let crash_in_flight: Action = |pair| {
        pair.change_request_link(|link| link.delay = ms(10)..ms(11));
        pair.after(5, |pair| pair.server.crash());
    };
    let cut_reply_link: Action = |pair| pair.after(SLOW_MS - 20, |pair| pair.change_reply_link(|link| link.up = false));
    let cases: [(Action, &str, &str, &[&str]); 8] = [
        (Pair::cut, "request", "cut", &["send"]),
        (|pair| pair.change_request_link(|link| link.loss = 1.0), "request", "lost", &["send"]),
        (crash_in_flight, "request", "crashed", &["send"]),
        (|pair| pair.change_reply_link(|link| link.loss = 1.0), "reply", "lost", &["send"]),
        (cut_reply_link, "reply", "cut", &["send"]),
        (|pair| pair.after(50, |pair| pair.server.crash()), "reply", "crashed", &["deliver", "crash"]),
        (|pair| pair.after(SLOW_MS - 20, |pair| _ = pair.serve_echo()), "reply", "crashed", &["send"]),
        (|pair| pair.after(50, Pair::cut), "reply", "late", &["send"]),
    ];
    for (row, (fault, leg, why, causes)) in cases.into_iter().enumerate() {
        let found = losses(move |pair| {
            pair.serve_slow();
            fault(pair);
            fails(pair);
            thread::sleep(ms(SLOW_MS));
        });
        assert_eq!(found, one(leg, why, causes), "row {row}");
    }
    let dead_caller = losses(|pair| {
        pair.serve_echo();
        pair.change_reply_link(|link| link.delay = ms(50)..ms(51));
        let end = pair.end.clone();
        pair.client.spawn("caller", move || end.call::<u64, u64>("echo", &7));
        thread::sleep(ms(20));
        pair.client.crash();
    });
    assert_eq!(dead_caller, one("reply", "crashed", &["send", "crash"]));
    let twice = losses(|pair| {
        pair.serve_echo();
        pair.change_request_link(|link| link.duplicate = 1.0);
        assert_eq!(pair.echo(7), Ok(7));
        thread::sleep(ms(10));
    });
    assert_eq!(twice, one("reply", "late", &["send"]));
}

#[test]
fn ending_a_run_records_no_losses() {
    let in_flight = losses(|pair| {
        pair.serve_slow();
        let end = pair.end.clone();
        pair.client.spawn("caller", move || end.call::<u64, u64>("echo", &7));
        pair.change_request_link(|link| link.delay = ms(50)..ms(51));
        thread::sleep(ms(10));
    });
    assert_eq!(in_flight, []);
}

#[test]
fn a_duplicated_request_is_delivered_and_answered_twice() {
    let record = record_of(|pair| {
        pair.serve_echo();
        pair.change_request_link(|link| link.duplicate = 1.0);
        assert_eq!(pair.echo(7), Ok(7));
        thread::sleep(ms(10));
    });
    let deliveries: Vec<u64> = events_of(&record, "deliver", "request").map(|event| event.number).collect();
    let mut answered: Vec<u64> = events_of(&record, "send", "reply").map(|event| number(event, "delivery")).collect();
    answered.sort_unstable();
    assert_eq!((deliveries.len(), &answered), (2, &deliveries));
    let send = events_of(&record, "send", "request").next().unwrap();
    assert_eq!(events_of(&record, "duplicate", "request").next().unwrap().causes, [send.number]);
}

#[test]
fn a_refusal_is_a_reply_too() {
    let record = record_of(|pair| {
        pair.serve_echo();
        assert_eq!(pair.end.call::<u64, u64>("ohce", &7), Err(CallError::Refused));
    });
    let [send, deliver] = ["send", "deliver"].map(|kind| events_of(&record, kind, "reply").next().unwrap());
    assert_eq!(send.field("refused"), Some(&true.into()));
    assert_eq!((number(deliver, "call"), number(deliver, "bytes")), (1, 0));
}

#[test]
fn events_after_a_message_are_caused_by_its_delivery() {
    let record = record_of(|pair| {
        let method = |n: u64| {
            record::emit("handles", Vec::new);
            n
        };
        pair.network.serve(pair.server, Service::new().method("echo", method));
        let end = pair.end.clone();
        let caller = pair.client.spawn("caller", move || {
            record::emit("asks", Vec::new);
            end.call::<u64, u64>("echo", &7).unwrap();
            record::emit("knows", Vec::new);
        });
        caller.join().unwrap();
    });
    let find = |kind: &str| record.events.iter().find(|event| event.kind == kind).unwrap();
    let first = |kind, leg| events_of(&record, kind, leg).next().unwrap();
    assert_eq!(first("send", "request").causes, [find("asks").number]);
    assert_eq!(find("handles").causes, [first("deliver", "request").number]);
    assert_eq!(first("send", "reply").causes, [find("handles").number]);
    assert_eq!(find("knows").causes, [first("deliver", "reply").number]);
}

/// A pending call wakes up every 100 ms to check for a crash or a cut link. These wakeups are internal to the network,
/// so they must not be recorded as `timer` events.
#[test]
fn periodic_checks_are_not_recorded_as_timers() {
    let record = record_of(|pair| {
        pair.serve_slow();
        let end = pair.end.clone();
        let caller = move || {
            end.call::<u64, u64>("echo", &7).unwrap();
            thread::sleep(ms(3));
        };
        pair.client.spawn("caller", caller).join().unwrap();
    });
    let timers = record.events.iter().filter(|event| event.kind == "timer");
    let waited: Vec<(Option<NodeId>, u64)> = timers.map(|event| (event.node, number(event, "waited_us"))).collect();
    assert_eq!(waited, [(Some(NodeId(1)), SLOW_MS * 1000), (Some(NodeId(0)), 3000)]);
}

#[test]
fn observers_are_called_in_order_and_may_amend() {
    let record = record_of(|pair| {
        pair.serve_echo();
        for observer in [1_u64, 2] {
            pair.network.observe(move |message| {
                assert_eq!(message.event, record::last(), "it is the last event");
                let value: u64 = *message.value.downcast_ref().unwrap();
                record::amend(message.event, || vec![("said", (observer * value).into())]);
                if observer == 2 && message.phase == CallPhase::RequestArrives {
                    record::emit("seen", Vec::new);
                }
            });
        }
        assert_eq!(pair.echo(7), Ok(7));
    });
    let messages =
        ["request", "reply"].map(|leg| ["send", "deliver"].map(|kind| events_of(&record, kind, leg).next().unwrap()));
    for event in messages.as_flattened() {
        assert_eq!(number(event, "said"), 14, "the second one comes second: {event:?}");
    }
    assert_eq!(record.events.iter().filter(|event| event.kind == "seen").count(), 1);
}
