//! Stalls one thread just after it releases a lock, while all other threads keep running.
//!
//! A common concurrency bug is to read state in one critical section and act on it in the next, as if nothing could
//! have changed in between. The scheduler normally runs only a few operations in that gap. A stall widens the gap
//! enough for the state to change.
//!
//! Boundary: this module suspends and resumes threads. The caller decides which thread stalls, and until when.

use std::panic::Location;
use std::time::Duration;

use crate::dispatch;
pub use crate::sim::{Stall, Unlock};

/// Calls `policy` whenever a thread releases its last held lock. If `policy` returns a duration, the thread stalls for
/// at most that long, as measured by the simulation's clock. Calling this function again replaces the policy.
///
/// The policy runs on the releasing thread, and must not block, acquire locks or fail the run. Calling it is not a
/// simulator operation, so a policy that never stalls a thread does not change the run. Waiting on a `Condvar` does not
/// count as releasing a lock. This function has no effect on OS threads.
///
/// Threads that are waiting for a stalled thread are not reported as stuck.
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
    // Drop the previous policy only after its cell is no longer borrowed.
    let _former = dispatch::in_simulation(|core| core.set_stall_policy(Box::new(policy)));
}

/// Stalls the calling thread for at most `limit`, as measured by the simulation's clock.
///
/// The stall's handle is first passed to `begins`, which must not block, acquire locks or fail the run. An observer can
/// use the handle to wake the thread, even though observers cannot perform simulator operations.
///
/// On OS threads, this is equivalent to [`thread::sleep`](crate::thread::sleep), and `begins` is not called.
#[track_caller]
pub fn current_thread(limit: Duration, begins: impl FnOnce(Stall)) {
    let place = Location::caller();
    if dispatch::in_simulation(|core| core.stall_running_thread(limit, place, begins)).is_none() {
        crate::thread::sleep(limit);
    }
}

impl Stall {
    /// Resumes the stalled thread after `delay`, unless the stall has ended by then. This is not a simulator operation,
    /// so an observed lock's listener may call it.
    pub fn end_within(self, delay: Duration) {
        dispatch::in_simulation(|core| core.end_stall(self, delay));
    }
}
