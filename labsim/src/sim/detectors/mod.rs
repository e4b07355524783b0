//! Detects bugs that do not cause a panic, such as deadlocks, busy loops and missed notifications.
//!
//! This file is the scheduler's interface to the detectors and the watchdog. The scheduler calls
//! [`Core::run_detectors`] at each [`Checkpoint`] and stops if the run has failed. Because the watchdog runs on another
//! OS thread, each preemption point also calls [`Core::report_progress`] and [`Detectors::has_stop_request`].
//!
//! | File | What it detects | When it runs |
//! |---|---|---|
//! | `watchdog/mod.rs` | Hangs outside labsim, and excessive CPU or memory use | [`Checkpoint::Operation`] |
//! | `busy_loops.rs` | Threads that poll instead of waiting | [`Checkpoint::Running`] |
//! | `stuck_thread_detection.rs` | Long lock waits and missed notifications | [`Checkpoint::Idle`] |
//! | `wait_cycles.rs` | Threads that wait for each other | When a thread blocks |
//! | `deadlock_report.rs` | Other deadlocks | When no thread can ever run again |
//! | `held_locks.rs` | Waiting while holding a lock | Before a blocking operation |
//! | `lock_order.rs` | Locks acquired in conflicting orders | After a lock is acquired |

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use self::busy_loops::BusyLoopDetector;
use self::held_locks::Hazards;
use self::lock_graph::LockOrder;
use self::stuck_thread_detection::StuckThreadDetector;
use self::thread_stacks::StackCollector;
use super::core::Core;
use super::watchdog::SharedRunState;
use crate::base::ids::CallSite;

mod busy_loops;
mod deadlock_report;
mod held_locks;
mod lock_graph;
mod lock_order;
mod stuck_thread_detection;
mod thread_stacks;
mod wait_cycles;

/// A moment at which the scheduler runs the detectors. `place` is the running thread's source location, or `None`
/// between turns.
#[derive(Clone, Copy)]
pub(super) enum Checkpoint {
    /// An operation has just been counted.
    Operation { place: Option<CallSite> },
    /// The thread in `slot` is running or is about to run.
    Running { slot: u32, place: Option<CallSite> },
    /// No thread was ready, so the clock has jumped forward.
    Idle,
}

/// The state of all the detectors in one run.
pub(super) struct Detectors {
    pub(super) watchdog: Arc<SharedRunState>,
    hazards: Hazards,
    lock_order: RefCell<LockOrder>,
    busy_loops: BusyLoopDetector,
    stuck_threads: StuckThreadDetector,
    pub(super) stacks: StackCollector,
    /// Whether any thread has waited for an initializer that another thread was running.
    has_awaited_initializer: Cell<bool>,
    /// The creation sites of bounded channels that contain messages but have no receivers, keyed by serial number.
    undeliverable: RefCell<BTreeMap<u32, CallSite>>,
}

impl Detectors {
    pub(super) fn new(watchdog: Arc<SharedRunState>) -> Self {
        Self {
            watchdog,
            hazards: Hazards::default(),
            lock_order: RefCell::default(),
            busy_loops: BusyLoopDetector::default(),
            stuck_threads: StuckThreadDetector::default(),
            stacks: StackCollector::default(),
            has_awaited_initializer: Cell::default(),
            undeliverable: RefCell::default(),
        }
    }

    /// Returns true if the watchdog wants the run to stop. [`Checkpoint::Operation`] handles the request.
    #[inline]
    pub(super) fn has_stop_request(&self) -> bool {
        self.watchdog.has_stop_request()
    }
}

impl Core {
    /// Runs the detectors that apply at `checkpoint`. Returns `Break` if one of them fails the run.
    #[inline(always)]
    pub(super) fn run_detectors(&self, checkpoint: Checkpoint) -> ControlFlow<()> {
        let has_failed = match checkpoint {
            Checkpoint::Operation { place } => self.poll_watchdog(place),
            Checkpoint::Running { slot, place } if self.seems_busy() => self.sample_busy(slot, place),
            Checkpoint::Running { .. } => false,
            Checkpoint::Idle => {
                self.detectors.busy_loops.reset(self.clock.operations());
                self.check_for_stuck_threads()
            }
        };
        if has_failed { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// Publishes the operation count, which shows the watchdog that the run is making progress.
    #[inline]
    pub(super) fn report_progress(&self) {
        self.detectors.watchdog.set_operations(self.clock.operations());
    }
}
