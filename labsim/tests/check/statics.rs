//! Tests that no state leaks from one run to the next, through labsim's statics or through the OS thread.

use std::cell::Cell;
use std::collections::{BTreeSet, HashSet};
use std::ptr::null_mut;

use labsim::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, AtomicUsize, Ordering::SeqCst};
use labsim::sync::{Condvar, FairMutex, LazyLock, Mutex, MutexGuard, Once, OnceLock, RwLock};
use labsim::{Config, simulate, std_like, thread};

use super::{assert_passes, assert_says, first_failure, usual};

#[test]
fn statics_are_reset_even_if_runs_overlap() {
    static COUNT: Mutex<u32> = Mutex::new(7);
    static CHANGED: Condvar = Condvar::new();
    static NAMES: RwLock<Vec<String>> = RwLock::new(Vec::new());
    static NEXT: AtomicU32 = AtomicU32::new(0);
    static ONCE: Once = Once::new();
    static SEED: OnceLock<Option<u64>> = OnceLock::new();
    static SET: LazyLock<Mutex<BTreeSet<u8>>> = LazyLock::new(Mutex::default);
    let body = || {
        assert_eq!((NEXT.fetch_add(1, SeqCst), NEXT.load(SeqCst)), (0, 1));
        assert_eq!(*SEED.get_or_init(labsim::seed), labsim::seed());
        assert!(SET.lock().insert(1) && NAMES.read().is_empty());
        ONCE.call_once(|| NAMES.write().push("once".to_owned()));
        *COUNT.lock() += 1;
        thread::spawn("left behind", || CHANGED.wait(&mut COUNT.lock()));
        assert_eq!((*COUNT.lock(), NAMES.read().len()), (8, 1));
    };
    std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(|| assert_passes(usual, body)))));
    assert_eq!(NEXT.load(SeqCst), 600, "OS threads see what all runs did");
    NEXT.store(600, SeqCst);
    assert_eq!(simulate(Config::seed(0), || NEXT.load(SeqCst)).result.unwrap(), 600);
}

#[test]
fn data_that_cannot_be_reset_is_rejected_with_the_remedy() {
    static SET: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    assert_says(first_failure(usual, || _ = SET.lock().insert(1)), "LazyLock::new");
}

#[test]
fn stds_thread_locals_are_shared_within_a_run_and_new_in_the_next() {
    thread_local!(static USES: Cell<u8> = const { Cell::new(0) });
    assert_passes(usual, || {
        assert_eq!(USES.replace(1), 0);
        assert_eq!(thread::spawn("other", || USES.get()).join().unwrap(), 1);
    });
    let thread_of = |seed| simulate(Config::seed(seed), || std::thread::current().id()).result.unwrap();
    assert_eq!((0..20).map(thread_of).collect::<HashSet<_>>().len(), 20);
}

/// Allocates a number on the heap and returns a raw pointer for a test to store in a static. The tests never free the
/// memory, so they remain sound even if labsim has a bug.
fn allocated() -> *mut u64 {
    Box::into_raw(Box::new(7))
}

#[test]
fn a_pointer_that_a_run_has_taken_is_not_handed_to_the_next() {
    static POINTER: AtomicPtr<u64> = AtomicPtr::new(null_mut());
    static ADDRESS: AtomicUsize = AtomicUsize::new(0);
    static FREE_LIST: Mutex<Vec<usize>> = Mutex::new(Vec::new());
    POINTER.store(allocated(), SeqCst);
    ADDRESS.store(allocated().addr(), SeqCst);
    FREE_LIST.lock().push(allocated().addr());
    let bodies: [fn(); 3] =
        [|| _ = POINTER.swap(null_mut(), SeqCst), || _ = ADDRESS.swap(0, SeqCst), || _ = FREE_LIST.lock().pop()];
    for body in bodies {
        simulate(Config::seed(0), body).result.unwrap();
        let failure = first_failure(usual, body);
        assert_says(&failure, "this static cannot be reset");
        assert_says(&failure, "store the pointer in the body");
        assert_says(failure.place.unwrap(), file!());
    }
    assert!(POINTER.load(SeqCst).is_null());
    POINTER.store(allocated(), SeqCst);
    simulate(Config::seed(0), bodies[0]).result.expect("a new pointer serves one more run");
}

#[test]
fn pointers_that_stay_valid_are_reset() {
    static DEFAULT: u64 = 1;
    static TO_A_STATIC: AtomicPtr<u64> = AtomicPtr::new((&raw const DEFAULT).cast_mut());
    static NULL: AtomicPtr<u64> = AtomicPtr::new(null_mut());
    static BORROWED: AtomicPtr<u64> = AtomicPtr::new(null_mut());
    static OVERWRITTEN: AtomicPtr<u64> = AtomicPtr::new(null_mut());
    static LARGE_NUMBER: AtomicUsize = AtomicUsize::new(usize::MAX >> 24);
    BORROWED.store(allocated(), SeqCst);
    OVERWRITTEN.store(allocated(), SeqCst);
    assert_passes(usual, || {
        assert!(std::ptr::eq(TO_A_STATIC.swap(allocated(), SeqCst), &DEFAULT));
        assert!(NULL.swap(allocated(), SeqCst).is_null());
        BORROWED.store(BORROWED.swap(null_mut(), SeqCst), SeqCst);
        OVERWRITTEN.store(allocated(), SeqCst);
        assert!(!OVERWRITTEN.swap(null_mut(), SeqCst).is_null());
        assert_eq!(LARGE_NUMBER.fetch_add(1, SeqCst), usize::MAX >> 24);
    });
}

