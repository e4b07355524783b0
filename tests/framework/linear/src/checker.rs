//! Checks a history for linearizability: searches each key's operations separately, and combines the results.
//!
//! Keys are independent, so a history is linearizable if each key's subhistory is linearizable (Herlihy and Wing call
//! this *locality*). Every key gets a short search before any key gets a long one, so that a key that is expensive to
//! check does not hide a violation in a cheap one.
//!
//! For a subhistory that is not linearizable, the checker reports the earliest return event at which it stops being
//! linearizable. Later events can never make a history linearizable again, so this event can be found by binary search,
//! starting from the point that the original search reached. The result depends only on the history, not on the search
//! order.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Instant;

use super::explain::explain;
use super::history::{Clock, Model, Operation};
use super::model::{Object, Table};
use super::obvious_violations::first_contradiction;
use super::search::{Budget, SearchEnd, Usage, search};
use super::search_tables::{Event, events};

/// The step limit of the quick first search for a linearization of one key, per call or return on that key. Every key
/// gets this search before any gets a full one, so that a hard key cannot hide a violation on an easy one.
const SHORT_STEPS_PER_EVENT: u64 = 64;
const SHORT_STEPS_MIN: u64 = 10_000;

/// The minimum number of operations per thread. Less work than this is not worth starting a thread for.
const OPERATIONS_PER_THREAD: usize = 2000;

/// The resource limits and options of a linearizability check.
///
/// Without a deadline and on one thread, a history gets exactly the same judgement each time, on any machine.
#[derive(Clone, Debug)]
pub struct Limits {
    /// The time at which the linearizability check gives up, or `None` for never. In a simulated run the clock does not
    /// advance during a check, so set the `steps` limit there.
    pub deadline: Option<Instant>,
    /// The most search steps that the whole check may take, or `None` for no limit. A step adds one operation to a
    /// candidate order, and takes about 100 ns.
    pub steps: Option<u64>,
    /// Memory for the states that the search has visited, in bytes, over all threads.
    pub memory: usize,
    /// The most threads that search keys in parallel. With 1, no thread is started.
    pub threads: usize,
    /// If true, the history is checked in one piece, not key by key. The verdict is the same, but takes longer.
    pub whole: bool,
    /// The unit of the history's call and return times, for error messages.
    pub clock: Clock,
    /// The value that each register or key has before the history begins. `None` means the default, which is nil for a
    /// register and "" for a key.
    pub initial: Option<Arc<str>>,
}

impl Default for Limits {
    /// Returns limits of 1 GiB and one thread, with no deadline or step limit. Keys are checked separately, and
    /// messages show times in seconds.
    fn default() -> Self {
        Self {
            deadline: None,
            steps: None,
            memory: 1 << 30,
            threads: 1,
            whole: false,
            clock: Clock::Seconds,
            initial: None,
        }
    }
}

/// The result of a linearizability check: the verdict, and statistics of the search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judgement {
    /// Whether the history is linearizable.
    pub verdict: Verdict,
    /// How many states the searches visited, over all keys. With several threads and a violation, this depends on
    /// timing.
    pub states: u64,
    /// How many search steps the check took. A step adds one operation to a candidate order.
    pub steps: u64,
    /// How many keys the history has; a register counts as one.
    pub keys: usize,
    /// The peak memory use of the check: the size in bytes of the largest table of visited states that any of its
    /// searches built.
    pub memo_bytes: usize,
}

/// Whether a history is linearizable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The history is linearizable: a sequential order of its operations gives the same results.
    Linearizable,
    /// The history is not linearizable, and the `Breach` says why.
    Broken(Breach),
    /// The search hit a limit before it could decide. The text says which limit.
    Unknown(String),
}

/// A violation of linearizability, with the operations that show it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Breach {
    /// The key whose operations are not linearizable, or `None` if the history has a single object without a key.
    pub key: Option<Arc<str>>,
    /// A linearization of the history up to the violation, which is the return of `first_bad`. It lists indexes into
    /// the history, and may include operations that were still running at that time.
    pub prefix: Vec<usize>,
    /// The history index of the first operation whose return makes the history impossible to linearize.
    pub first_bad: usize,
    /// The history index of the operation that `first_bad` contradicts, if a single one proves the violation.
    pub other: Option<usize>,
    /// The kind of violation, such as a stale read or a lost write.
    pub kind: BreachKind,
    /// A sentence for the user that describes the violation and the operations involved.
    pub message: String,
}

