//! Prepares a history's events for the search, by turning them into numbered operations and lookup tables.

use std::collections::BTreeSet;

use super::history::{Model, Operation, Outcome};
use super::model::{Effect, Object, State, StateMachine, Table};
use super::written_pieces::{Piece, Writes};

/// The index that means "none" in the fields that refer to an operation or a queue.
pub(super) const NONE: u32 = u32::MAX;

/// The value that stands in for the position of a return, if an operation never returns. It is later than every real
/// event.
pub(super) const NEVER: u32 = u32::MAX;

/// One of the two ends of an operation in a history: its call or its return. Events sort by time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Event {
    pub(super) at: u64,
    /// True if the event is an operation's return, and false if it is its call. At equal times calls sort first, so
    /// that such operations count as concurrent.
    pub(super) is_return: bool,
    /// The index in the history of the operation that is called or returns in this event.
    pub(super) index: usize,
}

/// Returns the calls and returns of the operations at `indexes`, sorted by time.
pub(super) fn events(history: &[Operation], indexes: &[usize]) -> Vec<Event> {
    let mut events = Vec::with_capacity(2 * indexes.len());
    for &index in indexes {
        let operation = &history[index];
        if operation.is_uninformative() {
            continue;
        }
        events.push(Event { at: operation.called_at, is_return: false, index });
        if operation.is_over() {
            let (from, to) = (operation.called_at, operation.returned_at);
            assert!(from <= to, "operation {index}, a {}, returned before it began", operation.call);
            events.push(Event { at: to, is_return: true, index });
        }
    }
    events.sort_unstable();
    events
}

/// An operation of the history, prepared for the linearizability search: its key and effect as numbers, and the
/// positions of its call and return.
#[derive(Clone, Copy)]
pub(super) struct Op {
    pub(super) key: u32,
    pub(super) effect: Effect,
    /// The index of the operation's call in the time-ordered list of all calls and returns.
    pub(super) call: u32,
    pub(super) returned: u32,
    /// The same client's previous operation, if it returned at exactly the time of this call; otherwise `NONE`. The
    /// search must order it before this one, which the equal timestamps alone would not require.
    pub(super) after: u32,
    /// True if the same client made its next call at exactly the time at which this operation returned. The search must
    /// order that call after this one, despite the equal timestamps.
    pub(super) leads: bool,
    /// True if another completed operation does exactly the same to the same key. The search then has to try only one
    /// of them at a time.
    pub(super) has_twins: bool,
    /// True if the operation is an append that some get must have seen.
    pub(super) is_seen: bool,
    /// If the operation never returned, the index in `Plan::optional` of the queue of all such operations with the same
    /// key and effect. It is `NONE` for a completed operation.
    pub(super) class: u32,
    /// The index in `Plan::queues` of the [`OpQueue`] of reads or puts that lists this operation, or [`NONE`] if there
    /// is none. The field `rank` is its position in that queue.
    pub(super) queue: u32,
    pub(super) rank: u32,
    /// The index of this operation in the original history, by which a result refers to it.
    pub(super) index: usize,
}

/// A list of operations, with a cursor at the first one that the search has not placed in its order yet.
#[derive(Clone, Default)]
pub(super) struct OpQueue {
    pub(super) ops: Vec<u32>,
    next: usize,
}

impl OpQueue {
    pub(super) fn first(&self) -> Option<u32> {
        self.rest().first().copied()
    }

    /// Returns the rest of the queue, starting at the first operation that is not placed yet.
    pub(super) fn rest(&self) -> &[u32] {
        &self.ops[self.next..]
    }

    /// Moves the cursor past the operations at the front of the queue for which `is_placed` is true.
    pub(super) fn advance(&mut self, is_placed: impl Fn(u32) -> bool) {
        while self.first().is_some_and(&is_placed) {
            self.next += 1;
        }
    }

    /// Moves the cursor back to position `rank`, because the search has undone the placement of the operation there.
    pub(super) fn retreat(&mut self, rank: u32) {
        self.next = self.next.min(rank as usize);
    }
}

/// A table of the puts from which a get's result may stem, because their value is a prefix of it. It maps a key and a
/// result to indexes in `Plan::queues`.
pub(super) type Origins = Table<(u32, State), Vec<u32>>;

