//! A brute-force checker that tries every order, as a reference for tests. It shares no code with the real checker.

use std::collections::BTreeMap;

use crate::{Call, Operation, Outcome};

/// The current value of each object that has been used, by key. A single object has the key `None`.
type Store = BTreeMap<Option<String>, String>;

pub(super) fn is_linearizable(history: &[Operation], initial: &str) -> bool {
    let left: Vec<usize> = (0..history.len()).collect();
    is_explained(history, &left, &Store::new(), initial)
}

fn is_explained(history: &[Operation], left: &[usize], store: &Store, initial: &str) -> bool {
    if left.iter().all(|index| history[*index].outcome == Outcome::Unknown) {
        return true;
    }
    left.iter().any(|&index| {
        if left.iter().any(|&other| is_before(history, other, index)) {
            return false;
        }
        let mut after = store.clone();
        let rest: Vec<usize> = left.iter().copied().filter(|other| *other != index).collect();
        is_right(&history[index], &mut after, initial) && is_explained(history, &rest, &after, initial)
    })
}

/// Returns true if operation `one` must be ordered before operation `other`.
pub(super) fn is_before(history: &[Operation], one: usize, other: usize) -> bool {
    let (first, second) = (&history[one], &history[other]);
    first.outcome != Outcome::Unknown
        && (first.returned_at < second.called_at
            || first.returned_at == second.called_at && first.client == second.client && one < other)
}

/// Applies an operation to `store`, and returns false if its recorded outcome is impossible there.
pub(super) fn is_right(operation: &Operation, store: &mut Store, initial: &str) -> bool {
    if operation.outcome == Outcome::Failed {
        return true;
    }
    let value = store.entry(operation.call.key().map(|key| key.to_string())).or_insert_with(|| initial.to_owned());
    let mut swap = |expected: &str, new: &str| {
        let holds = value == expected;
        if holds {
            *value = new.to_owned();
        }
        holds || operation.outcome == Outcome::Unknown
    };
    match operation.call.plain() {
        Call::CompareAndSet { expected, new } => swap(expected, new),
        Call::Acquire => swap("free", "held"),
        Call::Release => swap("held", "free"),
        Call::Get { .. } | Call::Read => match &operation.outcome {
            Outcome::Value(None) => value.is_empty() || value == "nil",
            Outcome::Value(Some(seen)) => *value == **seen,
            outcome => *outcome == Outcome::Unknown,
        },
        Call::Put { value: new, .. } | Call::Write(new) => {
            *value = new.to_string();
            true
        }
        Call::Append { value: more, .. } => {
            value.push_str(more);
            true
        }
        Call::At { .. } => false,
    }
}

/// Returns the history as it was at the moment when operation `at` returned. `with` says whether `at` itself counts as
/// returned. Operations that were still running get an unknown outcome, unless they fail later.
pub(super) fn cut(history: &[Operation], at: usize, with: bool) -> Vec<Operation> {
    let end = |index: usize| (history[index].returned_at, index);
    let is_there = |index: &usize| history[*index].called_at <= history[at].returned_at;
    let known = |index: usize| end(index) < end(at) || with && index == at;
    let operation = |index: usize| match known(index) || history[index].outcome == Outcome::Failed {
        true => history[index].clone(),
        false => Operation { outcome: Outcome::Unknown, ..history[index].clone() },
    };
    (0..history.len()).filter(is_there).map(operation).collect()
}
