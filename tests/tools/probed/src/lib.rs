//! Listens to the probes in a copy of a student's code, while one run is repeated. The package `lines` builds that copy,
//! writes a [`Plan`], and reads the [`Recording`].
//!
//! | Module | Purpose |
//! |---|---|
//! | [`protocol`] | Defines the plan and the recording |
//! | `listener` | Decides what to keep of each signal |
//! | `executions`, `field_writes` | Keep the executions of one line, and the writes of one field |
//! | `last_reads` | Finds the values that have changed since a thread last read them |
//! | `observation` | Turns a probe's values into reads and writes |
//! | `ledger` | Remembers the last write to each piece of memory |
//! | `type_names` | Interprets the names of types |
//! | `value_text`, [`debug_text`] | Format a value, and take its text apart |
//!
//! Boundary: This crate knows neither Raft nor the student's source text.

pub mod debug_text;
mod executions;
mod field_writes;
mod last_reads;
mod ledger;
mod listener;
mod observation;
pub mod protocol;
mod type_names;
mod value_text;

use std::path::PathBuf;
use std::sync::Once;

use plumbing::listing_request::{Identity, Repetition};
use workspace_features as _;

use self::protocol::{Ending, FOLDER_VARIABLE, PLAN_FILE, Plan, RECORDING_FILE, Recording};

/// Carries out the plan with which this process was started, and exits. It returns instead if there is no plan, or if
/// the plan is for another test than `own_test`. `repeat` performs the run, or says why it could not finish.
pub fn serve(own_test: Option<&str>, repeat: impl FnOnce(&Repetition) -> Result<Identity, String>) {
    let Some(folder) = folder() else { return };
    let plan: Plan = protocol::load(&folder.join(PLAN_FILE)).unwrap_or_else(|error| fail(&error));
    if plan.run.own_test.as_ref().map(|test| &*test.name) != own_test {
        return;
    }
    // A panic in a value's `Debug` code is caught. Its message would count as the run's own output.
    std::panic::set_hook(Box::new(|_| {}));
    let plan = Box::leak(Box::new(plan));
    listener::install(plan);
    let ending = repeat(&plan.run).map_or_else(Ending::Unfinished, |identity| listener::ending_of(plan, identity));
    exit_with(&listener::finish(ending))
}

fn folder() -> Option<PathBuf> {
    std::env::var_os(FOLDER_VARIABLE).map(PathBuf::from)
}

/// Writes `recording`, and exits. The run may have left a thread behind that would block an ordinary exit.
fn exit_with(recording: &Recording) -> ! {
    // If a simulated thread calls this, the simulator may turn its exit into the end of the run, which calls this again.
    static WRITTEN: Once = Once::new();
    let path = folder().unwrap_or_default().join(RECORDING_FILE);
    WRITTEN.call_once(|| protocol::store(&path, recording).unwrap_or_else(|error| fail(&error)));
    labsim::exit(0)
}

fn fail(error: &str) -> ! {
    eprintln!("{error}");
    labsim::exit(1)
}
