//! Tests that opposite lock orders are reported even if no deadlock occurs, and that common patterns that cannot
//! deadlock are not reported.
//!
//! The threads in these scenarios run a few milliseconds apart, so they never actually block each other.

use labsim::node::Node;
use labsim::sync::{Arc, Condvar, Mutex, RwLock};
use labsim::{Config, Failure, FailureKind, simulate, thread};

use crate::common::MS;
use crate::spawn_with;

const SEEDS: u64 = 50;
type Locks = Arc<[Mutex<u32>; 4]>;

fn watched(seed: u64) -> Config {
    Config { lock_order: true, ..Config::seed(seed) }
}

/// Runs each function in `scenarios` on its own thread, one after the other, with the same set of locks.
fn one_after_another<L: Clone + Default + Send + 'static>(scenarios: &[fn(&L)]) {
    let locks = L::default();
    for (number, scenario) in scenarios.iter().enumerate() {
        let (locks, scenario) = (locks.clone(), *scenario);
        thread::spawn(format!("thread {number}"), move || {
            thread::sleep((number as u32 + 1) * MS);
            scenario(&locks);
        });
    }
    thread::sleep(10 * MS);
}

/// Asserts that `scenario` is reported as a deadlock for every seed when `Config::lock_order` is enabled, and never
/// when it is disabled.
#[track_caller]
fn assert_reported(scenario: fn()) -> Failure {
    let mut found = None;
    for seed in 0..SEEDS {
        simulate(Config::seed(seed), scenario).result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        let outcome = simulate(watched(seed), scenario);
        assert!(!outcome.abandoned);
        let failure = outcome.result.expect_err(&format!("seed {seed} finds nothing"));
        assert_eq!(failure.kind, FailureKind::Deadlock, "{failure}");
        assert!(failure.is_only_possible, "{failure}");
        found = Some(failure);
    }
    found.expect("there are seeds")
}

#[track_caller]
fn assert_not_reported(scenario: fn()) {
    for seed in 0..SEEDS {
        let plain = simulate(Config::seed(seed), scenario);
        let outcome = simulate(watched(seed), scenario);
        outcome.result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        assert_eq!((outcome.hash, outcome.steps), (plain.hash, plain.steps), "it changes nothing");
    }
}

fn take(first: &Mutex<u32>, second: &Mutex<u32>) {
    let _first = first.lock();
    *second.lock() += 1;
}

#[test]
fn two_locks_in_opposite_orders() {
    let failure = assert_reported(|| {
        one_after_another::<Locks>(&[|locks| take(&locks[0], &locks[1]), |locks| take(&locks[1], &locks[0])])
    });
    assert_eq!(failure.thread, "thread 1");
    let lines: Vec<&str> = failure.message.lines().collect();
    let [headline, second, first] = lines[..] else { panic!("{failure}") };
    assert_eq!(
        headline,
        "possible deadlock: `thread 1` and `thread 0` take two locks in opposite orders; \
         under another schedule they could block each other forever"
    );
    let line = |text: &str| {
        let row = text.split("labsim/tests/lock_order.rs:").nth(1).expect(text).split(':').next().expect(text);
        row.parse::<u32>().expect(text)
    };
    let (at_first, at_second) = (line(first), line(second));
    assert_eq!(at_first, at_second, "both in `take`");
    assert!(second.starts_with("  `thread 1` took the first lock at ") && second.ends_with(", at 0.002s"), "{second}");
    assert!(second.contains(" and then the second lock at labsim/tests/lock_order.rs:"), "{second}");
    assert!(first.starts_with("  `thread 0` took the second lock at ") && first.ends_with(", at 0.001s"), "{first}");
    assert!(first.contains(" and then the first lock at "), "{first}");
}

#[test]
fn three_locks_in_a_cycle() {
    let failure = assert_reported(|| {
        one_after_another::<Locks>(&[
            |locks| take(&locks[1], &locks[2]),
            |locks| take(&locks[0], &locks[1]),
            |locks| take(&locks[2], &locks[0]),
        ]);
    });
    let expected = "possible deadlock: `thread 2` and `thread 1` and `thread 0` take three locks in a cycle; ";
    assert!(failure.message.starts_with(expected), "{failure}");
    assert_eq!(failure.message.lines().count(), 4);
    assert!(failure.message.contains("`thread 0` took the third lock at "), "{failure}");
}

