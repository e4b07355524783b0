//! Tests the atomics: what each operation returns, and that a thread can be preempted at each one.

use labsim::sync::Arc;
use labsim::sync::atomic::{AtomicBool, AtomicI32, AtomicI64, AtomicU32, AtomicU64, AtomicUsize, Ordering::SeqCst};
use labsim::time::Duration;
use labsim::{Config, Preemption, simulate, thread};

use super::{SCENARIO_SEEDS, SEARCH_SEEDS, everywhere};
use crate::{join_all, spawn_many, spawn_with};

/// Checks the results of the basic operations of each given atomic integer type.
macro_rules! check_numbers {
    ($($name:ident)*) => {$(
        let mut word = $name::new(5);
        assert_eq!(word.load(SeqCst), 5);
        word.store(6, SeqCst);
        assert_eq!(word.swap(7, SeqCst), 6);
        assert_eq!(word.compare_exchange(6, 0, SeqCst, SeqCst), Err(7));
        assert_eq!(word.compare_exchange(7, 8, SeqCst, SeqCst), Ok(7));
        assert_eq!(word.fetch_add(2, SeqCst), 8);
        assert_eq!(word.fetch_sub(1, SeqCst), 10);
        assert_eq!(word.fetch_max(20, SeqCst), 9);
        assert_eq!(word.fetch_max(3, SeqCst), 20);
        assert_eq!(word.fetch_min(30, SeqCst), 20);
        assert_eq!(word.fetch_min(4, SeqCst), 20);
        *word.get_mut() += 1;
        assert_eq!(word.into_inner(), 5);
        assert_eq!($name::default().into_inner(), 0);
    )*};
}

#[test]
fn every_operation_returns_what_std_returns() {
    everywhere(|| {
        check_numbers!(AtomicI32 AtomicI64 AtomicU32 AtomicU64 AtomicUsize);
    });
}

#[test]
fn a_flag_is_set_swapped_and_exchanged() {
    everywhere(|| {
        let mut flag = AtomicBool::default();
        assert!(!flag.load(SeqCst));
        flag.store(true, SeqCst);
        assert!(flag.swap(false, SeqCst));
        assert_eq!(flag.compare_exchange(true, true, SeqCst, SeqCst), Err(false));
        assert_eq!(flag.compare_exchange(false, true, SeqCst, SeqCst), Ok(false));
        *flag.get_mut() = !*flag.get_mut();
        assert!(!flag.into_inner());
    });
}

#[test]
fn a_sum_wraps_around() {
    everywhere(|| {
        let word = AtomicU32::new(u32::MAX);
        assert_eq!(word.fetch_add(2, SeqCst), u32::MAX);
        assert_eq!(word.fetch_sub(2, SeqCst), 1);
        assert_eq!(word.load(SeqCst), u32::MAX);
    });
}

#[test]
fn no_addition_is_lost() {
    everywhere(|| {
        let sum = Arc::new(AtomicU64::new(0));
        let adders = spawn_many(4, &sum, move |_, sum| (0..100).for_each(|_| _ = sum.fetch_add(1, SeqCst)));
        join_all(adders);
        assert_eq!(sum.load(SeqCst), 400);
    });
}

/// Shows that a load followed by a store is not atomic, as some seed loses an update between them.
#[test]
fn some_seed_comes_between_a_load_and_a_store() {
    let add = |word: &AtomicU32| word.store(word.load(SeqCst) + 1, SeqCst);
    let sum_under = |seed| {
        let scenario = move || {
            let sum = Arc::new(AtomicU32::new(0));
            let theirs = Arc::clone(&sum);
            let other = thread::spawn("other", move || add(&theirs));
            add(&sum);
            other.join().unwrap();
            sum.load(SeqCst)
        };
        simulate(Config::seed(seed), scenario).result.unwrap()
    };
    assert!((0..SEARCH_SEEDS).any(|seed| sum_under(seed) == 1));
    assert!((0..SEARCH_SEEDS).any(|seed| sum_under(seed) == 2));
}

/// Shows that a spin loop advances virtual time. If operations took no time, the timer would never expire.
#[test]
fn a_loop_that_only_loads_sees_a_timer_pass() {
    for rate in Preemption::ALL {
        for seed in 0..SCENARIO_SEEDS / 10 {
            let scenario = || {
                let done = Arc::new(AtomicBool::new(false));
                spawn_with("timer", &done, move |done| {
                    thread::sleep(Duration::from_millis(10));
                    done.store(true, SeqCst);
                });
                while !done.load(SeqCst) {}
            };
            let outcome = simulate(Config::seed(seed).preemption(rate), scenario);
            outcome.result.unwrap();
            assert!(outcome.elapsed >= Duration::from_millis(10), "over after {:?}", outcome.elapsed);
            assert!(outcome.steps > 5_000, "only {} steps in 10 ms", outcome.steps);
        }
    }
}

#[test]
fn small_words_and_pointers_have_their_operations() {
    use labsim::sync::atomic::{AtomicI8, AtomicPtr, Ordering::SeqCst};
    static SMALL: AtomicI8 = AtomicI8::new(0);
    everywhere(|| {
        SMALL.store(-2, SeqCst);
        assert_eq!(
            (SMALL.fetch_nand(7, SeqCst), SMALL.update(SeqCst, SeqCst, |n| n * 2), SMALL.load(SeqCst)),
            (-2, -7, -14)
        );
        let mut words = [0_u32; 3];
        let pointer = AtomicPtr::from(words.as_mut_ptr());
        pointer.fetch_ptr_add(2, SeqCst);
        pointer.fetch_byte_sub(4, SeqCst);
        assert_eq!(pointer.into_inner(), &raw mut words[1]);
    });
}