#[test]
fn os_threads_never_find_a_pointer_that_a_run_has_failed_to_store() {
    static DEFAULT: u64 = 1;
    static SLOT: AtomicPtr<u64> = AtomicPtr::new((&raw const DEFAULT).cast_mut());
    simulate(Config::seed(0), || SLOT.store(null_mut(), SeqCst)).result.unwrap();
    assert_passes(usual, || assert!(SLOT.compare_exchange(null_mut(), allocated(), SeqCst, SeqCst).is_err()));
    assert!(SLOT.load(SeqCst).is_null());
}

#[test]
fn a_store_between_runs_counts_even_if_it_changes_nothing() {
    static PLAIN: Mutex<u32> = Mutex::new(0);
    static MAPPED: Mutex<Vec<u32>> = Mutex::new(Vec::new());
    static FAIR: FairMutex<u32> = FairMutex::new(0);
    static SHARED: RwLock<u32> = RwLock::new(0);
    static LIKE_STD: std_like::sync::Mutex<u32> = std_like::sync::Mutex::new(0);
    static SWAPPED: AtomicU32 = AtomicU32::new(0);
    static UPDATED: AtomicU32 = AtomicU32::new(0);
    fn add_one(number: &mut u32) -> u32 {
        std::mem::replace(number, *number + 1)
    }
    type Case = (fn(u32), fn() -> u32);
    MAPPED.lock().push(0);
    let cases: [Case; 7] = [
        (|n| *PLAIN.lock() = n, || add_one(&mut PLAIN.lock())),
        (|n| *MutexGuard::map(MAPPED.lock(), |all| &mut all[0]) = n, || add_one(&mut MAPPED.lock()[0])),
        (|n| *FAIR.lock() = n, || add_one(&mut FAIR.lock())),
        (|n| *SHARED.write() = n, || add_one(&mut SHARED.write())),
        (|n| *LIKE_STD.lock().unwrap() = n, || add_one(&mut LIKE_STD.lock().unwrap())),
        (|n| _ = SWAPPED.swap(n, SeqCst), || SWAPPED.fetch_add(1, SeqCst)),
        (|n| _ = UPDATED.update(SeqCst, SeqCst, |_| n), || UPDATED.fetch_add(1, SeqCst)),
    ];
    let found = cases.map(|(store, body)| {
        [1, 2, 3, 4].map(|number| {
            store(number);
            simulate(Config::seed(0), body).result.unwrap()
        })
    });
    assert_eq!(found, [[1, 2, 3, 4]; 7]);
}

#[test]
fn data_that_cannot_be_copied_serves_one_run_after_each_store() {
    static SET: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    for seed in 0..3 {
        SET.lock().clear();
        assert!(simulate(Config::seed(seed), || SET.lock().insert(1)).result.unwrap());
    }
    assert_eq!(SET.lock().len(), 1);
    assert_says(first_failure(usual, || _ = SET.lock().insert(1)), "LazyLock::new");
}

#[test]
fn a_failure_after_the_reset_of_a_static_names_the_static_and_the_remedy() {
    static ONCE: Once = Once::new();
    static CELL: OnceLock<()> = OnceLock::new();
    static LAZY: LazyLock<()> = LazyLock::new(|| set_logger(2));
    static FLAG: AtomicBool = AtomicBool::new(false);
    static LOCKED_FLAG: Mutex<bool> = Mutex::new(false);
    fn set_logger(which: usize) {
        static LOGGERS: [std::sync::OnceLock<()>; 5] = [const { std::sync::OnceLock::new() }; 5];
        LOGGERS[which].set(()).expect("a logger is set already");
    }
    let first_line = line!() + 2;
    let bodies: [fn(); 5] = [
        || ONCE.call_once(|| set_logger(0)),
        || *CELL.get_or_init(|| set_logger(1)),
        || *LAZY,
        || _ = (!FLAG.swap(true, SeqCst)).then(|| set_logger(3)),
        || _ = (!std::mem::replace(&mut *LOCKED_FLAG.lock(), true)).then(|| set_logger(4)),
    ];
    for (line, body) in (first_line..).zip(bodies) {
        let failure = first_failure(usual, body);
        assert_says(&failure, &format!("including the static used at {}:{line}:", file!()));
        assert_says(&failure, "use std's Once");
    }
}

#[test]
fn the_first_run_that_uses_a_static_does_not_blame_a_reset() {
    static ONCE: Once = Once::new();
    let failure = first_failure(usual, || ONCE.call_once(|| panic!("a mistake of its own")));
    assert!(!failure.to_string().contains("resets its statics"), "{failure}");
}

#[test]
fn runs_begin_with_what_an_os_thread_has_put_into_a_lock() {
    static NUMBER: Mutex<u32> = Mutex::new(0);
    for number in [1, 2] {
        *NUMBER.lock() = number;
        for seed in 0..2 {
            simulate(Config::seed(seed), || *NUMBER.lock() *= 10).result.unwrap();
            assert_eq!(*NUMBER.lock(), 10 * number);
        }
    }
}

#[test]
fn a_static_spin_lock_keeps_other_runs_out() {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    static GUARDED: std::sync::Mutex<()> = std::sync::Mutex::new(());
    let body = || {
        while TAKEN.swap(1, SeqCst) == 1 {}
        let guarded = GUARDED.try_lock().expect("no other thread is here");
        std::thread::yield_now();
        drop(guarded);
        TAKEN.store(0, SeqCst);
    };
    std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(|| assert_passes(usual, body)))));
}