/// The kinds of contradiction between an operation and another one. If several apply, the first one
/// in this list is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum BreachKind {
    /// The operation returned a value that no client ever wrote.
    FromNowhere,
    /// An effect appears twice: one append was executed more than once.
    Twice,
    /// The operation returned a value whose write had not begun.
    FromTheFuture,
    /// A read's result lacks a write, although it contains a later one.
    Lost,
    /// A read's result misses a write that had returned, or been read, before the read began.
    Stale,
    /// A read's result has writes in an order other than the one in which they happened, or were read before.
    Order,
    /// No pair of operations proves the violation; only all operations together do.
    Other,
}

/// Checks whether a history is linearizable under `model`, within `limits`.
///
/// # Panics
///
/// If the model lacks one of the history's calls, if a call has an outcome that it cannot have, or
/// if an operation returned before it began.
pub fn check(model: Model, history: &[Operation], limits: &Limits) -> Judgement {
    let by_key = parts(history, false);
    let parts = if limits.whole { &parts(history, true) } else { &by_key };
    let useful = parts.len().min(history.len() / OPERATIONS_PER_THREAD);
    let object = Object { model, initial: limits.initial.as_deref() };
    let threads = limits.threads.min(useful).max(1);
    let checker = Checker { object, history, limits, parts, threads, total: Mutex::default() };

    let contradiction = by_key.iter().find_map(|part| Some((part, first_contradiction(object, history, part)?)));
    let verdict = match contradiction {
        Some((part, at)) => Verdict::Broken(checker.breach(&part[..=at], at)),
        None => checker.verdict(),
    };
    let Usage { steps, states, bytes, .. } = checker.used();
    Judgement { verdict, states, steps, keys: by_key.len(), memo_bytes: bytes }
}

/// Splits the history's events into one list per key, in order of first use. If `whole` is true, returns a single list
/// of all events.
fn parts(history: &[Operation], whole: bool) -> Vec<Vec<Event>> {
    let mut numbers: Table<Option<&str>, usize> = Table::default();
    let mut parts: Vec<Vec<usize>> = Vec::new();
    for (index, operation) in history.iter().enumerate() {
        let key = operation.call.key().map(|key| &**key).filter(|_| !whole);
        let part = *numbers.entry(key).or_insert(parts.len());
        if part == parts.len() {
            parts.push(Vec::new());
        }
        parts[part].push(index);
    }
    parts.iter().map(|indexes| events(history, indexes)).collect()
}

/// The data that all searches of one linearizability check share.
struct Checker<'a> {
    object: Object<'a>,
    history: &'a [Operation],
    limits: &'a Limits,
    parts: &'a [Vec<Event>],
    threads: usize,
    /// The steps, states and memory that this check has used so far, over all keys and threads.
    total: Mutex<Usage>,
}

