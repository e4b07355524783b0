//! Threads that belong to nodes, in the simulation and on the real machine.
//!
//! As in std, with one difference: a thread has a name, because every report
//! names it. A thread belongs to the node and life of the thread that spawned
//! it, and ends when that life does, wherever it is.
//!
//! Boundary: starting, ending, sleeping, parking. What threads share is in
//! [`sync`](crate::sync) and [`channel`](crate::channel).

use std::any::Any;
use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::ids::{CallSite, Down, Life};
use crate::base::mode::{Mode, mode};
use crate::sim::{self, NewThread, ThreadKey, Why};
use crate::sync::opaque;
use crate::{dispatch, real, time};

mod scope;

pub use self::scope::{Scope, ScopedJoinHandle, scope};

/// What [`JoinHandle::join`] returns: the thread's value, or what ended it.
pub type Result<T> = std::thread::Result<T>;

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
    spawn_in(Ok(dispatch::life()), Duration::ZERO, name.into(), Location::caller(), boxed(body))
}

/// Starts a thread that belongs to no node, even if the caller does.
///
/// For activity between machines, such as a message on its way: no crash ends it.
#[track_caller]
pub fn spawn_off_node<T: Send + 'static>(
    name: impl Into<Cow<'static, str>>,
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    spawn_in(Ok(None), Duration::ZERO, name.into(), Location::caller(), boxed(body))
}

/// A body in a box, so that the code that starts it is compiled once for each `T` and not
/// for each body: there are many, and the time to compile them matters more than a box.
///
/// `black_box` prevents a tail call, so that the body stays on the stack and reports can name its
/// line.
pub(crate) fn boxed<T>(body: impl FnOnce() -> T + Send + 'static) -> Box<dyn FnOnce() -> T + Send> {
    Box::new(move || std::hint::black_box(body()))
}

/// Starts a thread in `life`, its first step `delay` from now at the earliest.
pub(crate) fn spawn_in<T: Send + 'static>(
    life: std::result::Result<Option<Life>, Down>,
    delay: Duration,
    name: Cow<'static, str>,
    place: CallSite,
    body: Box<dyn FnOnce() -> T + Send>,
) -> JoinHandle<T> {
    let result = Slot::default();
    let Ok(life) = life else { return JoinHandle { end: End::Never, result } };
    let Some(start_delay) = prepare(life, place) else { return JoinHandle { end: End::Never, result } };
    let delay = delay + start_delay;
    let store = Arc::clone(&result);
    let body = move || {
        let ended = run_body(place, || {
            if mode() == Mode::Real {
                real::begin(delay);
            }
            body()
        });
        *store.lock() = Some(ended);
    };
    let end = match mode() {
        Mode::Simulated => sim::with(|core| {
            let delay_nanos = u64::try_from(delay.as_nanos()).unwrap_or(u64::MAX);
            let key = core.spawn(NewThread { name, life, delay_nanos, place }, body);
            if key.is_none() {
                core.stop_here(place);
            }
            key.map_or(End::Never, End::Simulated)
        }),
        Mode::Real => End::Real(real::spawn(life, name, Box::new(body))),
        Mode::Outside => {
            let started = std::thread::Builder::new().name(name.into_owned()).spawn(body);
            End::Outside(started.expect("the operating system refuses another thread"))
        }
    };
    JoinHandle { end, result }
}

/// Takes the step of a spawn, and draws by how much the node delays the thread's first step. `None`
/// if its life is over, or the caller's.
fn prepare(life: Option<Life>, place: CallSite) -> Option<Duration> {
    dispatch::step(place);
    if mode() == Mode::Simulated {
        // A dead thread starts nothing, and nothing starts in a dead life: other
        // threads have run since the life was looked up.
        let is_over = life.is_some_and(|life| !dispatch::on_world(|world| world.is_current(life)));
        if sim::with(|core| core.is_muted(place)) || is_over {
            return None;
        }
    }
    let draw = |life: Life| dispatch::on_world(|world| world.nodes.lock().draw_start_delay(world.seed, life.node));
    Some(life.map_or(Duration::ZERO, draw))
}

/// Runs the body of a thread that was spawned at `place`, and fails the run for a panic that the
/// hook has not seen.
fn run_body<T>(place: CallSite, body: impl FnOnce() -> T) -> Result<T> {
    let ended = catch_unwind(AssertUnwindSafe(body));
    if let Err(payload) = &ended {
        match mode() {
            Mode::Simulated => sim::with(|core| core.report_silent_panic(payload.as_ref(), place)),
            Mode::Real => real::report_silent_panic(payload.as_ref(), place),
            Mode::Outside => {}
        }
    }
    ended
}

