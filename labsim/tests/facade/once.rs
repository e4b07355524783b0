//! Tests `Once` and `OnceLock`: which thread runs the initializer, which threads wait, and what happens after a panic.

use std::panic::{AssertUnwindSafe, catch_unwind};

use labsim::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use labsim::sync::{Arc, Once, OnceLock, OnceState};
use labsim::{FailureKind, thread};

use super::{LONG, SHORT, assert_failed, everywhere, failure_of, panic_of, wait_until};
use crate::{join_all, spawn_many, spawn_with};

#[test]
fn one_initializer_runs_and_all_threads_wait_for_it() {
    everywhere(|| {
        let shared = Arc::new((Once::new(), AtomicUsize::new(0), AtomicBool::new(false)));
        let threads = spawn_many(4, &shared, move |_, shared| {
            let (once, runs, is_done) = &*shared;
            once.call_once(|| {
                runs.fetch_add(1, SeqCst);
                thread::sleep(SHORT);
                is_done.store(true, SeqCst);
            });
            assert!(is_done.load(SeqCst), "it did not wait");
        });
        join_all(threads);
        assert_eq!(shared.1.load(SeqCst), 1);
        assert!(shared.0.is_completed());
    });
}

#[test]
fn a_once_reports_its_state() {
    everywhere(|| {
        let once = Once::default();
        assert_eq!((once.state(), once.is_completed()), (OnceState::New, false));
        once.call_once_force(|state| {
            assert_eq!(state, OnceState::New);
            assert_eq!((once.state(), once.is_completed()), (OnceState::InProgress, false));
        });
        assert_eq!((once.state(), once.is_completed()), (OnceState::Done, true));
        once.call_once(|| panic!("once more"));
    });
}

/// Shows that a panic poisons a `Once`. It uses plain OS threads, since in a labsim run the panic would end the run.
#[test]
fn a_panic_outside_poisons_a_once() {
    let once = Once::new();
    assert_eq!(panic_of(|| once.call_once(|| panic!("on purpose"))), "on purpose");
    assert_eq!(once.state(), OnceState::Poisoned);
    assert!(panic_of(|| once.call_once(|| ())).contains("an earlier initializer panicked"));
    assert_eq!(once.state(), OnceState::Poisoned);
    once.call_once_force(|state| assert!(state.poisoned()));
    once.call_once(|| panic!("once more"));
}

#[test]
fn a_waiter_panics_if_the_initializer_panicked() {
    let shared = Arc::new((Once::new(), AtomicBool::new(false)));
    let panics = spawn_with("panics", &shared, move |shared| {
        shared.0.call_once(|| {
            shared.1.store(true, SeqCst);
            thread::sleep(SHORT);
            panic!("on purpose");
        });
    });
    wait_until(|| shared.1.load(SeqCst));
    assert!(panic_of(|| shared.0.call_once(|| ())).contains("an earlier initializer panicked"));
    assert!(panics.join().is_err());
}

#[test]
fn a_value_is_initialized_once() {
    everywhere(|| {
        let shared = Arc::new((OnceLock::new(), AtomicUsize::new(0)));
        assert_eq!(shared.0.get(), None);
        let threads = spawn_many(4, &shared, move |n, shared| {
            let (value, makers) = &*shared;
            let made = *value.get_or_init(|| {
                thread::sleep(SHORT);
                makers.fetch_add(1, SeqCst);
                n
            });
            assert_eq!(value.get(), Some(&made));
            made
        });
        let made: Vec<u32> = threads.into_iter().map(|thread| thread.join().unwrap()).collect();
        assert!(made.iter().all(|value| *value == made[0]), "two values: {made:?}");
        assert_eq!(shared.1.load(SeqCst), 1);
    });
}

#[test]
fn a_value_is_set_once() {
    everywhere(|| {
        let value = Arc::new(OnceLock::new());
        let other = spawn_with("other", &value, move |value| value.set(2).is_ok());
        let ours = value.set(1).is_ok();
        let theirs = other.join().unwrap();
        assert!(ours != theirs, "both or neither set it");
        assert_eq!(value.get(), Some(if ours { &1 } else { &2 }));
        assert_eq!(value.set(3), Err(3));

        let mut value = OnceLock::from(String::from("text"));
        assert_eq!(value.get_or_init(String::new), "text");
        value.get_mut().expect("it was made from one").push('!');
        assert_eq!(format!("{value:?}"), "OnceLock(\"text!\")");
        assert_eq!(value.into_inner().as_deref(), Some("text!"));
        assert_eq!(OnceLock::<u32>::default().into_inner(), None);
    });
}

#[test]
fn an_initializer_that_panics_outside_leaves_it_to_the_next() {
    let value = OnceLock::new();
    let made = catch_unwind(AssertUnwindSafe(|| *value.get_or_init(|| panic!("on purpose"))));
    assert!(made.is_err() && value.get().is_none());
    assert_eq!(value.get_or_init(|| 7), &7);
}

#[test]
fn an_initializer_that_needs_itself_is_reported_immediately() {
    let failure = failure_of(0, || {
        thread::spawn("sleeper", || thread::sleep(LONG)); // A pending timer prevents the usual deadlock report.
        let value = OnceLock::new();
        *value.get_or_init(|| *value.get_or_init(|| 7))
    });
    assert_failed(&failure, FailureKind::Deadlock, "`main` is waiting at labsim/tests/facade/once.rs");
    assert_failed(&failure, FailureKind::Deadlock, "for an initializer that it is running itself");
}

#[test]
fn a_deadlock_names_the_thread_that_initializes() {
    let failure = failure_of(0, || {
        let shared = Arc::new((Once::new(), AtomicBool::new(false)));
        spawn_with("slow", &shared, move |shared| {
            shared.0.call_once(|| {
                shared.1.store(true, SeqCst);
                thread::park();
            });
        });
        wait_until(|| shared.1.load(SeqCst));
        shared.0.call_once(|| ());
    });
    assert_failed(&failure, FailureKind::Deadlock, "for the initializer that `slow` is running");
}

#[test]
fn a_completed_once_runs_no_initializer_in_any_run() {
    static COMPLETED: Once = Once::new_completed();
    everywhere(|| {
        for once in [&COMPLETED, &Once::new_completed()] {
            once.call_once(|| panic!("the initializer has run"));
            assert_eq!(once.state(), OnceState::Done);
        }
    });
}
