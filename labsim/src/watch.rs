//! Lets the code under test publish values, and lets checkers in the same run listen to them and fail the run.
//!
//! The code under test publishes values, preferably from a lock that does so by itself
//! ([`Mutex::observed`](crate::sync::Mutex::observed)). The code that judges the run listens, and
//! stops it with [`fail`] at the first wrong step. They share the type of the value.
//!
//! Boundary: carries values of any type. Knows none of them.

use std::any::{Any, TypeId};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::base::execution_mode::{Mode, mode};
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::NodeId;
use crate::sim::{self, Core};
use crate::world::watchers::Listener;
use crate::{dispatch, real};

pub use crate::base::thread_hazards::{Hazard, HazardKind, WaitReason, WaitingThread};
pub use crate::world::watchers::Seen;

/// Calls `listener` with every `V` that is published in this run from now on.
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
/// If the caller is in no run, simulated or real.
#[track_caller]
pub fn subscribe<V: 'static>(mut listener: impl FnMut(&Seen, &V) + Send + 'static) {
    subscribe_with_owner(move |seen, _, value| listener(seen, value));
}

/// Calls `listener` with every `V` that is published from now on, as [`subscribe`] does. The listener is also told the
/// node that the value belongs to, which may differ from the node of the publishing thread.
///
/// The owner of an observed lock is the node on which the lock was made, whichever thread releases it. The owner of a
/// value that is given to [`publish`] is the [current](crate::node::Node::current) node.
///
/// ```
/// use labsim::{Config, node::Node, simulate, sync::Mutex, watch};
/// let (seen_tx, seen_rx) = std::sync::mpsc::channel();
/// let outcome = simulate(Config::seed(1), move || {
///     watch::subscribe_with_owner(move |seen, owner, _: &u64| seen_tx.send((seen.node, owner)).unwrap());
///     let server = Node::new("server");
///     let make = || Mutex::observed(0, |number: &u64, watch| watch.publish(|| *number));
///     let number = server.spawn("start", make).join().unwrap();
///     *number.lock() = 1; // The test's thread belongs to no node.
///     server.id()
/// });
/// assert_eq!(seen_rx.recv().unwrap(), (None, Some(outcome.result.unwrap())));
/// ```
///
/// # Panics
///
/// If the caller is in no run, simulated or real.
#[track_caller]
pub fn subscribe_with_owner<V: 'static>(listener: impl FnMut(&Seen, Option<NodeId>, &V) + Send + 'static) {
    let entry = entry(listener);
    dispatch::on_world(|world| world.watchers.lock().listeners.push(entry));
}

/// The listeners for values that threads publish outside of any run.
static OUTSIDE: Mutex<Vec<(TypeId, Listener)>> = Mutex::new(Vec::new());

/// Calls `listener` with every `V` published outside of any run, until the process ends; [`subscribe`] does so inside
/// one. So a real server can derive metrics from the values that its tests check.
pub fn subscribe_outside<V: 'static>(mut listener: impl FnMut(&V) + Send + 'static) {
    OUTSIDE.lock().push(entry(move |_, _, value| listener(value)));
}

/// Publishes the result of the closure `value` to all listeners that have subscribed to its type. It is for values that
/// are not behind a `Mutex::observed`, which publishes at each unlock. Takes no simulation step.
pub fn publish<V: 'static>(value: impl FnOnce() -> V) {
    Watch::of_current_node().publish(value);
}

fn entry<V: 'static>(mut listener: impl FnMut(&Seen, Option<NodeId>, &V) + Send + 'static) -> (TypeId, Listener) {
    let listener = move |seen: &Seen, owner, value: &dyn Any| {
        if let Some(value) = value.downcast_ref() {
            listener(seen, owner, value);
        }
    };
    (TypeId::of::<V>(), Arc::new(Mutex::new(listener)))
}

/// A handle for publishing values to listeners. An observed lock passes one to its observer.
#[derive(Debug)]
pub struct Watch {
    owner: Option<NodeId>,
}

impl Watch {
    pub(crate) fn of_current_node() -> Self {
        Self {
            owner: dispatch::direct_node_calls::acting_incarnation().ok().flatten().map(|incarnation| incarnation.node),
        }
    }

