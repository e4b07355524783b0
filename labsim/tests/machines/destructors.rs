//! Tests how a crash ends a thread: its destructors run without affecting other threads, and catching the unwinding
//! does not keep it alive.

use std::mem::DropGuard;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use labsim::node::Node;
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::time::Duration;
use labsim::{Config, FailureKind, channel, note, select, simulate, thread};

use super::{MS, alone, at_a_crash, failure, run, run_seeds};
use crate::{spawn_on, spawn_with};

// Destructors.

#[test]
fn destructors_run_youngest_thread_first_before_the_crash_returns() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let order = Arc::new(std::sync::Mutex::new(Vec::new()));
        for age in 0..5 {
            spawn_on(node, "with a destructor", &order, move |order| {
                let _last = DropGuard::new((), |()| order.lock().unwrap().push(age));
                thread::park();
            });
            thread::sleep(MS);
        }
        node.crash();
        assert_eq!(*order.lock().unwrap(), [4, 3, 2, 1, 0]);
    });
}

#[test]
fn a_send_in_a_dying_destructor_fails() {
    run_seeds(|| {
        let (tx, rx) = channel::unbounded();
        let failed = Arc::new(AtomicBool::new(false));
        let (theirs, sender) = (Arc::clone(&failed), tx.clone());
        at_a_crash(move || theirs.store(sender.send(1).is_err() && sender.try_send(2).is_err(), Ordering::Relaxed));
        assert!(failed.load(Ordering::Relaxed));
        assert!(rx.is_empty());
    });
}

#[test]
fn a_selection_in_a_dying_destructor_exchanges_nothing() {
    run_seeds(|| {
        let ((tx, rx), (giving, hand)) = (channel::unbounded(), channel::bounded(0));
        let receiver = thread::spawn("receiver", move || hand.recv_timeout(10 * MS).is_err());
        tx.send(1).unwrap();
        let (last_words, theirs) = (Arc::new(AtomicU32::new(9)), rx.clone());
        let heard = Arc::clone(&last_words);
        at_a_crash(move || {
            let received = select! { recv(theirs) -> message => message.is_ok() };
            let given = select! { send(giving, 1) -> sent => sent.is_ok() };
            let handed = giving.try_send(2).is_ok() || giving.send(3).is_ok();
            let timed = channel::at(labsim::time::Instant::now()).recv().is_ok();
            heard.store([received, given, handed, timed].map(u32::from).iter().sum(), Ordering::Relaxed);
        });
        assert_eq!(last_words.load(Ordering::Relaxed), 0);
        assert_eq!(rx.len(), 1);
        assert!(receiver.join().unwrap());
    });
}

#[test]
fn a_spawn_in_a_dying_destructor_starts_nothing() {
    run_seeds(|| {
        let (node, other) = (Node::new("doomed"), Node::new("other"));
        let outcomes = Arc::new(std::sync::Mutex::new(Vec::new()));
        let theirs = Arc::clone(&outcomes);
        node.spawn("spawner", move || {
            let _last = DropGuard::new((), |()| {
                let mut outcomes = theirs.lock().unwrap();
                outcomes.push(thread::spawn("here", || panic!("it started")).join().is_err());
                outcomes.push(other.spawn("there", || panic!("it started")).join().is_err());
                outcomes.push(thread::spawn_off_node("between", || panic!("it started")).join().is_err());
            });
            thread::park();
        });
        thread::sleep(MS);
        node.crash();
        thread::sleep(MS);
        assert_eq!(*outcomes.lock().unwrap(), [true, true, true]);
    });
}

#[test]
fn a_notify_and_an_unpark_in_a_dying_destructor_wake_no_thread() {
    run_seeds(|| {
        let shared = Arc::new((Mutex::new(()), Condvar::new()));
        let waiter =
            spawn_with("waiter", &shared, move |shared| shared.1.wait_for(&mut shared.0.lock(), 10 * MS).timed_out());
        let (tx, rx) = channel::unbounded();
        let parked = thread::spawn("parked", move || {
            tx.send(thread::current()).unwrap();
            let begun = labsim::time::Instant::now();
            thread::park_timeout(10 * MS);
            begun.elapsed() >= 10 * MS
        });
        let parked_thread = rx.recv().unwrap();
        let woken = Arc::new(AtomicU32::new(99));
        let theirs = (Arc::clone(&shared), Arc::clone(&woken));
        at_a_crash(move || {
            let (shared, woken) = &theirs;
            parked_thread.unpark();
            let count = u32::from(shared.1.notify_one()) + shared.1.notify_all() as u32;
            woken.store(count, Ordering::Relaxed);
        });
        assert_eq!(woken.load(Ordering::Relaxed), 0);
        assert!(waiter.join().unwrap(), "a dead thread's notify woke somebody");
        assert!(parked.join().unwrap(), "a dead thread's unpark woke somebody");
    });
}

