//! The queue of threads that are ready to run, ordered by *rank*. The thread with the lowest rank runs next.
//!
//! The run's [`Strategy`] assigns the ranks.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::strategies::Strategy;

/// A priority queue of ready threads, each identified by its slot in the thread table.
pub(super) struct ReadyQueue {
    pub(super) strategy: Strategy,
    /// Each entry is `rank << 32 | slot`, so entries compare as single integers and the lower slot wins a tie.
    heap: BinaryHeap<Reverse<u128>>,
}

impl ReadyQueue {
    pub(super) fn new(strategy: Strategy) -> Self {
        Self { strategy, heap: BinaryHeap::new() }
    }

    #[inline]
    pub(super) fn push(&mut self, slot: u32, rank: u64) {
        self.heap.push(Reverse(u128::from(rank) << 32 | u128::from(slot)));
    }

    /// Removes the thread with the lowest rank and returns its slot. `now` is the current virtual time.
    #[inline]
    pub(super) fn pop(&mut self, now: u64) -> Option<u32> {
        self.strategy.set_time(now);
        let Reverse(entry) = self.heap.pop()?;
        self.strategy.set_running_rank((entry >> 32) as u64);
        Some(entry as u32)
    }

    /// Returns the rank of the thread that would run next, or `None` if no thread is ready.
    #[inline]
    pub(super) fn lowest_rank(&self) -> Option<u64> {
        Some((self.heap.peek()?.0 >> 32) as u64)
    }

    /// Lists the rank and the slot of each thread, in the order in which they would run.
    pub(super) fn in_order(&self) -> impl Iterator<Item = (u64, u32)> {
        let mut rest = self.heap.clone();
        std::iter::from_fn(move || rest.pop()).map(|Reverse(entry)| ((entry >> 32) as u64, entry as u32))
    }

    /// Keeps only the threads whose slots satisfy `is_kept`.
    pub(super) fn retain(&mut self, is_kept: impl Fn(u32) -> bool) {
        self.heap.retain(|entry| is_kept(entry.0 as u32));
    }
}
