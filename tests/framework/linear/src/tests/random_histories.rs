//! Tests that the checker agrees with the brute-force checker on random histories.
//!
//! Each case generates a random plan and executes it on a store. An operation takes effect at some point between its
//! call and its return, except that an unanswered one may take effect later or never. The resulting history is
//! linearizable. In half of the cases, some results are then corrupted, which usually makes the history
//! non-linearizable.
//!
//! This command runs 100,000 cases in a few seconds:
//! `LINEAR_CASES=100000 cargo test --release -p linear --lib tests::random_histories`

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use super::brute_force;
use crate::{Breach, Call, Limits, Model, Operation, Outcome, Verdict, check};

/// How many histories of each model to try, unless the environment sets a number.
const CASES: u32 = 3000;

/// One randomly generated call, with its timing and the faults to inject.
#[derive(Clone, Debug)]
struct Planned {
    client: u64,
    call: Call,
    /// The three delays of a call: from the client's last return to the call, then to its effect, then to its return.
    waits: [u64; 3],
    /// `Some` if the client gets no reply to this call. It then says whether the call takes effect anyway, and after
    /// what extra delay.
    lost: Option<(bool, u64)>,
    /// A made-up result that replaces the call's true one, if any.
    forged: Option<Arc<str>>,
}

fn call(model: Model) -> BoxedStrategy<Call> {
    let value = || prop::sample::select(vec!["a", "b", "ab", "c"]).prop_map(Arc::<str>::from);
    let piece = || prop::sample::select(vec!["a", "b", "ab", "c", "d", ""]).prop_map(Arc::<str>::from);
    let key = || prop::sample::select(vec!["0", "0", "1"]).prop_map(Arc::<str>::from);
    let plain = match model {
        Model::Register => prop_oneof![
            3 => Just(Call::Read),
            2 => value().prop_map(Call::Write),
            2 => (value(), value()).prop_map(|(expected, new)| Call::CompareAndSet { expected, new }),
        ]
        .boxed(),
        Model::Mutex => prop_oneof![Just(Call::Acquire), Just(Call::Release)].boxed(),
        Model::KeyValue => {
            return prop_oneof![
                4 => key().prop_map(|key| Call::Get { key }),
                1 => (key(), piece()).prop_map(|(key, value)| Call::Put { key, value }),
                4 => (key(), piece()).prop_map(|(key, value)| Call::Append { key, value }),
            ]
            .boxed();
        }
    };
    let of = prop::option::weighted(0.2, key());
    let call = |(call, of): (Call, Option<Arc<str>>)| match of {
        Some(key) => Call::At { key, call: Box::new(call) },
        None => call,
    };
    (plain, of).prop_map(call).boxed()
}

fn plan(model: Model) -> impl Strategy<Value = Vec<Planned>> {
    let lost = prop::option::weighted(0.25, (any::<bool>(), 0..8_u64));
    let forged = prop::option::weighted(0.4, prop::sample::select(vec!["", "a", "b", "ab", "ba", "abc", "c", "ca"]));
    let planned = (0..4_u64, call(model), [0..3_u64, 0..4, 0..4], lost, forged).prop_map(
        |(client, call, waits, lost, forged)| Planned { client, call, waits, lost, forged: forged.map(Arc::from) },
    );
    (prop::collection::vec(planned, 1..9), any::<bool>()).prop_map(|(mut plan, is_honest)| {
        if is_honest {
            plan.iter_mut().for_each(|planned| planned.forged = None);
        }
        plan
    })
}

/// Executes the planned calls on objects that start as `initial`, and returns the resulting history.
fn carried_out(plan: &[Planned], initial: &str) -> Vec<Operation> {
    let mut clocks: BTreeMap<u64, u64> = BTreeMap::new();
    let mut history = Vec::new();
    let mut effects = Vec::new();
    for (index, planned) in plan.iter().enumerate() {
        let [rest, work, answer] = planned.waits;
        let called_at = clocks.get(&planned.client).copied().unwrap_or_default() + rest;
        let returned_at = called_at + work + answer;
        clocks.insert(planned.client, returned_at);
        match planned.lost {
            None => effects.push((called_at + work, index)),
            Some((true, later)) => effects.push((called_at + work + later, index)),
            Some((false, _)) => {}
        }
        let (client, call) = (planned.client, planned.call.clone());
        history.push(Operation { client, call, called_at, outcome: Outcome::Unknown, returned_at });
    }

    effects.sort_unstable();
    let mut store: BTreeMap<Option<Arc<str>>, String> = BTreeMap::new();
    for (_, index) in effects {
        let planned = &plan[index];
        let value = store.entry(planned.call.key().cloned()).or_insert_with(|| initial.to_owned());
        let is_forged = planned.forged.is_some();
        let mut swap = |expected: &str, new: &str| {
            let holds = value == expected;
            if holds {
                *value = new.to_owned();
            }
            if holds != is_forged { Outcome::Done } else { Outcome::Failed }
        };
        let outcome = match planned.call.plain() {
            Call::CompareAndSet { expected, new } => swap(expected, new),
            Call::Acquire => swap("free", "held"),
            Call::Release => swap("held", "free"),
            Call::Get { .. } | Call::Read => {
                let seen = planned.forged.clone().unwrap_or_else(|| value.as_str().into());
                Outcome::Value(Some(seen).filter(|seen| !["", "nil"].contains(&&**seen)))
            }
            Call::Put { value: new, .. } | Call::Write(new) => {
                *value = new.to_string();
                Outcome::Done
            }
            Call::Append { value: more, .. } => {
                value.push_str(more);
                Outcome::Done
            }
            Call::At { .. } => unreachable!("it is plain"),
        };
        if planned.lost.is_none() {
            history[index].outcome = outcome;
        }
    }
    history
}

