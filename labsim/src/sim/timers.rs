//! Defines the priority queue of the timers that end sleeps and timeouts.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::slot::Waiter;

/// A deadline and the wait that it ends, packed into one number so that the heap compares timers quickly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timer(Reverse<u128>);

impl Timer {
    pub(super) fn new(due: u64, waiter: Waiter) -> Self {
        Self(Reverse(u128::from(due) << 64 | u128::from(waiter.slot) << 32 | u128::from(waiter.epoch)))
    }

    pub(super) fn due(self) -> u64 {
        (self.0.0 >> 64) as u64
    }

    pub(super) fn waiter(self) -> Waiter {
        Waiter { slot: (self.0.0 >> 32) as u32, epoch: self.0.0 as u32 }
    }
}

/// A priority queue of timers.
///
/// A new timer usually expires before all the pending ones, for example when a disk sync starts while hundreds of lost
/// calls are waiting to time out. Such a timer is kept outside the heap, which avoids sifting through every level on
/// both insertion and removal.
#[derive(Default)]
pub(super) struct Timers {
    /// If set, a timer that expires before every timer in `later`.
    earliest: Option<Timer>,
    later: BinaryHeap<Timer>,
}

impl Timers {
    #[inline]
    pub(super) fn push(&mut self, timer: Timer) {
        let displaced =
            if self.peek().is_none_or(|next| timer > next) { self.earliest.replace(timer) } else { Some(timer) };
        if let Some(timer) = displaced {
            self.later.push(timer);
        }
    }

    /// Returns the timer that is due next.
    #[inline]
    pub(super) fn peek(&self) -> Option<Timer> {
        self.earliest.or_else(|| self.later.peek().copied())
    }

    /// Removes the timer that is due next.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<Timer> {
        self.earliest.take().or_else(|| self.later.pop())
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.later.len() + usize::from(self.earliest.is_some())
    }

    /// Iterates over all timers in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = Timer> {
        self.earliest.iter().chain(&self.later).copied()
    }
}

impl FromIterator<Timer> for Timers {
    fn from_iter<I: IntoIterator<Item = Timer>>(timers: I) -> Self {
        Self { earliest: None, later: timers.into_iter().collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::random_stream::scramble;

    #[test]
    fn timers_come_out_in_the_order_of_a_sorted_list() {
        let mut timers = Timers::default();
        let mut sorted = Vec::new();
        for epoch in 0..2000 {
            let bits = scramble(epoch.into());
            if bits.is_multiple_of(2) {
                let timer = Timer::new(bits % 50, Waiter { slot: 0, epoch });
                timers.push(timer);
                sorted.push(timer);
                sorted.sort();
            } else {
                assert!(timers.pop() == sorted.pop(), "at step {epoch}");
            }
            assert_eq!((timers.len(), timers.iter().count()), (sorted.len(), sorted.len()));
        }
    }
}
