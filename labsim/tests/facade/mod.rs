//! Tests that labsim's public API behaves the same in simulations, under `run_real`, and on plain OS threads.
//!
//! Each test is a short scenario that uses labsim's threads, locks, channels and clock. The helpers below run it in
//! simulations with many seeds, under `run_real`, and on plain OS threads. Properties that only a simulation can
//! guarantee, such as exact timing or that something never happens, are tested only in simulations.
//!
//! No test asserts an upper bound on real time, because the machine may be busy.
//!
//! | File | Topic |
//! |---|---|
//! | `mutex.rs` | locks |
//! | `rwlock.rs` | readers and writers, and which of them goes first |
//! | `lock_guards.rs` | mapping, upgrading and bumping guards; fair and reentrant locks |
//! | `thread_identity.rs` | ids, builders, thread-locals |
//! | `select_ready.rs` | `Select::ready` and biased selection |
//! | `once.rs` | one-time initialization |
//! | `barrier.rs` | barriers |
//! | `condvar.rs` | each wait method, which threads are woken, and return values |
//! | `atomic.rs` | atomics, and preemption at each access |
//! | `channel.rs` | message order, capacity and disconnection |
//! | `message_drop_timing.rs` | when unread messages are dropped, compared with crossbeam and std |
//! | `select.rs` | zero-capacity channels, timer channels and `select!` |
//! | `crossbeam_usage.rs` | code that compiles with both crossbeam and labsim |
//! | `thread.rs` | spawn, join, park, names |
//! | `scope.rs` | scoped threads |
//! | `time.rs` | `Instant` and virtual time |
//! | `timer.rs` | the resettable `Timer` |
//! | `isolation_endings_races.rs` | isolation between runs, how runs end, and finding races |

mod atomic;
mod barrier;
mod channel;
mod condvar;
mod crossbeam_usage;
mod isolation_endings_races;
mod lock_guards;
mod message_drop_timing;
mod mutex;
mod once;
mod rwlock;
mod scope;
mod select;
mod select_ready;
mod thread;
mod thread_identity;
mod time;
mod timer;

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use labsim::channel::RecvError;
use labsim::sync::Arc;
use labsim::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use labsim::time::{Duration, Instant};
use labsim::{Config, Failure, FailureKind, run_real, simulate};

/// The number of seeds that each test body is simulated with. The thread schedule varies with the seed.
const SCENARIO_SEEDS: u64 = 50;

/// How many seeds a test tries when it expects that at least one of them exposes a bug, such as a lost update.
const SEARCH_SEEDS: u64 = 200;

/// A timeout that is meant to expire. It is short, since it takes real time on OS threads.
const SHORT: Duration = Duration::from_millis(5);

/// A timeout that is never meant to expire, however slow the machine is.
const LONG: Duration = Duration::from_secs(60);

/// The amount of virtual time by which a wait may overrun before a test fails. This allows for the few simulator
/// operations around the wait, each of which takes a little time.
const TOLERANCE: Duration = Duration::from_micros(500);

/// Runs the test body `scenario` in simulations, under `run_real`, and on plain OS threads.
#[track_caller]
fn everywhere(scenario: impl Fn() + Clone + Send + 'static) {
    in_both_worlds(scenario.clone());
    scenario();
}

/// Runs the test body `scenario` in simulations, and on OS threads under `run_real`.
#[track_caller]
fn in_both_worlds(scenario: impl Fn() + Clone + Send + 'static) {
    in_simulations(scenario.clone());
    in_a_real_world(scenario);
}

/// Simulates the test body `scenario` with each of `SCENARIO_SEEDS` seeds, and panics if one fails.
#[track_caller]
fn in_simulations(scenario: impl Fn() + Clone + Send + 'static) {
    for seed in 0..SCENARIO_SEEDS {
        let outcome = simulate(Config::seed(seed), scenario.clone());
        outcome.result.unwrap_or_else(|failure| panic!("under seed {seed}: {failure}"));
    }
}

/// Runs the test body `scenario` on OS threads under `run_real`, and panics if it fails.
#[track_caller]
fn in_a_real_world(scenario: impl FnOnce() + Send + 'static) {
    let outcome = run_real(Config::seed(0).time_limit(LONG), scenario);
    outcome.result.unwrap_or_else(|failure| panic!("in a real world: {failure}"));
}

/// Simulates the test body `scenario` with `seed`, and returns its failure. Panics if it passes.
#[track_caller]
fn failure_of<T: Send + 'static>(seed: u64, scenario: impl FnOnce() -> T + Send + 'static) -> Failure {
    match simulate(Config::seed(seed), scenario).result {
        Ok(_) => panic!("nothing failed under seed {seed}"),
        Err(failure) => failure,
    }
}

/// Checks the kind of `failure`, and that its message contains `what`.
#[track_caller]
fn assert_failed(failure: &Failure, kind: FailureKind, what: &str) {
    assert_eq!(failure.kind, kind, "another sort of failure: {failure}");
    assert!(failure.message.contains(what), "nothing of `{what}` in: {failure}");
}

/// Calls `call`, which must panic, and returns the panic's message.
#[track_caller]
fn panic_of<R>(call: impl FnOnce() -> R) -> String {
    let payload = match catch_unwind(AssertUnwindSafe(call)) {
        Ok(_) => panic!("it did not panic"),
        Err(payload) => payload,
    };
    text_of(&*payload)
}

fn text_of(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<String>().cloned();
    text.or_else(|| payload.downcast_ref::<&str>().map(ToString::to_string)).expect("a panic with a message")
}

/// Yields to other threads until `condition` holds.
fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        labsim::thread::yield_now();
    }
}

/// Sends 20 numbers through a channel, and checks that the sender is never more than `capacity` ahead of the receiver.
fn receive_all(capacity: usize) {
    let (tx, rx) = labsim::channel::bounded(capacity);
    let sent = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&sent);
    let producer = labsim::thread::spawn("producer", move || {
        for n in 0..20 {
            tx.send(n).unwrap();
            count.fetch_add(1, SeqCst);
        }
    });
    for received in 0..20 {
        labsim::thread::yield_now();
        let sent = sent.load(SeqCst);
        assert!(sent <= received + capacity, "{sent} sent, {received} received");
        assert_eq!(rx.recv(), Ok(received));
    }
    assert_eq!(rx.recv(), Err(RecvError));
    producer.join().unwrap();
}

/// Checks that `call` takes at least [`SHORT`], and returns its result.
#[track_caller]
fn waits<R>(call: impl FnOnce() -> R) -> R {
    let (result, took) = timed(call);
    assert!(took >= SHORT, "over after {took:?}");
    result
}

/// Runs `call`, and returns its result and how long it took, in virtual time if simulated.
fn timed<R>(call: impl FnOnce() -> R) -> (R, Duration) {
    let begun = Instant::now();
    let result = call();
    (result, begun.elapsed())
}
