//! Lets a replay leave out single faults and preemptions ("decisions") of a run, in order to shrink a failure.
//!
//! A *decision* is something unusual that a run does and could leave out: a message is lost, a thread is preempted, a
//! server crashes. Each has a [`Name`]. Leaving a decision out (the API says *calm*) does not change the draws of the
//! others. The ordinary run of a seed keeps all its decisions. [`shrink`](crate::shrink) looks for the fewest that a
//! failure needs.
//!
//! labsim names its own decisions. A test names what it does itself with [`keeps`]:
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
//! Some choices cannot be left out, and stay with the seed: which ready thread is next, which waiter is woken, the end
//! of a time slice, and the numbers of [`rand`](crate::rand).
//!
//! Boundary: one run. Which decisions to keep is its caller's choice.

use std::sync::Arc;
use std::time::Duration;

use crate::base::decision::Drawn;
use crate::base::node_clock::{millis, nanos};
use crate::dispatch;
use crate::world::Decisions;

pub use crate::base::decision::{Decision, Kept, Kind, Name, Taken};

/// What is left, at most, of a random delay above its minimum when a replay removes the delay to shrink a failure.
/// Shorter delays are never removed. If a delay could shrink to zero, a client that retries at once would make more
/// calls than any real network allows.
const CALM: Duration = Duration::from_micros(200);

/// Asks whether the fault or other optional event with the id `name` should happen in this run. The answer is false
/// only in a replay whose [`Decider`] leaves the event out, to shrink a failure. `text` describes the event for
/// reports.
///
/// Draw the numbers of a decision before this is called, so that later draws do not depend on the answer. `text` says
/// what happens. It is called only in a recorded run, and must not call labsim's locks or clocks.
#[inline]
pub fn keeps(name: Name, text: impl Fn() -> String) -> bool {
    dispatch::in_simulation(|core| core.decide(name, text)).unwrap_or(true)
}

/// Returns the id under which a replay should repeat an event with its original value, such as its time. A `Name`
/// stores that value as its index. If the run keeps all events of this kind, the result is `now`, the id that the event
/// would get in this run. Otherwise it is the first kept id of the same kind and owner whose index is at least `least`,
/// if there is one. Pass the result to [`keeps`].
pub fn recall(now: Name, least: u64) -> Option<Name> {
    let Name(kind, owner, _) = now;
    let recalled = dispatch::with_world(|world| {
        let kept = &world.decisions.get().filter(|decisions| !decisions.kept.kinds.contains(&kind))?.kept;
        Some(kept.names.range(Name(kind, owner, least)..=Name(kind, owner, u64::MAX)).next().copied())
    });
    recalled.flatten().unwrap_or(Some(now))
}

/// True if this run leaves out no event of `kind`, such as no message loss. That always holds in a seed's ordinary run.
pub fn keeps_all(kind: Kind) -> bool {
    dispatch::with_world(|world| world.decisions.get().is_some_and(|decisions| !decisions.kept.kinds.contains(&kind)))
        != Some(true)
}

/// True if this run may leave out some faults or preemptions, because a [`Decider`] is installed to shrink a failure.
#[inline]
pub fn may_calm() -> bool {
    dispatch::with_world(|world| world.decisions.get().is_some()) == Some(true)
}

/// Returns how long a randomly delayed message, sync or thread start really waits. That is the drawn delay, or nearly
/// the minimum `least` if a replay removes the delay to shrink a failure. `text` turns the formatted delay into a
/// description for reports.
#[inline]
pub(crate) fn delay(Drawn { name, delay, least }: Drawn, text: impl Fn(String) -> String) -> Duration {
    if !may_calm() || delay.saturating_sub(least) < CALM || keeps(name, || text(millis(delay))) {
        return delay;
    }
    least + Duration::from_nanos(nanos(delay.as_nanos() % CALM.as_nanos()))
}

/// A filter that allows only chosen faults and preemptions in one simulation, and logs those that happen. Clones share
/// it.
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
    /// Panics outside of a simulation, and in a simulation that has a decider already.
    #[track_caller]
    pub fn install(&self) {
        let set = dispatch::in_simulation(|core| core.with_world(|world| world.decisions.set(Arc::clone(&self.0))));
        assert!(matches!(set, Some(Ok(()))), "a decider must be installed inside `simulate`, and only once");
    }

    /// Returns the faults, preemptions and other optional events that have happened. Call this when the run is over.
    pub fn take(&self) -> Taken {
        // A run that was abandoned may hold the lock.
        self.0.taken.try_lock().map(|mut taken| std::mem::take(&mut *taken)).unwrap_or_default()
    }
}