/// The operations and lookup tables that a linearizability search works on.
pub(super) struct Plan {
    pub(super) machine: StateMachine,
    /// All operations that the search has to consider. First come the completed ones, in call order, and then those
    /// that never returned, grouped by key and effect.
    pub(super) ops: Vec<Op>,
    pub(super) returned_count: u32,
    /// The operations that never returned, and so may or may not have taken effect. There is one queue for each key and
    /// effect, sorted by call time.
    pub(super) optional: Vec<OpQueue>,
    pub(super) key_count: usize,
    /// Lists of the reads and puts, with which the search detects dead ends early. First comes one queue of reads per
    /// key, sorted by return time; then one queue of puts per key and value, sorted by call time.
    pub(super) queues: Vec<OpQueue>,
    /// For each key and result of a get, the puts whose value is a prefix of that result, as indexes in `queues`.
    pub(super) origins: Origins,
    /// Maps each call and return, by its position in time order, to the index of its operation in `ops`. It has
    /// [`NONE`] for an operation that never returned, or that the search ignores.
    pub(super) owner: Vec<u32>,
}

impl Plan {
    /// # Panics
    ///
    /// If the history has a call that the model lacks, or an outcome that its call cannot have.
    pub(super) fn new(object: Object<'_>, history: &[Operation], events: &[Event]) -> Self {
        let returned = events.iter().filter(|event| event.is_return);
        let mut machine = StateMachine::new(object, returned.map(|event| &history[event.index]));
        let mut returns: Table<usize, u32> = Table::default();
        returns.extend((0..).zip(events).filter(|(_, event)| event.is_return).map(|(at, event)| (event.index, at)));
        let mut keys: Table<Option<&str>, u32> = Table::default();
        let (mut ops, mut open): (Vec<Op>, _) = (Vec::new(), Vec::new());
        // For each client, the return time and the number of its last completed operation.
        let mut last: Table<u64, (u64, u32)> = Table::default();
        for (call, event) in (0..).zip(events).filter(|(_, event)| !event.is_return) {
            let operation = &history[event.index];
            let returned = returns.get(&event.index).copied();
            let Some(effect) = machine.effect(operation, returned.is_some()) else { continue };
            let next = count(keys.len());
            let key = *keys.entry(operation.call.key().map(|key| &**key)).or_insert(next);
            let before = last.get(&operation.client).filter(|(at, _)| *at == operation.called_at);
            let after = before.map_or(NONE, |(_, before)| *before);
            if let Some(before) = ops.get_mut(after as usize) {
                before.leads = true;
            }
            let op = Op {
                key,
                effect,
                call,
                returned: returned.unwrap_or(NEVER),
                after,
                leads: false,
                has_twins: false,
                is_seen: false,
                class: NONE,
                queue: NONE,
                rank: NONE,
                index: event.index,
            };
            if returned.is_some() {
                last.insert(operation.client, (operation.returned_at, count(ops.len())));
                ops.push(op);
            } else {
                open.push(op);
            }
        }
        let returned_count = count(ops.len());
        let mut owner = vec![NONE; events.len()];
        for (number, op) in (0..).zip(&ops) {
            owner[op.call as usize] = number;
            owner[op.returned as usize] = number;
        }
        let optional = add_optional(&mut ops, open);
        mark_twins(&mut ops);
        let key_count = keys.len();
        if object.model == Model::KeyValue && object.initial().is_empty() {
            mark_seen_appends(history, &mut ops, key_count);
        }
        let (queues, origins) = queues(&machine, &mut ops, key_count);
        Self { machine, ops, returned_count, optional, key_count, queues, origins, owner }
    }
}

fn count(length: usize) -> u32 {
    u32::try_from(length).ok().filter(|count| *count < u32::MAX).expect("a history has fewer than 2^31 operations")
}

/// Appends `open`, the operations that never returned, to `ops`. Returns them grouped into queues of interchangeable
/// operations, which have the same key and effect.
fn add_optional(ops: &mut Vec<Op>, mut open: Vec<Op>) -> Vec<OpQueue> {
    let mut classes: Table<(u32, Effect), u32> = Table::default();
    for op in &mut open {
        let next = count(classes.len());
        op.class = *classes.entry((op.key, op.effect)).or_insert(next);
    }
    open.sort_by_key(|op| op.class);
    let mut optional = vec![OpQueue::default(); classes.len()];
    for op in open {
        optional[op.class as usize].ops.push(count(ops.len()));
        ops.push(op);
    }
    optional
}

