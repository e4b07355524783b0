//! Searches for a sequential order of the operations that is consistent with both their times and the model.
//!
//! The call and return events are kept in a list, sorted by time. An operation may come next only if it was called
//! before the first return in the list, because all other operations began after that return. If the model allows such
//! an operation, the search *places* it by removing its call and return from the list, which may make other operations
//! eligible. If no operation can be placed, the search undoes the last placement and tries another. The list is doubly
//! linked and placements are undone in reverse order, so both placing and undoing take only a few writes (Wing and
//! Gong). The rest of the search depends only on the set of placed operations and the resulting state, so a [`Memo`] of
//! these pairs ensures that none is explored twice (Lowe).
//!
//! An operation whose outcome is unknown is *optional*. It has no return event and is not in the list. It may be placed
//! at any time after its call, or not at all, since the search succeeds as soon as the list is empty.
//!
//! The following rules prune the search:
//!
//! - If a read is eligible and its result matches the state, it is placed immediately. It does not change the state,
//!   and no other operation has to precede it.
//! - Identical operations are placed in the order in which they returned, with optional ones last.
//! - An optional operation is placed only if it affects the next operation. That operation must use the same key, and
//!   must have a different result than it would have had otherwise.
//! - A read's result must start with either the current string or a string that a put could still store before the read
//!   returns.
//! - An append that a read has seen is placed only where it leads to a prefix of some read's result.

use std::time::Instant;

use super::history::{Model, Operation};
use super::model::{Effect, NOWHERE, Object, State, mix};
use super::search_tables::{Event, NONE, Op, Plan};
use super::visited_states::{Lookup, Memo};

/// The number of search steps between two checks of the deadline.
const STEPS_PER_CHECK: u64 = 4096;

#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    pub(super) steps: u64,
    pub(super) bytes: usize,
    pub(super) deadline: Option<Instant>,
}

/// The outcome of a linearizability search: it found an order, proved that there is none, or hit a limit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum SearchEnd {
    /// The search found this valid sequential order of the operations, given as indexes into the history.
    Found(Vec<usize>),
    /// The search has ruled out every order of the operations, so they are not linearizable.
    Exhausted,
    /// The search gave up because it reached its limit on the number of steps (operations tried).
    Steps,
    /// The search gave up because its table of visited states reached the memory limit.
    Memory,
    /// The search gave up because its wall-clock deadline passed.
    Deadline,
}

/// The steps, visited states and memory that a linearizability search has used, and how far it got.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Usage {
    pub(super) steps: u64,
    pub(super) states: u64,
    pub(super) bytes: usize,
    /// How far a failed search got into the history: the position of the latest return before which it had ordered all
    /// completed operations. The history may be linearizable beyond it.
    pub(super) reached: u32,
}

/// Searches for a valid sequential order of the operations in `events`, within `budget`.
pub(super) fn search(
    object: Object<'_>,
    history: &[Operation],
    events: &[Event],
    budget: &Budget,
) -> (SearchEnd, Usage) {
    let mut search = Search::new(object, history, events, budget);
    let ended = search.run();
    let used = Usage {
        steps: search.steps,
        states: search.memo.entries() as u64 + 1,
        bytes: search.memo.bytes(),
        reached: search.reached,
    };
    (ended, used)
}

/// Marks which candidate for the next operation the search tried last. After backtracking, it continues from there with
/// the next candidate.
#[derive(Clone, Copy)]
enum Cursor {
    /// The first group of candidates for the next operation: completed operations whose effect a read may see. The
    /// number is the position of the call that was tried last.
    Returned(u32),
    /// The second group of candidates for the next operation: those that never returned. The number is the index of the
    /// next queue in `Plan::optional` to try.
    Optional(u32),
    /// The last group of candidates for the next operation: completed operations that leave a value which no get sees.
    /// The number is the position of the call that was tried last.
    Nowhere(u32),
}

struct Search {
    plan: Plan,
    has_texts: bool,

    // The circular linked list of the remaining events. Its sentinel is at the position after the last event.
    next: Vec<u32>,
    previous: Vec<u32>,

    // `placed` lists the placed operations, each with its key's previous state. `must` and `may` are bit sets of the
    // placed completed and optional operations. `states` holds the current state of each key.
    placed: Vec<(u32, State)>,
    must: Vec<u64>,
    must_count: u32,
    may: Vec<u64>,
    states: Vec<State>,
    /// The hash of the current search state, for lookups in the memo of visited states. It covers the ordered completed
    /// operations (`must`) and the keys' values (`states`), and is updated with each change.
    hash: u64,

    memo: Memo,
    scratch: Vec<u64>,
    budget: Budget,
    steps: u64,
    reached: u32,
}

