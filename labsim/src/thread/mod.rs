//! Threads that belong to nodes. They work both in a simulation and as real OS threads.
//!
//! The API matches `std::thread`, except that every thread is given a name for use in reports. A new thread belongs to
//! the same node incarnation as the thread that spawned it. When that node crashes, the thread is killed no matter what
//! it is doing. For std's exact signatures, use [`std_like::thread`](crate::std_like::thread).
//!
//! Boundary: this module covers spawning, joining, sleeping and parking. For communication between threads, see
//! [`sync`](crate::sync) and [`channel`](crate::channel).

use std::borrow::Cow;
use std::io;
use std::num::NonZeroUsize;
use std::panic::Location;
use std::time::Duration;

use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::base::load;
use crate::sim::{self, WaitKind};
use crate::{dispatch, real, time};

mod identity;
mod local;
mod scope;
mod start;

pub use self::identity::{Named, Thread, ThreadId, Unnamed, current};
pub use self::local::{AccessError, LocalKey};
pub(crate) use self::scope::open_scope;
pub use self::scope::{Scope, ScopedJoinHandle, scope};
pub use self::start::{Builder as BuilderOf, JoinHandle, Result};
pub(crate) use self::start::{boxed, start_detached};
pub use crate::dispatch::panicking;

/// A builder that starts a thread with a custom stack size, or without a name.
pub type Builder = BuilderOf<Named>;

/// Starts a thread on the caller's node.
///
/// `name` appears in every report, and a descriptive name such as `replicator 2` makes a deadlock much easier to
/// diagnose. The calling thread may be preempted before this function returns.
///
/// ```
/// use labsim::thread;
/// let adder = thread::spawn("adder", || 1 + 1);
/// assert_eq!(adder.join().unwrap(), 2);
/// ```
#[track_caller]
pub fn spawn<T: Send + 'static>(
    name: impl Into<Cow<'static, str>>,
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    Builder::named(name)
        .start(dispatch::direct_node_calls::acting_incarnation(), Duration::ZERO, Location::caller(), body)
        .expect(load::REFUSED)
}

/// A cheaper [`spawn`] for a thread that is never joined. labrpc starts such threads for its calls.
#[doc(hidden)]
#[track_caller]
pub fn spawn_detached(name: impl Into<Cow<'static, str>>, body: impl FnOnce() + Send + 'static) {
    start_detached(name.into(), dispatch::direct_node_calls::acting_incarnation(), Duration::ZERO, body);
}

/// Starts a thread that does not belong to any node, even if the caller belongs to one.
///
/// No crash can kill the thread, so it is suitable for activity between machines, such as a message in transit.
#[track_caller]
pub fn spawn_off_node<T: Send + 'static>(
    name: impl Into<Cow<'static, str>>,
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    Builder::named(name).start(Ok(None), Duration::ZERO, Location::caller(), body).expect(load::REFUSED)
}

/// Blocks until another thread calls [`Thread::unpark`]. Returns immediately if `unpark` has already been called since
/// the last `park`.
#[track_caller]
pub fn park() {
    park_until(None, Location::caller());
}

/// Like [`park`], but times out after `timeout`.
#[track_caller]
pub fn park_timeout(timeout: Duration) {
    park_until(Some(timeout), Location::caller());
}

fn park_until(timeout: Option<Duration>, place: CallSite) {
    match mode() {
        Mode::Simulated => sim::with(|core| {
            core.point(place);
            if !core.is_muted(place) {
                core.park(place, timeout.and_then(|timeout| core.deadline(timeout)));
            }
        }),
        Mode::Real => real::parker().park(timeout.map(real::machine_time)),
        Mode::Outside => timeout.map_or_else(std::thread::park, std::thread::park_timeout),
    }
}

/// Sleeps for `duration`, using virtual time in a simulation and real time otherwise. The duration is measured by the
/// node's own clock, which may run fast or slow.
///
/// # Panics
///
/// Fails the run if the calling thread holds a lock, because any thread that needs the lock would be blocked for the
/// whole sleep. The [`Rules`](crate::Rules) can disable this check.
#[track_caller]
pub fn sleep(duration: Duration) {
    let place = Location::caller();
    match mode() {
        Mode::Simulated => sim::with(|core| {
            if core.is_muted(place) {
                return;
            }
            core.no_lock_held("sleeps", place);
            let until = core.deadline(duration);
            core.wait(WaitKind::Sleep, place, Some(until.unwrap_or(u64::MAX)));
        }),
        Mode::Real => real::sleep(real::machine_time(duration)),
        Mode::Outside => std::thread::sleep(duration),
    }
}

/// Sleeps until `deadline`, or returns immediately if the deadline has passed.
///
/// # Panics
///
/// Fails the run in the same cases as [`sleep`]. Also panics if `deadline` is in virtual time and the caller uses real
/// time, or vice versa.
#[track_caller]
pub fn sleep_until(deadline: time::Instant) {
    sleep(deadline.saturating_duration_since(time::Instant::now()));
}

/// Lets another thread run, if one is ready.
#[track_caller]
pub fn yield_now() {
    let place = Location::caller();
    match mode() {
        Mode::Simulated => sim::with(|core| core.yield_now(place)),
        Mode::Real | Mode::Outside => {
            real::check();
            std::thread::yield_now();
        }
    }
}

/// Returns the number of threads that can run in parallel. In a simulation, this is always 4.
///
/// # Errors
///
/// On OS threads, returns any error from the std function. Never fails in a simulation.
pub fn available_parallelism() -> io::Result<NonZeroUsize> {
    let simulated = dispatch::in_simulation(|_| NonZeroUsize::new(4)).flatten();
    simulated.map_or_else(std::thread::available_parallelism, Ok)
}
