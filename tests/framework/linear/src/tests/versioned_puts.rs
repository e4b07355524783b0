//! Tests the checker for versioned puts, both on examples and against an exhaustive search.

use proptest::prelude::*;

use crate::versioned::Answer::{self, Found, Maybe, Missing, NoKey, Stored, WrongVersion};
use crate::versioned::{Call, Operation, check};

fn get(span: [u64; 2], answer: Answer) -> Operation {
    Operation { client: 0, call: Call::Get { key: "k".into() }, called_at: span[0], returned: Some((answer, span[1])) }
}

fn put(span: [u64; 2], value: &str, version: u64, answer: Answer) -> Operation {
    Operation { client: 1, call: Call::Put { key: "k".into(), value: value.into(), version }, ..get(span, answer) }
}

fn found(value: &str, version: u64) -> Answer {
    Found(value.into(), version)
}

#[test]
fn a_put_in_doubt_takes_effect_once_or_never() {
    let after_doubt = |answers: &[Answer]| {
        let gets = (1..).zip(answers).map(|(nth, answer)| get([10 * nth, 10 * nth + 1], answer.clone()));
        check(&Vec::from_iter([put([0, 1], "a", 0, Maybe)].into_iter().chain(gets))).map(|breach| breach.bad)
    };
    assert_eq!(after_doubt(&[Missing, Missing]), None);
    assert_eq!(after_doubt(&[Missing, found("a", 1)]), None);
    assert_eq!(after_doubt(&[found("a", 1), Missing]), Some(2));
    assert_eq!(after_doubt(&[found("a", 1), found("a", 2)]), Some(2));
    assert_eq!(after_doubt(&[found("b", 1)]), Some(1));
}

#[test]
fn a_breach_names_its_operations() {
    let message = |history: &[Operation]| check(history).expect("it is broken").message;
    assert_eq!(
        message(&[put([0, 2], "a", 0, Stored), put([1, 3], "b", 0, Stored)]),
        r#"C1's put("k", "b", 0) returned Ok, and C1's put("k", "a", 0) returned Ok too, but only one put can succeed at version 0"#
    );
    assert_eq!(
        message(&[put([0, 1], "a", 0, Stored), get([2, 3], Missing)]),
        r#"C0's get("k") returned None, but the key had already reached version 1: C1's put("k", "a", 0) returned Ok"#
    );
    assert!(message(&[get([0, 1], found("a", u64::MAX))]).contains("reached version 1, but no put could have written"));
    let denied = [put([0, 2], "a", 0, WrongVersion), put([1, 3], "b", 0, WrongVersion), get([4, 5], found("b", 1))];
    assert_eq!(check(&denied).expect("it is broken").refused_writers, [1]);
}

/// Returns true if the operations in `left` have a valid order, starting from a key with this `version` and `value`.
fn has_order(left: &[&Operation], version: u64, value: &str) -> bool {
    let is_certain = |operation: &Operation| operation.answer().is_some_and(|answer| *answer != Maybe);
    let precedes = |one: &Operation, other: &Operation| {
        is_certain(one) && one.returned.as_ref().is_some_and(|(_, at)| *at < other.called_at)
    };
    let goes_first = |at: usize| {
        let (next, rest) = (left[at], [&left[..at], &left[at + 1..]].concat());
        let (due, after) = match &next.call {
            Call::Get { .. } => (if version == 0 { Missing } else { found(value, version) }, (version, value)),
            Call::Put { value, version: named, .. } if *named == version => (Stored, (version + 1, &**value)),
            Call::Put { .. } => (if version == 0 { NoKey } else { WrongVersion }, (version, value)),
        };
        let fits = !is_certain(next) || next.answer() == Some(&due);
        fits && !rest.iter().any(|other| precedes(other, next)) && has_order(&rest, after.0, after.1)
    };
    !left.iter().any(|operation| is_certain(operation)) || (0..left.len()).any(goes_first)
}

/// Generates the history of a correct store, in which some answers are then replaced.
fn histories() -> impl Strategy<Value = Vec<Operation>> {
    let other = prop_oneof![Just(Stored), Just(NoKey), Just(WrongVersion), Just(Maybe), Just(Maybe)];
    let step = (any::<bool>(), 0..3_u64, "[ab]", [0..25_u64, 0..25], prop::option::weighted(0.25, other));
    prop::collection::vec(step, 1..7).prop_map(|steps| {
        let (mut version, mut value) = (0, String::new());
        let operation =
            |(nth, (is_get, back, new, [early, late], other)): (u64, (bool, u64, String, [u64; 2], Option<_>))| {
                let span = [100 + 10 * nth - early, 100 + 10 * nth + late];
                if is_get {
                    let (value, version) = if other.is_some() {
                        (&new, (version + 1_u64).saturating_sub(back))
                    } else {
                        (&value, version)
                    };
                    return get(span, if version == 0 { Missing } else { found(value, version) });
                }
                let named = version.saturating_sub(back / 2);
                let answer = if named == version { Stored } else { WrongVersion };
                if answer == Stored {
                    (version, value) = (version + 1, new.clone());
                }
                put(span, &new, named, other.unwrap_or(answer))
            };
        (0..).zip(steps).map(operation).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 5000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_verdict_is_that_of_a_search_through_all_orders(history in histories()) {
        let is_shown_before = |version: u64, at: u64| version == 0 || history.iter().any(|earlier| {
            match (&earlier.call, &earlier.returned) {
                (_, Some((Found(_, found), end))) => *found >= version && *end < at,
                (Call::Put { version: named, .. }, Some((Stored, end))) => named + 1 >= version && *end < at,
                _ => false,
            }
        });
        let is_exact = history.iter().all(|put| match (&put.call, put.answer()) {
            (Call::Put { version, .. }, Some(WrongVersion)) => is_shown_before(*version, put.called_at),
            _ => true,
        });
        let (breach, is_linearizable) = (check(&history), has_order(&Vec::from_iter(&history), 0, ""));
        prop_assert!(breach.is_none() || !is_linearizable, "a false alarm: {breach:?}");
        prop_assert!(breach.is_some() || is_linearizable || !is_exact, "a breach is missed");
    }
}