#[test]
fn notes_and_writes_in_a_dying_destructor_are_void() {
    let outcome = simulate(Config::seed(1), || {
        let node = Node::new("doomed");
        node.spawn("writer", || {
            let disk = Node::current().unwrap().disk();
            let _last = DropGuard::new((), |()| {
                note!("last", "words");
                disk.append("log", b"too late");
                disk.sync();
            });
            thread::park();
        });
        thread::sleep(MS);
        node.crash();
        node.restart();
        node.disk().is_empty()
    });
    assert!(outcome.result.unwrap());
    assert!(outcome.notes.is_empty(), "{:?}", outcome.notes);
}

#[test]
fn a_dying_destructor_does_not_sleep() {
    let (before, after) = run(1, || {
        let node = Node::new("doomed");
        node.spawn("sleeper", || {
            let _last = DropGuard::new((), |()| thread::sleep(1000 * MS));
            thread::park();
        });
        thread::sleep(MS);
        let before = labsim::time::Instant::now();
        node.crash();
        (before, labsim::time::Instant::now())
    });
    assert!(after - before < MS, "a crash took {:?}", after - before);
}

#[test]
fn a_dying_destructor_gets_a_lock_of_another_dead_thread() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let locks: Arc<[Mutex<u32>; 3]> = Arc::default();
        // Each thread holds one lock and acquires the next thread's lock in its destructor, so unwinding the youngest
        // thread triggers two levels of nested unwinding.
        for at in 0..3 {
            let locks = Arc::clone(&locks);
            node.spawn("holder", move || {
                let wanted = Arc::clone(&locks);
                let _last = DropGuard::new((), |()| {
                    if at > 0 {
                        *wanted[at - 1].lock() += 1;
                    }
                });
                let _held = locks[at].lock();
                thread::park();
            });
            thread::sleep(MS);
        }
        node.crash();
        let counts: Vec<u32> = locks.iter().map(|lock| *lock.lock()).collect();
        assert_eq!(counts, [1, 1, 0]);
    });
}

#[test]
fn a_dying_destructor_that_needs_a_lock_of_a_live_node_fails_the_run() {
    let failure = failure(1, || {
        let (doomed, other) = (Node::new("doomed"), Node::new("other"));
        let lock = Arc::new(Mutex::new(()));
        spawn_on(other, "holder", &lock, move |lock| {
            let _held = lock.lock();
            thread::park();
        });
        thread::sleep(MS);
        doomed.spawn("wanter", move || {
            let _last = DropGuard::new((), |()| drop(lock.lock()));
            thread::park();
        });
        thread::sleep(MS);
        doomed.crash();
    });
    assert_eq!(failure.kind, FailureKind::Panic);
    assert_eq!(failure.node.as_deref(), Some("doomed"));
    assert!(
        failure.message.contains("`wanter` blocked in a destructor on the lock that thread `holder` took at"),
        "{failure}"
    );
    assert!(failure.message.contains("destructors.rs:"), "{failure}");
}

#[test]
fn dying_destructors_that_need_each_others_locks_fail_the_run() {
    let failure = failure(1, || {
        let node = Node::new("doomed");
        let locks: Arc<[Mutex<()>; 2]> = Arc::default();
        for at in 0..2 {
            spawn_on(node, "holder", &locks, move |locks| {
                let _held = locks[at].lock();
                let _last = DropGuard::new((), |()| drop(locks[1 - at].lock()));
                thread::park();
            });
        }
        thread::sleep(MS);
        node.crash();
    });
    assert!(failure.message.contains("blocked in a destructor on the lock that thread `holder` took"), "{failure}");
}

#[test]
fn a_dying_destructor_that_waits_for_a_condition_fails_the_run() {
    let failure = failure(1, || {
        let node = Node::new("doomed");
        node.spawn("waiter", || {
            let (lock, never) = (Mutex::new(()), Condvar::new());
            let _last = DropGuard::new((), |()| never.wait(&mut lock.lock()));
            thread::park();
        });
        thread::sleep(MS);
        node.crash();
    });
    assert!(failure.message.contains("waited in a destructor for a Condvar notification"), "{failure}");
}

#[test]
fn a_destructor_that_panics_while_its_thread_dies_fails_the_run() {
    alone(|| {
        let failure = failure(1, || {
            let node = Node::new("doomed");
            node.spawn("panicker", || {
                let _last = DropGuard::new((), |()| panic!("from a destructor"));
                thread::park();
            });
            thread::sleep(MS);
            node.crash();
        });
        assert_eq!(failure.kind, FailureKind::Panic);
        assert!(failure.message.contains("from a destructor"), "{failure}");
        assert_eq!(failure.thread, "panicker");
        assert_eq!(failure.node.as_deref(), Some("doomed"));
    });
}

