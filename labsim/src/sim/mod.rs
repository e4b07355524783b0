//! The core of the simulator, which runs threads as fibers under a scheduler, with a virtual clock and crashes.
//!
//! Start with `scheduler_loop.rs`. Each simulation runs on its own OS thread, and [`with`] finds its state, a [`Core`],
//! through a thread-local. That is how a call such as `Mutex::lock` reaches the scheduler.
//!
//! | Topic | Files |
//! |---|---|
//! | Picking the next thread | `scheduler_loop.rs`, `ready_queue.rs`, `strategies/`, `preemption.rs` |
//! | Switching threads | `thread_switch.rs`, `fiber.rs` |
//! | Threads | `thread_table.rs`, `slot.rs`, `spawn.rs`, `thread_locals.rs`, `panics.rs` |
//! | Waiting and time | `thread_blocking.rs`, `wait_list.rs`, `clock.rs`, `timers.rs` |
//! | Crashes and other faults | `crash.rs`, `destructors.rs`, `visits.rs`, `node_pausing.rs`, `stalls.rs` |
//! | Randomness | `random_streams.rs`, `shrinking_decisions.rs` |
//! | Starting and ending a run | `core.rs`, `current_simulation.rs`, `os/`, `end_of_run.rs` |
//! | Isolating runs from each other | `object_binding.rs`, `statics_lease.rs`, `nested_simulations.rs` |
//! | Finding and explaining bugs | `detectors/`, `watchdog/`, `recording/` |
//!
//! Boundary: this module deals with threads, time and nodes. It knows nothing about links, disks or messages.

// Code that is only called by signal handlers or interposed C functions is unused on some systems.
#![cfg_attr(not(all(target_os = "linux", target_env = "gnu")), allow(dead_code))]

use std::any::Any;

use self::os::host_os_thread::run_on_new_thread;
use crate::base::config::Config;
use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;
use crate::base::std_use_hints::{Effect, hints_near};

mod clock;
mod core;
mod crash;
mod current_simulation;
mod destructors;
mod detectors;
mod end_of_run;
mod fiber;
mod nested_simulations;
mod node_pausing;
mod object_binding;
mod os;
mod panics;
mod preemption;
mod random_streams;
mod ready_queue;
mod recording;
mod scheduler_loop;
mod shrinking_decisions;
mod slot;
mod spawn;
mod stalls;
mod statics_lease;
mod strategies;
mod thread_blocking;
mod thread_locals;
mod thread_switch;
mod thread_table;
mod timers;
mod visits;
mod wait_list;
mod watchdog;

pub(crate) use self::core::{Core, OUTSIDE};
pub(crate) use self::crash::Killed;
pub(crate) use self::current_simulation::{inside, with};
pub(crate) use self::object_binding::Owner;
pub use self::os::exit::{exit, on_fatal_failure};
pub(crate) use self::preemption::Point;
pub(crate) use self::recording::event_causes::Causes;
pub use self::recording::printed_lines::PRINTED;
pub use self::recording::{line_probes, moments, section_probe, value_flow};
pub(crate) use self::slot::{Sharing, ThreadKey, WaitKind, Waiter};
pub(crate) use self::spawn::NewThread;
pub use self::stalls::{Stall, Unlock};
pub(crate) use self::wait_list::WaitList;
pub(crate) use self::watchdog::is_traced;

pub(crate) fn simulate<T: Send + 'static>(
    config: Config,
    body: Box<dyn FnOnce() -> T + Send>,
    place: CallSite,
) -> Outcome<T> {
    let report = move |payload: &(dyn Any + Send)| with(|core| core.body_panicked(payload, place));
    Outcome::of(body, report, |body| run(config, body, place))
}

/// Runs `body` in a new simulation and returns the outcome. If the run fails, adds source locations and hints to the
/// failure. `body` has to catch its own panic and report it to the simulation.
fn run(config: Config, body: Box<dyn FnOnce() + Send>, place: CallSite) -> Outcome<()> {
    nested_simulations::run_inside(place, |outer| {
        let is_nested = !outer.is_empty();
        let mut outcome = run_on_new_thread(config, outer, body);
        outcome.result = outcome.result.map_err(|failure| failure.resolved(is_nested));
        if let Err(failure) = &mut outcome.result {
            // Add the location now, because it may have come from the stack trace that was just resolved.
            if let Some(event) = outcome.record.events.iter_mut().rfind(|event| event.kind == "fail") {
                event.fields.push(("place", failure.place.clone().into()));
            }
            if failure.kind == FailureKind::Panic && !is_nested && !outcome.fatal {
                failure.remarks.extend(
                    failure
                        .place
                        .iter()
                        .flat_map(|place| hints_near(place))
                        .filter(|hint| hint.effect != Effect::HidesBugs)
                        .map(|hint| hint.text),
                );
            }
        }
        outcome
    })
}
