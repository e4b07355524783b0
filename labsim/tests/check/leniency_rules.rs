//! Tests each field of `Rules`, both enabled and disabled. The rules define what a simulation tolerates, such as
//! waiting with a lock held or catching a panic.

use std::panic::catch_unwind;

use labsim::std_like::sync::atomic::{AtomicBool, Ordering::SeqCst};
use labsim::std_like::sync::{Arc, Condvar, Mutex, RwLock, mpsc};
use labsim::std_like::thread;
use labsim::time::Duration;
use labsim::{Config, FailureKind, LeftBehind, Rules};

use super::{assert_passes, assert_says, first_failure, usual};

fn strict(config: &mut Config) {
    config.rules = Rules::STRICT;
}

#[test]
fn a_pool_may_hold_a_lock_while_it_waits_for_work() {
    let pool = || {
        let (tx, rx) = mpsc::channel::<()>();
        let rx = Arc::new(Mutex::new(rx));
        for rx in [Arc::clone(&rx), rx] {
            thread::spawn(move || while rx.lock().unwrap().recv().is_ok() {});
        }
        (0..10).for_each(|_| thread::sleep(Duration::from_secs(1)));
        std::mem::forget(tx);
    };
    assert_passes(|config| config.stuck_after = Duration::from_secs(1), pool);
    assert_says(first_failure(strict, pool), "Rules::waits_with_lock");
}

#[test]
fn threads_that_are_left_behind_continue_as_far_as_the_rule_says() {
    let opposite_orders = || {
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        for (first, locks) in [(0, Arc::clone(&locks)), (1, locks)] {
            thread::spawn(move || drop((locks[first].lock(), locks[1 - first].lock())));
        }
    };
    assert_passes(strict, opposite_orders);
    assert_says(first_failure(usual, opposite_orders), "2 threads are waiting for each other");
    let late = || {
        drop(thread::spawn(|| {
            thread::sleep(Duration::from_secs(2));
            panic!("late")
        }))
    };
    assert_passes(usual, late);
    assert_says(first_failure(|config| config.rules.left_behind = LeftBehind::Finish, late), "late");
    assert_passes(usual, || {
        drop(thread::spawn(|| {
            loop {
                thread::yield_now()
            }
        }))
    });
}

#[test]
fn a_panic_that_is_taken_is_not_a_failure_and_poisons() {
    let taken = || {
        let (mutex, rwlock) = (Mutex::new(1), RwLock::new(2));
        assert!(
            catch_unwind(|| {
                let _held = (mutex.lock(), rwlock.read());
                panic!("caught")
            })
            .is_err()
        );
        assert!(mutex.is_poisoned() && !rwlock.is_poisoned());
        thread::scope(|scope| {
            assert!(
                scope
                    .spawn(|| {
                        let _held = rwlock.write();
                        panic!("joined")
                    })
                    .join()
                    .is_err()
            )
        });
        assert_eq!(*rwlock.read().unwrap_err().into_inner(), 2);
        mutex.clear_poison();
        assert_eq!(mutex.into_inner().unwrap(), 1);
    };
    assert_passes(usual, taken);
    assert_says(first_failure(strict, taken), "caught");
}

#[test]
fn a_panic_that_is_not_taken_is_reported_where_it_began() {
    let detached = || drop(thread::spawn(|| panic!("first")));
    let unwrapped = || thread::spawn(|| panic!("first")).join().unwrap();
    let scoped = || thread::scope(|scope| drop(scope.spawn(|| panic!("first"))));
    let awaited = || {
        let _kept = thread::spawn(|| panic!("first"));
        thread::park();
    };
    for body in [detached, unwrapped, scoped, awaited] {
        let failure = first_failure(usual, body);
        assert_eq!((&*failure.message, &*failure.thread), ("panicked: first", "#1"));
    }
    assert_passes(|config| config.rules.unjoined_panics = true, detached);
}

#[test]
fn a_destructor_may_wait_after_a_panic_and_other_threads_do_not_notice() {
    struct Joins(Option<thread::JoinHandle<bool>>);
    impl Drop for Joins {
        fn drop(&mut self) {
            assert!(!self.0.take().unwrap().join().unwrap() && thread::panicking());
        }
    }
    assert_passes(usual, || {
        let panics = || {
            let _joins = Joins(Some(thread::spawn(thread::panicking)));
            panic!("caught");
        };
        assert!(catch_unwind(panics).is_err() && !thread::panicking());
    });
}

#[test]
fn a_pipeline_is_not_a_busy_loop() {
    let pipeline = || {
        let (tx, rx) = mpsc::sync_channel(16);
        thread::spawn(move || (0..100_000).try_for_each(|number| tx.send(number)));
        rx.iter().count()
    };
    let config = Config { busy_limit: 1000, ..Config::seed(1) };
    assert_eq!(labsim::simulate(config.clone(), pipeline).result.unwrap(), 100_000);
    let failure = labsim::simulate(Config { rules: Rules::STRICT, ..config }, pipeline).result.unwrap_err();
    assert_eq!(failure.kind, FailureKind::BusyLoop);
    assert_says(failure, "Config::busy_limit");
}

#[test]
fn a_disconnection_is_a_separate_operation() {
    let hasty = || {
        let ((tx, rx), done) = (mpsc::channel::<()>(), AtomicBool::new(false));
        thread::scope(|scope| {
            scope.spawn(|| {
                done.store(true, SeqCst);
                drop(tx);
            });
            assert!(!done.load(SeqCst) || rx.try_recv() == Err(mpsc::TryRecvError::Disconnected), "not yet");
        });
    };
    assert_says(first_failure(usual, hasty), "not yet");
    assert_passes(strict, hasty);
}

#[test]
fn waits_end_for_no_reason_only_if_that_is_asked_for() {
    let trusting = || {
        let lock = Mutex::new(());
        assert!(Condvar::new().wait_timeout(lock.lock().unwrap(), Duration::from_secs(1)).unwrap().1.timed_out());
    };
    assert_passes(usual, trusting);
    assert_says(first_failure(|config| config.rules.spurious_wake_ups = true, trusting), "timed_out");
}

#[test]
fn a_panic_counts_though_its_thread_never_gets_to_its_end() {
    struct Waits;
    impl Drop for Waits {
        fn drop(&mut self) {
            thread::park();
        }
    }
    let in_destructor = || {
        drop(thread::spawn(|| {
            let _waits = Waits;
            panic!("first")
        }))
    };
    let in_scope = || {
        drop(thread::spawn(|| {
            thread::scope(|scope| {
                scope.spawn(thread::park);
                panic!("first")
            })
        }))
    };
    for body in [in_destructor, in_scope] {
        assert_eq!(first_failure(usual, body).message, "panicked: first");
    }
}

#[test]
fn all_ways_to_wait_and_to_print_go_together() {
    assert_passes(usual, || {
        let (lock, changed) = (labsim::sync::Mutex::new((false, Mutex::new(()))), labsim::sync::Condvar::new());
        thread::scope(|scope| {
            scope.spawn(|| changed.wait_while(&mut lock.lock(), |state| !state.0));
            scope.spawn(|| format!("{lock:?}"));
            changed.wait_for(&mut lock.lock(), Duration::from_millis(1));
            lock.lock().0 = true;
            changed.notify_all();
        });
    });
}
