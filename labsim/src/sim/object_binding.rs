//! Binds each lock, channel or other synchronization object to one simulation, and panics if it is used elsewhere.
//!
//! Each type in `sync` resets its own state when a static is reused by the next run.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};

use super::core::{Core, OUTSIDE};
use super::statics_lease;
use crate::base::ids::CallSite;
use crate::base::static_addresses;

/// Records which simulation a synchronization object belongs to: the one that used it first.
///
/// A lock shared with threads outside the simulation could block the simulation's OS thread, and a lock that outlives
/// its run would carry state into the next one. Using the object anywhere else therefore panics. Only statics can be
/// reused across runs.
#[derive(Debug, Default)]
pub(crate) struct Owner {
    /// The simulation's ID (high 32 bits) and the object's serial number in it (low 32 bits), or 0 before the first
    /// use.
    bound: AtomicU64,
}

impl Owner {
    pub(crate) const fn new() -> Self {
        Self { bound: AtomicU64::new(0) }
    }

    /// Returns true if the object already belongs to the simulation `core`.
    #[inline]
    pub(crate) fn is_in(&self, core: &Core) -> bool {
        self.run_id() == core.id
    }

    /// Marks a lock or other synchronization object as belonging to the simulation `core`, and returns the object's
    /// serial number in that run. `place` is the call site to name in the panic if the object belongs elsewhere.
    #[inline]
    pub(crate) fn in_simulation(&self, core: &Core, place: CallSite) -> u32 {
        self.enter(core, place, || {})
    }

    /// Marks a lock or other synchronization object as belonging to the simulation `core`, and returns the object's
    /// serial number in that run. If the object is a static that this run has not used yet, calls `reset` to clear what
    /// earlier runs left in it.
    #[inline]
    pub(crate) fn enter(&self, core: &Core, place: CallSite, reset: impl FnOnce()) -> u32 {
        if !self.is_in(core) {
            let needs_reset = self.bind_to_simulation(core, place);
            if needs_reset {
                reset();
            }
        }
        self.bound.load(Ordering::Relaxed) as u32
    }

    /// Binds the object to ordinary OS threads, so that a later use inside a simulation can be detected.
    #[inline]
    #[track_caller]
    pub(crate) fn outside(&self) {
        if self.run_id() != OUTSIDE {
            self.bind_to_os_threads(Location::caller());
        }
    }

    #[inline]
    fn run_id(&self) -> u32 {
        (self.bound.load(Ordering::Relaxed) >> 32) as u32
    }

    /// Binds the object to the simulation `core` on first use. Returns true if the object is a static that this run is
    /// taking over, in which case its state must be reset.
    #[cold]
    fn bind_to_simulation(&self, core: &Core, place: CallSite) -> bool {
        let is_lent = static_addresses::address_of(self).is_some() && core.lease_statics();
        self.bind(core.id, core.objects.new_serial(), is_lent, place);
        is_lent
    }

    #[cold]
    fn bind_to_os_threads(&self, place: CallSite) {
        let is_free = || static_addresses::address_of(self).is_some() && statics_lease::holder() != Some(self.run_id());
        self.bind(OUTSIDE, 0, self.run_id() != 0 && is_free(), place);
    }

    fn bind(&self, id: u32, serial: u32, may_move: bool, place: CallSite) {
        let owner = self.run_id();
        if owner != 0 && owner != id && !may_move {
            let owner = if owner == OUTSIDE { "OS threads" } else { "another simulation" };
            let here = if id == OUTSIDE { "OS threads" } else { "a simulation" };
            panic!(
                "an object that belongs to {owner} was used by {here}, at {place}; create it where it is used, and \
                 return results from the body; if it is a static, wrap it in a labsim::sync::LazyLock"
            )
        }
        self.bound.store((u64::from(id) << 32) | u64::from(serial), Ordering::Relaxed);
    }
}

/// Tracks the locks, channels and atomics that a run has used.
pub(super) struct Objects {
    next_serial: Cell<u32>,
    has_used_atomics: Cell<bool>,
    statics: RefCell<BTreeMap<usize, (u64, u64)>>,
}

impl Objects {
    pub(super) fn new() -> Self {
        Self { next_serial: Cell::new(1), has_used_atomics: Cell::new(false), statics: RefCell::default() }
    }

    fn new_serial(&self) -> u32 {
        let serial = self.next_serial.get();
        self.next_serial.set(serial.checked_add(1).expect("more than 4 billion locks in one run"));
        serial
    }
}

impl Core {
    /// Acquires exclusive access to the locks and channels in statics, waiting for a parallel run to release it if
    /// necessary, and returns true. Returns false immediately if an enclosing run holds the lease.
    pub(crate) fn lease_statics(&self) -> bool {
        let is_outer = statics_lease::holder().is_some_and(|run| self.outer.contains(&run));
        if !is_outer {
            self.wait_for_another(|| statics_lease::acquire(self.id));
        }
        !is_outer
    }

    /// Records that the static at `address` was reset for this run, so that the report of a later failure can say so.
    pub(crate) fn note_static_reset(&self, address: usize, place: CallSite) {
        // Skip nested runs. The outer run can observe their failures, so those must not depend on earlier runs.
        if self.outer.is_empty() && !self.ending.is_over() {
            let mut resets = self.world.static_resets.lock();
            if resets.iter().all(|(known, _)| *known != address) {
                resets.push((address, place));
            }
        }
    }

    /// Returns true if the run has used a lock, a channel or an atomic of this crate.
    pub(crate) fn has_used_objects(&self) -> bool {
        self.objects.next_serial.get() > 1 || self.objects.has_used_atomics.get()
    }

    #[inline]
    pub(crate) fn mark_atomics_used(&self) {
        self.objects.has_used_atomics.set(true);
    }

    /// Returns this run's private copies of the `static` atomics, which keep runs from affecting each other. Each
    /// atomic's address maps to a version number and the bits of its value.
    pub(crate) fn statics(&self) -> &RefCell<BTreeMap<usize, (u64, u64)>> {
        &self.objects.statics
    }
}