    /// Publishes a value to all listeners that have subscribed to the type `V`. The closure `view` builds the value,
    /// and is not called if there is no such listener.
    pub fn publish<V: 'static>(&self, view: impl FnOnce() -> V) {
        if let Some(first) = find_listener(TypeId::of::<V>(), 0) {
            self.show(first, &view());
        }
    }

    /// Calls each listener that has subscribed to the type of `value`, beginning with `first`.
    fn show(&self, first: FoundListener, value: &dyn Any) {
        let mut found = Some(first);
        while let Some(FoundListener { listener, next }) = found {
            let seen =
                Seen { at: dispatch::elapsed(), node: dispatch::incarnation().map(|incarnation| incarnation.node) };
            // In a simulation no other thread runs while an observer does. So a locked listener
            // means that it has published itself.
            let mut listener = match mode() {
                Mode::Simulated => listener.try_lock().expect("a listener must not publish values"),
                Mode::Real | Mode::Outside => listener.lock(),
            };
            listener(&seen, self.owner, value);
            found = next.and_then(|next| find_listener(value.type_id(), next));
        }
    }
}

/// A listener's handle, cloned from the table of listeners so that the table is not locked while it runs.
struct FoundListener {
    listener: Listener,
    /// The index, in the table of listeners, of the next one that has subscribed to the same type, if there is one.
    next: Option<usize>,
}

/// Finds the first listener for the type `wanted` at or after the index `from`.
fn find_listener(wanted: TypeId, from: usize) -> Option<FoundListener> {
    let among = |listeners: &[(TypeId, Listener)]| {
        let mut found = (from..listeners.len()).filter(|at| listeners[*at].0 == wanted);
        Some(FoundListener { listener: Arc::clone(&listeners[found.next()?].1), next: found.next() })
    };
    dispatch::with_world(|world| among(&world.watchers.lock().listeners)).unwrap_or_else(|| among(&OUTSIDE.lock()))
}

/// Returns a line for each thread of `node` that waits without a time-out, saying what it waits for. Takes no step, and
/// is empty outside of simulations.
pub fn waiting_threads(node: NodeId) -> Vec<String> {
    waiting_thread_infos(node).iter().map(ToString::to_string).collect()
}

/// Describes each thread of `node` that is blocked without a time-out, and what it waits for. Takes no simulation step,
/// and returns an empty list outside of simulations.
pub fn waiting_thread_infos(node: NodeId) -> Vec<WaitingThread> {
    dispatch::in_simulation(|core| core.waiting_threads(node)).unwrap_or_default()
}

/// Returns whether a thread that belongs to `node` or visits it holds a lock, or `None` outside of simulations. Takes no
/// step.
pub fn is_lock_held_on(node: NodeId) -> Option<bool> {
    dispatch::in_simulation(|core| core.is_lock_held_on(node))
}

/// Installs a callback that decides whether a [`Hazard`], a risky act such as a wait under a lock, fails the run.
/// `listener` returns true to tolerate the act, and false to fail the run as usual. Does nothing on OS threads, where
/// hazards are not detected.
///
/// The listener runs on the thread at fault, and must not wait, lock, or fail. Once a wait under a lock is tolerated, a
/// thread that waits long for a lock is stuck only if the holder's own wait has no end in sight.
///
/// ```
/// use labsim::{Config, simulate, sync::Mutex, thread, time::Duration, watch::{self, HazardKind}};
/// simulate(Config::seed(1), || {
///     watch::tolerate(|hazard| hazard.kind == HazardKind::WaitUnderLock);
///     let lock = Mutex::new(());
///     let _held = lock.lock();
///     thread::sleep(Duration::from_millis(1));
/// }).result.unwrap();
/// ```
pub fn tolerate(listener: impl FnMut(&Hazard) -> bool + 'static) {
    // The former listener is dropped with the cell free.
    let _former = dispatch::in_simulation(|core| core.hazard_listener.replace(Some(Box::new(listener))));
}

/// Fails the run with `message`. It is meant for checkers that watch the run and have found an error.
///
/// The outcome carries `message`, and `payload` for a caller that knows its type. The failure's
/// place is where the calling thread took the lock that it holds, if it holds one. Only the first
/// failure of a run counts. Does not return, unless the calling thread is unwinding already.
///
/// # Panics
///
/// If the caller is in no run, simulated or real.
#[track_caller]
pub fn fail(message: impl Into<String>, payload: impl Any + Send) {
    let place = std::panic::Location::caller();
    if dispatch::is_dying() {
        return; // A failure in a destructor of a dead thread does not count.
    }
    // If an observer fails the run, the critical section that ends now is at fault.
    let section = dispatch::in_simulation(Core::locks_held).unwrap_or_default().last().map(ToString::to_string);
    let here = dispatch::failure(FailureKind::Raised, message);
    let failure = Failure { payload: Some(Box::new(payload)), place: section, ..here };
    match mode() {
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
