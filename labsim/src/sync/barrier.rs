//! Implements `Barrier`, which blocks threads until a given number of them have arrived.
//!
//! The blocking is implemented in `monitor.rs`.

use std::mem::DropGuard;
use std::panic::Location;

use super::monitor::Monitor;
use crate::base::execution_mode::{Mode, mode};
use crate::dispatch;
use crate::sim::{self, WaitKind};

/// Blocks threads until a given number of them have arrived, like `std::sync::Barrier`.
///
/// The barrier can be reused as soon as it has released its threads. A thread that is killed while waiting no longer
/// counts as having arrived, so the others wait for another thread to take its place.
///
/// ```
/// use labsim::sync::{Arc, Barrier};
/// use labsim::{Config, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let barrier = Arc::new(Barrier::new(3));
///     let threads = ["one", "two", "three"].map(|name| {
///         let barrier = Arc::clone(&barrier);
///         thread::spawn(name, move || barrier.wait().is_leader())
///     });
///     threads.map(|thread| thread.join().unwrap()).into_iter().filter(|led| *led).count()
/// });
/// assert_eq!(outcome.result.unwrap(), 1);
/// ```
#[derive(Debug)]
pub struct Barrier {
    size: usize,
    round: Monitor<Round>,
}

#[derive(Debug)]
struct Round {
    /// How many times the barrier has released its threads.
    number: u64,
    /// The number of threads currently waiting at the barrier. Invariant: `arrived < size`, or both are 0.
    arrived: usize,
}

/// The value that [`Barrier::wait`] returns to each thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BarrierWaitResult {
    is_leader: bool,
}

impl BarrierWaitResult {
    /// Returns true for exactly one of the threads that the barrier releases together: the one that arrived last.
    pub fn is_leader(&self) -> bool {
        self.is_leader
    }
}

impl Barrier {
    /// Creates a barrier for `size` threads. A size of 0 behaves like a size of 1, so no thread ever blocks.
    pub const fn new(size: usize) -> Self {
        Self { size, round: Monitor::new(Round { number: 0, arrived: 0 }) }
    }

    /// Blocks until the required number of threads have reached the barrier.
    ///
    /// If a killed thread calls this while unwinding, the call returns immediately and does not count as an arrival.
    ///
    /// # Panics
    ///
    /// Fails the run if the calling thread holds a lock, because another thread might need that lock to reach the
    /// barrier. The [`Rules`](crate::Rules) can disable this check.
    #[track_caller]
    pub fn wait(&self) -> BarrierWaitResult {
        let place = Location::caller();
        self.round.enter(place);
        if dispatch::is_dying() {
            return BarrierWaitResult { is_leader: false };
        }
        if mode() == Mode::Simulated {
            sim::with(|core| core.no_lock_held("waits at a barrier", place));
        }

        // The last thread to arrive starts the next round. The others remember which round they are waiting for.
        let waits_in = self.round.with(|round| {
            round.arrived += 1;
            if round.arrived < self.size {
                return Some(round.number);
            }
            round.arrived = 0;
            round.number += 1;
            None
        });
        if let Some(number) = waits_in {
            let _unwound = DropGuard::new((), |()| {
                self.round.with(|round| {
                    if round.number == number {
                        round.arrived -= 1; // This thread was killed while waiting, so it no longer counts.
                    }
                });
            });
            self.round.wait_until(place, |round| if round.number == number { Err(WaitKind::Barrier) } else { Ok(()) });
        } else {
            self.round.wake_all();
            dispatch::begin_operation(place); // Give the woken threads a chance to run.
        }
        BarrierWaitResult { is_leader: waits_in.is_none() }
    }
}
