//! Locks that two threads take in opposite orders.
//!
//! Whether such threads block each other depends on a few steps: most schedules miss it. But the danger
//! shows in any schedule in which both take their locks, even one after the other. So
//! `Config::lock_order` remembers each lock that is taken while others are held, and fails the run at
//! the second of two opposite orders, or at a cycle of three locks.
//!
//! These cannot lead to a deadlock, and are not reported:
//!
//! - one thread that takes both orders;
//! - two threads that both hold a third lock meanwhile, a *guard lock*;
//! - readers among themselves. That a waiting writer may come between them is ignored;
//! - a thread that was started only after the other one had taken its locks;
//! - a lock taken by `try_lock` or with a time-out. But locks that are taken while it is held
//!   count.
//!
//! Threads may also be ordered by a message or a join. That is not known here, so code that relies
//! on it is reported all the same.
//!
//! Boundary: remembers and compares. Locks and their waiters are in `sync`.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write;

use super::core::{Core, Held};
use crate::base::clock::Seconds;
use crate::base::event::Value;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Life};

/// How many acquisitions of one pair are remembered. A thread that repeats an acquisition counts
/// once; a forgotten one is remembered again when it next occurs.
const ACQUISITIONS_MAX: usize = 8;

/// How many pairs are remembered: a program may make locks without end.
const PAIRS_MAX: usize = 4096;

/// A thread took a lock while it held another one.
#[derive(Clone)]
struct Acquisition {
    /// Its serial number.
    thread: u32,
    name: Cow<'static, str>,
    life: Option<Life>,
    /// How many threads had been started by then.
    threads_made: u32,
    nanos: u64,
    held: Held,
    taken: Held,
    /// All locks that it held, except the one taken.
    all_held: Vec<Held>,
}

impl Acquisition {
    /// True if the same thread takes the same lock again, with the same locks held.
    fn repeats(&self, other: &Self) -> bool {
        let marks = |held: &Held| (held.serial, held.is_shared);
        self.thread == other.thread
            && marks(&self.held) == marks(&other.held)
            && marks(&self.taken) == marks(&other.taken)
            && self.all_held.iter().map(marks).eq(other.all_held.iter().map(marks))
    }

    fn may_overlap(&self, other: &Self) -> bool {
        let both_exist = self.thread <= other.threads_made && other.thread <= self.threads_made;
        let is_guard = |lock: &Held| other.all_held.iter().any(|theirs| theirs.excludes(lock));
        self.thread != other.thread && both_exist && !self.all_held.iter().any(is_guard)
    }

    /// True if the lock held here keeps `other` from the lock that it takes.
    fn blocks(&self, other: &Self) -> bool {
        self.held.excludes(&other.taken)
    }
}

impl Held {
    /// True if no two threads can hold the lock in these ways at the same time.
    fn excludes(&self, other: &Held) -> bool {
        self.serial == other.serial && !(self.is_shared && other.is_shared)
    }
}

/// The acquisitions so far, by the pair of locks: the one that was held, and the one taken.
#[derive(Default)]
pub(super) struct LockOrder {
    acquisitions: BTreeMap<(u32, u32), VecDeque<Acquisition>>,
    /// The pairs, in the order in which they first occurred.
    pairs: VecDeque<(u32, u32)>,
}

impl LockOrder {
    /// Adds an acquisition. If it closes a cycle, returns all acquisitions of the cycle, this one
    /// first.
    fn add(&mut self, acquisition: Acquisition) -> Option<Vec<Acquisition>> {
        let pair = (acquisition.held.serial, acquisition.taken.serial);
        if !self.acquisitions.contains_key(&pair) {
            if self.pairs.len() == PAIRS_MAX {
                let oldest = self.pairs.pop_front().expect("there are many");
                self.acquisitions.remove(&oldest);
            }
            self.pairs.push_back(pair);
        }
        let acquisitions = self.acquisitions.entry(pair).or_default();
        if let Some(known) = acquisitions.iter_mut().find(|known| known.repeats(&acquisition)) {
            // No thread was started since that could close a cycle with it.
            if known.threads_made == acquisition.threads_made {
                return None;
            }
            *known = acquisition.clone();
        } else {
            acquisitions.truncate(ACQUISITIONS_MAX - 1);
            acquisitions.push_front(acquisition.clone());
        }
        self.find_cycle(acquisition)
    }