#[test]
fn the_report_names_nodes() {
    let failure = assert_reported(|| {
        let locks = Locks::default();
        for number in [0, 1] {
            let theirs = Arc::clone(&locks);
            Node::new(format!("S{number}")).spawn("server", move || {
                thread::sleep((number + 1) * MS);
                take(&theirs[number as usize], &theirs[1 - number as usize]);
            });
        }
        thread::sleep(10 * MS);
    });
    assert!(
        failure.message.starts_with("possible deadlock: `server` of S1 and `server` of S0 take two locks"),
        "{failure}"
    );
    assert_eq!(failure.node.as_deref(), Some("S1"));
}

#[test]
fn one_order_is_not_reported() {
    assert_not_reported(|| {
        one_after_another::<Locks>(&[|locks| take(&locks[0], &locks[1]), |locks| take(&locks[0], &locks[1])])
    });
    assert_not_reported(|| {
        one_after_another::<Locks>(&[
            |locks| take(&locks[0], &locks[1]),
            |locks| take(&locks[1], &locks[2]),
            |locks| take(&locks[0], &locks[2]),
        ]);
    });
}

#[test]
fn one_thread_alone_is_not_reported() {
    assert_not_reported(|| {
        one_after_another::<Locks>(&[|locks| {
            take(&locks[0], &locks[1]);
            take(&locks[1], &locks[0]);
        }]);
    });
    // This cycle could deadlock only if three different threads were involved.
    assert_not_reported(|| {
        one_after_another::<Locks>(&[
            |locks| {
                take(&locks[0], &locks[1]);
                take(&locks[1], &locks[2]);
            },
            |locks| take(&locks[2], &locks[0]),
        ]);
    });
}

fn take_guarded(locks: &Locks, first: usize, second: usize) {
    let _guard = locks[3].lock();
    take(&locks[first], &locks[second]);
}

#[test]
fn a_common_guard_lock_prevents_the_deadlock() {
    assert_not_reported(|| {
        one_after_another::<Locks>(&[|locks| take_guarded(locks, 0, 1), |locks| take_guarded(locks, 1, 0)])
    });
    assert_not_reported(|| {
        one_after_another::<Locks>(&[
            |locks| take_guarded(locks, 0, 1),
            |locks| take(&locks[1], &locks[2]),
            |locks| take_guarded(locks, 2, 0),
        ]);
    });
    assert_reported(|| {
        one_after_another::<Locks>(&[|locks| take_guarded(locks, 0, 1), |locks| take(&locks[1], &locks[0])])
    });
    assert_reported(|| {
        one_after_another::<Locks>(&[|locks| take(&locks[1], &locks[0]), |locks| take_guarded(locks, 0, 1)])
    });
}

#[test]
fn a_thread_started_later_is_not_reported() {
    assert_not_reported(|| {
        let locks = Locks::default();
        take(&locks[0], &locks[1]);
        spawn_with("later", &locks, move |locks| take(&locks[1], &locks[0])).join().unwrap();
    });
    // This time, the first thread acquires the locks again after spawning the second thread.
    assert_reported(|| {
        let locks = Locks::default();
        take(&locks[0], &locks[1]);
        spawn_with("later", &locks, move |locks| {
            take(&locks[1], &locks[0]);
            thread::sleep(5 * MS);
        });
        thread::sleep(MS);
        take(&locks[0], &locks[1]);
    });
}

#[test]
fn a_tried_lock_is_not_reported() {
    assert_not_reported(|| {
        one_after_another::<Locks>(&[
            |locks| take(&locks[0], &locks[1]),
            |locks| {
                let _first = locks[1].lock();
                drop(locks[0].try_lock().unwrap());
                drop(locks[0].try_lock_for(MS).unwrap());
            },
        ]);
    });
    assert_reported(|| {
        one_after_another::<Locks>(&[
            |locks| take(&locks[0], &locks[1]),
            |locks| {
                let _tried = locks[1].try_lock().unwrap();
                *locks[0].lock() += 1;
            },
        ]);
    });
}

/// Shows that retaking the mutex at the end of a `Condvar` wait counts in the lock-order check. A thread that holds a
/// second lock during the wait thus takes the two in the opposite order.
#[test]
fn a_wait_takes_its_lock_again() {
    assert_reported(|| {
        one_after_another::<Locks>(&[
            |locks| {
                let mut first = locks[0].lock();
                let _second = locks[1].lock();
                Condvar::new().wait_for(&mut first, MS / 2);
            },
            |locks| take(&locks[0], &locks[1]),
        ]);
    });
}

