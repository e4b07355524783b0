//! The simulation that an object belongs to.
//!
//! Each type in `sync` resets its own state when a static passes to the next run.

use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};

use super::core::{Core, OUTSIDE};
use super::lease;
use crate::base::ids::CallSite;
use crate::base::statics;

/// The simulation that an object belongs to: the one that used it first.
///
/// A lock that simulated threads share with others would block an OS thread, and one that outlives its run carries
/// state into the next. So a later use from elsewhere panics. Only a static passes from one run to the next.
#[derive(Debug, Default)]
pub(crate) struct Owner {
    /// The simulation's id and the object's serial number in it; 0 at first.
    bound: AtomicU64,
}

impl Owner {
    pub(crate) const fn new() -> Self {
        Self { bound: AtomicU64::new(0) }
    }

    /// True if `core` has used the object before.
    #[inline]
    pub(crate) fn is_in(&self, core: &Core) -> bool {
        self.run_id() == core.id
    }

    /// The object's serial number in `core`, whose thread uses it at `place`.
    #[inline]
    pub(crate) fn in_simulation(&self, core: &Core, place: CallSite) -> u32 {
        self.enter(core, place, || {})
    }

    /// Returns the object's serial number in `core`. A static that comes from another run is `reset` first.
    #[inline]
    pub(crate) fn enter(&self, core: &Core, place: CallSite, reset: impl FnOnce()) -> u32 {
        if !self.is_in(core) && self.move_in(core, place) {
            reset();
        }
        self.bound.load(Ordering::Relaxed) as u32
    }

    /// Claims the object for the threads outside of simulations.
    #[inline]
    #[track_caller]
    pub(crate) fn outside(&self) {
        if self.run_id() != OUTSIDE {
            self.move_out(Location::caller());
        }
    }

    #[inline]
    fn run_id(&self) -> u32 {
        (self.bound.load(Ordering::Relaxed) >> 32) as u32
    }

    /// Returns whether it is a static.
    #[cold]
    fn move_in(&self, core: &Core, place: CallSite) -> bool {
        let is_lent = statics::address_of(self).is_some() && core.lease_statics();
        self.bind(core.id, core.new_serial(), is_lent, place);
        is_lent
    }

    #[cold]
    fn move_out(&self, place: CallSite) {
        let is_free = || statics::address_of(self).is_some() && lease::holder() != Some(self.run_id());
        self.bind(OUTSIDE, 0, self.run_id() != 0 && is_free(), place);
    }

    fn bind(&self, id: u32, serial: u32, may_move: bool, place: CallSite) {
        let owner = self.run_id();
        if owner != 0 && owner != id && !may_move {
            let owner = if owner == OUTSIDE { "OS threads" } else { "another simulation" };
            let here = if id == OUTSIDE { "OS threads" } else { "a simulation" };
            panic!(
                "an object that belongs to {owner} was used by {here}, at {place}; make it where it is used, \
                 and return results from the body; in a static, put it into a labsim::sync::LazyLock"
            )
        }
        self.bound.store((u64::from(id) << 32) | u64::from(serial), Ordering::Relaxed);
    }
}

impl Core {
    /// Waits until no other run uses statics. False if a run does that this one is nested in.
    pub(crate) fn lease_statics(&self) -> bool {
        let is_outer = lease::holder().is_some_and(|run| self.outer.contains(&run));
        if !is_outer {
            self.wait_for_another(|| lease::acquire(self.id));
        }
        !is_outer
    }

    /// Notes that this run has found the static at `address` reset, for the report of a later failure.
    pub(crate) fn note_static_reset(&self, address: usize, place: CallSite) {
        // The failure of a nested run may become a part of the outer run, which must not depend on earlier runs.
        if self.outer.is_empty() && !self.stopping.get() {
            let mut resets = self.world.static_resets.lock();
            if resets.iter().all(|(known, _)| *known != address) {
                resets.push((address, place));
            }
        }
    }
}
