//! The error in an operation, in a student's words.
//!
//! The search finds that no order exists, and with which return. People want to see two operations
//! that cannot both be right. So the usual contradictions are tried one after the other, each of
//! which is a proof by itself. If there is none, the message says that the operation does not fit
//! anywhere.

use super::history::{Call, Clock, Model, Operation, Outcome, quoted, shown};
use super::judge::{Breach, BreachKind};
use super::model::{NIL, Object, Table, step};
use super::texts;

/// The kind, the operation that is contradicted, and the end of the sentence that begins with the bad
/// operation.
pub(super) type Finding = (BreachKind, Option<usize>, String);

/// A broken history that is being explained.
pub(super) struct Case<'a> {
    pub(super) object: Object<'a>,
    pub(super) history: &'a [Operation],
    /// The operations on the bad one's key, including the bad one.
    pub(super) indexes: Vec<usize>,
    pub(super) bad: usize,
    pub(super) clock: Clock,
}

impl Case<'_> {
    pub(super) fn operation(&self, index: usize) -> &Operation {
        &self.history[index]
    }

    pub(super) fn describe(&self, index: usize) -> String {
        self.history[index].describe(self.clock)
    }

    /// Whether `first` surely came before `second`: in time, or because one client made both.
    pub(super) fn precedes(&self, first: usize, second: usize) -> bool {
        let (one, other) = (&self.history[first], &self.history[second]);
        let is_clients_order =
            one.client == other.client && first < second && one.is_over() && one.returned_at == other.called_at;
        one.precedes(other) || is_clients_order
    }

    /// Whether it began after the bad operation's return, so that the bad one cannot have seen it.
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
    let has_part = |&index: &usize| history[index].call.key() == key.as_ref() && !history[index].is_uninformative();
    let indexes = (0..history.len()).filter(has_part).collect();
    let case = Case { object, history, indexes, bad, clock };
    let finding = match object.model {
        Model::Register | Model::Mutex => register(&case),
        Model::KeyValue => texts::explain(&case),
    };
    let (kind, other, says) = finding.unwrap_or_else(|| misfit(&case, &prefix));
    let message = format!("{} {says}", case.describe(bad));
    Breach { key, prefix, first_bad: bad, other, kind, message }
}

/// No pair of operations shows the error.
fn misfit(case: &Case<'_>, prefix: &[usize]) -> Finding {
    let key = case.operation(case.bad).call.key();
    let placed: Vec<&Operation> =
        prefix.iter().map(|index| case.operation(*index)).filter(|operation| operation.call.key() == key).collect();
    let mut value = case.object.initial().to_owned();
    for operation in &placed {
        match operation.call.plain() {
            Call::Put { value: new, .. } => value = new.to_string(),
            Call::Append { value: more, .. } => value.push_str(more),
            _ => value = left(operation).map_or(value, str::to_owned),
        }
    }
    let held = if case.object.model == Model::KeyValue { quoted(&value) } else { shown(&value) };
    let says = format!(
        "{}, which fits into no order of what was called before that; an order of the {} operations without it \
         ends in {held}",
        claim(case.operation(case.bad)),
        placed.len()
    );
    (BreachKind::Other, None, says)
}

/// The state that an operation met, in words.
pub(super) fn claim(operation: &Operation) -> String {
    match (operation.call.plain(), &operation.outcome) {
        (Call::Get { .. }, Outcome::Value(Some(text))) => format!("returned {}", quoted(text)),
        (_, Outcome::Value(value)) => format!("returned {}", shown(value.as_deref().unwrap_or(NIL))),
        (Call::CompareAndSet { expected, .. }, Outcome::Done) => format!("found {}", shown(expected)),
        (Call::Acquire, Outcome::Done) => "found the mutex free".to_owned(),
        (Call::Release, Outcome::Done) => "found the mutex held".to_owned(),
        _ => "was carried out".to_owned(),
    }
}