/// Asserts that a reported violation is real. The history must be linearizable, in the reported order, up to the
/// offending return, and not once that return is included.
fn assert_proven(history: &[Operation], breach: &Breach, initial: &str) {
    let of_key: Vec<usize> =
        (0..history.len()).filter(|index| history[*index].call.key() == breach.key.as_ref()).collect();
    let bad = breach.first_bad;
    let part: Vec<Operation> = of_key.iter().map(|index| history[*index].clone()).collect();
    let bad_in_part = of_key.iter().position(|index| *index == bad).expect("it is of the key");
    assert!(brute_force::is_linearizable(&brute_force::cut(&part, bad_in_part, false), initial), "broken before {bad}");
    assert!(
        !brute_force::is_linearizable(&brute_force::cut(&part, bad_in_part, true), initial),
        "not yet broken with {bad}"
    );

    let mut store = BTreeMap::new();
    let mut placed: Vec<usize> = Vec::new();
    let has_returned = |index: usize| (history[index].returned_at, index) < (history[bad].returned_at, bad);
    for &index in &breach.prefix {
        let is_late =
            placed.iter().any(|&before| has_returned(index) && brute_force::is_before(history, index, before));
        assert!(!is_late, "{index} comes too late");
        let has_returned = has_returned(index);
        if has_returned {
            assert!(brute_force::is_right(&history[index], &mut store, initial), "{index} is wrong in the prefix");
        } else {
            let pending = Operation { outcome: Outcome::Unknown, ..history[index].clone() };
            assert!(brute_force::is_right(&pending, &mut store, initial));
        }
        placed.push(index);
    }
    for index in of_key {
        let operation = &history[index];
        let says_something = match operation.outcome {
            Outcome::Unknown | Outcome::Failed => false,
            Outcome::Value(_) | Outcome::Done => true,
        };
        let has_returned = (operation.returned_at, index) < (history[bad].returned_at, bad);
        assert!(!(says_something && has_returned) || placed.contains(&index), "{index} is not in the prefix");
    }
}

/// Asserts that the real checker and the brute-force checker give the same verdict on random histories of `model`. Each
/// history's objects start with one of the two values in `initial`, chosen at random.
fn agrees(model: Model, initial: [&'static str; 2]) {
    let cases = std::env::var("LINEAR_CASES").map_or(CASES, |cases| cases.parse().expect("LINEAR_CASES is a number"));
    let (broken, right) = (Cell::new(0), Cell::new(0));
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let result = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha)).run(
        &(plan(model), prop::sample::select(initial.to_vec())),
        |(plan, initial)| {
            let history = carried_out(&plan, initial);
            let expected = brute_force::is_linearizable(&history, initial);
            prop_assert!(expected || plan.iter().any(|planned| planned.forged.is_some()), "the plan is wrong");
            for whole in [false, true] {
                let judgement =
                    check(model, &history, &Limits { whole, initial: Some(initial.into()), ..Limits::default() });
                match &judgement.verdict {
                    Verdict::Linearizable => prop_assert!(expected, "passed, whole: {whole}: {history:#?}"),
                    Verdict::Broken(breach) => {
                        prop_assert!(!expected, "refused, whole: {whole}: {history:#?}");
                        if !whole {
                            assert_proven(&history, breach, initial);
                        }
                    }
                    Verdict::Unknown(why) => prop_assert!(false, "{why}"),
                }
            }
            let count = if expected { &right } else { &broken };
            count.set(count.get() + 1);
            Ok(())
        },
    );
    if let Err(error) = result {
        panic!("{error}");
    }
    // Check that enough linearizable and non-linearizable histories were generated.
    assert!(broken.get() > cases / 6 && right.get() > cases / 2, "{} broken, {} right", broken.get(), right.get());
}

#[test]
fn registers_are_judged_as_by_trying_every_order() {
    agrees(Model::Register, ["nil", "a"]);
}

#[test]
fn keys_are_judged_as_by_trying_every_order() {
    agrees(Model::KeyValue, ["", "a"]);
}

#[test]
fn mutexes_are_judged_as_by_trying_every_order() {
    agrees(Model::Mutex, ["free", "held"]);
}
