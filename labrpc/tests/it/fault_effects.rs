//! Tests that each field of `Link`, and each fault added with `add_fault`, has an effect on calls.

use labrpc::{Arrival, CallError};
use labsim::links::{self, Link};
use labsim::{Config, Outcome, simulate, thread};

use super::{Pair, ms};

type Change = fn(&mut Link);

/// The fields of `Link` in declaration order, each paired with a function that enables the corresponding fault.
const PROPERTIES: &[(&str, Change)] = &[
    ("up", |link| link.up = false),
    ("loss", |link| link.loss = 0.5),
    ("delay", |link| link.delay = ms(5)..ms(9)),
    ("duplicate", |link| link.duplicate = 0.5),
    ("reorder", |link| (link.reorder, link.reorder_delay) = (0.5, ms(5)..ms(9))),
    ("reorder_delay", |link| (link.reorder, link.reorder_delay) = (1.0, ms(5)..ms(9))),
    ("held", |link| link.held = true),
];

/// Each call's result and duration in milliseconds, and the number of times that the handler ran.
type Calls = (Vec<(Result<u64, CallError>, u128)>, u64);

/// Injects faults with `prepare`, then makes 20 concurrent calls. The link to the server is restored after 50 ms.
fn calls(prepare: impl FnOnce(&Pair) + Send + 'static) -> Outcome<Calls> {
    simulate(Config::seed(1).record(true), || {
        let pair = Pair::new();
        pair.serve_echo();
        prepare(&pair);
        let calls: Vec<_> = (0..20).map(|_| pair.spawn_echo()).collect();
        thread::sleep(ms(50));
        links::change(pair.client, pair.server, |link| *link = Link::PERFECT);
        let ended = calls.into_iter().map(|call| call.join().unwrap()).map(|(result, took)| (result, took.as_millis()));
        (ended.collect(), pair.network.requests_to(pair.server))
    })
}

#[test]
fn each_property_of_a_link_has_a_row() {
    let printed = format!("{:#?}", Link::PERFECT);
    let fields: Vec<_> = printed.lines().filter_map(|line| Some(line.split_once(':')?.0.trim())).collect();
    assert_eq!(fields, Vec::from_iter(PROPERTIES.iter().map(|row| row.0)), "add a row to PROPERTIES in {}", file!());
}

#[test]
fn each_property_changes_calls_and_is_recorded() {
    let perfect = calls(|_| {}).result.unwrap();
    for (name, change) in PROPERTIES {
        let outcome = calls(|pair| links::change(pair.client, pair.server, *change));
        assert!(
            outcome.result.unwrap() != perfect,
            "`{name}` does nothing; see Arrival::apply_faults, or Link::fate and is_quick"
        );
        let is_recorded = outcome.record.events.iter().any(|event| {
            event.kind == "cut" || event.kind == "link" && event.fields.iter().any(|field| field.0.starts_with(name))
        });
        assert!(is_recorded, "`{name}` is missing in `Link::fields`");
    }
}

#[test]
fn a_message_that_is_dropped_or_garbled_on_arrival_is_lost_within_100_ms() {
    let faults: [fn(&mut Arrival); 2] = [Arrival::lose, |arrival| arrival.bytes_mut().clear()];
    for (fault, targets_replies) in faults.into_iter().flat_map(|fault| [(fault, false), (fault, true)]) {
        let outcome = calls(move |pair| {
            pair.network.add_fault(move |arrival| {
                if arrival.is_reply == targets_replies {
                    fault(arrival)
                }
            })
        });
        let (ended, _) = outcome.result.unwrap();
        assert!(ended.iter().all(|(result, took_ms)| *result == Err(CallError::Lost) && *took_ms <= 100), "{ended:?}");
        assert_eq!(outcome.record.events.iter().filter(|event| event.text_of("why") == Some("lost")).count(), 20);
    }
}

#[test]
fn changed_bytes_are_delivered_and_each_message_has_its_own_random_stream() {
    let add_one = |arrival: &mut Arrival| {
        if arrival.random_stream("add").chance(0.5) {
            arrival.bytes_mut()[0] += 1
        }
    };
    let (ended, _) = calls(move |pair| pair.network.add_fault(add_one)).result.unwrap();
    assert!((7..=9).all(|number| ended.iter().any(|call| call.0 == Ok(number))), "{ended:?}");
}
