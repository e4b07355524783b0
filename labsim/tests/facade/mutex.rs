//! Tests `Mutex`: exclusion, `try_lock`, timeouts and deadlock reports.

use labsim::sync::atomic::{AtomicBool, Ordering::SeqCst};
use labsim::sync::{Arc, Mutex, locks_held};
use labsim::time::{Duration, Instant};
use labsim::{Config, FailureKind, simulate, thread};

use super::{LONG, SEARCH_SEEDS, SHORT, assert_failed, everywhere, in_simulations, timed, wait_until};
use crate::{join_all, spawn_many, spawn_with};

#[test]
fn only_one_thread_is_inside_at_a_time() {
    everywhere(|| {
        let shared = Arc::new((Mutex::new(0), AtomicBool::new(false)));
        let adders = spawn_many(4, &shared, move |_, shared| {
            for _ in 0..10 {
                let mut sum = shared.0.lock();
                assert!(!shared.1.swap(true, SeqCst), "somebody else is inside");
                thread::yield_now();
                *sum += 1;
                shared.1.store(false, SeqCst);
            }
        });
        join_all(adders);
        assert_eq!(*shared.0.lock(), 40);
    });
}

#[test]
fn try_lock_takes_a_free_lock_and_no_other() {
    everywhere(|| {
        let number = Arc::new(Mutex::new(7));
        let guard = number.try_lock().expect("nobody has it");
        assert!(number.is_locked());
        assert!(number.try_lock().is_none());

        let other = spawn_with("other", &number, move |number| number.try_lock().is_none());
        assert!(other.join().unwrap(), "two threads have one lock");

        drop(guard);
        assert!(!number.is_locked());
        assert_eq!(*number.try_lock().expect("it is free again"), 7);
    });
}

#[test]
fn try_lock_for_gives_up_when_its_time_is_over() {
    everywhere(|| {
        let number = Mutex::new(7);
        let guard = number.lock();
        let (taken, took) = timed(|| number.try_lock_for(SHORT).is_some());
        assert!(!taken && took >= SHORT, "gave up after {took:?}");
        let (taken, took) = timed(|| number.try_lock_until(Instant::now() + SHORT).is_some());
        assert!(!taken && took >= SHORT, "gave up after {took:?}");
        drop(guard);
    });
}

/// Shows that, in virtual time, `try_lock_for` times out within a few operations of its deadline.
#[test]
fn try_lock_for_gives_up_no_later_than_it_must() {
    in_simulations(|| {
        let number = Mutex::new(7);
        let guard = number.lock();
        let ten_minutes = Duration::from_secs(600);
        let (taken, took) = timed(|| number.try_lock_for(ten_minutes).is_some());
        assert!(!taken && took < ten_minutes + super::TOLERANCE, "gave up after {took:?}");
        drop(guard);
    });
}

#[test]
fn try_lock_for_takes_the_lock_when_it_is_released() {
    everywhere(|| {
        let shared = Arc::new((Mutex::new(7), AtomicBool::new(false), AtomicBool::new(false)));
        let holder = spawn_with("holder", &shared, move |shared| {
            let (number, held, asked) = shared;
            let mut number = number.lock();
            held.store(true, SeqCst);
            wait_until(|| asked.load(SeqCst));
            *number = 8;
        });

        let (number, held, asked) = &*shared;
        wait_until(|| held.load(SeqCst));
        asked.store(true, SeqCst);
        assert_eq!(*number.try_lock_for(LONG).expect("the holder lets it go"), 8);
        holder.join().unwrap();
    });
}

#[test]
fn a_deadline_that_has_passed_still_takes_a_free_lock() {
    everywhere(|| {
        let number = Mutex::new(7);
        let past = Instant::now();
        assert!(number.try_lock_until(past).is_some());
        assert!(number.try_lock_for(Duration::ZERO).is_some());
        let guard = number.lock();
        assert!(number.try_lock_until(past).is_none());
        assert!(number.try_lock_for(Duration::ZERO).is_none());
        drop(guard);
    });
}

#[test]
fn an_owner_of_the_mutex_needs_no_lock() {
    everywhere(|| {
        let mut number = Mutex::new(7);
        *number.get_mut() += 1;
        assert_eq!(format!("{}", number.lock()), "8");
        assert_eq!(number.into_inner(), 8);
        assert_eq!(Mutex::<u32>::default().into_inner(), 0);
        assert_eq!(Mutex::from("text").into_inner(), "text");
    });
}

#[test]
fn a_lock_is_not_poisoned_by_a_panic() {
    let number = Arc::new(Mutex::new(7));
    let holder = spawn_with("holder", &number, move |number| {
        let _guard = number.lock();
        panic!("with the lock held");
    });
    assert!(holder.join().is_err());
    assert_eq!(*number.lock(), 7);
}

#[test]
fn locks_held_returns_where_locks_were_taken() {
    in_simulations(|| {
        let (a, b) = (Mutex::new(1), Mutex::new(2));
        let line_before = line!();
        let first = a.lock();
        let second = b.lock();
        let lines: Vec<u32> = locks_held().iter().map(|place| place.line()).collect();
        assert_eq!(lines, [line_before + 1, line_before + 2]);
        drop(first);
        assert_eq!(locks_held()[0].line(), line_before + 2);
        drop(second);
        assert!(locks_held().is_empty());
    });
}

/// Shows that two threads that acquire two locks in opposite orders actually deadlock with some seed, and that the
/// failure message names both lock holders.
#[test]
fn some_seed_shows_a_deadlock_and_names_the_holders() {
    let failure = (0..SEARCH_SEEDS).find_map(|seed| {
        let scenario = || {
            let locks = Arc::new((Mutex::new(()), Mutex::new(())));
            let other = spawn_with("other", &locks, move |locks| {
                let _b = locks.1.lock();
                let _a = locks.0.lock();
            });
            let a = locks.0.lock();
            let b = locks.1.lock();
            drop((a, b));
            other.join().unwrap();
        };
        simulate(Config::seed(seed), scenario).result.err()
    });
    let failure = failure.expect("some seed takes one lock with each thread");
    assert_failed(&failure, FailureKind::Deadlock, "a lock that `main` took at");
    assert_failed(&failure, FailureKind::Deadlock, "a lock that `other` took at");
}
