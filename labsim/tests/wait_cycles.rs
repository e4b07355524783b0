//! Tests that threads which wait for each other are reported immediately, even while other threads keep running, and
//! that waits which can still end are not.

use labsim::sync::{Arc, Mutex, OnceLock, RwLock};
use labsim::{Config, Failure, FailureKind, simulate, thread};

use crate::common::MS;
use crate::spawn_with;

const SEEDS: u64 = 20;

#[derive(Default)]
struct Locks {
    mutexes: [Mutex<()>; 5],
    shared: [RwLock<()>; 2],
    once: OnceLock<()>,
}

type Thread = fn(&Arc<Locks>);

fn nap(milliseconds: u32) {
    thread::sleep(milliseconds * MS);
}

/// Runs each function on its own thread. The main thread ends the run after 100 ms, long before a wait counts as stuck.
/// Returns the failure, if there is one.
fn run(seed: u64, threads: &'static [Thread]) -> Option<Failure> {
    let mut config = Config::seed(seed);
    config.rules.waits_with_lock = true;
    let program = move || {
        let locks = Arc::new(Locks::default());
        for (number, body) in threads.iter().enumerate() {
            let locks = Arc::clone(&locks);
            thread::spawn(format!("thread {number}"), move || body(&locks));
        }
        nap(100);
    };
    simulate(config, program).result.err()
}

/// Asserts that every seed reports a deadlock of `count` threads, at `milliseconds`. Returns the last message.
#[track_caller]
fn assert_deadlocks(milliseconds: u128, count: usize, threads: &'static [Thread]) -> String {
    let mut message = String::new();
    for seed in 0..SEEDS {
        let failure = run(seed, threads).expect("the threads are deadlocked");
        assert_eq!(failure.kind, FailureKind::Deadlock, "{failure}");
        assert_eq!(failure.at.as_millis(), milliseconds, "{failure}");
        assert_eq!(failure.message.matches(" waits at ").count(), count, "{failure}");
        assert!(!failure.is_only_possible, "{failure}");
        message = failure.message;
    }
    message
}

#[track_caller]
fn assert_passes(threads: &'static [Thread]) {
    for seed in 0..SEEDS {
        let failure = run(seed, threads);
        assert!(failure.is_none(), "seed {seed}: {failure:?}");
    }
}

const TAKE_LINE: u32 = line!() + 3;

fn take(locks: &Locks, first: usize, second: usize) {
    let _first = locks.mutexes[first].lock();
    nap(10);
    let _second = locks.mutexes[second].lock();
}

#[test]
fn a_cycle_of_two_locks_is_reported_with_all_four_places() {
    let message = assert_deadlocks(10, 2, &[|locks| take(locks, 0, 1), |locks| take(locks, 1, 0)]);
    assert!(message.starts_with("deadlock: 2 threads are waiting for each other\n"), "{message}");
    assert_eq!(message.matches(&format!("took at {}:{TAKE_LINE}:", file!())).count(), 2, "{message}");
    assert_eq!(message.matches(&format!("waits at {}:{}:", file!(), TAKE_LINE + 2)).count(), 2, "{message}");
}

#[test]
fn a_long_cycle_is_reported_without_the_threads_that_only_wait_behind_it() {
    let threads: &[Thread] = &[
        |locks| take(locks, 0, 1),
        |locks| take(locks, 1, 2),
        |locks| take(locks, 2, 3),
        |locks| take(locks, 3, 0),
        |locks| take(locks, 4, 0),
    ];
    assert!(!assert_deadlocks(10, 4, threads).contains("thread 4"));
}

#[test]
fn a_cycle_may_include_a_join() {
    let joins_with_lock: &[Thread] = &[|locks| {
        let _held = locks.mutexes[0].lock();
        spawn_with("child", locks, |locks| take(locks, 1, 0)).join().unwrap();
    }];
    assert_deadlocks(10, 2, joins_with_lock);

    let joins_later: &[Thread] = &[|locks| {
        let _held = locks.mutexes[0].lock();
        let child = spawn_with("child", locks, |locks| drop(locks.mutexes[0].lock()));
        nap(10);
        child.join().unwrap();
    }];
    assert_deadlocks(10, 2, joins_later);
}

#[test]
fn a_cycle_may_include_an_initializer() {
    let threads: &[Thread] = &[
        |locks| {
            locks.once.get_or_init(|| {
                nap(10);
                drop(locks.mutexes[0].lock());
            });
        },
        |locks| {
            let _held = locks.mutexes[0].lock();
            nap(5);
            locks.once.get_or_init(|| ());
        },
    ];
    assert_deadlocks(10, 2, threads);
}

#[test]
fn a_writer_waits_for_every_reader() {
    let threads: &[Thread] = &[
        |locks| (locks.shared[0].read(), nap(50)).1,
        |locks| (locks.shared[0].read(), nap(10), locks.mutexes[0].lock()).1,
        |locks| (locks.shared[0].read(), nap(50)).1,
        |locks| (locks.mutexes[0].lock(), nap(5), locks.shared[0].write()).1,
    ];
    assert_deadlocks(10, 2, threads);
}

#[test]
fn a_second_read_waits_for_a_writer_that_waits_for_the_first() {
    let threads: &[Thread] = &[
        |locks| (locks.shared[0].read(), nap(10), locks.shared[0].read()).1,
        |locks| (nap(5), locks.shared[0].write()).0,
    ];
    assert_deadlocks(10, 2, threads);
}

#[test]
fn upgradable_readers_wait_for_each_other_but_not_for_readers() {
    let opposite: &[Thread] = &[
        |locks| (locks.shared[0].upgradable_read(), nap(10), locks.shared[1].upgradable_read()).1,
        |locks| (locks.shared[1].upgradable_read(), nap(10), locks.shared[0].upgradable_read()).1,
    ];
    assert_deadlocks(10, 2, opposite);
    assert_passes(&[
        |locks| (locks.shared[0].upgradable_read(), nap(20)).1,
        |locks| (locks.mutexes[0].lock(), nap(5), locks.shared[0].upgradable_read()).1,
        |locks| (locks.shared[0].read(), nap(10), locks.mutexes[0].lock()).1,
    ]);
}

#[test]
fn a_timeout_ends_a_cycle() {
    assert_passes(&[
        |locks| take(locks, 0, 1),
        |locks| (locks.mutexes[1].lock(), nap(5), locks.mutexes[0].try_lock_for(20 * MS)).1,
    ]);
    assert_passes(&[
        |locks| (locks.shared[0].read(), nap(10), locks.shared[0].read()).1,
        |locks| (nap(5), locks.shared[0].try_write_for(20 * MS)).0,
    ]);
}