impl Checker<'_> {
    fn verdict(&self) -> Verdict {
        let mut open: Vec<usize> = (0..self.parts.len()).collect();
        let mut why = None;
        // With only one part, a short search first would just repeat the start of the long one.
        let rounds: &[bool] = if open.len() == 1 { &[false] } else { &[true, false] };
        for &is_short in rounds {
            let mut ends = self.round(&open, is_short);
            ends.sort_unstable_by_key(|(part, ..)| *part);
            (open, why) = (Vec::new(), None);
            for (part, end, reached) in ends {
                match end {
                    SearchEnd::Found(_) => {}
                    SearchEnd::Exhausted => return Verdict::Broken(self.breach(&self.parts[part], reached)),
                    end => {
                        why.get_or_insert(end);
                        open.push(part);
                    }
                }
            }
            if open.is_empty() {
                return Verdict::Linearizable;
            }
        }
        Verdict::Unknown(match why {
            Some(SearchEnd::Deadline) => "the search did not finish before the deadline".to_owned(),
            Some(SearchEnd::Memory) => {
                format!("the search reached its memory limit of {} bytes", self.limits.memory)
            }
            _ => format!("the search did not finish within {} steps", self.limits.steps.unwrap_or(u64::MAX)),
        })
    }

    /// Runs one linearization search for each key in `open`, which lists the keys without a verdict yet. `is_short`
    /// limits each search to a few steps. Stops after the first key that is not linearizable.
    fn round(&self, open: &[usize], is_short: bool) -> Vec<(usize, SearchEnd, usize)> {
        let next = AtomicUsize::new(0);
        let first_broken = AtomicUsize::new(usize::MAX);
        let work = || {
            let mut ends = Vec::new();
            while let Some(&part) = open.get(next.fetch_add(1, Ordering::Relaxed)) {
                if part > first_broken.load(Ordering::Relaxed) {
                    break;
                }
                let events = &self.parts[part];
                let steps =
                    if is_short { SHORT_STEPS_MIN + SHORT_STEPS_PER_EVENT * events.len() as u64 } else { u64::MAX };
                let (end, reached) = self.search(events, steps);
                if end == SearchEnd::Exhausted {
                    first_broken.fetch_min(part, Ordering::Relaxed);
                }
                ends.push((part, end, reached));
            }
            ends
        };
        if self.threads == 1 {
            return work();
        }
        thread::scope(|scope| {
            let workers: Vec<_> = (0..self.threads).map(|_| scope.spawn(work)).collect();
            let joined = workers
                .into_iter()
                .flat_map(|worker| worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
            joined.collect()
        })
    }

    fn used(&self) -> Usage {
        *self.total.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Searches for a linearization of `events`, in at most `steps` steps and within the limits of the whole check.
    /// Returns the search's outcome, and the position in `events` up to which it could order the operations.
    fn search(&self, events: &[Event], steps: u64) -> (SearchEnd, usize) {
        let left = self.limits.steps.unwrap_or(u64::MAX).saturating_sub(self.used().steps);
        let bytes = self.limits.memory / self.threads;
        let budget = Budget { steps: steps.min(left), bytes, deadline: self.limits.deadline };
        let (ended, used) = search(self.object, self.history, events, &budget);
        let mut total = self.total.lock().unwrap_or_else(PoisonError::into_inner);
        total.steps += used.steps;
        total.states += used.states;
        total.bytes = total.bytes.max(used.bytes);
        (ended, used.reached as usize)
    }

    /// Locates and explains the violation in `events`, which are not linearizable. It looks for the earliest return
    /// with which no valid order exists. The events before position `reached` are known to be linearizable.
    fn breach(&self, events: &[Event], reached: usize) -> Breach {
        // The first bad return is nearly always that of an operation that observes the state, since a write can be
        // placed last. Returns of writes cannot be skipped, though: a write must precede its client's next call, which
        // may begin and take effect at the same time as the write returns.
        let returns: Vec<usize> = (0..events.len()).filter(|&at| events[at].is_return).collect();
        let (mut good, mut bad) = (returns.partition_point(|&at| at < reached), returns.len() - 1);
        let is_contradiction = good == bad;
        let mut prefix = Vec::new();
        // The first bad return is usually close to `reached`, so use exponential search before binary search.
        let mut stride = 1;
        while good < bad {
            let middle = (good + stride - 1).min((good + bad) / 2);
            match self.search(&events[..=returns[middle]], u64::MAX).0 {
                SearchEnd::Found(order) => (good, prefix, stride) = (middle + 1, order, 2 * stride),
                SearchEnd::Exhausted => (bad, stride) = (middle, events.len()),
                _ => break, // A limit was hit. Report `bad`, although an earlier return may be bad too.
            }
        }
        let at = returns[bad];
        match self.search(&events[..at], u64::MAX) {
            (SearchEnd::Found(order), _) => prefix = order,
            // An obvious violation, found without a search, may be preceded by a subtler one.
            (SearchEnd::Exhausted, reached) if is_contradiction => return self.breach(&events[..at], reached),
            _ => {}
        }
        explain(self.object, self.history, prefix, events[at].index, self.limits.clock)
    }
}
