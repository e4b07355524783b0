//! Explains why a history is not linearizable, in terms that a student can follow.
//!
//! The search reports only that no valid order exists, and at which return event the history fails. It is more helpful
//! to show two operations that contradict each other. This module looks for several common contradictions in turn, any
//! one of which proves the violation. If none applies, the message says that the operation does not fit anywhere in the
//! order.

use super::answer_sources::{departing_write, on_the_key_of};
use super::checker::{Breach, BreachKind};
use super::explain_get;
use super::history::{Call, Clock, Model, Operation, Outcome, abbreviated, quoted};
use super::model::{NIL, Object, Table, step};

/// An explanation of why a history is not linearizable. It has the kind of violation, the index of the operation that
/// the offending one contradicts (if any), and a sentence for the user.
pub(super) type Explanation = (BreachKind, Option<usize>, String);

/// A history that is not linearizable, with the operation whose return shows that.
pub(super) struct Evidence<'a> {
    pub(super) object: Object<'a>,
    pub(super) history: &'a [Operation],
    /// The indexes in the history of the operations that matter for the explanation: those on the same key as the
    /// offending operation `bad`, including `bad`.
    pub(super) indexes: Vec<usize>,
    pub(super) bad: usize,
    pub(super) clock: Clock,
}

impl Evidence<'_> {
    pub(super) fn operation(&self, index: usize) -> &Operation {
        &self.history[index]
    }

    pub(super) fn describe(&self, index: usize) -> String {
        self.history[index].describe(self.clock)
    }

    /// Returns a clause which says that an unexplained value came from `write`, which failed or used another key.
    pub(super) fn describe_stray(&self, write: usize) -> String {
        let is_same_key = self.operation(write).call.key() == self.operation(self.bad).call.key();
        let flaw = if is_same_key { "was rejected" } else { "is for another key" };
        format!("; that value is from {}, which {flaw}", self.describe(write))
    }

    /// Returns true if operation `first` surely came before `second`, by their times or because one client made both.
    pub(super) fn precedes(&self, first: usize, second: usize) -> bool {
        let (one, other) = (&self.history[first], &self.history[second]);
        let is_clients_order =
            one.client == other.client && first < second && one.is_over() && one.returned_at == other.called_at;
        one.precedes(other) || is_clients_order
    }

    /// Returns true if the operation at `index` began after the offending operation (`bad`) had returned.
    pub(super) fn is_to_come(&self, index: usize) -> bool {
        self.precedes(self.bad, index)
    }
}

pub(super) fn explain(
    object: Object<'_>,
    history: &[Operation],
    prefix: Vec<usize>,
    bad: usize,
    clock: Clock,
) -> Breach {
    let key = history[bad].call.key().cloned();
    let evidence = Evidence { object, history, indexes: on_the_key_of(history, bad), bad, clock };
    let finding = match object.model {
        Model::Register | Model::Mutex => register(&evidence),
        Model::KeyValue => explain_get::explain(&evidence),
    };
    let (kind, other, sentence) = finding.unwrap_or_else(|| misfit(&evidence, &prefix));
    let message = format!("{} {sentence}", evidence.describe(bad));
    Breach { key, prefix, first_bad: bad, other, kind, message }
}

/// Builds a general explanation that says that the offending operation fits into no order. It is the fallback if no
/// single other operation contradicts it. `prefix` is a valid order of the operations before it.
fn misfit(evidence: &Evidence<'_>, prefix: &[usize]) -> Explanation {
    let key = evidence.operation(evidence.bad).call.key();
    let placed: Vec<&Operation> =
        prefix.iter().map(|index| evidence.operation(*index)).filter(|operation| operation.call.key() == key).collect();
    let mut value = evidence.object.initial().to_owned();
    for operation in &placed {
        match operation.call.plain() {
            Call::Put { value: new, .. } => value = new.to_string(),
            Call::Append { value: more, .. } => value.push_str(more),
            _ => value = written_value(operation).map_or(value, str::to_owned),
        }
    }
    let held = if evidence.object.model == Model::KeyValue { quoted(&value) } else { abbreviated(&value) };
    let sentence = format!(
        "{}, which no ordering of the calls so far can explain; one valid ordering of the other {} operations \
         results in {held}",
        claim(evidence.operation(evidence.bad)),
        placed.len()
    );
    let source = departing_write(evidence.history, prefix, evidence.bad)
        .map_or_else(String::new, |write| format!("; the result contains the value from {}", evidence.describe(write)));
    (BreachKind::Other, None, sentence + &source)
}

/// Describes what an operation observed, such as "returned 2" or "found the mutex free".
pub(super) fn claim(operation: &Operation) -> String {
    match (operation.call.plain(), &operation.outcome) {
        (Call::Get { .. }, Outcome::Value(Some(text))) => format!("returned {}", quoted(text)),
        (_, Outcome::Value(value)) => format!("returned {}", abbreviated(value.as_deref().unwrap_or(NIL))),
        (Call::CompareAndSet { expected, .. }, Outcome::Done) => format!("found {}", abbreviated(expected)),
        (Call::Acquire, Outcome::Done) => "found the mutex free".to_owned(),
        (Call::Release, Outcome::Done) => "found the mutex held".to_owned(),
        _ => "was executed".to_owned(),
    }
}