/// The read-write locks that a test's threads share. Locks 0 and 1 are taken in opposite orders, and lock 2 can be held
/// around both.
type Shared = Arc<[RwLock<u32>; 3]>;

#[test]
fn readers_do_not_block_each_other() {
    fn reads(locks: &Shared, first: usize, second: usize) -> u32 {
        let first = locks[first].read();
        *first + *locks[second].read()
    }
    fn reads_and_writes(locks: &Shared, first: usize, second: usize) {
        let first = locks[first].read();
        *locks[second].write() += *first;
    }
    assert_not_reported(|| {
        one_after_another::<Shared>(&[|locks| _ = reads(locks, 0, 1), |locks| _ = reads(locks, 1, 0)])
    });
    assert_not_reported(|| {
        one_after_another::<Shared>(&[|locks| _ = reads(locks, 0, 1), |locks| reads_and_writes(locks, 1, 0)])
    });
    assert_reported(|| {
        one_after_another::<Shared>(&[|locks| reads_and_writes(locks, 0, 1), |locks| reads_and_writes(locks, 1, 0)])
    });
    // Acquiring the same read lock twice does not change the result.
    assert_not_reported(|| {
        one_after_another::<Shared>(&[
            |locks| {
                let first = locks[0].read();
                let _again = locks[0].read();
                assert!(locks[1].try_write().is_some(), "{}", *first);
            },
            |locks| reads_and_writes(locks, 1, 0),
        ]);
    });
}

#[test]
fn a_guard_lock_that_both_read_does_not_count() {
    fn read_guarded(locks: &Shared, first: usize, second: usize) {
        let _guard = locks[2].read();
        let _first = locks[first].write();
        *locks[second].write() += 1;
    }
    assert_reported(|| {
        one_after_another::<Shared>(&[|locks| read_guarded(locks, 0, 1), |locks| read_guarded(locks, 1, 0)])
    });
    assert_not_reported(|| {
        one_after_another::<Shared>(&[
            |locks| read_guarded(locks, 0, 1),
            |locks| {
                let _guard = locks[2].write();
                let _first = locks[1].write();
                *locks[0].write() += 1;
            },
        ]);
    });
}

/// Shows that the lock-order check does not ignore repeated acquisitions. The main thread first acquires two locks
/// before spawning a thread that uses the opposite order, so no deadlock is possible. It then acquires them again after
/// the spawn, which could deadlock and is reported.
#[test]
fn a_repeated_acquisition_counts_again() {
    assert_reported(|| {
        let locks = Locks::default();
        take(&locks[0], &locks[1]);
        let later = spawn_with("later", &locks, move |locks| {
            thread::sleep(2 * MS);
            take(&locks[1], &locks[0]);
        });
        take(&locks[0], &locks[1]);
        later.join().unwrap();
    });
}

/// Shows that the lock-order check remembers several recent acquisitions of each pair of locks. It finds a cycle
/// involving an earlier acquisition even if the latest one is harmless because a third lock guards it.
#[test]
fn the_latest_acquisitions_are_remembered() {
    assert_reported(|| {
        let locks = Locks::default();
        for _ in 0..20 {
            spawn_with("former", &locks, move |locks| take(&locks[0], &locks[1])).join().unwrap();
        }
        let scenarios: [fn(&Locks); 3] =
            [|locks| take(&locks[0], &locks[1]), |locks| take_guarded(locks, 0, 1), |locks| take_guarded(locks, 1, 0)];
        for (number, scenario) in scenarios.into_iter().enumerate().rev() {
            let locks = Arc::clone(&locks);
            thread::spawn("present", move || {
                thread::sleep((number as u32 + 1) * MS);
                scenario(&locks);
            });
        }
        thread::sleep(10 * MS);
    });
}

/// Shows that the lock-order check still finds opposite orders of two long-lived locks while thousands of short-lived
/// locks overflow its table.
#[test]
fn old_locks_and_threads_are_forgotten() {
    fn many(opposite: bool) {
        let locks = Locks::default();
        for number in 0..500 {
            let request = spawn_with("request", &locks, move |locks| {
                let state = locks[0].lock();
                (0..20).for_each(|_| *Mutex::new(0).lock() += *state);
                *locks[1].lock() += 1;
            });
            if opposite && number == 450 {
                take(&locks[1], &locks[0]);
            }
            request.join().unwrap();
        }
    }
    simulate(watched(1), || many(false)).result.unwrap();
    let found = (0..SEEDS).filter(|seed| simulate(watched(*seed), || many(true)).result.is_err()).count() as u64;
    assert_eq!(found, SEEDS);
}
