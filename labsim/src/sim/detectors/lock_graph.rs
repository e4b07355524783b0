//! Records which locks were taken while others were held, and finds cycles that could deadlock.
//!
//! `lock_order.rs` adds the acquisitions and documents which cycles are reported.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};

use crate::base::ids::Incarnation;
use crate::sim::slot::Held;

/// The maximum number of acquisitions stored for one pair of locks (one held, the other taken). Identical acquisitions
/// by the same thread are stored once. The oldest is evicted to make room, and is added again if it recurs.
const ACQUISITIONS_MAX: usize = 8;

/// The maximum number of lock pairs in the graph. A program may create an unbounded number of locks.
const PAIRS_MAX: usize = 4096;

/// A record that a thread took a lock while it held another one.
#[derive(Clone)]
pub(super) struct Acquisition {
    /// The thread's serial number.
    pub(super) thread: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) incarnation: Option<Incarnation>,
    /// How many threads had been spawned when the lock was taken. A thread that was spawned later cannot deadlock with
    /// this acquisition.
    pub(super) threads_spawned: u32,
    pub(super) nanos: u64,
    pub(super) held: Held,
    pub(super) taken: Held,
    /// All locks that the thread held, except the one that it has just taken. Two acquisitions that both happen under a
    /// common exclusive lock cannot deadlock.
    pub(super) all_held: Vec<Held>,
}

impl Acquisition {
    /// Returns true if the two acquisitions are duplicates: the same thread takes the same lock, while it holds the
    /// same other locks.
    fn repeats(&self, other: &Self) -> bool {
        let lock_and_mode = |held: &Held| (held.serial, held.sharing);
        self.thread == other.thread
            && lock_and_mode(&self.held) == lock_and_mode(&other.held)
            && lock_and_mode(&self.taken) == lock_and_mode(&other.taken)
            && self.all_held.iter().map(lock_and_mode).eq(other.all_held.iter().map(lock_and_mode))
    }

    /// Returns true if the two acquisitions could happen concurrently: they are made by different threads, each thread
    /// had been spawned by the time of the other's acquisition, and no common lock serializes them.
    fn may_overlap(&self, other: &Self) -> bool {
        let both_exist = self.thread <= other.threads_spawned && other.thread <= self.threads_spawned;
        let is_guard = |lock: &Held| other.all_held.iter().any(|theirs| theirs.excludes(lock));
        self.thread != other.thread && both_exist && !self.all_held.iter().any(is_guard)
    }

    /// Returns true if the thread of `other` would have to wait for the thread of `self`: `other` takes the lock that
    /// `self` holds, and they are not both readers.
    fn blocks(&self, other: &Self) -> bool {
        self.held.excludes(&other.taken)
    }
}

impl Held {
    /// Returns true if two threads cannot hold `self` and `other` at the same time.
    fn excludes(&self, other: &Held) -> bool {
        self.serial == other.serial && self.sharing.excludes(other.sharing)
    }
}

/// The graph of the nested lock acquisitions so far, keyed by the lock that was held and the lock that was taken.
#[derive(Default)]
pub(super) struct LockOrder {
    acquisitions: BTreeMap<(u32, u32), VecDeque<Acquisition>>,
    /// The keys of `acquisitions`, each the serial numbers of a held lock and a taken lock. They are in the order of
    /// insertion, so that the oldest can be dropped when the graph is full.
    pairs: VecDeque<(u32, u32)>,
}

impl LockOrder {
    /// Adds a nested lock acquisition to the graph. If it closes a cycle, returns the cycle's acquisitions, this one
    /// first.
    pub(super) fn add(&mut self, acquisition: Acquisition) -> Option<Vec<Acquisition>> {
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
            // If no thread has been spawned since the identical acquisition, this one cannot close a new cycle.
            if known.threads_spawned == acquisition.threads_spawned {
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

    /// Searches for a possible deadlock that involves the acquisition `first`, and returns its acquisitions. It finds
    /// two threads that take two locks in opposite orders, and three threads that take three locks in a cycle.
    fn find_cycle(&self, first: Acquisition) -> Option<Vec<Acquisition>> {
        let a = first.held.serial;
        let b = first.taken.serial;
        let closes_cycle = |last: &&Acquisition| last.may_overlap(&first) && first.blocks(last);
        let is_opposite = |last: &&Acquisition| closes_cycle(last) && last.blocks(&first);
        if let Some(last) = self.of((b, a)).find(is_opposite) {
            let last = last.clone();
            return Some(vec![first, last]);
        }
        for ((_, c), seconds) in self.acquisitions.range((b, 0)..=(b, u32::MAX)) {
            for second in seconds.iter().filter(|second| second.may_overlap(&first) && second.blocks(&first)) {
                let is_third =
                    |last: &&Acquisition| closes_cycle(last) && last.may_overlap(second) && last.blocks(second);
                if let Some(third) = self.of((*c, a)).find(is_third) {
                    let others = [second.clone(), third.clone()];
                    return Some([vec![first], others.to_vec()].concat());
                }
            }
        }
        None
    }
}
