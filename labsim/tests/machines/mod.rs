//! Tests labsim's guarantees about nodes: how they crash, what survives a crash, and how failures are reported.
//!
//! Each test's name states the guarantee it checks. If the interesting case occurs only with some seeds, the test runs
//! many seeds and asserts that at least one hit it. All times are virtual except in `os_threads.rs`, whose tests do not
//! depend on the machine's speed.
//!
//! | File | Topic |
//! |---|---|
//! | `crash.rs` | the immediate effect of a crash, and node incarnations |
//! | `crashed_waiters.rs` | how a crash affects mutexes, condition variables and channels |
//! | `crashed_lock_holders.rs` | how a crash affects read-write locks, initializers and barriers |
//! | `destructors.rs` | destructors of dying threads, and code that catches the unwinding |
//! | `pause.rs` | what a pause delays, and what it does not |
//! | `node_clock_drift.rs` | nodes with inaccurate clocks |
//! | `crashed_scoped_threads.rs` | scoped threads, and the frames they borrow from |
//! | `disk.rs` | which writes survive a crash |
//! | `disk_images.rs` | copying and restoring a disk's synced contents |
//! | `links.rs` | message loss, delay, duplication and reordering |
//! | `failure_reports.rs` | the reports of failed runs |
//! | `observed_mutexes.rs` | observed locks, listeners, and `fail` |
//! | `log_notes.rs` | notes |
//! | `determinism.rs` | reproducible runs and independent random streams |
//! | `os_threads.rs` | the same features on OS threads |

mod crash;
mod crashed_lock_holders;
pub(crate) mod crashed_scoped_threads;
mod crashed_waiters;
mod destructors;
mod determinism;
mod disk;
mod disk_images;
mod failure_reports;
mod folder_backed_disk;
mod links;
mod log_notes;
mod node_clock_drift;
mod observed_mutexes;
mod os_threads;
mod pause;
mod stalls;
mod stranded_visits;
mod tolerated_hazards;

use std::mem::DropGuard;
use std::sync::atomic::{AtomicU32, Ordering};

use labsim::node::Node;
use labsim::sync::Arc;
use labsim::{Config, Failure, simulate, thread};

use crate::common::{MS, alone};

/// The number of seeds with which a test body is run. Each seed orders the threads differently.
const SEEDS: u64 = 200;

/// Simulates `body` with `seed` and returns its result. Panics if the run fails.
#[track_caller]
fn run<T: Send + 'static>(seed: u64, body: impl FnOnce() -> T + Send + 'static) -> T {
    simulate(Config::seed(seed), body).result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"))
}

/// Simulates `scenario` once with each seed below `SEEDS`, and collects the results.
#[track_caller]
fn run_seeds<T: Send + 'static>(scenario: impl Fn() -> T + Send + Copy + 'static) -> Vec<T> {
    (0..SEEDS).map(|seed| run(seed, scenario)).collect()
}

/// Runs `scenario` with every seed, and asserts that at least one run hits the race under test. The closure returns
/// true if it hit that race, and makes its own assertions either way.
#[track_caller]
fn must_hit(scenario: impl Fn() -> bool + Send + Copy + 'static) {
    let hits = run_seeds(scenario).into_iter().filter(|hit| *hit).count();
    assert!(hits > 0, "none of {SEEDS} seeds killed the chosen waiter before it ran");
}

/// Lets other threads run until they block. Unlike sleeping, this is allowed while holding a lock.
fn let_others_run() {
    (0..100).for_each(|_| thread::yield_now());
}

/// Starts three threads on `node` that increment a counter forever, and returns the counter.
fn count_steps(node: &Node) -> Arc<AtomicU32> {
    let steps = Arc::new(AtomicU32::new(0));
    for _ in 0..3 {
        let steps = Arc::clone(&steps);
        node.spawn("count", move || {
            loop {
                steps.fetch_add(1, Ordering::Relaxed);
                thread::yield_now();
            }
        });
    }
    steps
}

/// Simulates `body` with `seed` and returns its failure. Panics if the run passes.
#[track_caller]
fn failure<T: Send + 'static>(seed: u64, body: impl FnOnce() -> T + Send + 'static) -> Failure {
    failure_of(Config::seed(seed), body)
}

#[track_caller]
fn failure_of<T: Send + 'static>(config: Config, body: impl FnOnce() -> T + Send + 'static) -> Failure {
    let seed = config.seed;
    match simulate(config, body).result {
        Ok(_) => panic!("seed {seed}: the run was to fail, and passed"),
        Err(failure) => failure,
    }
}

/// Runs `destructor` during a crash, as a thread named `dying` unwinds on a new node named `doomed`.
fn at_a_crash(destructor: impl FnOnce() + Send + 'static) {
    let node = Node::new("doomed");
    node.spawn("dying", move || {
        let _last = DropGuard::new((), |()| destructor());
        thread::park();
    });
    thread::sleep(MS);
    node.crash();
}