/// The value that an operation on a register or mutex met, if it is known.
pub(super) fn met(operation: &Operation) -> Option<&str> {
    step(operation).0.filter(|_| operation.is_over())
}

/// The value that it leaves, if it has an effect.
pub(super) fn left(operation: &Operation) -> Option<&str> {
    step(operation).1
}

fn register(case: &Case<'_>) -> Option<Finding> {
    let bad = case.bad;
    let value = met(case.operation(bad))?;
    let claim = claim(case.operation(bad));
    let others = || case.indexes.iter().copied().filter(|index| *index != bad);
    let writers: Vec<usize> = others().filter(|index| left(case.operation(*index)) == Some(value)).collect();
    // Before all others: was the value ever written?
    let is_initial = value == case.object.initial();

    if !is_initial {
        let written = if case.object.model == Model::Mutex { "acquired" } else { "written" };
        if writers.is_empty() {
            let nobody = if case.object.model == Model::Mutex { "nobody had acquired" } else { "nobody wrote" };
            return Some((BreachKind::FromNowhere, None, format!("{claim}, which {nobody}")));
        }
        if writers.iter().all(|writer| case.is_to_come(*writer)) {
            let writer = *writers.iter().min_by_key(|writer| case.operation(**writer).called_at)?;
            let says = format!("{claim}, which was {written} by {}: it had not begun", case.describe(writer));
            return Some((BreachKind::FromTheFuture, Some(writer), says));
        }
    }

    // All writes of this value were over when another write began, and that write was over before the bad operation.
    let begun = writers.iter().filter(|writer| !case.is_to_come(**writer));
    let written = begun.map(|writer| case.operation(*writer).end()).max();
    let is_newer = |moment: u64| written.is_none_or(|written| written < moment);
    let before = || others().filter(|index| case.precedes(*index, bad));
    let is_newer_write =
        |index: &usize| left(case.operation(*index)).is_some() && is_newer(case.operation(*index).called_at);
    let last = |index: &usize| (case.operation(*index).returned_at, *index);
    if let Some(write) = before().filter(is_newer_write).max_by_key(last) {
        let says = format!("{claim}, but {} had returned before, and is newer", case.describe(write));
        return Some((BreachKind::Stale, Some(write), says));
    }

    // Another operation met a newer value: one that was first written after all writes of this value were over.
    let mut begun: Table<&str, u64> = Table::from_iter([(case.object.initial(), 0)]);
    for (value, operation) in others().map(|index| case.operation(index)).filter_map(|it| Some((left(it)?, it))) {
        let first = begun.entry(value).or_insert(u64::MAX);
        *first = operation.called_at.min(*first);
    }
    let readers = || {
        let seen = before().filter_map(|index| Some((index, met(case.operation(index))?)));
        seen.filter(|(_, seen)| *seen != value)
    };
    let is_newer_value = |seen: &str| begun.get(seen).is_some_and(|first| *first > 0 && is_newer(*first));
    if let Some((reader, _)) = readers().find(|(_, seen)| is_newer_value(seen)) {
        let seen = self::claim(case.operation(reader));
        let says = format!("{claim}, but {} had {seen}, which is newer", case.describe(reader));
        return Some((BreachKind::Stale, Some(reader), says));
    }

    // One write; then reads that saw its value, another value, and its value again.
    let [writer] = writers[..] else { return None };
    let sees = |index: &usize| met(case.operation(*index)) == Some(value);
    let first = others().filter(sees).map(|index| case.operation(index).end()).min().filter(|_| !is_initial)?;
    let (between, _) = readers().find(|(index, _)| first < case.operation(*index).called_at)?;
    let says = format!(
        "{claim}, which was written once, by {}, and had been read and overwritten before {} {}",
        case.describe(writer),
        case.describe(between),
        self::claim(case.operation(between)),
    );
    Some((BreachKind::Order, Some(between), says))
}
