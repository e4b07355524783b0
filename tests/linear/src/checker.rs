//! The checker: runs one search for each part of a history, and derives a verdict from their results.
//!
//! Keys do not affect each other, so a history is linearizable if each key's part of it is (Herlihy
//! and Wing call this locality). One hard key should not hide a breach in an easy one: each part
//! gets a short search before any gets a long one.
//!
//! A broken part has a first bad return: the history can be linearized up to that return, but not with it. A history
//! that is broken stays broken, so bisection finds that return, starting from the point that the search reached. The
//! return depends on the history alone, not on the course of the search.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Instant;

use super::contradiction::first_contradiction;
use super::explain::explain;
use super::history::{Clock, Model, Operation};
use super::model::{Object, Table};
use super::plan::{Event, events};
use super::search::{Budget, SearchEnd, Usage, search};

/// Steps of the short search: for each event of a part, and in addition.
const SHORT_STEPS_PER_EVENT: u64 = 64;
const SHORT_STEPS_MIN: u64 = 10_000;

/// How many operations make a second thread worth its start.
const OPERATIONS_PER_THREAD: usize = 2000;

/// The limits of a judgement, and some facts about the history.
///
/// Without a deadline and on one thread, a history gets exactly the same judgement each time, on
/// any machine.
#[derive(Clone, Debug)]
pub struct Limits {
    /// When to give up, by the clock of std. In a simulated run that clock is virtual and does not
    /// advance here: use `steps` instead. None: never.
    pub deadline: Option<Instant>,
    /// How many operations to place, over all searches; a placed one takes about 100 ns.
    /// None: any number.
    pub steps: Option<u64>,
    /// Memory for the states that the search has visited, in bytes, over all threads.
    pub memory: usize,
    /// How many parts to search at a time, if that is worth it. One starts no thread.
    pub threads: usize,
    /// Judge the history in one piece, not key by key. The verdict is the same, and takes longer.
    pub whole: bool,
    /// The unit of the history's moments, for the message.
    pub clock: Clock,
    /// The initial value of each register or key, if it is not nil or "".
    pub initial: Option<Arc<str>>,
}

impl Default for Limits {
    /// No deadline, any number of steps, 1 GiB, one thread, key by key, in seconds.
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

/// The result of judging a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judgement {
    /// Whether the history is linearizable.
    pub verdict: Verdict,
    /// How many states the searches visited, over all parts. With several threads and a broken
    /// part, the number depends on timing.
    pub states: u64,
    /// How many operations the searches placed.
    pub steps: u64,
    /// How many keys the history has; a register counts as one.
    pub keys: usize,
    /// The largest memo, in bytes.
    pub memo_bytes: usize,
}

/// Whether a history is linearizable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// An order of the operations explains the history.
    Linearizable,
    /// No order of the operations explains the history.
    Broken(Breach),
    /// The limits did not suffice to decide. Names the limit.
    Unknown(String),
}

/// The way in which a history is not linearizable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Breach {
    /// The key whose part is broken. None in a register.
    pub key: Option<Arc<str>>,
    /// The longest prefix in time that can be linearized, up to the return of `first_bad` and
    /// without it: an order for it, as indexes into the history. It may include operations that had
    /// not returned by then, if they help.
    pub prefix: Vec<usize>,
    /// The operation whose return makes the history impossible to linearize.
    pub first_bad: usize,
    /// The operation that it contradicts, if a single one proves the breach.
    pub other: Option<usize>,
    /// The kind of contradiction.
    pub kind: BreachKind,
    /// The two operations and their contradiction, in a sentence.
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
    /// The result lacks a write, although it has a later write.
    Lost,
    /// The result misses a write that had returned, or been read, before the operation began.
    Stale,
    /// The result has effects in another order than the order in which they happened or were read.
    Order,
    /// No pair of operations proves the breach; only all operations together do.
    Other,
}

/// Judges a history.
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

/// The events of each key, in the order in which the keys first occur.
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

/// The data that all searches of one judgement share.
struct Checker<'a> {
    object: Object<'a>,
    history: &'a [Operation],
    limits: &'a Limits,
    parts: &'a [Vec<Event>],
    threads: usize,
    /// The resources that all searches so far have used.
    total: Mutex<Usage>,
}

impl Checker<'_> {
    fn verdict(&self) -> Verdict {
        let mut open: Vec<usize> = (0..self.parts.len()).collect();
        let mut why = None;
        // If there is only one part, the short search is the beginning of the long one.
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
            Some(SearchEnd::Deadline) => "the time was up before the search was at its end".to_owned(),
            Some(SearchEnd::Memory) => {
                format!("the search had no room left in its {} bytes of memory", self.limits.memory)
            }
            _ => format!("{} steps did not suffice for the search", self.limits.steps.unwrap_or(u64::MAX)),
        })
    }

    /// Searches all of these parts, or all before the first that is broken.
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

    /// Searches these events. Returns also the position that the search has reached.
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

    /// Finds the return that breaks these events, and explains it. All is well up to the position `reached`.
    fn breach(&self, events: &[Event], reached: usize) -> Breach {
        // Nearly always it is a return that reveals something of the state, for a write can be
        // placed last. But a write must come before its client's next call, which may be made, and
        // take effect, in the very moment of the write's return.
        let returns: Vec<usize> = (0..events.len()).filter(|&at| events[at].is_return).collect();
        let (mut good, mut bad) = (returns.partition_point(|&at| at < reached), returns.len() - 1);
        let is_contradiction = good == bad;
        let mut prefix = Vec::new();
        // It is seldom far from the point that the search has reached.
        let mut stride = 1;
        while good < bad {
            let middle = (good + stride - 1).min((good + bad) / 2);
            match self.search(&events[..=returns[middle]], u64::MAX).0 {
                SearchEnd::Found(order) => (good, prefix, stride) = (middle + 1, order, 2 * stride),
                SearchEnd::Exhausted => (bad, stride) = (middle, events.len()),
                _ => break, // This return is bad, though perhaps not the first bad one.
            }
        }
        let at = returns[bad];
        match self.search(&events[..at], u64::MAX) {
            (SearchEnd::Found(order), _) => prefix = order,
            // An operation that contradicts earlier ones by itself need not be the first bad one.
            (SearchEnd::Exhausted, reached) if is_contradiction => return self.breach(&events[..at], reached),
            _ => {}
        }
        explain(self.object, self.history, prefix, events[at].index, self.limits.clock)
    }
}
