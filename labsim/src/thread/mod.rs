//! Spawns, sleeps and parks threads that belong to nodes, both in a simulation and on real OS threads.
//!
//! The interface is std's, with one difference: a thread has a name, because every report names it. A thread belongs to
//! the same incarnation of a node as the thread that spawned it, and ends when that node crashes, wherever it is.
//! [`std_like::thread`](crate::std_like::thread) has the signatures of std.
//!
//! Boundary: starting, ending, sleeping, parking. What threads share is in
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
pub(crate) use self::start::boxed;
pub use self::start::{Builder as BuilderOf, JoinHandle, Result};
pub use crate::dispatch::panicking;

/// A builder that starts a thread with a custom stack size, or without a name.
pub type Builder = BuilderOf<Named>;

/// Starts a thread on the caller's node.
///
/// `name` appears in every report: a deadlock that names `replicator 2` is half
/// solved. The calling thread may lose the processor before this returns.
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
        .start(dispatch::direct_node_calls::acting_incarnation(), Duration::ZERO, Location::caller(), boxed(body))
        .expect(load::REFUSED)
}

/// Starts a thread that belongs to no node, even if the caller does.
///
/// For activity between machines, such as a message on its way: no crash ends it.
#[track_caller]
pub fn spawn_off_node<T: Send + 'static>(
    name: impl Into<Cow<'static, str>>,
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    Builder::named(name).start(Ok(None), Duration::ZERO, Location::caller(), boxed(body)).expect(load::REFUSED)
}

/// Waits until another thread calls [`Thread::unpark`], or has done so since
/// the last `park`.
#[track_caller]
pub fn park() {
    park_until(None, Location::caller());
}

/// Waits until the thread is unparked, as [`park`] does, but for `timeout` at most.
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

/// Sleeps for `duration`, in virtual time in a simulation and in real time elsewhere. On a node with a fast or slow
/// clock, that clock measures the duration.
///
/// # Panics
///
/// Fails the run if the calling thread holds a lock: a thread that needs it would
/// sleep too. The [`Rules`](crate::Rules) can allow it.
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

/// Waits until `deadline`; returns at once if it has passed.
///
/// # Panics
///
/// Fails as [`sleep`] does. Also panics if `deadline` is virtual and the caller's clock is real, or the reverse.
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

/// How many threads can run at once. In a simulation it is 4 on every machine.
///
/// # Errors
///
/// Fails only on OS threads, where std's function does.
pub fn available_parallelism() -> io::Result<NonZeroUsize> {
    let simulated = dispatch::in_simulation(|_| NonZeroUsize::new(4)).flatten();
    simulated.map_or_else(std::thread::available_parallelism, Ok)
}
