//! The input of a search: the operations of some events, as numbers.
//!
//! The search itself is in `search`.

use super::history::Operation;
use super::model::{Effect, Machine, Object, State, Table};

/// No operation.
pub(super) const NONE: u32 = u32::MAX;

/// The return of an operation that never returns.
pub(super) const NEVER: u32 = u32::MAX;

/// A call or a return, in the order of their times.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Event {
    pub(super) at: u64,
    /// At equal moments all calls come before all returns, so that these operations overlap.
    pub(super) is_return: bool,
    /// The operation's index in the history.
    pub(super) index: usize,
}

/// The events of some operations of a history.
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

/// An operation, as the search sees it.
#[derive(Clone, Copy)]
pub(super) struct Op {
    pub(super) key: u32,
    pub(super) effect: Effect,
    /// Its call and return, as positions among the events.
    pub(super) call: u32,
    pub(super) returned: u32,
    /// The client's previous operation, if it returned in the very moment of this call: then time
    /// does not order the two, but the client does.
    pub(super) after: u32,
    /// Whether another operation has this one as its `after`.
    pub(super) leads: bool,
    /// Whether another operation that returned has the same effect.
    pub(super) has_twins: bool,
    /// Its line among the optional ones, if it need not be placed.
    pub(super) class: u32,
    /// Its [`Line`], and its number there. [`NONE`] if it is in no line.
    pub(super) line: u32,
    pub(super) rank: u32,
    /// Its index in the history.
    pub(super) index: usize,
}

/// Operations in some order. Only the first that is not placed matters.
#[derive(Clone, Default)]
pub(super) struct Line {
    pub(super) ops: Vec<u32>,
    next: usize,
}

impl Line {
    /// The first that is not placed.
    pub(super) fn first(&self) -> Option<u32> {
        self.rest().first().copied()
    }

    /// The first that is not placed, and those after it.
    pub(super) fn rest(&self) -> &[u32] {
        &self.ops[self.next..]
    }

    /// One of them was placed.
    pub(super) fn advance(&mut self, is_placed: impl Fn(u32) -> bool) {
        while self.first().is_some_and(&is_placed) {
            self.next += 1;
        }
    }

    /// The one of this rank was put back.
    pub(super) fn retreat(&mut self, rank: u32) {
        self.next = self.next.min(rank as usize);
    }
}

/// For a key and a text, numbers of lines.
pub(super) type Origins = Table<(u32, State), Vec<u32>>;

/// All data that a search needs.
pub(super) struct Plan {
    pub(super) machine: Machine,
    /// The operations that returned, by their calls; then the optional ones, by their effects.
    pub(super) ops: Vec<Op>,
    pub(super) returned_count: u32,
    /// Operations with the same effect that need not be placed, in the order of their calls.
    pub(super) optional: Vec<Line>,
    pub(super) key_count: usize,
    /// First the reads of each key, by their returns. Then, for keys with texts, the operations
    /// that set a key to one state, by their calls.
    pub(super) lines: Vec<Line>,
    /// For the text of a read, the lines of the set operations that it may have grown from.
    pub(super) origins: Origins,
    /// The returned operation to which the event at a position belongs. [`NONE`] for other events.
    pub(super) owner: Vec<u32>,
}

impl Plan {
    /// # Panics
    ///
    /// If the model has no such call, or a call has no such outcome.
    pub(super) fn new(object: Object<'_>, history: &[Operation], events: &[Event]) -> Self {
        let returned = events.iter().filter(|event| event.is_return);
        let mut machine = Machine::new(object, returned.map(|event| &history[event.index]));
        let mut returns: Table<usize, u32> = Table::default();
        returns.extend((0..).zip(events).filter(|(_, event)| event.is_return).map(|(at, event)| (event.index, at)));
        let mut keys: Table<Option<&str>, u32> = Table::default();
        let (mut ops, mut open): (Vec<Op>, _) = (Vec::new(), Vec::new());
        // The last operation of each client that returned, and when.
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
                class: NONE,
                line: NONE,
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
        let (lines, origins) = lines(&machine, &mut ops, key_count);
        Self { machine, ops, returned_count, optional, key_count, lines, origins, owner }
    }
}

fn count(length: usize) -> u32 {
    u32::try_from(length).ok().filter(|count| *count < u32::MAX).expect("a history has fewer than 2^31 operations")
}

/// Adds the operations that never returned, with equal ones next to each other.
fn add_optional(ops: &mut Vec<Op>, mut open: Vec<Op>) -> Vec<Line> {
    let mut classes: Table<(u32, Effect), u32> = Table::default();
    for op in &mut open {
        let next = count(classes.len());
        op.class = *classes.entry((op.key, op.effect)).or_insert(next);
    }
    open.sort_by_key(|op| op.class);
    let mut optional = vec![Line::default(); classes.len()];
    for op in open {
        optional[op.class as usize].ops.push(count(ops.len()));
        ops.push(op);
    }
    optional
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

/// The lines of the operations, and the set operations that may matter to each read.
fn lines(machine: &Machine, ops: &mut [Op], key_count: usize) -> (Vec<Line>, Origins) {
    let mut lines: Vec<Line> = vec![Line::default(); key_count];
    let mut numbers: Table<(u32, State), u32> = Table::default();
    let mut texts: Vec<(u32, u32, State)> = Vec::new();
    for number in 0..count(ops.len()) {
        let Op { key, effect, .. } = ops[number as usize];
        let line = match effect {
            Effect::Expect(text) => {
                texts.extend(machine.range(text).map(|range| (key, range.start, text)));
                key
            }
            Effect::Set(to) if machine.range(to).is_some() => {
                let next = count(lines.len());
                let line = *numbers.entry((key, to)).or_insert(next);
                if line == next {
                    lines.push(Line::default());
                }
                line
            }
            _ => continue,
        };
        ops[number as usize].line = line;
        lines[line as usize].ops.push(number);
    }
    for (number, line) in lines.iter_mut().enumerate() {
        if number < key_count {
            line.ops.sort_unstable_by_key(|op| ops[*op as usize].returned);
        } else {
            line.ops.sort_unstable_by_key(|op| ops[*op as usize].call);
        }
        (0..).zip(&line.ops).for_each(|(rank, op)| ops[*op as usize].rank = rank);
    }

    texts.sort_unstable();
    texts.dedup();
    let mut origins = Origins::default();
    for (number, line) in (0..).zip(&lines).skip(key_count) {
        let Op { key, effect: Effect::Set(from), .. } = ops[line.ops[0] as usize] else { continue };
        let Some(range) = machine.range(from) else { continue };
        let start = texts.partition_point(|(other, low, _)| (*other, *low) < (key, range.start));
        let near = texts[start..].iter().take_while(|(other, low, _)| *other == key && *low < range.end);
        for (.., text) in near.filter(|(.., text)| machine.may_grow(from, *text)) {
            origins.entry((key, *text)).or_default().push(number);
        }
    }
    (lines, origins)
}
