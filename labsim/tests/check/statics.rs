//! Nothing passes from one run to the next: not in labsim's statics, and not on the OS thread.
//!
//! Boundary: several runs of one process, on Linux.

use std::cell::Cell;
use std::collections::{BTreeSet, HashSet};

use labsim::sync::atomic::{AtomicU32, Ordering::SeqCst};
use labsim::sync::{Condvar, LazyLock, Mutex, Once, OnceLock, RwLock};
use labsim::{Config, simulate, thread};

use super::{assert_says, green, red, usual};

#[test]
fn statics_begin_anew_even_if_runs_overlap() {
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
    std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(|| green(usual, body)))));
    assert_eq!(NEXT.load(SeqCst), 600, "OS threads see what all runs did");
    NEXT.store(600, SeqCst);
    assert_eq!(simulate(Config::seed(0), || NEXT.load(SeqCst)).result.unwrap(), 600);
}

#[test]
fn data_that_cannot_be_reset_is_refused_with_the_remedy() {
    static SET: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    assert_says(red(usual, || _ = SET.lock().insert(1)), "LazyLock::new");
}

#[test]
fn runs_share_an_os_thread_only_while_they_leave_nothing_on_it() {
    thread_local!(static USES: Cell<u8> = const { Cell::new(0) });
    let threads = |body: fn()| {
        let run = |seed| {
            simulate(Config::seed(seed), move || {
                body();
                std::thread::current().id()
            })
            .result
            .unwrap()
        };
        (0..100).map(run).collect::<HashSet<_>>().len()
    };
    assert_eq!(threads(|| USES.set(1)), 100);
    assert_eq!(threads(|| drop(HashSet::from([1]))), 100);
    // A wait for a lock of labsim that another test holds leaves a trace too.
    assert!(threads(|| thread::spawn("clean", || {}).join().unwrap()) < 100);
    green(usual, || assert_eq!(USES.replace(1), 0));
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
    std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(|| green(usual, body)))));
}
