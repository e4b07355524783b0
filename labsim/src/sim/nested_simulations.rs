//! Runs a simulation that a thread or an observer starts inside another simulation.
//!
//! While the outer run waits, its OS thread is treated as an ordinary thread. The watchdog does not count the wait as a
//! stall, because the inner run has its own limits. The inner run's CPU time does count toward the outer run's limit,
//! which catches an observer that starts simulations in an endless loop.

use std::mem::DropGuard;
use std::sync::Once;
use std::sync::atomic::Ordering;

use super::core::Core;
use super::current_simulation::with;
use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;

/// A warning for users who are watching a run's output live.
const NESTED_OUTPUT: &str = "note: from here on, printed lines may also come from separate simulations that the test \
                             starts, such as a copy of a server that checks its disk";

/// Starts a simulation by calling `run`, even if the caller is itself a simulated thread. `run` receives the IDs of any
/// enclosing simulations, which are suspended until it returns.
pub(super) fn run_inside(place: CallSite, run: impl FnOnce(Vec<u32>) -> Outcome<()>) -> Outcome<()> {
    if mode() != Mode::Simulated {
        return run(Vec::new());
    }
    with(|core| {
        // An observer that only starts simulations never reaches a preemption point, so poll the watchdog here.
        let has_failed = core.poll_watchdog(Some(place));
        if has_failed {
            core.stop_here(place);
        }
        core.record_printed();
        core.signal_nesting();
        if core.world.prints_notes.load(Ordering::Relaxed) {
            static NOTED: Once = Once::new();
            NOTED.call_once(|| println!("{NESTED_OUTPUT}"));
        }
        let inner = core.wait_for_another(|| run([&core.outer[..], &[core.id]].concat()));
        core.take_printed(); // Discard the lines that the inner run printed.
        core.detectors.watchdog.add_nested_run(&inner);
        inner
    })
}

impl Core {
    /// Calls `wait`, which blocks this OS thread on another simulation, such as a nested one. Meanwhile the watchdog
    /// does not consider this run stalled, and labsim treats the OS thread as an ordinary one.
    pub(super) fn wait_for_another<R>(&self, wait: impl FnOnce() -> R) -> R {
        let set_waiting = |waits| {
            self.detectors.watchdog.waits_for_another.store(waits, Ordering::Relaxed);
            set_mode(if waits { Mode::Outside } else { Mode::Simulated });
        };
        set_waiting(true);
        let _back = DropGuard::new((), |()| set_waiting(false));
        wait()
    }
}
