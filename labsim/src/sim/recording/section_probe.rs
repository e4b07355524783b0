//! Shows the data of an observed mutex between the statements of one critical section.
//!
//! Every write through a guard calls `deref_mut`, which knows its caller's line. A *probe* calls the mutex's observer at
//! each such access, and once more at the unlock. Any difference between two of these *samples* was made through the
//! access between them.
//!
//! An observer may remember what it has published, so the samples disturb the rest of the run. The run therefore ends
//! with the probed section, and is only good for finding a statement.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::sim::core::Core;
use crate::world::watchers::{Listener, Seen};

type SampleListener = Arc<Mutex<dyn FnMut(&[CallSite], &dyn Any) + Send>>;

/// True once any run of this process has a probe. Until then, an access to locked data only reads this flag.
static IS_IN_USE: AtomicBool = AtomicBool::new(false);

/// The state of a run's probe.
#[derive(Default)]
pub(super) struct Probe {
    /// The number of the `lock` event that begins the section, or 0 if the run has no probe.
    section: Cell<u64>,
    listener: RefCell<Option<SampleListener>>,
    /// The serial number of the section's thread, once the section has begun.
    thread: Cell<Option<u32>>,
    /// The lines that have accessed the data since the last sample.
    accesses: RefCell<Vec<CallSite>>,
    is_sampling: Cell<bool>,
}

/// Probes the critical section that begins with the `lock` event numbered `section`, and ends the run after it.
///
/// `listener` receives each value that the observer publishes in a sample, and no other listener does. It also receives
/// the lines that have accessed the data since the previous sample. There are several if the observer has panicked on
/// half-updated data. The run must record [`flow`](crate::record::flow) events.
pub fn start(section: u64, listener: impl FnMut(&[&'static Location<'static>], &dyn Any) + Send + 'static) {
    IS_IN_USE.store(true, Ordering::Relaxed);
    let listener: SampleListener = Arc::new(Mutex::new(listener));
    crate::sim::with(|core| {
        core.recording.probe.section.set(section);
        core.recording.probe.listener.replace(Some(listener));
    });
}

#[inline]
pub(crate) fn is_in_use() -> bool {
    IS_IN_USE.load(Ordering::Relaxed)
}

impl Core {
    /// Begins to take samples if the running thread has just entered the probed section, with this `lock` event.
    pub(super) fn begin_probe_at(&self, event: u64) {
        let probe = &self.recording.probe;
        if event != 0 && probe.section.get() == event {
            probe.thread.set(Some(self.current_serial()));
        }
    }

    /// Takes a sample if the running thread is in the probed section. `access` is the line that is about to access the
    /// data, or `None` at the unlock. `observe` calls the observer, and passes what it publishes to the given listener.
    #[cold]
    pub(crate) fn sample(&self, access: Option<CallSite>, observe: &dyn Fn(Listener)) {
        let probe = &self.recording.probe;
        let is_probed =
            probe.thread.get().is_some_and(|thread| thread == self.current_serial()) && self.is_running_normally();
        let Some(listener) = probe.listener.borrow().clone().filter(|_| is_probed) else { return };
        let accesses = probe.accesses.borrow().clone();
        let forward = move |_: &Seen, _, value: &dyn Any| listener.lock()(&accesses, value);

        probe.is_sampling.set(true);
        let observed = self.observe(|| catch_unwind(AssertUnwindSafe(|| observe(Arc::new(Mutex::new(forward))))));
        probe.is_sampling.set(false);
        if observed.is_ok() {
            probe.accesses.borrow_mut().clear();
        }
        match access {
            Some(access) => probe.accesses.borrow_mut().push(access),
            None => self.fail(FailureKind::Raised, "the probed critical section has ended".to_owned(), None),
        }
    }

    /// Returns true while an observer runs in the middle of a critical section, where it is allowed to panic.
    pub(in crate::sim) fn is_sampling(&self) -> bool {
        self.recording.probe.is_sampling.get()
    }
}
