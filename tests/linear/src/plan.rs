//! Prepares a history's events for the search, by turning them into numbered operations and lookup tables.

use super::history::Operation;
use super::model::{Effect, Object, State, StateMachine, Table};

/// The number that stands for no operation.
pub(super) const NONE: u32 = u32::MAX;

/// The event position that stands for the return of an operation that never returns.
pub(super) const NEVER: u32 = u32::MAX;

/// The call or the return of an operation. Events sort by time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Event {
    pub(super) at: u64,
    /// True for a return. At equal times, calls sort before returns, so that such operations overlap.
    pub(super) is_return: bool,
    /// The operation's index in the history.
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

/// An operation, as the search sees it.
#[derive(Clone, Copy)]
pub(super) struct Op {
    pub(super) key: u32,
    pub(super) effect: Effect,
    /// The position of the operation's call among the events.
    pub(super) call: u32,
    pub(super) returned: u32,
    /// The same client's previous operation, if that returned at the very time of this call; otherwise `NONE`. It must
    /// come first, although the times are equal.
    pub(super) after: u32,
    /// True if the same client's next call began at the very time of this return, and so must be ordered after it.
    pub(super) leads: bool,
    /// Whether another operation that returned has the same effect.
    pub(super) has_twins: bool,
    /// For an operation that never returned, its group of equal operations in `Plan::optional`; otherwise `NONE`.
    pub(super) class: u32,
    /// The index of the operation's [`OpQueue`], or [`NONE`] if it is in no queue. `rank` is its position there.
    pub(super) queue: u32,
    pub(super) rank: u32,
    /// The operation's index in the history.
    pub(super) index: usize,
}

/// A list of operations, with a cursor at the first one that the search has not placed in its order yet.
#[derive(Clone, Default)]
pub(super) struct OpQueue {
    pub(super) ops: Vec<u32>,
    next: usize,
}

impl OpQueue {
    /// Returns the queue's first operation that the search has not placed in its order yet.
    pub(super) fn first(&self) -> Option<u32> {
        self.rest().first().copied()
    }

    /// Returns the queue's operations from the first one that the search has not placed yet.
    pub(super) fn rest(&self) -> &[u32] {
        &self.ops[self.next..]
    }

    /// Moves the cursor past the operations that the search has placed.
    pub(super) fn advance(&mut self, is_placed: impl Fn(u32) -> bool) {
        while self.first().is_some_and(&is_placed) {
            self.next += 1;
        }
    }

    /// Moves the cursor back to position `rank`, after the search has undone that operation.
    pub(super) fn retreat(&mut self, rank: u32) {
        self.next = self.next.min(rank as usize);
    }
}

/// Maps a key and a get's result to the puts that may have written its beginning, as indexes of their queues.
pub(super) type Origins = Table<(u32, State), Vec<u32>>;

/// The operations and lookup tables that a linearizability search works on.
pub(super) struct Plan {
    pub(super) machine: StateMachine,
    /// All operations: first those that returned, in call order, then those that never returned, grouped by effect.
    pub(super) ops: Vec<Op>,
    pub(super) returned_count: u32,
    /// The operations that never returned, which the search may leave out. Each queue has one effect, in call order.
    pub(super) optional: Vec<OpQueue>,
    pub(super) key_count: usize,
    /// The queues of reads and puts. First comes one of reads per key, in return order, then one of puts per key and
    /// value, in call order.
    pub(super) queues: Vec<OpQueue>,
    /// For each result of a get, the queues of the puts that may have written its beginning.
    pub(super) origins: Origins,
    /// For each event position, the index of its operation in `ops`, or [`NONE`] if that never returned or is ignored.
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
        let (queues, origins) = queues(&machine, &mut ops, key_count);
        Self { machine, ops, returned_count, optional, key_count, queues, origins, owner }
    }
}

fn count(length: usize) -> u32 {
    u32::try_from(length).ok().filter(|count| *count < u32::MAX).expect("a history has fewer than 2^31 operations")
}

/// Appends the operations that never returned to `ops`, and returns one queue for each key and effect.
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

/// Builds the queues of reads and of puts, and the table of the puts that each read's result may stem from.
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
        if number < key_count {
            queue.ops.sort_unstable_by_key(|op| ops[*op as usize].returned);
        } else {
            queue.ops.sort_unstable_by_key(|op| ops[*op as usize].call);
        }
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
