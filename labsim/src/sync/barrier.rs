//! Implements `Barrier`, at which threads wait until a given number of them have arrived.
//!
//! Waiting itself is in `monitor.rs`.

use std::panic::Location;

use super::monitor::Monitor;
use crate::base::execution_mode::{Mode, mode};
use crate::base::unwinding::OnDrop;
use crate::dispatch;
use crate::sim::{self, WaitKind};

/// Blocks threads until a given number of them have arrived, like `std::sync::Barrier`.
///
/// It is ready for the next round at once. A thread that dies while it waits does not count: the
/// others wait for one more.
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
    /// How many threads wait at the barrier now. Invariant: `arrived < size`, or both are 0.
    arrived: usize,
}

/// What [`Barrier::wait`] returns to each thread.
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
    /// A barrier for `size` threads. A size of 0 counts as 1: no thread waits.
    pub const fn new(size: usize) -> Self {
        Self { size, round: Monitor::new(Round { number: 0, arrived: 0 }) }
    }

    /// Blocks until as many threads have called this as the barrier was created for.
    ///
    /// A thread that is being unwound neither counts nor waits.
    ///
    /// # Panics
    ///
    /// Fails the run if the calling thread holds a lock: a thread that needs it before it arrives
    /// would never arrive. The [`Rules`](crate::Rules) can allow it.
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
            let _unwound = OnDrop(|| {
                self.round.with(|round| {
                    if round.number == number {
                        round.arrived -= 1; // This thread died, and does not count.
                    }
                });
            });
            self.round.wait_until(place, |round| if round.number == number { Err(WaitKind::Barrier) } else { Ok(()) });
        } else {
            self.round.wake_all();
            dispatch::begin_operation(place); // The others may go on now.
        }
        BarrierWaitResult { is_leader: waits_in.is_none() }
    }
}