/// Returns the value that an operation on a register or mutex observed, if that is known.
pub(super) fn observed_value(operation: &Operation) -> Option<&str> {
    step(operation).0.filter(|_| operation.is_over())
}

/// Returns the value that an operation stores in a register or mutex, if it stores one.
pub(super) fn written_value(operation: &Operation) -> Option<&str> {
    step(operation).1
}

fn register(evidence: &Evidence<'_>) -> Option<Explanation> {
    let bad = evidence.bad;
    let value = observed_value(evidence.operation(bad))?;
    let claim = claim(evidence.operation(bad));
    let others = || evidence.indexes.iter().copied().filter(|index| *index != bad);
    let writers: Vec<usize> =
        others().filter(|index| written_value(evidence.operation(*index)) == Some(value)).collect();
    // First, check whether the value had been written at all.
    let is_initial = value == evidence.object.initial();

    if !is_initial {
        let written = if evidence.object.model == Model::Mutex { "acquired" } else { "written" };
        if writers.is_empty() {
            let nobody = if evidence.object.model == Model::Mutex { "nobody had acquired" } else { "nobody wrote" };
            let is_rejected = |write: &Operation| {
                let is_its_value =
                    matches!(write.call.plain(), Call::Write(new) | Call::CompareAndSet { new, .. } if **new == *value);
                let read = evidence.operation(bad);
                is_its_value
                    && write.outcome == Outcome::Failed
                    && write.call.key() == read.call.key()
                    && !read.precedes(write)
            };
            let rejected = evidence.history.iter().rposition(is_rejected);
            let source = rejected.map_or_else(String::new, |write| evidence.describe_stray(write));
            return Some((BreachKind::FromNowhere, None, format!("{claim}, which {nobody}{source}")));
        }
        if writers.iter().all(|writer| evidence.is_to_come(*writer)) {
            let writer = *writers.iter().min_by_key(|writer| evidence.operation(**writer).called_at)?;
            let sentence = format!("{claim}, but it was not {written} until later, by {}", evidence.describe(writer));
            return Some((BreachKind::FromTheFuture, Some(writer), sentence));
        }
    }

    // Look for a write that began after all writes of this value had returned, and returned before `bad` began.
    let begun = writers.iter().filter(|writer| !evidence.is_to_come(**writer));
    let written = begun.map(|writer| evidence.operation(*writer).end()).max();
    let is_newer = |moment: u64| written.is_none_or(|written| written < moment);
    let before = || others().filter(|index| evidence.precedes(*index, bad));
    let is_newer_write = |index: &usize| {
        written_value(evidence.operation(*index)).is_some() && is_newer(evidence.operation(*index).called_at)
    };
    let last = |index: &usize| (evidence.operation(*index).returned_at, *index);
    if let Some(write) = before().filter(is_newer_write).max_by_key(last) {
        let sentence = format!("{claim}, but a newer operation, {}, had already returned", evidence.describe(write));
        return Some((BreachKind::Stale, Some(write), sentence));
    }

    // Look for an earlier operation that saw a newer value: one first written after all writes of this value returned.
    let mut begun: Table<&str, u64> = Table::from_iter([(evidence.object.initial(), 0)]);
    for (value, operation) in
        others().map(|index| evidence.operation(index)).filter_map(|it| Some((written_value(it)?, it)))
    {
        let first = begun.entry(value).or_insert(u64::MAX);
        *first = operation.called_at.min(*first);
    }
    let readers = || {
        let seen = before().filter_map(|index| Some((index, observed_value(evidence.operation(index))?)));
        seen.filter(|(_, seen)| *seen != value)
    };
    let is_newer_value = |seen: &str| begun.get(seen).is_some_and(|first| *first > 0 && is_newer(*first));
    if let Some((reader, _)) = readers().find(|(_, seen)| is_newer_value(seen)) {
        let seen = self::claim(evidence.operation(reader));
        let sentence = format!("{claim}, but {} had already {seen}, which is newer", evidence.describe(reader));
        return Some((BreachKind::Stale, Some(reader), sentence));
    }

    // Finally, look for a value that was written only once, but was read both before and after a different value.
    let [writer] = writers[..] else { return None };
    let sees = |index: &usize| observed_value(evidence.operation(*index)) == Some(value);
    let first = others().filter(sees).map(|index| evidence.operation(index).end()).min().filter(|_| !is_initial)?;
    let (between, _) = readers().find(|(index, _)| first < evidence.operation(*index).called_at)?;
    let sentence = format!(
        "{claim}, which was written only once, by {}; that value had already been read and overwritten when {} {}",
        evidence.describe(writer),
        evidence.describe(between),
        self::claim(evidence.operation(between)),
    );
    Some((BreachKind::Order, Some(between), sentence))
}
