//! Defines the sequential behavior of registers, mutexes and key/value stores: how an operation changes a state.
//!
//! A state is a small integer, so that the search can copy, hash and compare it cheaply. For a register, the integer
//! identifies a value. A mutex is modeled as a register that is either free or held.
//!
//! For a key, the integer identifies a prefix of one or more strings that reads returned. Only reads examine the state,
//! so a string matters only if appends could extend it into a read result. All other strings share the state
//! [`NOWHERE`].
//!
//! The read results are sorted, so those with a common prefix form a contiguous range. An append narrows that range by
//! binary search, which runs only once for each combination of state and appended value. As a result, ten thousand
//! appends to a key cost no more than scanning the longest string. Different ways of building the same string lead to
//! the same state, and the string itself is never constructed.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::ops::Range;
use std::sync::Arc;

use super::history::{Call, Model, Operation, Outcome};

/// The kind (register, mutex or key/value store) and the initial value of the objects that a history's clients use.
#[derive(Clone, Copy, Debug)]
pub(super) struct Object<'a> {
    pub(super) model: Model,
    /// The value that each register or key has before the history begins, or `None` for the default (nil, "" or a free
    /// mutex).
    pub(super) initial: Option<&'a str>,
}

impl<'a> Object<'a> {
    pub(super) fn initial(self) -> &'a str {
        self.initial.unwrap_or(match self.model {
            Model::Register => NIL,
            Model::KeyValue => "",
            Model::Mutex => FREE,
        })
    }
}

/// The value of a register, mutex or key, encoded as a small number that the search can compare cheaply. For a key,
/// only the prefixes of strings that some get returned have numbers of their own.
pub(super) type State = u32;

/// The value of a register before any write.
pub(super) const NIL: &str = "nil";

/// The value of an unlocked mutex, which is modelled as a register.
const FREE: &str = "free";
const HELD: &str = "held";

const EMPTY: State = 0;

/// The one state number for all values of a key that no get can have seen, because they are not a prefix of any get's
/// result. An append keeps the key in this state, so only a put can leave it.
pub(super) const NOWHERE: State = State::MAX;

/// What an operation does to a register, mutex or key: which value it requires, and which value it leaves. Values are
/// given as `State` numbers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Effect {
    /// A read, which is possible only if the object has this value, and which changes nothing.
    Expect(State),
    /// A write or a put, which replaces any value of the object with this one.
    Set(State),
    /// A compare-and-set, which is possible only if the object has the value `from`, and changes it to `to`.
    Swap { from: State, to: State },
    /// An append to a key, which is possible whatever its value. The number identifies the appended string in the table
    /// of interned strings.
    Append(u32),
}

impl Effect {
    pub(super) fn is_read(self) -> bool {
        matches!(self, Self::Expect(_))
    }
}

/// Returns the value that an operation expects to find in a register or mutex, and the value that it writes there. A
/// plain write has no first value, and a read has no second.
pub(super) fn step(operation: &Operation) -> (Option<&str>, Option<&str>) {
    match (operation.call.plain(), &operation.outcome) {
        (Call::Read, Outcome::Value(value)) => (Some(value.as_deref().unwrap_or(NIL)), None),
        (_, Outcome::Failed) => (None, None),
        (Call::Write(value), _) => (None, Some(value)),
        (Call::CompareAndSet { expected, new }, _) => (Some(expected), Some(new)),
        (Call::Acquire, _) => (Some(FREE), Some(HELD)),
        (Call::Release, _) => (Some(HELD), Some(FREE)),
        _ => (None, None),
    }
}

/// Returns true if `call` can have this `outcome`: only reads return a value, and they never end in `Done`.
pub fn may_end_in(call: &Call, outcome: &Outcome) -> bool {
    !matches!((outcome, call.is_read()), (Outcome::Value(_), false) | (Outcome::Done, true))
}

