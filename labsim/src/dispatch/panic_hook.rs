//! The panic hook, which records a panic in a simulation or a real-time run as that run's failure.
//!
//! A panic is either the run's first failure or a consequence of that failure. The hook captures everything that a
//! report needs immediately, because the process may not survive long enough to do so later. It prints nothing, since
//! the failure is reported through the outcome. Panics outside a run are passed to the previous hook.

use std::panic::PanicHookInfo;
use std::sync::Once;

use crate::base::execution_mode::{Mode, mode};
use crate::base::failure::{Failure, FailureKind};
use crate::base::stack_traces;
use crate::base::unwinding::{is_nested, message};
use crate::{dispatch, real, sim};

/// Installs labsim's panic hook, which turns a panic in a run into that run's failure. Only the first call in a process
/// has an effect.
pub(crate) fn install() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| match mode() {
            Mode::Outside => previous(info),
            _ if dispatch::direct_node_calls::is_stranded() => {}
            Mode::Simulated => sim::with(|core| {
                core.panicked(describe(info));
                // Rust aborts the process if a panic escapes a destructor during unwinding. On Unix, labsim catches the
                // abort signal after this hook has returned. On other systems, the run must end here.
                if cfg!(not(unix)) && (core.is_dying() || is_nested() && !core.config.rules.caught_panics) {
                    core.abandon("panicked in a destructor during unwinding", std::panic::Location::caller());
                }
            }),
            Mode::Real => real::fail(describe(info)),
        }));
    });
}

fn describe(info: &PanicHookInfo<'_>) -> Failure {
    let message = message(info.payload());
    // Recorded runs always capture a backtrace, so that their reports do not depend on the user's environment.
    let is_recorded = dispatch::in_simulation(|core| core.config.record) == Some(true);
    let wanted = is_recorded || std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0");
    Failure {
        place: info.location().map(ToString::to_string),
        addresses: if wanted { stack_traces::addresses() } else { Vec::new() },
        ..dispatch::failure(FailureKind::Panic, format!("panicked: {message}"))
    }
}