/// Where a thread leaves its value, or what ended it.
pub(crate) type Slot<T> = Arc<Mutex<Option<Result<T>>>>;

/// Waits for a thread's end. Dropping it lets the thread go on.
pub struct JoinHandle<T> {
    end: End,
    result: Slot<T>,
}

/// The end of a thread, to be waited for.
enum End {
    Simulated(ThreadKey),
    Real(real::Ended),
    Outside(std::thread::JoinHandle<()>),
    /// It was not started: its node was down, or the caller was dying.
    Never,
}

impl<T> JoinHandle<T> {
    /// Waits for the thread to end and returns its value.
    ///
    /// # Errors
    ///
    /// If it panicked (in a world the whole run has failed then), or if its
    /// node crashed first. What it did before it died may have taken effect.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        let place = Location::caller();
        match self.end {
            End::Simulated(key) => sim::inside(place, |core| {
                core.point(place);
                if !core.is_muted(place) {
                    core.join(key, place);
                }
            }),
            End::Real(ended) => {
                assert_outside();
                ended.wait();
            }
            End::Outside(handle) => {
                assert_outside();
                let _ = handle.join();
            }
            End::Never => {}
        }
        let ended = self.result.lock().take();
        ended.unwrap_or_else(|| Err(Box::new("the thread's node crashed") as Box<dyn Any + Send>))
    }

    /// True once the thread has ended, in whichever way.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        let place = Location::caller();
        dispatch::step(place);
        match &self.end {
            End::Simulated(key) => sim::inside(place, |core| core.is_finished(*key)),
            End::Real(ended) => ended.is_over(),
            End::Outside(handle) => handle.is_finished(),
            End::Never => true,
        }
    }
}

/// A simulated thread cannot wait for an OS thread.
#[track_caller]
fn assert_outside() {
    assert!(
        mode() != Mode::Simulated,
        "a thread from outside of this simulation was joined or unparked in it; spawn it inside"
    );
}

opaque!(JoinHandle<T>, Scope<'scope, 'env>, ScopedJoinHandle<'scope, T>);

/// A thread that can be unparked.
#[derive(Clone, Debug)]
pub struct Thread {
    handle: Handle,
    name: String,
}

#[derive(Clone, Debug)]
enum Handle {
    Simulated(ThreadKey),
    Real(real::Parker),
    Outside(std::thread::Thread),
}

/// The calling thread.
pub fn current() -> Thread {
    let handle = match mode() {
        Mode::Simulated => Handle::Simulated(sim::with(sim::Core::current_key)),
        Mode::Real => Handle::Real(real::parker()),
        Mode::Outside => Handle::Outside(std::thread::current()),
    };
    Thread { handle, name: dispatch::thread_name() }
}

impl Thread {
    /// The name it was spawned with.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Ends the thread's [`park`], or lets its next one return at once.
    #[track_caller]
    pub fn unpark(&self) {
        let place = Location::caller();
        match &self.handle {
            Handle::Simulated(key) => sim::inside(place, |core| {
                if !core.is_muted(place) {
                    core.unpark(*key);
                    core.point(place);
                }
            }),
            Handle::Real(parker) => {
                assert_outside();
                real::check();
                parker.unpark();
            }
            Handle::Outside(thread) => {
                assert_outside();
                thread.unpark();
            }
        }
    }
}

/// Waits until another thread calls [`Thread::unpark`], or has done so since
/// the last `park`.
#[track_caller]
pub fn park() {
    park_until(None, Location::caller());
}

/// As [`park`], but for `timeout` at most.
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

/// Waits for `duration`: virtual time in a simulation, real time elsewhere; on
/// a node whose clock goes wrong, until that clock has counted it.
///
/// # Panics
///
/// Fails the run if the calling thread holds a lock: a thread that needs it would
/// sleep too.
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
            core.wait(Why::Sleep, place, Some(until.unwrap_or(u64::MAX)));
        }),
        Mode::Real => real::sleep(real::machine_time(duration)),
        Mode::Outside => std::thread::sleep(duration),
    }
}

/// Waits until `deadline`; returns at once if it has passed.
///
/// # Panics
///
/// As [`sleep`]; and if the moment is on another world's clock.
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