/// A value of a key, represented without a copy as a prefix of strings that gets returned. It is the first `length`
/// bytes of the strings at `low..high` in their sorted list.
#[derive(Clone, Copy)]
struct Prefix {
    low: u32,
    high: u32,
    length: usize,
}

/// Simulates a register, mutex or key/value store for the linearizability search. It encodes the values in one history
/// as small numbers (`State`), and applies operations to them.
pub(super) struct StateMachine {
    model: Model,
    /// The encoded value that each register, mutex or key has before the history begins.
    pub(super) initial: State,
    /// The distinct register values or appended strings of the history. The search refers to each by its index in this
    /// list.
    pieces: Vec<Arc<str>>,
    numbers: Table<Arc<str>, u32>,

    // The remaining fields are used only for key/value stores.
    /// The distinct strings that the history's gets returned, sorted. A key's value is represented as a prefix of
    /// these.
    texts: Vec<Arc<str>>,
    prefixes: Vec<Prefix>,
    prefix_numbers: Table<(u32, usize), State>,
    appended: Table<(State, u32), State>,
}

impl StateMachine {
    pub(super) fn new<'a>(object: Object<'_>, operations: impl Iterator<Item = &'a Operation>) -> Self {
        let model = object.model;
        let mut texts: Vec<Arc<str>> = Vec::new();
        if model == Model::KeyValue {
            texts.extend(operations.filter_map(|operation| match &operation.outcome {
                Outcome::Value(text) => Some(text.clone().unwrap_or_default()),
                _ => None,
            }));
            // When a key grows by appends, each result is a prefix of the next. Sorting by length first gives nearly
            // the final order, so the second sort compares few long strings.
            texts.sort_by_key(|text| text.len());
            texts.sort();
            texts.dedup();
        }
        let high = u32::try_from(texts.len()).expect("a history has fewer than 2^32 operations");
        let mut machine = Self {
            model,
            initial: EMPTY,
            pieces: Vec::new(),
            numbers: Table::default(),
            texts,
            prefixes: vec![Prefix { low: 0, high, length: 0 }],
            prefix_numbers: Table::from_iter([((0, 0), EMPTY)]),
            appended: Table::default(),
        };
        machine.initial = machine.state(object.initial());
        machine
    }

    fn state(&mut self, value: &str) -> State {
        if self.model == Model::KeyValue { self.grow(EMPTY, value) } else { self.number(value) }
    }

    /// Returns the number that identifies a register value or an appended string, and assigns a new number if it has
    /// none yet.
    fn number(&mut self, piece: impl AsRef<str> + Into<Arc<str>>) -> u32 {
        if let Some(number) = self.numbers.get(piece.as_ref()) {
            return *number;
        }
        let number = u32::try_from(self.pieces.len()).expect("a history has fewer than 2^32 operations");
        let piece: Arc<str> = piece.into();
        self.pieces.push(Arc::clone(&piece));
        self.numbers.insert(piece, number);
        number
    }

    /// Converts an operation of the history to its `Effect`: the value that it requires, and the value that it leaves.
    /// Returns `None` if it neither changes nor reveals a value, as with a failed call.
    ///
    /// # Panics
    ///
    /// If the model has no such call, or the call has no such outcome.
    pub(super) fn effect(&mut self, operation: &Operation, has_returned: bool) -> Option<Effect> {
        let Operation { call, outcome, .. } = operation;
        assert!(self.model.has(call), "the model {:?} does not support {call}", self.model);
        assert!(may_end_in(call, outcome), "{outcome:?} is not a valid outcome for {call}");
        if *outcome == Outcome::Failed || call.is_read() && !has_returned {
            return None;
        }
        Some(match (call.plain(), outcome) {
            (Call::Get { .. }, Outcome::Value(text)) => Effect::Expect(self.state(text.as_deref().unwrap_or_default())),
            (Call::Put { value, .. }, _) => Effect::Set(self.state(value)),
            (Call::Append { value, .. }, _) => Effect::Append(self.number(Arc::clone(value))),
            _ => match step(operation) {
                (None, to) => Effect::Set(self.state(to?)),
                (Some(value), None) => Effect::Expect(self.state(value)),
                (Some(from), Some(to)) => match (self.state(from), self.state(to)) {
                    (from, to) if from != to => Effect::Swap { from, to },
                    (value, _) if has_returned => Effect::Expect(value),
                    _ => return None,
                },
            },
        })
    }

    /// Applies an operation's `effect` to the object's value `state`, and returns the new value. Returns `None` if the
    /// operation requires another value.
    pub(super) fn apply(&mut self, state: State, effect: Effect) -> Option<State> {
        match effect {
            Effect::Expect(expected) => (state == expected).then_some(state),
            Effect::Set(to) => Some(to),
            Effect::Swap { from, to } => (state == from).then_some(to),
            Effect::Append(_) if state == NOWHERE => Some(NOWHERE),
            Effect::Append(piece) => Some(self.append(state, piece)),
        }
    }

    /// Returns true if the key's value `from` is a prefix of its value `to`, so that appends alone could turn the one
    /// into the other.
    pub(super) fn may_grow(&self, from: State, to: State) -> bool {
        if from == NOWHERE || to == NOWHERE {
            return false;
        }
        let (from, to) = (self.prefixes[from as usize], self.prefixes[to as usize]);
        from.length <= to.length && (from.low..from.high).contains(&to.low)
    }

    /// Returns which gets' results begin with the key's value `state`, as a range in the sorted list of all results. It
    /// is `None` for a register and for `NOWHERE`.
    pub(super) fn range(&self, state: State) -> Option<Range<u32>> {
        let prefix = self.prefixes.get(state as usize).filter(|_| self.model == Model::KeyValue)?;
        Some(prefix.low..prefix.high)
    }

    fn append(&mut self, state: State, piece: u32) -> State {
        if let Some(to) = self.appended.get(&(state, piece)) {
            return *to;
        }
        let text = Arc::clone(&self.pieces[piece as usize]);
        let to = self.grow(state, &text);
        self.appended.insert((state, piece), to);
        to
    }

    /// Returns the encoded value of a key after `piece` is appended to its value `state`. It is `NOWHERE` if no get's
    /// result begins with the new string.
    fn grow(&mut self, state: State, piece: &str) -> State {
        let Prefix { low, high, length } = self.prefixes[state as usize];
        let range = &self.texts[low as usize..high as usize];
        let skipped = range.partition_point(|text| &text.as_bytes()[length..] < piece.as_bytes());
        let range = &range[skipped..];
        let kept = range.partition_point(|text| text.as_bytes()[length..].starts_with(piece.as_bytes()));
        if kept == 0 && !piece.is_empty() {
            return NOWHERE;
        }
        let narrow = |count: usize| u32::try_from(count).expect("part of a range that fits");
        let low = low + narrow(skipped);
        let prefix = Prefix { low, high: low + narrow(kept), length: length + piece.len() };
        let next = narrow(self.prefixes.len());
        let number = *self.prefix_numbers.entry((prefix.low, prefix.length)).or_insert(next);
        if number == next {
            self.prefixes.push(prefix);
        }
        number
    }
}

/// A hash map with a fixed hasher, so that its iteration order is the same in every run.
pub(super) type Table<K, V> = HashMap<K, V, BuildHasherDefault<Mixer>>;

/// A fast, deterministic hasher for the checker's hash maps. Their keys come from the user's own history, so it need
/// not resist attacks.
#[derive(Default)]
pub(super) struct Mixer(u64);

impl Hasher for Mixer {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.0 = mix(self.0 ^ u64::from_le_bytes(word));
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// Scrambles the bits of a word, for hashing (the finalizer of splitmix64).
pub(super) fn mix(word: u64) -> u64 {
    let word = word.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}
