//! Tests that `Barrier` releases no thread until all of them have arrived.

use labsim::FailureKind;
use labsim::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use labsim::sync::{Arc, Barrier, Mutex};

use super::{assert_failed, everywhere, failure_of};
use crate::spawn_with;

const THREADS: usize = 4;
const ROUNDS: usize = 5;

#[test]
fn all_threads_leave_a_barrier_together_and_one_leads() {
    everywhere(|| {
        let shared = Arc::new((Barrier::new(THREADS), AtomicUsize::new(0), AtomicUsize::new(0)));
        let threads: Vec<_> = (0..THREADS)
            .map(|n| {
                spawn_with(format!("thread {n}"), &shared, move |shared| {
                    let (barrier, came, leaders) = shared;
                    for round in 1..=ROUNDS {
                        came.fetch_add(1, SeqCst);
                        if barrier.wait().is_leader() {
                            leaders.fetch_add(1, SeqCst);
                        }
                        // The other threads may already have arrived for the next round.
                        let came = came.load(SeqCst);
                        let all = round * THREADS;
                        assert!((all..all + THREADS).contains(&came), "{came} have come in round {round}");
                    }
                })
            })
            .collect();
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        assert_eq!(shared.2.load(SeqCst), ROUNDS);
    });
}

#[test]
fn a_barrier_for_one_does_not_wait() {
    everywhere(|| {
        for size in [0, 1] {
            let barrier = Barrier::new(size);
            assert!(barrier.wait().is_leader() && barrier.wait().is_leader());
        }
    });
}

#[test]
fn waiting_alone_at_a_barrier_is_a_deadlock() {
    let failure = failure_of(0, || Barrier::new(2).wait());
    assert_failed(&failure, FailureKind::Deadlock, "for other threads to reach a barrier");
}

#[test]
fn waiting_at_a_barrier_with_a_lock_held_is_reported() {
    for size in [1, 2] {
        let failure = failure_of(0, move || {
            let number = Mutex::new(7);
            let _guard = number.lock();
            Barrier::new(size).wait()
        });
        assert_failed(&failure, FailureKind::LockHeld, "`main` waits at a barrier while holding the lock");
    }
}
