//! Routes labsim's basic operations to the simulator or to OS threads, depending on where the calling thread runs.
//!
//! Boundary: covers what all worlds share, namely operations, nodes, thread names and random numbers. It knows nothing
//! about locks or channels.

use std::sync::Arc;
use std::time::Duration;

use crate::base::execution_mode::{Mode, mode};
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Incarnation};
use crate::real;
use crate::sim::{self, Core};
use crate::world::World;

pub(crate) mod direct_node_calls;
pub(crate) mod panic_hook;

/// Lets the scheduler act before a non-blocking operation. In a simulation, another thread may be scheduled here. In a
/// real-time run, the thread stops here if its node is paused or has crashed.
#[inline]
pub(crate) fn begin_operation(place: CallSite) {
    match mode() {
        Mode::Simulated => sim::with(|core| core.point(place)),
        Mode::Real => real::check(),
        Mode::Outside => {}
    }
}

/// In a real-time run, stops the calling thread if its node is paused or has crashed. Does nothing in a simulation.
#[inline]
pub(crate) fn check() {
    if mode() == Mode::Real {
        real::check();
    }
}

/// Runs `f` on the shared state of the calling thread's run: nodes, links, disks and notes. Returns `None` outside a
/// run.
#[inline]
pub(crate) fn with_world<R>(f: impl FnOnce(&World) -> R) -> Option<R> {
    match mode() {
        Mode::Simulated => Some(sim::with(|core| core.with_world(f))),
        Mode::Real => real_world().map(|world| f(&world)),
        Mode::Outside => None,
    }
}

/// Returns the shared state of the calling thread's real-time run.
#[inline(never)]
fn real_world() -> Option<Arc<World>> {
    real::with(|thread| Arc::clone(&thread.world))
}

/// Runs `f` on the shared state of the calling thread's run, such as its nodes and links. Panics outside a run.
#[inline]
#[track_caller]
pub(crate) fn on_world<R>(f: impl FnOnce(&World) -> R) -> R {
    with_world(f).expect("nodes, links and disks exist only inside `simulate` or `run_real`")
}

/// Runs `f` on the simulation of the calling thread, if it is in one.
#[inline]
pub(crate) fn in_simulation<R>(f: impl FnOnce(&Core) -> R) -> Option<R> {
    (mode() == Mode::Simulated).then(|| sim::with(f))
}

/// Returns the incarnation of the node that the calling thread belongs to, if it belongs to a node.
#[inline]
pub(crate) fn incarnation() -> Option<Incarnation> {
    match mode() {
        Mode::Simulated => sim::with(sim::Core::incarnation),
        Mode::Real => real::with(|thread| thread.incarnation).flatten(),
        Mode::Outside => None,
    }
}

/// Returns the calling thread's name as it appears in reports.
pub(crate) fn thread_name() -> String {
    match mode() {
        Mode::Simulated => sim::with(|core| core.current_name().into_owned()),
        Mode::Real | Mode::Outside => std::thread::current().name().unwrap_or("unnamed").to_owned(),
    }
}

/// Returns the time since the calling thread's run began, or zero outside a run. This is virtual time in a simulation
/// and real time otherwise. The call never switches threads.
pub fn elapsed() -> Duration {
    match mode() {
        Mode::Simulated => Duration::from_nanos(sim::with(sim::Core::now)),
        Mode::Real => real::with(|thread| thread.world.wall_start.elapsed()).unwrap_or_default(),
        Mode::Outside => Duration::ZERO,
    }
}

/// Draws 64 random bits from the stream of the calling thread's node, in its current incarnation.
pub(crate) fn draw() -> u64 {
    let incarnation = incarnation();
    match with_world(|world| world.draw(incarnation)) {
        Some(bits) => {
            in_simulation(|core| core.mix(bits));
            bits
        }
        None => {
            use rand::Rng;
            rand::rng().next_u64()
        }
    }
}

/// Returns true if the calling thread is being killed, because its node has crashed or its run is over. Anything that
/// the thread does from now on must have no effect.
pub fn is_dying() -> bool {
    match mode() {
        Mode::Simulated => sim::with(sim::Core::is_dying),
        Mode::Real => real::with(|thread| thread.is_dead()).unwrap_or(false),
        Mode::Outside => false,
    }
}

/// Returns the name of the calling thread's node, if it has one.
pub(crate) fn node_name() -> Option<String> {
    incarnation().and_then(|incarnation| with_world(|world| world.name_if_free(incarnation.node)))
}

/// Creates a `Failure` with the calling thread's name and node, and the current time.
#[track_caller]
pub(crate) fn failure(kind: FailureKind, message: impl Into<String>) -> Failure {
    Failure { node: node_name(), ..Failure::new(kind, message, elapsed(), thread_name()) }
}

/// Returns true if the calling thread is part of a simulation.
pub fn is_simulated() -> bool {
    mode() == Mode::Simulated
}

/// Returns the seed of the calling thread's run, or `None` outside a run.
pub fn seed() -> Option<u64> {
    with_world(|world| world.seed)
}

/// True if the calling thread is unwinding because of a panic.
///
/// Unlike `std::thread::panicking`, this returns false if the thread is being unwound by a crash or at the end of the
/// run, or if a different simulated thread is unwinding.
pub fn panicking() -> bool {
    in_simulation(Core::is_unwinding).unwrap_or_else(|| std::thread::panicking() && !is_dying())
}