#[test]
fn what_is_unwound_when_the_run_is_over_cannot_fail_it() {
    alone(|| {
        let ends: [fn(); 2] = [|| panic!("from a destructor"), || std::process::abort()];
        for end in ends {
            labsim::check(move || {
                thread::spawn("guarded", move || {
                    let _last = DropGuard::new((), move |()| end());
                    thread::park();
                });
            });
        }
    });
}

// Catching the unwinding.

#[test]
fn catching_the_unwinding_once_does_not_keep_a_thread_alive() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let survived = Arc::new(AtomicBool::new(false));
        let ended = spawn_on(node, "catcher", &survived, move |survived| {
            let _ = catch_unwind(thread::park);
            thread::sleep(MS);
            survived.store(true, Ordering::Relaxed);
        });
        thread::sleep(MS);
        node.crash();
        assert!(ended.join().is_err());
        assert!(!survived.load(Ordering::Relaxed));
    });
}

/// Asserts that a run fails if a crashed thread refuses to end. The thread calls `wait` in a loop, and each time uses
/// `catch_unwind` to stop the unwinding that should end it.
#[track_caller]
fn catches_forever(wait: impl Fn() + Send + 'static) {
    let failure = failure(1, move || {
        let node = Node::new("doomed");
        node.spawn("catcher", move || {
            loop {
                let _ = catch_unwind(AssertUnwindSafe(&wait));
            }
        });
        thread::sleep(MS);
        node.crash();
    });
    assert!(failure.message.contains("`catcher` keeps catching the panic that should terminate it"), "{failure}");
}

#[test]
fn catching_in_a_loop_around_any_call_is_reported() {
    catches_forever(|| thread::sleep(MS));
    catches_forever(thread::park);
    catches_forever(thread::yield_now);
    catches_forever(|| drop(Mutex::new(()).lock()));
    catches_forever(|| {
        let (_tx, rx) = channel::unbounded::<()>();
        let _ = rx.recv();
    });
    catches_forever(|| {
        let (tx, _rx) = channel::bounded(1);
        let _ = (tx.send(1), tx.send(2));
    });
    catches_forever(|| {
        let lock = Mutex::new(());
        Condvar::new().wait(&mut lock.lock());
    });
    catches_forever(|| drop(thread::spawn("never ends", thread::park).join()));
    catches_forever(|| select! { recv(channel::never::<()>()) -> _ => () });
    catches_forever(|| select! { recv(channel::never::<()>()) -> _ => (), default => () });
    catches_forever(|| {
        let (tx, _rx) = channel::bounded(0);
        let _ = tx.send(1);
    });
    catches_forever(|| _ = channel::after(1000 * MS).recv());
}

/// A guard that sends its name and the value of `std::thread::panicking` when it is dropped.
struct DropReporter(&'static str, std::sync::mpsc::Sender<(&'static str, bool)>);

impl Drop for DropReporter {
    fn drop(&mut self) {
        self.1.send((self.0, std::thread::panicking())).expect("the test receives");
    }
}

#[test]
fn threads_that_return_from_a_crash_drop_their_values_like_threads_that_are_unwound() {
    const LONG: Duration = Duration::from_secs(60);
    let (dropped_tx, dropped_rx) = std::sync::mpsc::channel();
    let outcome = simulate(Config::seed(1), move || {
        let node = Node::new("node");
        let spawn = |name, delay, body: fn() -> bool| {
            let reporter = DropReporter(name, dropped_tx.clone());
            node.spawn_after(delay, name, move || {
                let _reporter = reporter;
                body()
            })
        };
        let threads = [
            spawn("travels", Duration::ZERO, || labsim::links::travel_unless_killed(LONG)),
            spawn("has travelled", Duration::ZERO, || {
                let has_arrived = labsim::links::travel_unless_killed(Duration::from_millis(1));
                // Catch the first unwind so that labsim must unwind this thread again. This checks that no panic is
                // still in progress, because labsim does not start unwinding during a panic.
                let _ = catch_unwind(|| thread::sleep(LONG));
                thread::sleep(LONG);
                has_arrived
            }),
            spawn("has not begun", LONG, || true),
            spawn("travels too", Duration::ZERO, || labsim::links::travel_unless_killed(LONG)),
        ];
        thread::sleep(Duration::from_secs(1));
        node.crash();
        threads.map(|thread| thread.join().ok())
    });
    assert_eq!(outcome.result.unwrap(), [Some(false), None, None, Some(false)]);
    let youngest_first = ["travels too", "has not begun", "has travelled", "travels"];
    assert_eq!(dropped_rx.try_iter().collect::<Vec<_>>(), youngest_first.map(|name| (name, true)));
}
