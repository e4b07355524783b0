//! Starts and joins both simulated threads and OS threads.
//!
//! Scoped threads are implemented in `scope.rs`.

use std::any::Any;
use std::borrow::Cow;
use std::io;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::identity::{Handle, Named, Thread, assert_outside};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::{CallSite, Down, Incarnation};
use crate::base::load;
use crate::base::node_clock::nanos;
use crate::sim::{self, Core, NewThread, ThreadKey};
use crate::sync::opaque;
use crate::{decision, dispatch, real};

/// The result of [`JoinHandle::join`]: the thread's return value, or an error if it panicked or its node crashed.
pub type Result<T> = std::thread::Result<T>;

/// Configures the name and stack size of a new thread, like `std::thread::Builder`.
#[derive(Debug)]
#[must_use = "a `Builder` does nothing until you call `spawn`"]
pub struct Builder<N = Named> {
    name: Cow<'static, str>,
    stack_bytes: usize,
    naming: PhantomData<N>,
}

impl<N> Default for Builder<N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<N> Builder<N> {
    /// Creates a builder for an unnamed thread. Reports identify unnamed threads by number, where `#1` is the first
    /// thread spawned in the run.
    pub fn new() -> Self {
        Self::named("")
    }

    pub(crate) fn named(name: impl Into<Cow<'static, str>>) -> Self {
        Self { name: name.into(), stack_bytes: 0, naming: PhantomData }
    }

    /// Sets the name of the new thread.
    pub fn name(self, name: String) -> Self {
        Self { name: name.into(), ..self }
    }

    /// Sets the minimum size of the new thread's stack, in bytes.
    pub fn stack_size(self, stack_bytes: usize) -> Self {
        Self { stack_bytes, ..self }
    }

    /// Starts the thread on the caller's node.
    ///
    /// # Errors
    ///
    /// Returns an error if the operating system cannot create the thread. Inside a simulated or real-time run, the run
    /// fails instead.
    ///
    /// # Panics
    ///
    /// Panics if the name contains a null byte.
    #[track_caller]
    pub fn spawn<F, T>(self, body: F) -> io::Result<JoinHandle<T, N>>
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        assert!(!self.name.contains('\0'), "thread name may not contain interior null bytes");
        self.start(dispatch::direct_node_calls::acting_incarnation(), Duration::ZERO, Location::caller(), body)
    }

    /// Starts the thread after at least `delay`. The thread belongs to the given node incarnation (the period from a
    /// start to the next crash), or to no node if `incarnation` is `Ok(None)`. If the node is down, this returns a
    /// handle to a thread that never runs.
    pub(crate) fn start<T: Send + 'static>(
        self,
        incarnation: std::result::Result<Option<Incarnation>, Down>,
        delay: Duration,
        place: CallSite,
        body: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<JoinHandle<T, N>> {
        let result = Slot::default();
        let store = Arc::clone(&result);
        let body = wrap(place, body, move |ended| store_result(store, ended));
        let started = start_boxed(self.name.clone(), self.stack_bytes, incarnation, delay, place, body)?;
        let (handle, end) = started.unwrap_or((Handle::Never, End::Never));
        Ok(JoinHandle { thread: Thread::new(handle, self.name), end, result })
    }
}

/// Like `Builder::start`, but returns no handle. This saves allocating a result slot and a copy of the name.
#[track_caller]
pub(crate) fn start_detached(
    name: Cow<'static, str>,
    incarnation: std::result::Result<Option<Incarnation>, Down>,
    delay: Duration,
    body: impl FnOnce() + Send + 'static,
) {
    let place = Location::caller();
    let body = wrap(place, body, |ended| {
        if ended.is_err() {
            dispatch::in_simulation(Core::report_detached_panic);
        }
    });
    start_boxed(name, 0, incarnation, delay, place, body).expect(load::REFUSED);
}

/// Boxes a thread's closure, and passes its result or panic to `finish`.
fn wrap<T: 'static, F: FnOnce() -> T + Send + 'static>(
    place: CallSite,
    body: F,
    finish: impl FnOnce(Result<T>) + Send + 'static,
) -> Box<dyn FnOnce(Duration) + Send> {
    // Unoptimized code copies a closure into every stack frame that passes it on, so a large one gets its own box.
    if const { size_of::<F>() > 512 } {
        boxed_with_catch(place, boxed(body), finish)
    } else {
        boxed_with_catch(place, body, finish)
    }
}

/// Implements `wrap`. Catching the panic inside the box leaves fewer stack frames to unwind when the thread is killed.
fn boxed_with_catch<T>(
    place: CallSite,
    body: impl FnOnce() -> T + Send + 'static,
    finish: impl FnOnce(Result<T>) + Send + 'static,
) -> Box<dyn FnOnce(Duration) + Send> {
    Box::new(move |delay| {
        finish(run_body(place, || {
            if mode() == Mode::Real {
                real::begin(delay);
            }
            // Prevent a tail call, so that the closure's frame stays on the stack and reports can show its line.
            std::hint::black_box(body())
        }));
    })
}

/// Starts a simulated thread or an OS thread, or returns `None` if the thread will never run. `body` receives the total
/// start delay, because a thread in a real-time run has to sleep for that time itself.
///
/// This function is not generic, so it is compiled only once, at labsim's optimization level.
fn start_boxed(
    name: Cow<'static, str>,
    stack_bytes: usize,
    incarnation: std::result::Result<Option<Incarnation>, Down>,
    delay: Duration,
    place: CallSite,
    body: Box<dyn FnOnce(Duration) + Send>,
) -> io::Result<Option<(Handle, End)>> {
    let Ok(incarnation) = incarnation else { return Ok(None) };
    let Some(random_delay) = prepare(&name, incarnation, place) else { return Ok(None) };
    let delay = delay + random_delay;
    let body = move || body(delay);
    match mode() {
        Mode::Simulated => sim::with(|core| {
            let delay_nanos = nanos(delay.as_nanos());
            let key = core.spawn(NewThread { name, incarnation, delay_nanos, stack_bytes, place }, body);
            if key.is_none() {
                core.stop_here(place);
            }
            Ok(key.map(|key| (Handle::Simulated(key), End::Simulated(key))))
        }),
        Mode::Real | Mode::Outside => start_os_thread(&name, stack_bytes, incarnation, Box::new(body)),
    }
}

