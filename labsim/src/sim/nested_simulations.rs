//! Runs a simulation that a thread or an observer starts inside another simulation.
//!
//! While the outer run waits, its OS thread is an ordinary thread of the program, and the watchdog does
//! not treat its sleep as a stall: the inner run has limits of its own. But the CPU time of the inner
//! runs counts as the outer one's, so that an observer that starts one after the other without end is
//! noticed.

use std::sync::Once;
use std::sync::atomic::Ordering;

use super::core::Core;
use super::current_simulation::with;
use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;
use crate::base::unwinding::OnDrop;

/// The warning for a user who follows a run's output as it is printed.
const NESTED_OUTPUT: &str = "note: from here on, printed lines may also come from separate simulations that the test \
                             starts, such as a copy of a server that checks its disk";

/// Starts a simulation by calling `run`, and handles the case that the caller is itself a simulated thread. `run` gets
/// the ids of the enclosing simulations, if there are any, and these stand still until it returns.
pub(super) fn run_inside(place: CallSite, run: impl FnOnce(Vec<u32>) -> Outcome<()>) -> Outcome<()> {
    if mode() != Mode::Simulated {
        return run(Vec::new());
    }
    with(|core| {
        // An observer that only starts simulations takes no step, so it must obey here.
        let has_failed = core.poll_watchdog(Some(place));
        if has_failed {
            core.stop_here(place);
        }
        core.record_printed();
        if core.world.prints_notes.load(Ordering::Relaxed) {
            static NOTED: Once = Once::new();
            NOTED.call_once(|| println!("{NESTED_OUTPUT}"));
        }
        let inner = core.wait_for_another(|| run([&core.outer[..], &[core.id]].concat()));
        core.take_printed(); // No thread of the outer run has printed these lines.
        core.detectors.watchdog.add_nested_run(&inner);
        inner
    })
}

impl Core {
    /// Calls `wait`, which blocks this OS thread on another simulation, such as a nested one. Meanwhile the watchdog
    /// does not take this run for stalled, and labsim treats the OS thread as an ordinary one.
    pub(super) fn wait_for_another<R>(&self, wait: impl FnOnce() -> R) -> R {
        let set_waiting = |waits| {
            self.detectors.watchdog.waits_for_another.store(waits, Ordering::Relaxed);
            set_mode(if waits { Mode::Outside } else { Mode::Simulated });
        };
        set_waiting(true);
        let _back = OnDrop(|| set_waiting(false));
        wait()
    }
}
