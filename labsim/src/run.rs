//! The two entry points for starting a single run: `simulate` and `run_real`.
//!
//! Boundary: this module only passes a closure to the simulator or to the real-time engine.

use std::panic::Location;

use crate::base::config::Config;
use crate::base::execution_mode::{Mode, mode};
use crate::base::outcome::Outcome;
use crate::{dispatch, real, sim, thread};

/// Runs `body` as the main thread of a deterministic simulation, and returns the outcome.
///
/// The run ends when `body` returns, a failure occurs, or a limit in `config` is exceeded, whichever comes first. Any
/// remaining threads are then unwound. The same `config` and program produce the same outcome on every machine,
/// including the same [`Outcome::hash`].
///
/// ```
/// use labsim::{Config, simulate, thread, time::Duration};
/// let outcome = simulate(Config::seed(1), || {
///     let sleeper = thread::spawn("sleeper", || thread::sleep(Duration::from_secs(60)));
///     sleeper.join().unwrap();
///     "a minute later"
/// });
/// assert_eq!(outcome.result.unwrap(), "a minute later");
/// assert!(outcome.elapsed >= Duration::from_secs(60));
/// ```
///
/// Simulations can be nested, even from within an observer (see [`Disk::restore`](crate::disk::Disk::restore) for an
/// example). The outer simulation is suspended while the inner one runs. It is otherwise unaffected, except that the
/// inner simulation's CPU time counts toward its own.
///
/// # Panics
///
/// Panics if `config` has a thread limit of 0 or a preemption rate of `OneIn(0)`.
#[track_caller]
pub fn simulate<T: Send + 'static>(config: Config, body: impl FnOnce() -> T + Send + 'static) -> Outcome<T> {
    config.assert_valid();
    dispatch::panic_hook::install();
    // Box the closure, so that only this line is compiled separately for each closure type.
    sim::simulate(config, thread::boxed(body), Location::caller())
}

/// Runs `body` on OS threads in real time, with the same nodes, links and disks as in a simulation.
///
/// This accepts the same programs as [`simulate`], but uses the operating system's scheduler and clock, so the run is
/// not reproducible. The seed is still used for [`rand`](crate::rand) and for link faults. [`Config::time_limit`]
/// applies to real time, and the limits on operations, threads and stack size are ignored.
///
/// ```
/// use labsim::{Config, Outcome, channel, run_real, simulate, thread};
/// let body = || {
///     let (tx, rx) = channel::unbounded();
///     thread::spawn("sender", move || tx.send(7).unwrap());
///     rx.recv().unwrap()
/// };
/// let (simulated, real) = (simulate(Config::seed(1), body), run_real(Config::seed(1), body));
/// assert_eq!((simulated.result.unwrap(), real.result.unwrap()), (7, 7));
/// assert_eq!(real.hash, 0, "nobody can reproduce this run");
/// ```
///
/// # Panics
///
/// Panics if the caller is itself inside `simulate` or `run_real`.
#[track_caller]
pub fn run_real<T: Send + 'static>(config: Config, body: impl FnOnce() -> T + Send + 'static) -> Outcome<T> {
    assert!(mode() == Mode::Outside, "cannot call `run_real` inside `simulate` or another `run_real`");
    dispatch::panic_hook::install();
    // Box the closure, so that only this line is compiled separately for each closure type.
    real::run_boxed(config, thread::boxed(body), Location::caller())
}