fn start_os_thread(
    name: &str,
    stack_bytes: usize,
    incarnation: Option<Incarnation>,
    body: Box<dyn FnOnce() + Send>,
) -> io::Result<Option<(Handle, End)>> {
    let mut builder = std::thread::Builder::new();
    if !name.is_empty() {
        builder = builder.name(name.to_owned());
    }
    if stack_bytes > 0 {
        builder = builder.stack_size(stack_bytes);
    }
    if mode() == Mode::Real {
        let (ended, parker, id) = real::spawn(incarnation, builder, body);
        return Ok(id.map(|id| (Handle::Real(parker, id), End::Real(ended))));
    }
    builder.spawn(body).map(|started| Some((Handle::Outside(started.thread().clone()), End::Outside(started))))
}

/// Boxes a closure, so that the code that runs it is compiled once per `T` instead of once per closure.
/// The shorter compile time is worth the extra allocation.
///
/// `black_box` prevents a tail call, so that the closure's frame stays on the stack and reports can show its line.
pub(crate) fn boxed<T>(body: impl FnOnce() -> T + Send + 'static) -> Box<dyn FnOnce() -> T + Send> {
    Box::new(move || std::hint::black_box(body()))
}

/// Begins a spawn operation, and returns the random delay before the new thread may start. Returns `None` if the thread
/// must not start because its node has crashed or the caller has been killed.
fn prepare(name: &str, incarnation: Option<Incarnation>, place: CallSite) -> Option<Duration> {
    dispatch::begin_operation(place);
    if dispatch::in_simulation(|core| core.is_muted(place)) == Some(true) {
        return None;
    }
    let Some(incarnation) = incarnation else { return Some(Duration::ZERO) };
    dispatch::on_world(|world| {
        // Other threads may have run since the incarnation was looked up, so check that it is still current.
        let mut nodes = world.nodes.lock();
        let drawn = nodes.is_current(incarnation).then(|| nodes.draw_start_delay(world.seed, incarnation.node))?;
        drop(nodes); // Unlock first, because `text` looks up the node's name.
        let text = |delay| format!("`{name}` of {} starts {delay} late", world.name_if_free(incarnation.node));
        Some(drawn.map_or(Duration::ZERO, |drawn| decision::delay(drawn, text)))
    })
}

/// Runs a thread's closure and catches any panic. The panic is reported to the run even if it bypassed the panic hook,
/// as `resume_unwind` does. `place` is where the thread was spawned.
pub(super) fn run_body<T>(place: CallSite, body: impl FnOnce() -> T) -> Result<T> {
    let ended = catch_unwind(AssertUnwindSafe(body));
    if let Err(payload) = &ended {
        report_panic(payload.as_ref(), place);
    }
    ended
}

fn report_panic(payload: &(dyn Any + Send), place: CallSite) {
    match mode() {
        Mode::Simulated => sim::with(|core| core.body_panicked(payload, place)),
        Mode::Real => real::report_silent_panic(payload, place),
        Mode::Outside => {}
    }
}

/// Stores a finished thread's return value or panic payload for `join`.
fn store_result<T>(slot: Slot<T>, ended: Result<T>) {
    // If the join handle has been dropped, no thread can ever receive the panic, so report it now.
    if ended.is_err() && Arc::strong_count(&slot) == 1 {
        dispatch::in_simulation(Core::report_detached_panic);
    }
    *slot.lock() = Some(ended);
}

/// The shared cell in which a thread leaves its return value or panic payload for `join`.
type Slot<T> = Arc<Mutex<Option<Result<T>>>>;

/// A handle for joining a thread. Dropping it detaches the thread.
pub struct JoinHandle<T, N = Named> {
    thread: Thread<N>,
    end: End,
    result: Slot<T>,
}

/// The object that `join` waits on. There is a variant for each execution mode, and one for a thread that never
/// started.
enum End {
    Simulated(ThreadKey),
    Real(real::Ended),
    Outside(std::thread::JoinHandle<()>),
    Never,
}

impl<T, N> JoinHandle<T, N> {
    /// Returns the handle of the underlying thread.
    pub fn thread(&self) -> &Thread<N> {
        &self.thread
    }

    /// Waits for the thread to end and returns its value.
    ///
    /// # Errors
    ///
    /// Returns an error if the thread panicked (see [`Rules::caught_panics`](crate::Rules::caught_panics)), or if its
    /// node crashed before it finished. Any work that the thread did up to that point may have taken effect.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        let place = Location::caller();
        match self.end {
            End::Simulated(key) => sim::inside(place, |core| {
                core.point(place);
                if !core.is_muted(place) {
                    core.join(key, place);
                    core.hand_over_panic(key);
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

    /// Returns true if the thread has finished, whether it returned, panicked or was killed.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        let place = Location::caller();
        dispatch::begin_operation(place);
        match &self.end {
            End::Simulated(key) => sim::inside(place, |core| core.is_finished(*key)),
            End::Real(ended) => ended.is_over(),
            End::Outside(handle) => handle.is_finished(),
            End::Never => true,
        }
    }
}

opaque!(JoinHandle<T, N>);
