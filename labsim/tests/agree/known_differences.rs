//! Tests the known differences between simulations and OS threads, each with the smallest program that shows it.
//!
//! A failure in this file may mean that a difference no longer exists. In that case, remove both the test and the
//! corresponding exception in `main.rs` or `outcome_enumeration.rs`.
//!
//! `main.rs` searches for unknown differences.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use labsim::sync::{Condvar, Mutex};
use labsim::time::Duration;
use labsim::{Config, FailureKind, channel, simulate, thread};

use super::outcome_enumeration::{Grain, explore};
use super::program::{MAIN, Op, Outcome, Program, Ret};
use super::run;

/// Enough seeds to reach every outcome, since each of these programs has only a few.
const SEEDS: u64 = 1000;

/// A test case for an interleaving that is possible on OS threads but not in a simulation. The fields are a name, the
/// main thread's operations, the other thread's operations, and the main thread's results in that interleaving.
type Hidden = (&'static str, &'static [Op], &'static [Op], [Ret; 2]);

/// Test cases for the interleavings that simulations miss. Each has two consecutive operations between which an OS
/// thread can be preempted, but a simulated thread never is.
const BETWEEN_POINTS: [Hidden; 4] = [
    (
        "an atomic operation and an unlock",
        &[Op::Load(0), Op::TryLock(0)],
        &[Op::Lock(0), Op::Store(0), Op::Unlock(0)],
        [Ret::Value(22), Ret::Is(false)],
    ),
    (
        "an atomic operation and the end of a channel",
        &[Op::Load(0), Op::TryRecv(0)],
        &[Op::Store(0), Op::DropSender(0)],
        [Ret::Value(21), Ret::Empty],
    ),
    (
        "the ends of two channels",
        &[Op::TryRecv(0), Op::TryRecv(1)],
        &[Op::DropSender(0), Op::DropSender(1)],
        [Ret::Disconnected, Ret::Empty],
    ),
    (
        "an atomic operation and the end of a thread",
        &[Op::Load(0), Op::IsFinished(1)],
        &[Op::Store(0)],
        [Ret::Value(21), Ret::Is(false)],
    ),
];

/// Returns the results of the main thread's operations, omitting operations that were skipped or return nothing.
fn results_of_main(outcome: &Outcome) -> Vec<Ret> {
    outcome.returned[MAIN].iter().copied().filter(|ret| !matches!(ret, Ret::Done | Ret::Skipped)).collect()
}

#[test]
fn no_preemption_happens_between_two_points() {
    for (name, main, other, expected) in BETWEEN_POINTS {
        let program = Arc::new(Program::new(&[main.to_vec(), other.to_vec()], [None, None]));
        let shows = |outcome: &Outcome| results_of_main(outcome) == expected;
        let explored = |grain| explore(&program, grain, 1000).expect("a small program");
        assert!(explored(Grain::Operations).iter().any(shows), "between {name}: not possible at all");
        assert!(!explored(Grain::Points).iter().any(shows), "between {name}: the model sees a point");

        let simulated: BTreeSet<_> = (0..SEEDS).map(|seed| run::in_simulation(&program, seed).unwrap()).collect();
        assert_eq!(simulated, explored(Grain::Points), "between {name}: the points are elsewhere");
    }
}

/// Shows that some seeds reproduce a lost wakeup that can occur on OS threads. A flag is set without holding the lock,
/// and the notification arrives between the waiter's check and its wait. The bug cannot occur if the lock protects the
/// flag.
#[test]
fn some_seeds_miss_a_wakeup_by_a_flag_that_is_set_without_the_lock() {
    let setter = vec![Op::Store(0), Op::NotifyAll];
    let waiter = vec![Op::Lock(0), Op::Load(0), Op::Wait];
    let program = Arc::new(Program::new(&[setter, waiter], [None, None]));
    let is_missed = |outcome: &Outcome| {
        let [_, _, notified, ..] = outcome.returned[MAIN][..] else { return false };
        outcome.returned[1].get(1) == Some(&Ret::Value(0)) && notified == Ret::Value(0) && outcome.end.is_none()
    };
    let explored = |grain| explore(&program, grain, 1000).expect("a small program");
    assert!(explored(Grain::Operations).iter().any(is_missed), "there is no mistake");
    assert!(explored(Grain::Points).iter().any(is_missed), "the model sees no point");
    let simulated = (0..SEEDS).map(|seed| run::in_simulation(&program, seed).unwrap());
    assert!(simulated.filter(is_missed).count() > 0, "no seed of {SEEDS} finds it");
}

/// Shows a known difference: using one `Condvar` with two mutexes at once panics on plain OS threads, where parking_lot
/// checks it, but not under `simulate` or `run_real`.
#[test]
fn a_condition_with_two_locks_is_rejected_outside_only() {
    let waits_with_two_locks = || {
        let shared = Arc::new((Mutex::new(false), Mutex::new(()), Condvar::new()));
        let theirs = Arc::clone(&shared);
        let other = thread::spawn("other", move || {
            let mut waits = theirs.0.lock();
            *waits = true;
            theirs.2.wait(&mut waits);
        });
        while !*shared.0.lock() {
            thread::yield_now();
        }
        // The other thread must now be waiting, since that is the only place where it releases its lock.
        let refused = catch_unwind(AssertUnwindSafe(|| {
            shared.2.wait_for(&mut shared.1.lock(), Duration::ZERO);
        }));
        while shared.2.notify_all() == 0 {
            thread::yield_now();
        }
        other.join().unwrap();
        refused.is_err()
    };
    assert!(!simulate(Config::seed(0), waits_with_two_locks).result.unwrap());
    assert!(!labsim::run_real(Config::seed(0), waits_with_two_locks).result.unwrap());
    assert!(waits_with_two_locks());
}

/// Shows that receiving with a lock held, which could block other threads, is reported only in a simulation. Locks are
/// not tracked on OS threads.
#[test]
fn receiving_with_a_lock_held_fails_in_a_simulation_only() {
    let receive = || {
        let lock = Mutex::new(());
        let _held = lock.lock();
        let (tx, rx) = channel::unbounded();
        tx.send(1).unwrap();
        rx.recv().unwrap()
    };
    assert_eq!(simulate(Config::seed(0), receive).result.unwrap_err().kind, FailureKind::LockHeld);
    assert_eq!(receive(), 1);
}
