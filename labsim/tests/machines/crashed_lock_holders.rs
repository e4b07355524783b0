//! Tests what a node's crash does to read-write locks, `Once` and `OnceLock` initializers, and barriers.

use std::mem::DropGuard;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use labsim::node::Node;
use labsim::sync::{Arc, Barrier, Once, OnceLock, OnceState, RwLock};
use labsim::{FailureKind, thread};

use super::{MS, at_a_crash, failure, let_others_run, must_hit, run_seeds};
use crate::{spawn_on, spawn_with};

// Read-write locks.

/// Returns an `RwLock` containing 7 that is read-locked by three parked threads on `node`.
fn read_by_three(node: Node) -> Arc<RwLock<u32>> {
    let number = Arc::new(RwLock::new(7));
    for _ in 0..3 {
        spawn_on(node, "reader", &number, move |number| {
            let _reading = number.read();
            thread::park();
        });
    }
    thread::sleep(MS);
    number
}

#[test]
fn a_writer_gets_the_lock_of_dead_readers() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let number = read_by_three(doomed);
        let writer = spawn_with("writer", &number, move |number| *number.write() += 1);
        thread::sleep(MS);
        assert!(!writer.is_finished());

        doomed.crash();
        writer.join().unwrap();
        assert_eq!(*number.read(), 8);
    });
}

#[test]
fn readers_get_the_lock_of_a_dead_writer() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let number = Arc::new(RwLock::new(7));
        let theirs = Arc::clone(&number);
        doomed.spawn("writer", move || {
            let mut writing = theirs.write();
            *writing = 8;
            thread::park();
        });
        thread::sleep(MS);
        let readers = ["tick", "tock"].map(|name| spawn_with(name, &number, move |number| *number.read()));
        thread::sleep(MS);
        doomed.crash();
        readers.into_iter().for_each(|reader| assert_eq!(reader.join().unwrap(), 8));
    });
}

#[test]
fn a_reader_behind_a_writer_continues_when_the_writer_dies() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let number = Arc::new(RwLock::new(7));
        let reading = number.read();
        spawn_on(doomed, "writer", &number, move |number| *number.write() += 1);
        let_others_run();
        let late = spawn_with("late", &number, move |number| *number.read());
        let_others_run();
        assert!(!late.is_finished());

        doomed.crash();
        assert_eq!(late.join().unwrap(), 7);
        drop(reading);
    });
}

#[test]
fn the_turn_to_write_is_passed_on_when_the_chosen_writer_is_killed() {
    must_hit(|| {
        let doomed = Node::new("doomed");
        let number = Arc::new(RwLock::new(0));
        let held = number.write();
        let dead = spawn_on(doomed, "to be killed", &number, |number| *number.write() += 1);
        let live = spawn_with("to go on", &number, |number| *number.write() += 1);
        let_others_run();
        drop(held);
        let chosen_is_next = !dead.is_finished() && !live.is_finished();
        doomed.crash();
        live.join().expect("the lock is free and no waiter was woken");
        chosen_is_next
    });
}

/// Releasing a `RwLock` wakes a waiting reader or writer. If that thread crashes before it takes the lock, another
/// waiter gets the lock.
#[test]
fn the_turn_goes_to_a_writer_or_reader_when_the_chosen_are_killed() {
    for reader_dies in [true, false] {
        must_hit(if reader_dies { || kill_one_sort(true) } else { || kill_one_sort(false) });
    }
}

fn kill_one_sort(reader_dies: bool) -> bool {
    let (doomed, other) = (Node::new("doomed"), Node::new("other"));
    let (readers, writers) = if reader_dies { (doomed, other) } else { (other, doomed) };
    let number = Arc::new(RwLock::new(7));
    let held = number.write();
    let reader = spawn_on(readers, "reader", &number, move |number| drop(number.read()));
    let writer = spawn_on(writers, "writer", &number, move |number| drop(number.write()));
    let_others_run();
    drop(held);
    let chosen_is_next = !reader.is_finished() && !writer.is_finished();
    doomed.crash();
    let live = if reader_dies { writer } else { reader };
    live.join().expect("the lock is free and no waiter was woken");
    chosen_is_next
}

#[test]
fn a_dying_destructor_writes_under_a_lock_that_other_dead_threads_read() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let number = read_by_three(doomed);
        spawn_on(doomed, "writer", &number, move |number| {
            let _last = DropGuard::new((), |()| *number.write() += 1);
            thread::park();
        });
        thread::sleep(MS);
        doomed.crash();
        assert_eq!(*number.read(), 8);
    });
}

/// A destructor of a crashed thread must not wait, so it gets a read lock even though a writer is queued.
#[test]
fn a_dying_destructor_reads_though_a_writer_waits() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let number = Arc::new(RwLock::new(7));
        let seen = Arc::new(AtomicU32::new(0));
        let (theirs, sees) = (Arc::clone(&number), Arc::clone(&seen));
        doomed.spawn("reader", move || {
            let _last = DropGuard::new((), |()| sees.store(*theirs.read(), Ordering::Relaxed));
            thread::park();
        });
        thread::sleep(MS);
        let reading = number.read();
        let writer = spawn_with("writer", &number, move |number| *number.write() += 1);
        let_others_run();
        doomed.crash();
        assert_eq!(seen.load(Ordering::Relaxed), 7);
        drop(reading);
        writer.join().unwrap();
    });
}