    fn of(&self, pair: (u32, u32)) -> impl Iterator<Item = &Acquisition> {
        self.acquisitions.get(&pair).into_iter().flatten()
    }

    /// Finds a thread that takes what `first` holds while it holds what `first` takes; or two
    /// threads that close a cycle by a third lock.
    fn find_cycle(&self, first: Acquisition) -> Option<Vec<Acquisition>> {
        let (a, b) = (first.held.serial, first.taken.serial);
        let closes = |last: &&Acquisition| last.may_overlap(&first) && first.blocks(last);
        let is_opposite = |last: &&Acquisition| closes(last) && last.blocks(&first);
        if let Some(last) = self.of((b, a)).find(is_opposite) {
            let last = last.clone();
            return Some(vec![first, last]);
        }
        for ((_, c), seconds) in self.acquisitions.range((b, 0)..=(b, u32::MAX)) {
            for second in seconds.iter().filter(|second| second.may_overlap(&first) && second.blocks(&first)) {
                let is_third = |last: &&Acquisition| closes(last) && last.may_overlap(second) && last.blocks(second);
                if let Some(third) = self.of((*c, a)).find(is_third) {
                    let others = [second.clone(), third.clone()];
                    return Some([vec![first], others.to_vec()].concat());
                }
            }
        }
        None
    }
}

impl Core {
    /// The running thread has just taken a lock that it would have waited for.
    #[inline]
    pub(crate) fn check_order(&self, place: CallSite) {
        if self.config.lock_order {
            self.check_order_slow(place);
        }
    }

    #[cold]
    fn check_order_slow(&self, place: CallSite) {
        if self.must_not_switch() {
            return; // It is being unwound, or runs an observer.
        }
        for acquisition in self.acquisitions() {
            let cycle = self.order.borrow_mut().add(acquisition);
            if let Some(cycle) = cycle {
                self.report_order(&cycle, place);
            }
        }
    }

    /// The acquisitions of the running thread's last lock, one for each other lock that it holds.
    fn acquisitions(&self) -> Vec<Acquisition> {
        let schedule = self.schedule.borrow();
        let thread = &schedule.slots[self.current.get() as usize];
        let Some((taken, before)) = thread.held.split_last() else { return Vec::new() };
        let others = before.iter().filter(|held| held.serial != taken.serial);
        let acquisition = |held: &Held| Acquisition {
            thread: thread.serial,
            name: thread.name.clone(),
            life: thread.life,
            threads_made: schedule.threads_made,
            nanos: self.now.get(),
            held: *held,
            taken: *taken,
            all_held: others.clone().copied().collect(),
        };
        others.clone().map(acquisition).collect()
    }

    /// Fails the run with a line for each thread of the cycle.
    #[cold]
    fn report_order(&self, cycle: &[Acquisition], place: CallSite) {
        const LOCKS: [&str; 3] = ["the first one", "the second one", "the third one"];
        let names: Vec<String> =
            cycle.iter().map(|acquisition| self.name_with_node(&acquisition.name, acquisition.life)).collect();
        let mut text = match &names[..] {
            [one, other] => format!("deadlock: {one} and {other} take two locks in opposite orders"),
            names => format!("deadlock: {} take three locks in a circle", names.join(" and ")),
        };
        text += "; under another schedule they wait for each other for ever";
        for (at, (name, acquisition)) in names.iter().zip(cycle).enumerate() {
            let (held, taken) = (LOCKS[at], LOCKS[(at + 1) % cycle.len()]);
            let at = Seconds(acquisition.nanos);
            let (first, second) = (acquisition.held.place, acquisition.taken.place);
            let _ = write!(text, "\n  {name} took {held} at {first} and then {taken} at {second}, at {at}");
        }
        let failure = Failure { place: Some(place.to_string()), ..self.failure(FailureKind::Deadlock, text) };
        let thread =
            |one: &Acquisition| self.recorded_thread(&one.name, one.life, one.nanos, &[one.held, one.taken]).into();
        self.fail_with_fields(failure, || vec![("cycle", Value::List(cycle.iter().map(thread).collect()))]);
        self.stop_here(place);
    }
}
