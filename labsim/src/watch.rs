//! Watching a run from inside it: published values, and their listeners.
//!
//! The code under test publishes values, preferably from a lock that does so by itself
//! ([`Mutex::observed`](crate::sync::Mutex::observed)). The code that judges the run listens, and
//! stops it with [`fail`] at the first wrong step. They share the type of the value.
//!
//! Boundary: carries values of any type. Knows none of them.

use std::any::{Any, TypeId};
use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::context::{self, Mode};
use crate::disk::Written;
use crate::node::NodeId;
use crate::outcome::{Failure, FailureKind};
use crate::{real, sim};

/// When something was published, and on which node.
#[derive(Clone, Debug)]
pub struct Seen {
    /// Virtual time, or the machine's in a real world.
    pub at: Duration,
    /// The node of the publishing thread; a test's own threads have none.
    pub node: Option<NodeId>,
}

type Listener = Arc<Mutex<dyn FnMut(&Seen, &dyn Any) + Send>>;

/// Called at each write and sync of the disks of a world.
pub(crate) type DiskObserver = Arc<dyn Fn(&Written<'_>) + Send + Sync>;

/// The listeners of a world, each with its type, and the observers of its disks.
#[derive(Default)]
pub(crate) struct WatchTable {
    listeners: Vec<(TypeId, Listener)>,
    pub(crate) disks: Vec<DiskObserver>,
}

impl WatchTable {
    pub(crate) fn is_empty(&self) -> bool {
        self.listeners.is_empty() && self.disks.is_empty()
    }
}

/// Calls `listener` with every `V` that is published in this world from now on.
///
/// It runs on the publishing thread, at once and to the end: it must not wait,
/// lock, or publish. It may call [`fail`].
///
/// ```
/// use labsim::{Config, FailureKind, fail, simulate, sync::Mutex, watch};
/// let outcome = simulate(Config::seed(1), || {
///     watch::subscribe(|seen, balance: &i64| {
///         if *balance < 0 {
///             fail(format!("the balance is {balance}"), seen.clone());
///         }
///     });
///     let account = Mutex::observed(10, |balance: &i64, watch| watch.publish(|| *balance));
///     *account.lock() -= 7;
///     *account.lock() -= 7; // The run ends at this unlock.
/// });
/// let failure = outcome.result.unwrap_err();
/// assert_eq!((failure.kind, failure.message.as_str()), (FailureKind::Raised, "the balance is -4"));
/// ```
///
/// # Panics
///
/// Outside of a world.
#[track_caller]
pub fn subscribe<V: 'static>(listener: impl FnMut(&Seen, &V) + Send + 'static) {
    let entry = entry(listener);
    context::on_world(|world| world.watchers.lock().listeners.push(entry));
}

/// The listeners for threads that are in no world.
static OUTSIDE: Mutex<Vec<(TypeId, Listener)>> = Mutex::new(Vec::new());

/// As [`subscribe`], for what threads outside of any world publish, until the process ends. So a real server can
/// make metrics of the values that its tests judge.
pub fn subscribe_outside<V: 'static>(mut listener: impl FnMut(&V) + Send + 'static) {
    OUTSIDE.lock().push(entry(move |_, value| listener(value)));
}

/// Publishes a value that belongs to no observed lock. It is no step of a simulation.
pub fn publish<V: 'static>(value: impl FnOnce() -> V) {
    Watch::THE.publish(value);
}

fn entry<V: 'static>(mut listener: impl FnMut(&Seen, &V) + Send + 'static) -> (TypeId, Listener) {
    let listener = move |seen: &Seen, value: &dyn Any| {
        if let Some(value) = value.downcast_ref() {
            listener(seen, value);
        }
    };
    (TypeId::of::<V>(), Arc::new(Mutex::new(listener)))
}

/// The right to publish. An observed lock hands it to its observer.
#[derive(Debug)]
pub struct Watch {
    _private: (),
}

impl Watch {
    pub(crate) const THE: Watch = Watch { _private: () };

    /// Shows `view` to all listeners for its type. Does not call `view` if there are none.
    pub fn publish<V: 'static>(&self, view: impl FnOnce() -> V) {
        let wanted = TypeId::of::<V>();
        let value = LazyCell::new(view);
        // Each listener is taken out, so that the table is free while its code runs.
        let listener = |nth| {
            let among = |listeners: &[(TypeId, Listener)]| {
                let found = listeners.iter().filter(|(id, _)| *id == wanted).nth(nth);
                found.map(|(_, listener)| Arc::clone(listener))
            };
            context::with_world(|world| among(&world.watchers.lock().listeners))
                .unwrap_or_else(|| among(&OUTSIDE.lock()))
        };
        for listener in (0..).map_while(listener) {
            LazyCell::force(&value); // Before the listener is locked.
            let seen = Seen { at: context::elapsed(), node: context::life().map(|life| life.node) };
            // In a simulation no other thread runs while an observer does. So a locked listener
            // means that it has published itself.
            let mut listener = match context::mode() {
                Mode::Simulated => listener.try_lock().expect("a listener publishes; it must only listen"),
                Mode::Real | Mode::Outside => listener.lock(),
            };
            listener(&seen, &*value);
        }
    }
}

/// What the threads of `node` wait for, a line each, except those whose wait has a time-out. Costs
/// no step; empty outside of simulations.
pub fn waiting_threads(node: NodeId) -> Vec<String> {
    context::in_simulation(|core| core.waiting_threads(node)).unwrap_or_default()
}

/// Fails the run: for code that watches it and has found an error.
///
/// The outcome carries `message`, and `payload` for a caller that knows its type. The failure's
/// place is where the calling thread took the lock that it holds, if it holds one. Only the first
/// failure of a run counts. Does not return, unless the calling thread is unwinding already.
///
/// # Panics
///
/// Outside of a world.
#[track_caller]
pub fn fail(message: impl Into<String>, payload: impl Any + Send) {
    let place = std::panic::Location::caller();
    if context::is_dying() {
        return; // A failure in a destructor of a dead thread does not count.
    }
    // If an observer fails the run, the critical section that ends now is at fault.
    let section = crate::sync::locks_held().last().map(ToString::to_string);
    let here = Failure::here(FailureKind::Raised, message);
    let failure = Failure { payload: Some(Box::new(payload)), place: section, ..here };
    match context::mode() {
        Mode::Simulated => sim::with(|core| {
            core.fail_with(failure);
            core.stop_here(place);
        }),
        Mode::Real => {
            real::fail(failure);
            real::check();
        }
        Mode::Outside => panic!("{failure}"),
    }
}