#[test]
fn a_dying_destructor_that_needs_a_lock_that_a_live_thread_reads_fails_the_run() {
    let failure = failure(1, || {
        let doomed = Node::new("doomed");
        let number = Arc::new(RwLock::new(7));
        spawn_on(doomed, "wanter", &number, move |number| {
            let _last = DropGuard::new((), |()| drop(number.write()));
            thread::park();
        });
        thread::sleep(MS);
        let _reading = number.read();
        doomed.crash();
    });
    assert_eq!(failure.kind, FailureKind::Panic);
    assert!(
        failure.message.contains("`wanter` blocked in a destructor on the lock that thread `main` took"),
        "{failure}"
    );
}

// Initializers.

#[test]
fn another_takes_over_when_the_initializer_dies() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let shared = Arc::new((Once::new(), AtomicU32::new(0), OnceLock::new()));
        spawn_on(doomed, "first", &shared, move |shared| shared.0.call_once(thread::park));
        let theirs = Arc::clone(&shared);
        doomed.spawn("first", move || _ = theirs.2.get_or_init(|| thread::sleep(3 * MS)));
        thread::sleep(MS);
        let others = ["tick", "tock"].map(|name| {
            spawn_with(name, &shared, move |shared| {
                shared.0.call_once_force(|state| {
                    assert_eq!(state, OnceState::New, "a crash is no panic");
                    thread::sleep(MS);
                    shared.1.fetch_add(1, Ordering::Relaxed);
                });
                shared.2.get_or_init(|| ());
                shared.1.load(Ordering::Relaxed)
            })
        });
        thread::sleep(MS);
        assert_eq!((shared.0.state(), shared.2.get()), (OnceState::InProgress, None));

        doomed.crash();
        others.into_iter().for_each(|other| assert_eq!(other.join().unwrap(), 1));
        assert!(shared.2.get().is_some());
    });
}

#[test]
fn a_thread_that_waits_for_an_initializer_may_die() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let once = Arc::new(Once::new());
        let slow = spawn_with("slow", &once, move |once| once.call_once(|| thread::sleep(5 * MS)));
        thread::sleep(MS);
        let dead = spawn_on(doomed, "waits", &once, move |once| once.call_once(|| panic!("once more")));
        thread::sleep(MS);
        doomed.crash();
        assert!(dead.join().is_err());
        slow.join().unwrap();
        assert!(once.is_completed());
    });
}

#[test]
fn a_dying_destructor_takes_over_the_initializer_of_a_dead_thread() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let shared = Arc::new((Once::new(), AtomicBool::new(false)));
        spawn_on(doomed, "began", &shared, move |shared| shared.0.call_once(thread::park));
        thread::sleep(MS);
        spawn_on(doomed, "does", &shared, move |shared| {
            let _last = DropGuard::new((), |()| shared.0.call_once(|| shared.1.store(true, Ordering::Relaxed)));
            thread::park();
        });
        thread::sleep(MS);
        doomed.crash();
        assert!(shared.0.is_completed() && shared.1.load(Ordering::Relaxed));
    });
}

#[test]
fn a_dying_destructor_that_waits_for_a_live_initializer_fails_the_run() {
    let failure = failure(1, || {
        let once = Arc::new(Once::new());
        spawn_with("slow", &once, move |once| once.call_once(thread::park));
        at_a_crash(move || once.call_once(|| ()));
    });
    assert!(failure.message.contains("`dying` waited in a destructor for another thread's initializer"), "{failure}");
}

// Barriers.

#[test]
fn dead_threads_do_not_count_at_a_barrier() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let barrier = Arc::new(Barrier::new(3));
        let comes = |barrier: &Arc<Barrier>| {
            let barrier = Arc::clone(barrier);
            move || barrier.wait().is_leader()
        };
        let dead = [(); 2].map(|()| doomed.spawn("dead", comes(&barrier)));
        thread::sleep(MS);
        doomed.crash();
        assert!(dead.into_iter().all(|dead| dead.join().is_err()));

        let mut live = vec![thread::spawn("first", comes(&barrier)), thread::spawn("second", comes(&barrier))];
        thread::sleep(MS);
        assert!(live.iter().all(|live| !live.is_finished()), "a dead thread was counted");
        live.push(thread::spawn("third", comes(&barrier)));
        let leaders = live.into_iter().filter_map(|live| live.join().unwrap().then_some(())).count();
        assert_eq!(leaders, 1);
    });
}

#[test]
fn a_dying_destructor_does_not_count_at_a_barrier() {
    run_seeds(|| {
        let doomed = Node::new("doomed");
        let barrier = Arc::new(Barrier::new(2));
        spawn_on(doomed, "dead", &barrier, move |barrier| {
            let _last = DropGuard::new((), |()| assert!(!barrier.wait().is_leader()));
            thread::park();
        });
        let live = spawn_with("live", &barrier, move |barrier| barrier.wait().is_leader());
        thread::sleep(MS);
        doomed.crash();
        thread::sleep(MS);
        assert!(!live.is_finished());
        assert!(barrier.wait().is_leader());
        assert!(!live.join().unwrap());
    });
}
