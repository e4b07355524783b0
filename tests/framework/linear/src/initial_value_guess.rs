//! Detects whether a history fails only because its objects did not start with the model's initial value.
//!
//! Systems under test often start with existing data. That data does not appear in the history, so even the first read
//! looks wrong. The error report should point out when a missing initial value is the only cause of a failure.

use std::sync::Arc;

use super::checker::{Breach, Judgement, Limits, Verdict, check};
use super::history::{Call, Model, Operation, Outcome};

const TRIED_MAX: usize = 8;

/// The number of search steps allowed for checking the history again with one guessed initial value. Four times the
/// steps of the original check are added to it.
const STEPS: u64 = 1_000_000;

/// Looks for an initial value, the same for all objects, with which a failed history would be linearizable.
pub fn missing_initial(
    model: Model,
    history: &[Operation],
    judgement: &Judgement,
    limits: &Limits,
) -> Option<Arc<str>> {
    let Verdict::Broken(breach) = &judgement.verdict else { return None };
    if model == Model::Mutex || limits.initial.is_some() {
        return None;
    }
    let steps = judgement.steps.saturating_mul(4).saturating_add(STEPS);
    candidates(history, breach).into_iter().find(|value| {
        let limits = Limits { initial: Some(Arc::clone(value)), steps: Some(steps), ..limits.clone() };
        check(model, history, &limits).verdict == Verdict::Linearizable
    })
}

/// Guesses which initial values could make a failed history linearizable. They are the value that the offending
/// operation read, and the values that earlier compare-and-sets expected.
fn candidates(history: &[Operation], breach: &Breach) -> Vec<Arc<str>> {
    let bad = &history[breach.first_bad];
    let observed_value = match &bad.outcome {
        Outcome::Value(value) => value.as_ref(),
        _ => None,
    };
    let is_near =
        |operation: &&Operation| operation.call.key() == breach.key.as_ref() && operation.called_at <= bad.returned_at;
    let near = [bad].into_iter().chain(history.iter().filter(is_near));
    let swapped = near.filter(|operation| operation.outcome != Outcome::Failed).filter_map(|operation| {
        if let Call::CompareAndSet { expected, .. } = operation.call.plain() { Some(expected) } else { None }
    });
    let mut values: Vec<Arc<str>> = Vec::new();
    for value in observed_value.into_iter().chain(swapped) {
        if values.len() < TRIED_MAX && !values.contains(value) {
            values.push(Arc::clone(value));
        }
    }
    values
}
