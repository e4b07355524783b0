//! The two entry points that start one run: `simulate` and `run_real`.
//!
//! Boundary: hands a body to an engine.

use std::panic::Location;

use crate::base::config::Config;
use crate::base::execution_mode::{Mode, mode};
use crate::base::outcome::Outcome;
use crate::{dispatch, real, sim, thread};

/// Runs `body` as the main thread of a deterministic simulation, and returns the outcome.
///
/// Returns when `body` has returned, when anything in the world failed, or when a limit of `config`
/// was passed, whichever comes first. Threads that are still alive are then unwound. The same
/// `config` and the same program yield the same outcome, [`Outcome::hash`] included, on every
/// machine.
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
/// It may also be called inside a simulation, even by an observer: the outer simulation is stopped meanwhile, and does
/// not notice (see [`Disk::restore`](crate::disk::Disk::restore) for an example). Its CPU time counts for the outer
/// simulation too.
///
/// # Panics
///
/// If `config` allows no thread, or has a preemption rate of one in 0.
#[track_caller]
pub fn simulate<T: Send + 'static>(config: Config, body: impl FnOnce() -> T + Send + 'static) -> Outcome<T> {
    config.assert_valid();
    dispatch::panic_hook::install();
    // Only this line depends on the body's type, and is compiled for each body.
    sim::simulate(config, thread::boxed(body), Location::caller())
}

/// Runs `body` on OS threads and in real time, with the same nodes, links and disks as a simulation has.
///
/// The program is the same as for [`simulate`], but it runs with the machine's own scheduling and clock, so no seed
/// reproduces the run. The seed still feeds [`rand`](crate::rand) and the links. [`Config::time_limit`] counts real
/// time; steps, threads and stacks are not limited.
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
    // Only this line depends on the body's type, and is compiled for each body.
    real::run_boxed(config, thread::boxed(body), Location::caller())
}
