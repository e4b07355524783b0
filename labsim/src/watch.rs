//! Lets the code under test publish values, and lets checkers in the same run listen to them and fail the run.
//!
//! The code under test publishes values, preferably through a lock that does so automatically
//! ([`Mutex::observed`](crate::sync::Mutex::observed)). A checker subscribes to these values, and calls [`fail`] as
//! soon as it sees a violation. The two sides only need to agree on the value's type.
//!
//! Boundary: this module delivers values of any type without interpreting them.

use std::any::{Any, TypeId};
use std::fmt;
use std::panic::Location;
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
/// The listener runs synchronously on the publishing thread, and must not block, acquire locks or publish. It may call
/// [`fail`].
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
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn subscribe<V: 'static>(mut listener: impl FnMut(&Seen, &V) + Send + 'static) {
    subscribe_with_owner(move |seen, _, value| listener(seen, value));
}

/// Like [`subscribe`], but the listener also receives the node that owns the value, which may differ from the
/// publishing thread's node.
///
/// An observed lock is owned by the node that created it, regardless of which thread releases it. A value passed to
/// [`publish`] is owned by the [current](crate::node::Node::current) node.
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
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn subscribe_with_owner<V: 'static>(listener: impl FnMut(&Seen, Option<NodeId>, &V) + Send + 'static) {
    let entry = entry(listener);
    dispatch::on_world(|world| world.watchers.lock().listeners.push(entry));
}

/// The listeners for values that threads publish outside of any run.
static OUTSIDE: Mutex<Vec<(TypeId, Listener)>> = Mutex::new(Vec::new());

/// Calls `listener` with every `V` that is published outside a run, until the process exits. This lets a real server
/// derive metrics from the same values that its tests check. Inside a run, use [`subscribe`].
pub fn subscribe_outside<V: 'static>(mut listener: impl FnMut(&V) + Send + 'static) {
    OUTSIDE.lock().push(entry(move |_, _, value| listener(value)));
}

/// Publishes the result of the closure `value` to all listeners that have subscribed to its type. Use this for values
/// that are not protected by a `Mutex::observed`, which publishes on every unlock. This is not a simulator operation.
///
/// If a listener pauses or crashes the caller's node, that takes effect once all listeners have returned.
#[track_caller]
pub fn publish<V: 'static>(value: impl FnOnce() -> V) {
    let place = Location::caller();
    let publish = || Watch::of_current_node().publish(value);
    match mode() {
        Mode::Simulated => sim::with(|core| {
            core.observe(publish);
            core.record_publication(place);
            core.settle_observed(place);
        }),
        Mode::Real | Mode::Outside => real::observe(publish),
    }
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
pub struct Watch {
    owner: Option<NodeId>,
    /// A listener that receives the values in place of the subscribers.
    diversion: Option<Listener>,
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").field("owner", &self.owner).finish()
    }
}

impl Watch {
    pub(crate) fn of_current_node() -> Self {
        Self {
            owner: dispatch::direct_node_calls::acting_incarnation().ok().flatten().map(|incarnation| incarnation.node),
            diversion: None,
        }
    }

    /// Returns a handle that passes all values to `listener` alone.
    pub(crate) fn diverted_to(listener: Listener) -> Self {
        Self { owner: None, diversion: Some(listener) }
    }

    /// Publishes a value to all listeners that have subscribed to the type `V`. The closure `view` builds the value,
    /// and is not called if there is no such listener.
    pub fn publish<V: 'static>(&self, view: impl FnOnce() -> V) {
        if let Some(first) = self.first_listener(TypeId::of::<V>()) {
            self.notify_listeners(first, &view());
        }
    }

    fn first_listener(&self, wanted: TypeId) -> Option<FoundListener> {
        match &self.diversion {
            Some(listener) => Some(FoundListener { listener: Arc::clone(listener), next: None }),
            None => find_listener(wanted, 0),
        }
    }

    /// Calls each listener that has subscribed to the type of `value`, beginning with `first`.
    fn notify_listeners(&self, first: FoundListener, value: &dyn Any) {
        let mut found = Some(first);
        while let Some(FoundListener { listener, next }) = found {
            let seen =
                Seen { at: dispatch::elapsed(), node: dispatch::incarnation().map(|incarnation| incarnation.node) };
            // In a simulation, no other thread runs while a listener does. If the listener is already locked, it must
            // therefore have published a value from inside its own callback.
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
    /// The table index of the next listener for the same type, if any.
    next: Option<usize>,
}

/// Finds the first listener for the type `wanted` at or after the index `from`.
fn find_listener(wanted: TypeId, from: usize) -> Option<FoundListener> {
    let find_in = |listeners: &[(TypeId, Listener)]| {
        let mut found = (from..listeners.len()).filter(|at| listeners[*at].0 == wanted);
        Some(FoundListener { listener: Arc::clone(&listeners[found.next()?].1), next: found.next() })
    };
    dispatch::with_world(|world| find_in(&world.watchers.lock().listeners)).unwrap_or_else(|| find_in(&OUTSIDE.lock()))
}

/// Returns a one-line description of each thread on `node` that is blocked without a timeout. Returns an empty list
/// outside a simulation. This is not a simulator operation.
pub fn waiting_threads(node: NodeId) -> Vec<String> {
    waiting_thread_infos(node).iter().map(ToString::to_string).collect()
}

/// Returns details about each thread on `node` that is blocked without a timeout. Returns an empty list outside a
/// simulation. This is not a simulator operation.
pub fn waiting_thread_infos(node: NodeId) -> Vec<WaitingThread> {
    dispatch::in_simulation(|core| core.waiting_threads(node)).unwrap_or_default()
}

/// Returns whether any thread on `node`, including a visiting thread, holds a lock. Returns `None` outside a
/// simulation. This is not a simulator operation.
pub fn is_lock_held_on(node: NodeId) -> Option<bool> {
    dispatch::in_simulation(|core| core.is_lock_held_on(node))
}

/// Installs a callback that decides whether a [`Hazard`], such as blocking while holding a lock, fails the run.
/// `listener` returns true to tolerate the hazard, or false to fail the run as usual. Does nothing on OS threads, where
/// hazards are not detected.
///
/// The listener runs on the offending thread, and must not block, acquire locks or fail the run. Once blocking while
/// holding a lock has been tolerated, a long wait for a lock is reported as stuck only if the lock's holder is itself
/// blocked indefinitely.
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
    // Drop the previous listener only after its cell is no longer borrowed.
    let _former = dispatch::in_simulation(|core| core.set_hazard_listener(Box::new(listener)));
}

/// Fails the run with `message`. Checkers call this when they detect an error.
///
/// The outcome contains both `message` and `payload`, which a caller that knows its type can downcast. If the calling
/// thread holds a lock, the failure's source location is where that lock was acquired. Only the first failure in a run
/// is reported. This function does not return unless the calling thread is already unwinding.
///
/// # Panics
///
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn fail(message: impl Into<String>, payload: impl Any + Send) {
    let place = Location::caller();
    if dispatch::is_dying() {
        return; // Ignore failures raised by a killed thread's destructors.
    }
    // If an observer fails the run, blame the critical section that is just ending.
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

/// Postpones the hazard of waiting under a mutex until a second thread asks for that mutex, which may never happen. This
/// applies to the mutexes that are first locked after this call.
#[doc(hidden)]
pub fn excuse_private_locks() {
    dispatch::in_simulation(Core::excuse_private_locks);
}