/// Marks the appends without which the result of some get cannot be explained.
fn mark_seen_appends(history: &[Operation], ops: &mut [Op], key_count: usize) {
    let mut indexes_by_key = vec![Vec::new(); key_count];
    ops.iter().for_each(|op| indexes_by_key[op.key as usize].push(op.index));
    let mut seen = BTreeSet::new();
    for indexes in &indexes_by_key {
        let writes = Writes::of(history, indexes);
        // Skip a string that a put also wrote, because it may have come from that put.
        let is_only_appended = |piece: &&Piece<'_>| writes.writers(Piece { is_put: true, ..**piece }).is_empty();
        for text in longest_results(history, indexes) {
            let Some(read) = writes.divide(text).ok().filter(|read| read.is_only_way) else { continue };
            let appends = read.pieces.iter().filter(is_only_appended).filter_map(|piece| writes.writer(*piece));
            seen.extend(appends);
        }
    }
    ops.iter_mut().for_each(|op| op.is_seen = seen.contains(&op.index));
}

/// Returns the results of the gets at `indexes`, omitting any result that is a prefix of an adjacent one.
fn longest_results<'a>(history: &'a [Operation], indexes: &[usize]) -> Vec<&'a str> {
    let mut results: Vec<&str> = Vec::new();
    for index in indexes {
        let Outcome::Value(Some(text)) = &history[*index].outcome else { continue };
        results.pop_if(|last| text.starts_with(*last));
        if results.last().is_none_or(|last| !last.starts_with(&**text)) {
            results.push(text);
        }
    }
    results
}

fn mark_twins(ops: &mut [Op]) {
    let mut returned: Table<(u32, Effect), u32> = Table::default();
    for op in ops.iter().filter(|op| op.class == NONE) {
        *returned.entry((op.key, op.effect)).or_default() += 1;
    }
    for op in ops {
        let others = returned.get(&(op.key, op.effect)).map_or(0, |all| *all - u32::from(op.class == NONE));
        op.has_twins = others > 0;
    }
}

/// Builds the tables with which the search detects dead ends: the queues of reads and of puts, and for each get's
/// result the puts whose value is a prefix of it.
fn queues(machine: &StateMachine, ops: &mut [Op], key_count: usize) -> (Vec<OpQueue>, Origins) {
    let mut queues: Vec<OpQueue> = vec![OpQueue::default(); key_count];
    let mut numbers: Table<(u32, State), u32> = Table::default();
    let mut texts: Vec<(u32, u32, State)> = Vec::new();
    for number in 0..count(ops.len()) {
        let Op { key, effect, .. } = ops[number as usize];
        let queue = match effect {
            Effect::Expect(text) => {
                texts.extend(machine.range(text).map(|range| (key, range.start, text)));
                key
            }
            Effect::Set(to) if machine.range(to).is_some() => {
                let next = count(queues.len());
                let queue = *numbers.entry((key, to)).or_insert(next);
                if queue == next {
                    queues.push(OpQueue::default());
                }
                queue
            }
            _ => continue,
        };
        ops[number as usize].queue = queue;
        queues[queue as usize].ops.push(number);
    }
    for (number, queue) in queues.iter_mut().enumerate() {
        let time_of = |op: &Op| if number < key_count { op.returned } else { op.call };
        queue.ops.sort_unstable_by_key(|op| time_of(&ops[*op as usize]));
        (0..).zip(&queue.ops).for_each(|(rank, op)| ops[*op as usize].rank = rank);
    }

    texts.sort_unstable();
    texts.dedup();
    let mut origins = Origins::default();
    for (number, queue) in (0..).zip(&queues).skip(key_count) {
        let Op { key, effect: Effect::Set(from), .. } = ops[queue.ops[0] as usize] else { continue };
        let Some(range) = machine.range(from) else { continue };
        let start = texts.partition_point(|(other, low, _)| (*other, *low) < (key, range.start));
        let near = texts[start..].iter().take_while(|(other, low, _)| *other == key && *low < range.end);
        for (.., text) in near.filter(|(.., text)| machine.may_grow(from, *text)) {
            origins.entry((key, *text)).or_default().push(number);
        }
    }
    (queues, origins)
}
