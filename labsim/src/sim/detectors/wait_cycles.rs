//! Detects threads that wait for each other, at the moment when the last of them blocks.
//!
//! Only a wait without a timeout for a lock, a thread or an initializer can be part of a cycle, because only then is it
//! certain which threads must act first. Any thread might send on a channel or notify a Condvar, so those waits are
//! left to `stuck_thread_detection.rs`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::sim::core::Core;
use crate::sim::slot::{Held, Sharing, WaitKind};
use crate::sim::thread_table::ThreadTable;

impl Core {
    /// Fails the run if the wait without a timeout that the running thread has just begun closes a cycle.
    #[inline]
    pub(in crate::sim) fn check_for_cycle(&self, why: WaitKind, place: CallSite) {
        if matches!(why, WaitKind::Lock(..) | WaitKind::BehindWriter(..) | WaitKind::Join(_) | WaitKind::Once(_)) {
            self.check_for_cycle_slow(why, place);
        }
    }

    #[cold]
    fn check_for_cycle_slow(&self, why: WaitKind, place: CallSite) {
        let current = self.running.slot();
        let table = self.threads.borrow();
        match why {
            WaitKind::Once(_) => self.detectors.has_awaited_initializer.set(true),
            // Finding the joined thread takes a search of all threads, which is needless if none can wait for this one.
            WaitKind::Join(_) if !self.detectors.has_awaited_initializer.get() => {
                let thread = &table.slots[current as usize];
                if thread.held.is_empty() && thread.joiners.is_empty() {
                    return;
                }
            }
            _ => {}
        }
        let Some(cycle) = table.cycle_through(current) else { return };
        drop(table);

        let headline = match cycle.len() {
            1 => "deadlock: a thread is waiting for itself".to_owned(),
            count => format!("deadlock: {count} threads are waiting for each other"),
        };
        self.fail_among(FailureKind::Deadlock, self.describe(&headline, &cycle), Some(place), &cycle);
    }
}

impl ThreadTable {
    /// Returns a cycle of blocked threads that begins with `first`, in which each thread waits for the next.
    fn cycle_through(&self, first: u32) -> Option<Vec<u32>> {
        let mut reached_from = BTreeMap::new();
        let mut pending = Vec::new();
        let mut waiter = first;
        loop {
            for awaited in self.awaited_by(waiter) {
                if awaited == first {
                    let backward = std::iter::successors(Some(waiter), |slot| reached_from.get(slot).copied());
                    let mut cycle = Vec::from_iter(backward);
                    cycle.reverse();
                    return Some(cycle);
                }
                if let Entry::Vacant(entry) = reached_from.entry(awaited) {
                    entry.insert(waiter);
                    pending.push(awaited);
                }
            }
            waiter = pending.pop()?;
        }
    }

    /// Returns the threads that must all act before `waiter` can continue, and that are blocked themselves.
    fn awaited_by(&self, waiter: u32) -> Vec<u32> {
        let is_blocked = |slot: &u32| self.slots[*slot as usize].is_blocked();
        match self.slots[waiter as usize].why {
            WaitKind::Lock(lock, wanted) => self.holders_against(waiter, lock, wanted).filter(is_blocked).collect(),
            WaitKind::BehindWriter(lock, wanted) => {
                self.holders_against(waiter, lock, wanted).chain(self.writers_ahead(lock)).filter(is_blocked).collect()
            }
            WaitKind::Join(thread) | WaitKind::Once(thread) => Vec::from_iter(self.slot_of(thread).filter(is_blocked)),
            _ => Vec::new(),
        }
    }

    /// Returns the threads that hold `lock` in a way that denies `waiter` the access that it wants.
    fn holders_against(&self, waiter: u32, lock: u32, wanted: Sharing) -> impl Iterator<Item = u32> {
        self.holders_of(lock, move |holder, held| {
            let is_upgrading = holder == waiter && held == Sharing::Upgradable && wanted == Sharing::Exclusive;
            held.excludes(wanted) && !is_upgrading
        })
    }

    /// Returns the waiting writers that keep new readers out of `lock`. While a thread has upgradable access, only that
    /// thread can do so.
    fn writers_ahead(&self, lock: u32) -> impl Iterator<Item = u32> {
        let upgradable = self.holders_of(lock, |_, held| held == Sharing::Upgradable).next();
        let is_writer = move |slot: &u32| self.slots[*slot as usize].why == WaitKind::Lock(lock, Sharing::Exclusive);
        let candidates = upgradable.map_or(0..self.slots.len() as u32, |slot| slot..slot + 1);
        candidates.filter(is_writer)
    }

    fn holders_of(&self, lock: u32, is_wanted: impl Fn(u32, Sharing) -> bool) -> impl Iterator<Item = u32> {
        self.lock_holders.iter().copied().filter(move |holder| {
            let is_match = |held: &Held| held.serial == lock && is_wanted(*holder, held.sharing);
            self.slots[*holder as usize].held.iter().any(is_match)
        })
    }
}
