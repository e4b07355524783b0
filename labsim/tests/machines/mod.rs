//! Tests labsim's guarantees about nodes: how they crash, what survives a crash, and how failures are reported.
//!
//! A test states one guarantee in its name. Where it depends on the seed whether the interesting
//! case occurs at all, the test runs many seeds and asserts that some of them had it. Times are
//! virtual, except in `os_threads.rs`, where nothing depends on how long the machine takes.
//!
//! | file | is about |
//! |---|---|
//! | `crash.rs` | dead at once, and the lives of a node |
//! | `crashed_waiters.rs` | what a crash does to locks, conditions and channels |
//! | `crashed_lock_holders.rs` | the same for read-write locks, initialisers and barriers |
//! | `destructors.rs` | destructors of dying threads, and code that catches the unwinding |
//! | `pause.rs` | what a pause delays, and what it does not |
//! | `node_clock_drift.rs` | nodes whose clocks go wrong |
//! | `crashed_scoped_threads.rs` | scoped threads, and the frames they borrow from |
//! | `disk.rs` | what a crash leaves of files |
//! | `disk_images.rs` | the same without a crash, and on another disk |
//! | `links.rs` | the fates of messages |
//! | `failure_reports.rs` | the reports of failed runs |
//! | `observed_mutexes.rs` | observed locks, listeners, and `fail` |
//! | `log_notes.rs` | notes |
//! | `determinism.rs` | one seed is one run, and streams are independent |
//! | `os_threads.rs` | the same machines on OS threads |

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

/// Lets other threads run until they wait. Unlike a sleep, this is allowed with a lock held.
fn let_others_run() {
    (0..100).for_each(|_| thread::yield_now());
}

/// Starts three threads on `node` that take steps for ever, and returns the counter of their steps.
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

/// Runs `destructor` during a crash, while the thread `dying` of a new node `doomed` unwinds.
fn at_a_crash(destructor: impl FnMut() + Send + 'static) {
    let node = Node::new("doomed");
    node.spawn("dying", move || {
        let _last = OnDrop(destructor);
        thread::park();
    });
    thread::sleep(MS);
    node.crash();
}

/// A guard that calls its closure when it is dropped.
struct OnDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}
