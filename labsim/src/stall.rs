//! Stalls one thread just after an unlock, while all other threads go on.
//!
//! Threaded code often reads in one critical section, and acts in the next as if nothing could have changed in between.
//! The scheduler puts only a few steps into that gap. A stall holds the gap open for as long as the change takes.
//!
//! Boundary: stops and resumes threads. The caller decides which thread stalls, and what it waits for.

use std::panic::Location;
use std::time::Duration;

use crate::dispatch;
pub use crate::sim::{Stall, Unlock};

/// Calls `policy` whenever a thread has released the last lock that it holds. If `policy` returns a duration, the thread
/// stalls for at most that long, on the simulation's clock. A later call replaces the policy.
///
/// The policy runs on the releasing thread, and must not wait, lock or fail. It takes no step, so a run in which no thread
/// stalls is the same run as without a policy. The wait on a `Condvar` is no unlock. On OS threads no thread stalls.
///
/// While a thread stalls, other threads may wait for it without counting as stuck.
///
/// ```
/// use labsim::sync::{Arc, Mutex};
/// use labsim::{Config, simulate, stall, thread, time::Duration};
/// let outcome = simulate(Config::seed(1), || {
///     stall::at_unlocks(|unlock| (unlock.thread == "teller").then_some(Duration::from_secs(2)));
///     let balance = Arc::new(Mutex::new(10));
///     let theirs = Arc::clone(&balance);
///     let teller = thread::spawn("teller", move || {
///         let is_covered = *theirs.lock() >= 10; // The teller stalls here.
///         if is_covered {
///             *theirs.lock() -= 10;
///         }
///     });
///     thread::sleep(Duration::from_secs(1));
///     *balance.lock() = 0;
///     teller.join().unwrap();
///     *balance.lock()
/// });
/// assert_eq!(outcome.result.unwrap(), -10);
/// ```
pub fn at_unlocks(policy: impl FnMut(&Unlock<'_>) -> Option<Duration> + 'static) {
    // The former policy is dropped with the cell free.
    let _former = dispatch::in_simulation(|core| core.set_stall_policy(Box::new(policy)));
}

/// Stalls the calling thread for at most `limit`, on the simulation's clock. First it passes the stall's handle to `begins`,
/// which must not wait, lock or fail. So an observer, which may take no step, can wake a thread that waits for it.
///
/// On OS threads this is [`thread::sleep`](crate::thread::sleep), and `begins` is not called.
#[track_caller]
pub fn current_thread(limit: Duration, begins: impl FnOnce(Stall)) {
    let place = Location::caller();
    if dispatch::in_simulation(|core| core.stall_running_thread(limit, place, begins)).is_none() {
        crate::thread::sleep(limit);
    }
}

impl Stall {
    /// Lets the stalled thread go on after `delay`, unless the stall ends sooner or is over. Takes no step, so the
    /// listener of an observed lock may call it.
    pub fn end_within(self, delay: Duration) {
        dispatch::in_simulation(|core| core.end_stall(self, delay));
    }
}
