//! Implements *visits*, in which an outside thread, such as a test's main thread, calls a node's code directly. The
//! visiting thread survives if the node crashes.

use std::cell::Cell;
use std::mem::DropGuard;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use crate::base::ids::{Down, Incarnation};
use crate::base::unwinding::{Crashed, Dying};
use crate::sim::Core;

/// Runs `call`, which reads or changes a node's state directly from outside the node, as a test does to query a server
/// without a message. Returns `Err(Crashed)` if `call` reaches state that a crash of the node has left partially
/// updated.
///
/// ```
/// use labsim::{Config, node::{self, Node}, simulate, sync::Mutex, thread, time::Duration};
/// use std::sync::Arc;
/// simulate(Config::seed(1), || {
///     let server = Node::new("server");
///     let pair = Arc::new(Mutex::observed((0, 0), |_, _| {}));
///     let changed = Arc::clone(&pair);
///     server.spawn("worker", move || {
///         let mut pair = changed.lock();
///         pair.0 += 1;
///         server.crash();
///         pair.1 += 1;
///     });
///     thread::sleep(Duration::from_millis(1));
///     assert!(node::visit(|| *pair.lock()).is_err(), "nobody sees (1, 0)");
/// }).result.unwrap();
/// ```
///
/// # Errors
///
/// Returns `Crashed` if `call` acquires an [observed](crate::sync::Mutex::observed) lock that a thread held when it was
/// killed. `call` is aborted at that point and may have done part of its work. Any threads that it spawned keep
/// running. If `call` is waiting for something that a killed thread would have done, the wait is not interrupted.
pub fn visit<T>(call: impl FnOnce() -> T) -> Result<T, Crashed> {
    let outer = set_visiting(true);
    let _restore = DropGuard::new((), |()| {
        set_visiting(outer);
    });
    // Unwind safety: if `call` leaves the node's data partially updated, that data is never used again.
    catch_unwind(AssertUnwindSafe(call)).map_err(|payload| match payload.downcast::<Crashed>() {
        Ok(crashed) => *crashed,
        Err(payload) => resume_unwind(payload),
    })
}

/// Runs `call` as if the calling thread belonged to the node incarnation `host`, so any threads that it spawns belong
/// to that node. Like [`visit`], this returns an error if the node crashed in the middle of an update.
///
/// If `ends_with_host` is true, a crash of the node also interrupts a wait in `call`, and a panic after the crash does
/// not fail the run.
pub(crate) fn visit_host<T>(host: Incarnation, ends_with_host: bool, call: impl FnOnce() -> T) -> Result<T, Crashed> {
    let outer_host = set_host(Some(host));
    let outer_ends = set_ends_with_host(ends_with_host);
    let _restore = DropGuard::new((), |()| {
        set_host(outer_host);
        set_ends_with_host(outer_ends);
    });
    visit(|| {
        catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|payload| {
            let is_excused = !payload.is::<Dying>() && is_stranded();
            resume_unwind(if is_excused { Box::new(Crashed) } else { payload })
        })
    })
}

/// Returns true if the calling thread is inside `Node::visit_while_up` and the visited node has crashed. The thread is
/// then running a crashed machine's code, so a panic does not count as a failure.
pub(crate) fn is_stranded() -> bool {
    super::in_simulation(Core::ends_with_host).unwrap_or_else(|| ENDS_WITH_HOST.get()) && acting_incarnation().is_err()
}

fn set_ends_with_host(ends: bool) -> bool {
    super::in_simulation(|core| core.set_ends_with_host(ends)).unwrap_or_else(|| ENDS_WITH_HOST.replace(ends))
}

/// Returns the node incarnation that the calling thread is acting for. Inside `Node::visit`, this is the visited node,
/// or `Err(Down)` if that node has since crashed. Otherwise it is the thread's own node, if any.
pub(crate) fn acting_incarnation() -> Result<Option<Incarnation>, Down> {
    match host() {
        Some(host) if super::on_world(|world| world.is_current(host)) => Ok(Some(host)),
        Some(_) => Err(Down),
        None => Ok(super::incarnation()),
    }
}

/// Returns the node incarnation that the calling thread is visiting, if it is inside `Node::visit`.
pub(crate) fn host() -> Option<Incarnation> {
    super::in_simulation(Core::host).unwrap_or_else(|| HOST.get())
}

fn set_host(host: Option<Incarnation>) -> Option<Incarnation> {
    super::in_simulation(|core| core.set_host(host)).unwrap_or_else(|| HOST.replace(host))
}

thread_local! {
    /// True while this OS thread calls a node's code directly, inside `visit`. For a simulated thread the scheduler
    /// stores this flag instead.
    static VISITS: Cell<bool> = const { Cell::new(false) };
    /// The node incarnation that this OS thread acts for, while it is inside `Node::visit`.
    static HOST: Cell<Option<Incarnation>> = const { Cell::new(None) };
    /// True while this OS thread is inside `Node::visit_while_up`.
    static ENDS_WITH_HOST: Cell<bool> = const { Cell::new(false) };
}

fn set_visiting(visits: bool) -> bool {
    super::in_simulation(|core| core.set_visiting(visits)).unwrap_or_else(|| VISITS.replace(visits))
}

/// Makes the enclosing [`visit`] (a direct call into a node's code) return `Crashed`, by unwinding up to it. Does
/// nothing if the thread is not in a visit, or must not unwind.
#[cold]
pub(crate) fn end_visit() {
    let may_end = super::in_simulation(Core::may_end_visit);
    if may_end.unwrap_or_else(|| VISITS.get() && !std::thread::panicking()) {
        resume_unwind(Box::new(Crashed));
    }
}
