//! Records which locks were taken while others were held, and finds cycles that could deadlock.
//!
//! `lock_order.rs` feeds it, and says which cycles count.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};

use super::slot::Held;
use crate::base::ids::Life;

/// How often the graph remembers that one given lock was taken while another was held. A thread's repeats count once,
/// and a forgotten acquisition is remembered again when it next occurs.
const ACQUISITIONS_MAX: usize = 8;

/// How many pairs of locks are remembered. The limit is needed because a program may create locks without end.
const PAIRS_MAX: usize = 4096;

/// A record that a thread took a lock while it held another one.
#[derive(Clone)]
pub(super) struct Acquisition {
    /// The thread's serial number.
    pub(super) thread: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) life: Option<Life>,
    /// How many threads had been spawned when the lock was taken.
    pub(super) threads_made: u32,
    pub(super) nanos: u64,
    pub(super) held: Held,
    pub(super) taken: Held,
    /// All locks that the thread held, except the one that it has just taken.
    pub(super) all_held: Vec<Held>,
}

impl Acquisition {
    /// Returns true if both acquisitions are by the same thread, of the same lock, with the same locks held.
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

    /// Returns true if the lock held in this acquisition would block `other` from the lock that it takes.
    fn blocks(&self, other: &Self) -> bool {
        self.held.excludes(&other.taken)
    }
}

impl Held {
    /// Returns true if both are the same lock and at least one of them holds it exclusively.
    fn excludes(&self, other: &Held) -> bool {
        self.serial == other.serial && !(self.is_shared && other.is_shared)
    }
}

/// The graph of the nested lock acquisitions so far, keyed by the lock that was held and the lock that was taken.
#[derive(Default)]
pub(super) struct LockOrder {
    acquisitions: BTreeMap<(u32, u32), VecDeque<Acquisition>>,
    /// The pairs of a held and a taken lock, oldest first.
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

    /// Finds a lock-order cycle through `first`: with one other thread, or with two others and a third lock.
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
