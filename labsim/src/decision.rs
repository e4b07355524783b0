//! Lets a replay omit individual faults and preemptions ("decisions") from a run in order to shrink a failure.
//!
//! A *decision* is an optional disruption in a run, such as a lost message, a preemption or a server crash. Each
//! decision has a [`Name`]. Omitting one does not affect the random numbers drawn for the others. A normal run keeps
//! all of its decisions, and [`shrink`](crate::shrink) searches for the smallest subset that still causes a failure.
//!
//! labsim declares its own decisions automatically. A test can declare additional ones with [`keeps`]:
//!
//! ```
//! use labsim::decision::{self, Decider, Kept, Kind, Name};
//! use labsim::{Config, simulate};
//!
//! let decider = Decider::new(Kept { names: [Name(Kind::Operation, 0, 2)].into(), ..Kept::default() });
//! let outcome = simulate(Config::seed(1), move || {
//!     decider.install();
//!     let is_sent = |n: &u64| decision::keeps(Name(Kind::Operation, 0, *n), || format!("{n} is sent"));
//!     Vec::from_iter((0..5).filter(is_sent))
//! });
//! assert_eq!(outcome.result.unwrap(), [2]);
//! ```
//!
//! Some choices cannot be omitted, and are always determined by the seed: which ready thread runs next, which waiter is
//! woken, when a time slice ends, and which numbers [`rand`](crate::rand) returns.
//!
//! Boundary: this module deals with a single run. The caller chooses which decisions to keep.

use std::sync::Arc;
use std::time::Duration;

use crate::base::decision::Drawn;
use crate::base::node_clock::{millis, nanos};
use crate::dispatch;
use crate::world::Decisions;

pub use crate::base::decision::{Decision, Kept, Kind, Name, Taken};

/// When shrinking removes a random delay, up to this much of it remains on top of the minimum delay. Shorter delays are
/// never removed. If delays could shrink to zero, a client that retries immediately would make more calls than any real
/// network allows.
const RESIDUAL_DELAY_MAX: Duration = Duration::from_micros(200);

/// Returns whether the fault or other optional event identified by `name` should happen in this run. The result is
/// false only during shrinking, when the replay's [`Decider`] omits the event.
///
/// Draw any random numbers that the event needs before calling this function, so that later draws do not depend on the
/// result. `text` describes the event for reports. It is called only in a recorded run, and must not use labsim's locks
/// or clocks.
#[inline]
pub fn keeps(name: Name, text: impl Fn() -> String) -> bool {
    dispatch::in_simulation(|core| core.decide(name, text)).unwrap_or(true)
}

/// Looks up the name that an event had in the original run. By storing a value, such as the event's time, as the index
/// of its `Name`, a test can reuse the original value in a replay.
///
/// `now` is the name that the event would get in this run, and is returned if the run keeps all events of that kind.
/// Otherwise, the result is the first kept name with the same kind and owner and an index of at least `least`, if any.
/// Pass the result to [`keeps`].
pub fn recall(now: Name, least: u64) -> Option<Name> {
    let Name(kind, owner, _) = now;
    let recalled = dispatch::with_world(|world| {
        let kept = &world.decisions.get().filter(|decisions| !decisions.kept.kinds.contains(&kind))?.kept;
        Some(kept.names.range(Name(kind, owner, least)..=Name(kind, owner, u64::MAX)).next().copied())
    });
    recalled.flatten().unwrap_or(Some(now))
}

/// Returns true if this run keeps every event of the given `kind`, as a normal run always does.
pub fn keeps_all(kind: Kind) -> bool {
    dispatch::with_world(|world| world.decisions.get().is_some_and(|decisions| !decisions.kept.kinds.contains(&kind)))
        != Some(true)
}

/// Returns true if a [`Decider`] is installed, which means that this run may omit faults or preemptions to shrink a
/// failure.
#[inline]
pub fn may_omit() -> bool {
    dispatch::with_world(|world| world.decisions.get().is_some()) == Some(true)
}

/// Returns the effective delay of a message, sync or thread start. This is the drawn delay, or a value close to the
/// minimum `least` if shrinking has removed the delay. `text` turns the formatted delay into a description for reports.
#[inline]
pub(crate) fn delay(Drawn { name, delay, least }: Drawn, text: impl Fn(String) -> String) -> Duration {
    let is_removable = may_omit() && delay.saturating_sub(least) >= RESIDUAL_DELAY_MAX;
    if !is_removable {
        return delay;
    }
    let is_kept = keeps(name, || text(millis(delay)));
    if is_kept {
        return delay;
    }
    least + Duration::from_nanos(nanos(delay.as_nanos() % RESIDUAL_DELAY_MAX.as_nanos()))
}

/// A filter that allows only selected faults and preemptions in one simulation, and logs those that occur. Clones share
/// the same state.
#[derive(Clone, Debug)]
pub struct Decider(Arc<Decisions>);

impl Decider {
    /// Creates a filter that allows only the faults, preemptions and other events in `kept`.
    pub fn new(kept: Kept) -> Self {
        Self(Arc::new(Decisions { kept, taken: parking_lot::Mutex::default() }))
    }

    /// Makes the current simulation allow only the faults and preemptions that this `Decider` keeps. Call this first in
    /// the simulation's main closure.
    ///
    /// # Panics
    ///
    /// Panics if called outside a simulation, or if a decider is already installed.
    #[track_caller]
    pub fn install(&self) {
        let is_installed = dispatch::in_simulation(|core| core.restrict_to(&self.0));
        assert!(is_installed == Some(true), "a decider must be installed inside `simulate`, and only once");
    }

    /// Returns the faults, preemptions and other optional events that have happened. Call this when the run is over.
    pub fn take(&self) -> Taken {
        // Do not block, because an abandoned run may still hold the lock.
        self.0.taken.try_lock().map(|mut taken| std::mem::take(&mut *taken)).unwrap_or_default()
    }
}