impl Search {
    fn new(object: Object<'_>, history: &[Operation], events: &[Event], budget: &Budget) -> Self {
        let plan = Plan::new(object, history, events);
        let (next, previous) = linked(&plan.owner);
        let words = |count: usize| vec![0; count.div_ceil(64)];
        Self {
            has_texts: object.model == Model::KeyValue,
            next,
            previous,
            placed: Vec::new(),
            must: words(plan.returned_count as usize),
            must_count: 0,
            may: words(plan.ops.len() - plan.returned_count as usize),
            states: vec![plan.machine.initial; plan.key_count],
            hash: 0,
            plan,
            memo: Memo::new(budget.bytes),
            scratch: Vec::new(),
            budget: *budget,
            steps: 0,
            reached: 0,
        }
    }

    fn run(&mut self) -> SearchEnd {
        // The backtracking stack. Each choice has the number of operations placed before it, and its next alternative.
        let mut choices: Vec<(usize, Cursor)> = Vec::new();
        let mut cursor = Cursor::Returned(self.end());
        self.place_reads();
        let mut next_check = 0;
        loop {
            if self.must_count == self.plan.returned_count {
                let index = |&(op, _): &(u32, State)| self.plan.ops[op as usize].index;
                return SearchEnd::Found(self.placed.iter().map(index).collect());
            }
            if self.steps >= self.budget.steps {
                return SearchEnd::Steps;
            }
            if self.steps >= next_check {
                next_check = self.steps + STEPS_PER_CHECK;
                if self.budget.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                    return SearchEnd::Deadline;
                }
            }
            let Some((op, to)) = self.next_move(&mut cursor) else {
                self.reached = self.reached.max(self.first_return());
                let Some((placed, next)) = choices.pop() else { return SearchEnd::Exhausted };
                self.put_back(placed);
                cursor = next;
                continue;
            };
            let before = self.placed.len();
            self.place(op, to);
            self.place_reads();
            if !self.is_doomed(self.plan.ops[op as usize].key) {
                match self.visit() {
                    Lookup::New => {
                        choices.push((before, cursor));
                        cursor = Cursor::Returned(self.end());
                        continue;
                    }
                    Lookup::Known => {}
                    Lookup::Full => return SearchEnd::Memory,
                }
            }
            self.put_back(before);
        }
    }

    /// Returns the index of the sentinel node of the circular linked list that holds the calls and returns not yet
    /// ordered. It precedes the first of them and follows the last.
    fn end(&self) -> u32 {
        // The cast cannot overflow, because event positions are 32-bit numbers.
        self.plan.owner.len() as u32
    }

    /// Returns the next candidate operation that the search should add to its order, with the value that its key then
    /// has. `cursor` marks the candidates that were already tried, and is advanced.
    fn next_move(&mut self, cursor: &mut Cursor) -> Option<(u32, State)> {
        let dangling = self.dangling();
        loop {
            let wants_nowhere = matches!(cursor, Cursor::Nowhere(_));
            match cursor {
                Cursor::Returned(at) | Cursor::Nowhere(at) => {
                    while let Some(op) = self.call_after(*at) {
                        *at = self.plan.ops[op as usize].call;
                        if let Some(to) = self.result(op, dangling)
                            && (to == NOWHERE) == wants_nowhere
                        {
                            return Some((op, to));
                        }
                    }
                    if wants_nowhere {
                        return None;
                    }
                    *cursor = Cursor::Optional(0);
                }
                Cursor::Optional(at) => {
                    let limit = self.first_return();
                    while let Some(equal) = self.plan.optional.get(*at as usize) {
                        if self.plan.ops[equal.ops[0] as usize].call > limit {
                            break; // The remaining queues begin even later.
                        }
                        // Identical operations are interchangeable, so try only the first eligible one.
                        let free = equal.rest().iter().copied().find(|op| self.is_free(*op) && !self.is_placed(*op));
                        *at += 1;
                        let Some(op) = free.filter(|op| self.plan.ops[*op as usize].call < limit) else {
                            continue;
                        };
                        let state = self.states[self.plan.ops[op as usize].key as usize];
                        // Skip an optional operation that changes nothing, or that produces a string which no get sees.
                        if let Some(to) = self.result(op, dangling)
                            && to != state
                            && to != NOWHERE
                        {
                            return Some((op, to));
                        }
                    }
                    if !self.has_texts {
                        return None;
                    }
                    *cursor = Cursor::Nowhere(self.end());
                }
            }
        }
    }

    /// Returns the operation whose call comes right after `position` in the list of calls and returns not yet ordered.
    /// Returns `None` if a return or the end of the list comes there.
    fn call_after(&self, position: u32) -> Option<u32> {
        let next = self.next[position as usize];
        let op = *self.plan.owner.get(next as usize)?;
        (self.plan.ops[op as usize].call == next).then_some(op)
    }

    /// Returns the completed operations that may come next in the order. They are those that were called before any of
    /// the not yet ordered operations returned.
    fn calls(&self) -> impl Iterator<Item = &Op> {
        let op = |position| Some(&self.plan.ops[self.call_after(position)? as usize]);
        std::iter::successors(op(self.end()), move |last| op(last.call))
    }

    /// Returns the position of the earliest return among the operations that are not ordered yet. Only an operation
    /// that was called before it may come next.
    fn first_return(&self) -> u32 {
        self.next[self.calls().last().map_or(self.end(), |op| op.call) as usize]
    }

    /// If the operation that the search ordered last is one that never returned, returns its key and that key's
    /// previous value. The search uses such an operation only if the next one depends on it.
    fn dangling(&self) -> Option<(u32, State)> {
        let &(op, from) = self.placed.last()?;
        let Op { key, class, .. } = self.plan.ops[op as usize];
        (class != NONE).then_some((key, from))
    }

    /// Returns the value that the key of `op` has if `op` comes next in the order, or `None` if `op` cannot come next
    /// or need not be tried. `dangling` has the key and its earlier value if the previous operation never returned;
    /// `op` must then depend on that operation.
    fn result(&mut self, op: u32, dangling: Option<(u32, State)>) -> Option<State> {
        let Op { key, effect, has_twins, is_seen, .. } = self.plan.ops[op as usize];
        if !self.is_free(op) {
            return None;
        }
        let to = self.plan.machine.apply(self.states[key as usize], effect)?;
        if is_seen && to == NOWHERE {
            return None;
        }
        if let Some((dangling_key, without)) = dangling
            && (key != dangling_key || self.plan.machine.apply(without, effect) == Some(to))
        {
            return None;
        }
        (!has_twins || !self.has_better_twin(op)).then_some(to)
    }

    /// Returns true if the search can skip `op` as the next operation, because another candidate has the same key and
    /// effect and returned earlier.
    fn has_better_twin(&self, op: u32) -> bool {
        let this = &self.plan.ops[op as usize];
        let is_better = |twin: &Op| {
            (twin.key, twin.effect) == (this.key, this.effect)
                && twin.returned < this.returned
                && self.may_follow(twin.after)
        };
        // If the client's next call must follow this operation (`leads`), the twin is not interchangeable with it.
        !this.leads && self.calls().any(is_better)
    }

    /// Adds to the candidate order every read that may come next and that returned its key's current value. A read
    /// changes nothing, so this never loses a valid order.
    fn place_reads(&mut self) {
        let mut at = self.end();
        while let Some(op) = self.call_after(at) {
            let Op { key, effect, call, .. } = self.plan.ops[op as usize];
            let state = self.states[key as usize];
            if effect.is_read() && self.is_free(op) && self.plan.machine.apply(state, effect).is_some() {
                self.place(op, state); // `at` stays in the list, and is now followed by the next event.
            } else {
                at = call;
            }
        }
    }

    /// Returns true if the search is at a dead end, because no remaining puts and appends can give `key` the value that
    /// its next get returned.
    fn is_doomed(&self, key: u32) -> bool {
        let Some(read) = self.plan.queues[key as usize].first() else { return false };
        let Op { effect: Effect::Expect(text), returned, .. } = self.plan.ops[read as usize] else { return false };
        if !self.has_texts || self.plan.machine.may_grow(self.states[key as usize], text) {
            return false;
        }
        let may_come = |queue: &u32| {
            let set = self.plan.queues[*queue as usize].first();
            set.is_some_and(|set| self.plan.ops[set as usize].call < returned)
        };
        !self.plan.origins.get(&(key, text)).is_some_and(|queues| queues.iter().any(may_come))
    }

    /// Checks whether the search has been in its current state before (the same operations ordered, with the same
    /// values), and records the state if it is new.
    fn visit(&mut self) -> Lookup {
        self.scratch.clear();
        // All operations before the first one in the list are placed, so store only its number and the words of `must`
        // from there up to the last nonzero one.
        let first =
            self.plan.owner.get(self.next[self.end() as usize] as usize).copied().unwrap_or(self.plan.returned_count);
        self.scratch.push(u64::from(first));
        let mut rest = self.must_count - first;
        let mut word = first as usize / 64;
        let mut mask = u64::MAX << (first % 64);
        while rest > 0 {
            let bits = self.must[word] & mask;
            self.scratch.push(bits);
            rest -= bits.count_ones();
            word += 1;
            mask = u64::MAX;
        }
        let pairs = self.states.chunks(2);
        self.scratch.extend(pairs.map(|pair| pair.iter().fold(0, |word, state| word << 32 | u64::from(*state))));
        self.memo.visit(self.hash, &self.scratch, &self.may)
    }

    /// Returns false if `op` must wait for its client's previous operation, which returned at exactly the time of this
    /// call and is not placed yet.
    fn is_free(&self, op: u32) -> bool {
        self.may_follow(self.plan.ops[op as usize].after)
    }

    fn may_follow(&self, after: u32) -> bool {
        after == NONE || self.is_placed(after)
    }

    fn is_placed(&self, op: u32) -> bool {
        has(&self.must, &self.may, self.plan.returned_count, op)
    }

    fn place(&mut self, op: u32, to: State) {
        self.steps += 1;
        let Op { key, class, call, returned, queue, .. } = self.plan.ops[op as usize];
        if class == NONE {
            self.lift(call);
            self.lift(returned);
            self.must_count += 1;
        }
        self.flip(op);
        let from = self.enter(key, to);
        self.placed.push((op, from));
        let is_placed = |op| has(&self.must, &self.may, self.plan.returned_count, op);
        if let Some(equal) = self.plan.optional.get_mut(class as usize) {
            equal.advance(is_placed);
        }
        if let Some(queue) = self.plan.queues.get_mut(queue as usize) {
            queue.advance(is_placed);
        }
    }

    /// Backtracks by undoing the latest operations, until only `count` remain in the order.
    fn put_back(&mut self, count: usize) {
        while self.placed.len() > count {
            let (op, from) = self.placed.pop().expect("it is longer");
            let Op { key, class, call, returned, queue, rank, .. } = self.plan.ops[op as usize];
            if class == NONE {
                self.unlift(returned);
                self.unlift(call);
                self.must_count -= 1;
            } else {
                let equal = &mut self.plan.optional[class as usize];
                equal.retreat(op - equal.ops[0]);
            }
            self.flip(op);
            self.enter(key, from);
            if let Some(queue) = self.plan.queues.get_mut(queue as usize) {
                queue.retreat(rank);
            }
        }
    }

    /// Removes the call or return at `position` from the linked list of those not yet ordered. It keeps its own links,
    /// so that `unlift` can put it back when the search backtracks.
    fn lift(&mut self, position: u32) {
        let (previous, next) = (self.previous[position as usize], self.next[position as usize]);
        self.next[previous as usize] = next;
        self.previous[next as usize] = previous;
    }

    /// Puts the call or return at `position` back into the linked list of those not yet ordered. This undoes the latest
    /// `lift` when the search backtracks.
    fn unlift(&mut self, position: u32) {
        let (previous, next) = (self.previous[position as usize], self.next[position as usize]);
        self.next[previous as usize] = position;
        self.previous[next as usize] = position;
    }

    /// Adds `op` to the bit set of the operations that the search has ordered, or removes it if it is there. Updates
    /// the hash of the search state to match.
    fn flip(&mut self, op: u32) {
        match op.checked_sub(self.plan.returned_count) {
            None => {
                self.must[op as usize / 64] ^= 1 << (op % 64);
                self.hash ^= mix(u64::from(op));
            }
            Some(op) => self.may[op as usize / 64] ^= 1 << (op % 64),
        }
    }

    /// Gives `key` the value `to` in the search's current state, and returns its previous value. Updates the hash of
    /// the search state to match.
    fn enter(&mut self, key: u32, to: State) -> State {
        let from = std::mem::replace(&mut self.states[key as usize], to);
        // The key and the rotation keep this hash term distinct from those of other keys and of operations (`flip`).
        let part = |state: State| mix(u64::from(key) << 32 | u64::from(state)).rotate_left(32);
        self.hash ^= part(from) ^ part(to);
        from
    }
}

/// Returns true if the search has already added `op` to its candidate order. The bit set `must` marks the ordered ones
/// among the `returned_count` completed operations, and `may` among those that never returned.
fn has(must: &[u64], may: &[u64], returned_count: u32, op: u32) -> bool {
    let (words, bit) = match op.checked_sub(returned_count) {
        None => (must, op),
        Some(bit) => (may, bit),
    };
    words[bit as usize / 64] >> (bit % 64) & 1 == 1
}

/// Builds a circular doubly linked list of the calls and returns of all completed operations, and returns its `next`
/// and `previous` arrays. `owner` gives the operation of each call and return.
fn linked(owner: &[u32]) -> (Vec<u32>, Vec<u32>) {
    let end = owner.len();
    let (mut next, mut previous) = (vec![0; end + 1], vec![0; end + 1]);
    let mut last = end;
    for position in (0..end).filter(|position| owner[*position] != NONE).chain([end]) {
        // The casts cannot overflow, because event positions are 32-bit numbers.
        next[last] = position as u32;
        previous[position] = last as u32;
        last = position;
    }
    (next, previous)
}
