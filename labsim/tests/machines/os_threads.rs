//! Tests nodes, crashes, pauses and clocks on OS threads, in real time.
//!
//! These tests do not depend on the machine's speed. They only join threads that are guaranteed to end, and wait for
//! events that are guaranteed to happen. A test reaches `TIMEOUT` only if it hangs.

use std::mem::DropGuard;
use std::sync::Mutex as Plain;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use labsim::node::Node;
use labsim::sync::{Arc, Barrier, Condvar, Mutex, Once, OnceState, RwLock};
use labsim::time::{Duration, Instant};
use labsim::{Config, Failure, FailureKind, channel, links, note, run_real, thread, watch};

use super::MS;
use super::crashed_scoped_threads::Frame;
use crate::{spawn_on, spawn_with};

/// The time limit after which a run counts as hung.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A duration longer than any run's time limit.
const FOREVER: Duration = Duration::from_secs(3600);

#[track_caller]
fn run<T: Send + 'static>(body: impl FnOnce() -> T + Send + 'static) -> T {
    run_real(Config::seed(1).time_limit(TIMEOUT), body).result.unwrap_or_else(|failure| panic!("{failure}"))
}

#[track_caller]
fn failure<T: Send + 'static>(body: impl FnOnce() -> T + Send + 'static) -> Failure {
    match run_real(Config::seed(1).time_limit(TIMEOUT), body).result {
        Ok(_) => panic!("the run was to fail, and passed"),
        Err(failure) => failure,
    }
}

/// Sleeps until `condition` holds.
fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        thread::sleep(MS);
    }
}

/// Asserts that a node's crash ends a thread that calls `wait`, whether it is about to block or blocked already.
#[track_caller]
fn ends_in(wait: impl Fn() + Clone + Send + 'static) {
    run(move || {
        for pause in [Duration::ZERO, 20 * MS] {
            let node = Node::new("doomed");
            let (tx, rx) = channel::unbounded();
            let (wait, dropped) = (wait.clone(), Arc::new(AtomicBool::new(false)));
            let ended = spawn_on(node, "waiter", &dropped, move |dropped| {
                let _last = DropGuard::new((), |()| dropped.store(true, Ordering::SeqCst));
                tx.send(()).unwrap();
                wait();
            });
            rx.recv().unwrap();
            thread::sleep(pause);
            node.crash();
            assert!(ended.join().is_err(), "it came back from its wait");
            assert!(dropped.load(Ordering::SeqCst), "its destructors did not run");
        }
    });
}

#[test]
fn a_crash_ends_every_kind_of_wait() {
    ends_in(|| thread::sleep(FOREVER));
    let (_tx, rx) = channel::unbounded::<()>();
    let rx_too = rx.clone();
    ends_in(move || _ = rx.recv());
    ends_in(move || _ = rx_too.recv_timeout(FOREVER));
    ends_in(|| {
        let (tx, _rx) = channel::bounded(1);
        let _ = (tx.send(1), tx.send(2));
    });
    ends_in(|| _ = channel::never::<u32>().recv());
    let (tx, _rx) = channel::bounded(0);
    ends_in(move || _ = tx.send(1));
    ends_in(|| _ = channel::after(FOREVER).recv());
    ends_in(|| _ = channel::tick(FOREVER).recv_timeout(FOREVER));
    ends_in(|| Condvar::new().wait(&mut Mutex::new(()).lock()));
    ends_in(|| assert!(!Condvar::new().wait_for(&mut Mutex::new(()).lock(), FOREVER).timed_out()));
    ends_in(thread::park);
    ends_in(|| thread::park_timeout(FOREVER));
    ends_in(|| drop(thread::spawn_off_node("sleeper", || thread::sleep(FOREVER)).join()));
    ends_in(|| _ = Barrier::new(2).wait());
    ends_in(|| {
        loop {
            thread::yield_now();
        }
    });
    ends_in(|| {
        let (a, b) = (Node::new("a"), Node::new("b"));
        links::change(a, b, |link| link.held = true);
        links::wait_until_released(a, b);
    });
}

#[test]
fn a_crash_ends_a_selection() {
    let (tx, rx) = channel::bounded::<u32>(0);
    ends_in(move || {
        labsim::select! {
            recv(rx) -> _ => {}
            recv(channel::after(FOREVER)) -> _ => {}
        }
    });
    let (_, rx) = (tx, channel::never::<u32>());
    ends_in(move || labsim::select! { recv(rx) -> _ => (), default(FOREVER) => () });
}

/// If a thread crashes after its `select!` has picked a send, it still completes that send before it ends. Otherwise
/// the receiver would spin while it waits for the message.
#[test]
fn a_dead_thread_finishes_what_it_has_selected() {
    run(|| {
        let (tx, rx) = channel::bounded(0);
        let node = Node::new("doomed");
        let (selected, crashed) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
        let theirs = (Arc::clone(&selected), Arc::clone(&crashed));
        let sender = node.spawn("sender", move || {
            let make = || {
                theirs.0.store(true, Ordering::SeqCst);
                while !theirs.1.load(Ordering::SeqCst) {
                    thread::yield_now(); // A killed thread would normally unwind at this call.
                }
                7
            };
            labsim::select! {
                send(tx, make()) -> sent => sent.unwrap(),
            }
            thread::yield_now();
        });
        let receiver = thread::spawn("receiver", move || rx.recv());
        wait_until(|| selected.load(Ordering::SeqCst));
        node.crash();
        crashed.store(true, Ordering::SeqCst);
        assert_eq!(receiver.join().unwrap(), Ok(7));
        assert!(sender.join().is_err());
    });
}

/// A `select!` never blocks in a destructor that runs because its thread has crashed: its sends and receives fail
/// immediately.
#[test]
fn a_selection_in_a_dying_destructor_does_not_wait() {
    ends_in(|| {
        let _last = DropGuard::new((), |()| {
            let (tx, rx) = channel::bounded::<u32>(0);
            let received = labsim::select! { recv(rx) -> message => message.is_ok() };
            let sent = labsim::select! { send(tx, 1) -> sent => sent.is_ok() };
            assert!(!received && !sent);
        });
        thread::sleep(FOREVER);
    });
}

#[test]
fn a_crash_ends_a_wait_for_an_initializer() {
    ends_in(|| {
        let once = Arc::new(Once::new());
        let theirs = Arc::clone(&once);
        let (tx, rx) = channel::unbounded();
        thread::spawn_off_node("initialiser", move || {
            theirs.call_once(|| {
                let _ = tx.send(()); // The waiter may be dead already.
                thread::sleep(FOREVER);
            });
        });
        rx.recv().unwrap();
        once.call_once(|| panic!("two at once"));
    });
}

#[test]
fn another_takes_over_when_the_initializer_dies() {
    run(|| {
        let node = Node::new("doomed");
        let once = Arc::new(Once::new());
        let (tx, rx) = channel::unbounded();
        spawn_on(node, "first", &once, move |once| {
            once.call_once(|| {
                tx.send(()).unwrap();
                thread::sleep(FOREVER);
            });
        });
        rx.recv().unwrap();
        let second = spawn_with("second", &once, move |once| {
            once.call_once_force(|state| assert_eq!(state, OnceState::New, "a crash is no panic"));
        });
        thread::sleep(10 * MS);
        node.crash();
        second.join().unwrap();
        assert!(once.is_completed());
    });
}

#[test]
fn dead_threads_do_not_count_at_a_barrier() {
    run(|| {
        let node = Node::new("doomed");
        let barrier = Arc::new(Barrier::new(2));
        let (tx, rx) = channel::unbounded();
        let dead = spawn_on(node, "dead", &barrier, move |barrier| {
            tx.send(()).unwrap();
            barrier.wait();
        });
        rx.recv().unwrap();
        thread::sleep(10 * MS);
        node.crash();
        assert!(dead.join().is_err());
        let live = spawn_with("live", &barrier, move |barrier| barrier.wait().is_leader());
        thread::sleep(10 * MS);
        assert!(!live.is_finished(), "the dead one was counted");
        assert!(barrier.wait().is_leader() != live.join().unwrap());
    });
}

// Scopes.

#[test]
fn a_crash_ends_a_scope_wherever_its_parent_is() {
    let waits: [fn(); 2] = [|| thread::sleep(FOREVER), || ()];
    for wait in waits {
        ends_in(move || {
            let frame = Frame::default();
            let (began, begins) = channel::unbounded();
            thread::scope(|scope| {
                (0..2).for_each(|_| _ = scope.spawn("child", || frame.use_while(&began, || thread::sleep(FOREVER))));
                begins.recv().unwrap();
                wait();
            });
        });
    }
}

/// On OS threads, a crashed thread ends only at its next call into labsim. If a scoped thread makes no such call, its
/// parent must keep waiting so that the borrowed stack frame stays alive.
#[test]
fn a_dead_parent_waits_for_a_child_that_makes_no_call() {
    run(|| {
        let node = Node::new("doomed");
        let (is_released, is_gone) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
        let (release, goes) = (Arc::clone(&is_released), Arc::clone(&is_gone));
        // Set after the child's last call into labsim. Before that point, a crash would still unwind the child.
        let is_past_calls = Arc::new(AtomicBool::new(false));
        let (is_busy, (began, _begins)) = (Arc::clone(&is_past_calls), channel::unbounded());
        let parent = node.spawn("parent", move || {
            let _last = DropGuard::new((), |()| goes.store(true, Ordering::SeqCst));
            let frame = Frame::default();
            thread::scope(|scope| {
                scope.spawn("busy", || {
                    frame.use_while(&began, || {
                        is_busy.store(true, Ordering::SeqCst);
                        while !is_released.load(Ordering::SeqCst) {
                            std::thread::yield_now();
                        }
                    });
                });
                thread::sleep(FOREVER);
            });
        });
        wait_until(|| is_past_calls.load(Ordering::SeqCst));
        node.crash();
        thread::sleep(20 * MS);
        assert!(!is_gone.load(Ordering::SeqCst), "the frame has gone, and the child has not");
        release.store(true, Ordering::SeqCst);
        assert!(parent.join().is_err());
        assert!(is_gone.load(Ordering::SeqCst));
    });
}

#[test]
fn a_thread_that_waits_for_the_lock_of_another_dead_one_ends_too() {
    run(|| {
        let node = Node::new("doomed");
        let lock = Arc::new(Mutex::new(()));
        let (tx, rx) = channel::unbounded();
        let holder = spawn_on(node, "holder", &lock, move |lock| {
            let _held = lock.lock();
            tx.send(()).unwrap();
            thread::sleep(FOREVER);
        });
        rx.recv().unwrap();
        let waiter = spawn_on(node, "waiter", &lock, move |lock| {
            let _held = lock.lock();
            thread::sleep(FOREVER);
        });
        thread::sleep(10 * MS);
        node.crash();
        assert!(holder.join().is_err() && waiter.join().is_err());
        drop(lock.lock());
    });
}

#[test]
fn a_restarted_node_runs_and_a_node_that_is_down_does_not() {
    run(|| {
        let node = Node::new("phoenix");
        node.crash();
        assert!(node.spawn("never", || panic!("it started")).join().is_err());
        node.restart();
        assert_eq!(node.spawn("again", || Node::current().unwrap().incarnation()).join().unwrap(), 1);
        let other = Node::new("other");
        assert_eq!(other.spawn("unharmed", || 7).join().unwrap(), 7);
    });
}

#[test]
fn a_dead_incarnation_cannot_change_its_disk() {
    run(|| {
        let node = Node::new("server");
        let (released, died) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
        let (tx, rx) = std::sync::mpsc::channel(); // Use a std channel to avoid calling into labsim.
        let theirs = (Arc::clone(&released), Arc::clone(&died));
        let ended = node.spawn("deaf", move || {
            let disk = node.disk();
            let _last = DropGuard::new((), |()| {
                disk.append("log", b" from a destructor");
                disk.sync();
            });
            disk.append("log", b"kept");
            disk.sync();
            tx.send(()).unwrap();
            // This loop never calls into labsim, so the thread does not notice the crash.
            while !theirs.0.load(Ordering::SeqCst) {
                std::thread::yield_now();
            }
            theirs.1.store(true, Ordering::SeqCst);
            disk.append("log", b" by a ghost");
            disk.sync();
        });
        rx.recv().unwrap();
        node.crash();
        node.restart();
        released.store(true, Ordering::SeqCst);
        assert!(ended.join().is_err());
        assert!(died.load(Ordering::SeqCst), "it was deaf, and yet did not come to its write");
        assert_eq!(node.disk().read("log"), b"kept");
        node.crash();
        node.restart();
        assert_eq!(node.disk().read("log"), b"kept");
    });
}

#[test]
fn a_panic_fails_the_run_and_ends_the_others() {
    let failure = failure(|| {
        Node::new("S2").spawn("applier", || panic!("S2 commits {}", 7));
        thread::sleep(FOREVER);
    });
    assert_eq!((failure.kind, failure.message.as_str()), (FailureKind::Panic, "panicked: S2 commits 7"));
    assert_eq!((failure.node.as_deref(), failure.thread.as_str()), (Some("S2"), "applier"));
    assert!(failure.place.as_ref().unwrap().contains("os_threads.rs:"), "{failure}");
}

#[test]
fn a_panic_of_the_first_thread_fails_the_run() {
    let failure = failure(|| panic!("at once"));
    assert_eq!((failure.message.as_str(), failure.thread.as_str()), ("panicked: at once", "main"));
}

#[test]
fn fail_stops_a_real_run_with_its_payload() {
    let failure = failure(|| {
        watch::subscribe(|_, number: &u32| labsim::fail("enough", *number));
        let lock = Mutex::observed(0_u32, |number, watch| watch.publish(|| *number));
        *lock.lock() = 17;
        thread::sleep(FOREVER);
    });
    assert_eq!((failure.kind, failure.message.as_str()), (FailureKind::Raised, "enough"));
    assert_eq!(failure.payload.unwrap().downcast_ref(), Some(&17_u32));
}

#[test]
fn an_observed_lock_publishes_on_os_threads_too() {
    let heard = Arc::new(Plain::new(Vec::new()));
    let theirs = Arc::clone(&heard);
    run(move || {
        watch::subscribe(move |_, number: &u32| theirs.lock().unwrap().push(*number));
        let lock = Mutex::observed(0, |number: &u32, watch| watch.publish(|| *number));
        *lock.lock() = 1;
        let mut number = lock.lock();
        *number = 2;
        Condvar::new().wait_for(&mut number, MS);
        *number = 3;
    });
    assert_eq!(*heard.lock().unwrap(), [1, 2, 3]);
}

#[test]
fn remaining_threads_end_with_the_run() {
    let dropped = Arc::new(AtomicBool::new(false));
    let theirs = Arc::clone(&dropped);
    run(move || {
        let (tx, rx) = channel::unbounded();
        Node::new("S0").spawn("left over", move || {
            let _last = DropGuard::new((), |()| theirs.store(true, Ordering::SeqCst));
            tx.send(()).unwrap();
            thread::sleep(FOREVER);
        });
        rx.recv().unwrap();
    });
    assert!(dropped.load(Ordering::SeqCst));
}

#[test]
fn notes_of_a_real_run_carry_node_and_thread() {
    let outcome = run_real(Config::seed(1).time_limit(TIMEOUT), || {
        Node::new("S1").spawn("talker", || note!("vote", "granted to {}", 3)).join().unwrap();
    });
    let [note] = &outcome.notes[..] else { panic!("{} notes", outcome.notes.len()) };
    assert_eq!((note.node.as_deref(), note.thread.as_str()), (Some("S1"), "talker"));
    assert_eq!((note.topic.as_str(), note.text.as_str()), ("vote", "granted to 3"));
}

#[test]
fn draws_and_fates_of_a_real_run_are_those_of_its_seed() {
    let scenario = || {
        let (a, b) = (Node::new("a"), Node::new("b"));
        links::change(a, b, |link| link.loss = 0.5);
        let drawn = a.spawn("draws", labsim::rand::next_u64).join().unwrap();
        (drawn, (0..50).map(|_| links::send(a, b)).collect::<Vec<_>>())
    };
    assert_eq!(run(scenario), super::run(1, scenario));
}

// Pauses.

/// Asserts that a thread of a paused node stays stopped even after its wait is over. The thread blocks in the closure
/// `wait`, and the closure `end` releases it.
fn stays_after(wait: impl FnOnce() + Send + 'static, end: impl FnOnce()) {
    let node = Node::new("paused");
    let continued = Arc::new(AtomicBool::new(false));
    let waiter = spawn_on(node, "waiter", &continued, move |continued| {
        wait();
        continued.store(true, Ordering::SeqCst);
    });
    thread::sleep(20 * MS);
    node.pause();
    end();
    thread::sleep(60 * MS);
    assert!(!continued.load(Ordering::SeqCst), "it went on while its node was paused");
    node.resume();
    waiter.join().unwrap();
}

#[test]
fn a_thread_whose_wait_ends_in_a_pause_stays_until_it_is_resumed() {
    run(|| {
        stays_after(|| thread::sleep(50 * MS), || ());
        stays_after(|| thread::park_timeout(50 * MS), || ());
        let (tx, rx) = channel::unbounded();
        stays_after(move || rx.recv().unwrap(), || tx.send(()).unwrap());
        let (_tx, rx) = channel::unbounded::<()>();
        stays_after(move || assert!(rx.recv_timeout(50 * MS).is_err()), || ());
        let (tx, rx) = channel::bounded(1);
        tx.send(1).unwrap();
        stays_after(move || tx.send(2).unwrap(), || assert_eq!(rx.recv(), Ok(1)));
        let (tx, rx) = channel::unbounded::<()>();
        let other = thread::spawn_off_node("other", move || rx.recv().unwrap());
        stays_after(move || other.join().unwrap(), || tx.send(()).unwrap());
        stays_after(|| assert!(Condvar::new().wait_for(&mut Mutex::new(()).lock(), 50 * MS).timed_out()), || ());
    });
}

#[test]
fn a_paused_thread_that_gets_a_lock_leaves_it_to_others() {
    run(|| {
        let lock = Arc::new(Mutex::new(()));
        let theirs = Arc::clone(&lock);
        let held = lock.lock();
        let others = Arc::clone(&lock);
        stays_after(
            move || drop(theirs.lock()),
            move || {
                drop(held);
                for _ in 0..20 {
                    drop(others.lock());
                    thread::sleep(MS);
                }
            },
        );
        // The same applies to a thread that reacquires the lock after a `Condvar` wait.
        let shared = Arc::new((Mutex::new(()), Condvar::new()));
        let theirs = Arc::clone(&shared);
        stays_after(
            move || theirs.1.wait(&mut theirs.0.lock()),
            move || {
                shared.1.notify_all();
                thread::sleep(20 * MS);
                drop(shared.0.lock());
            },
        );
    });
}

#[test]
fn a_paused_thread_stays_at_its_next_call() {
    run(|| {
        let node = Node::new("counter");
        let calls = Arc::new(AtomicU32::new(0));
        spawn_on(node, "counter", &calls, move |calls| {
            loop {
                calls.fetch_add(1, Ordering::SeqCst);
                thread::yield_now();
            }
        });
        let wait_past = |count: u32| wait_until(|| calls.load(Ordering::SeqCst) > count);
        wait_past(0);
        node.pause();
        let at_pause = calls.load(Ordering::SeqCst);
        thread::sleep(20 * MS);
        let later = calls.load(Ordering::SeqCst);
        // Allow for one call that was already in progress when the node was paused.
        assert!(later <= at_pause + 1, "{at_pause} calls, and later {later}");
        let late = node.spawn("late", || ());
        thread::sleep(10 * MS);
        assert!(node.is_paused() && !late.is_finished());
        node.resume();
        late.join().unwrap();
        wait_past(later);
    });
}

#[test]
fn a_thread_that_pauses_its_own_node_stays_until_it_is_resumed_or_crashed() {
    run(|| {
        let node = Node::new("sleepy");
        let continues = node.spawn("own", move || node.pause());
        wait_until(|| node.is_paused());
        thread::sleep(20 * MS);
        assert!(!continues.is_finished());
        node.resume();
        continues.join().unwrap();

        let dies = node.spawn("own", move || node.pause());
        wait_until(|| node.is_paused());
        node.crash();
        assert!(dies.join().is_err() && !node.is_paused());
        node.restart();
        assert!(!node.is_paused());
        assert_eq!(node.spawn("next life", || 7).join().unwrap(), 7);
    });
}

#[test]
fn a_listener_that_pauses_the_node_of_its_publisher_is_free_for_others() {
    run(|| {
        let node = Node::new("leader");
        watch::subscribe(move |_, elected: &bool| {
            if *elected {
                node.pause();
                thread::yield_now();
            }
        });
        let publish = |value: bool| drop(Mutex::observed(value, |elected, watch| watch.publish(|| *elected)).lock());
        let leader = node.spawn("leader", move || {
            publish(true);
            thread::yield_now();
        });
        wait_until(|| node.is_paused());
        publish(false);
        assert!(!leader.is_finished());
        node.resume();
        leader.join().unwrap();
    });
}

#[test]
fn a_paused_thread_ends_with_the_run() {
    let dropped = Arc::new(AtomicBool::new(false));
    let theirs = Arc::clone(&dropped);
    run(move || {
        let node = Node::new("left over");
        node.spawn("left over", move || {
            let _last = DropGuard::new((), |()| theirs.store(true, Ordering::SeqCst));
            node.pause();
        });
        wait_until(|| node.is_paused());
    });
    assert!(dropped.load(Ordering::SeqCst));
}

// Clocks. The tests check that a slow clock lengthens waits, and that a fast clock reports more elapsed time than the
// machine's clock.

#[test]
fn every_wait_of_a_node_with_a_slow_clock_takes_longer() {
    let waits: [fn(); 8] = [
        || thread::sleep(5 * MS),
        || thread::park_timeout(5 * MS),
        || {
            let (_tx, rx) = channel::unbounded::<()>();
            assert!(rx.recv_timeout(5 * MS).is_err());
        },
        || {
            let (tx, _rx) = channel::bounded(1);
            tx.send(1).unwrap();
            assert!(tx.send_timeout(2, 5 * MS).is_err());
        },
        || assert!(Condvar::new().wait_for(&mut Mutex::new(()).lock(), 5 * MS).timed_out()),
        || {
            let lock = Mutex::new(());
            let _held = lock.lock();
            assert!(lock.try_lock_for(5 * MS).is_none());
        },
        || {
            let lock = RwLock::new(());
            let _held = lock.read();
            assert!(lock.try_write_for(5 * MS).is_none());
        },
        || {
            let lock = RwLock::new(());
            let _held = lock.write();
            assert!(lock.try_read_for(5 * MS).is_none());
        },
    ];
    run(move || {
        let node = Node::new("slow");
        node.set_clock_rate(-900_000);
        for (number, wait) in waits.into_iter().enumerate() {
            let begun = std::time::Instant::now();
            node.spawn("waiter", wait).join().unwrap();
            assert!(begun.elapsed() >= 50 * MS, "wait {number} took {:?}", begun.elapsed());
        }
    });
}

#[test]
fn threads_read_the_clock_of_their_node() {
    run(|| {
        let node = Node::new("fast");
        node.set_clock_rate(900_000);
        node.spawn("reader", move || {
            let begun = Instant::now();
            let machine = std::time::Instant::now();
            std::thread::sleep(20 * MS);
            let passed = machine.elapsed();
            assert!(begun.elapsed() >= passed * 19 / 10);

            let before = Instant::now();
            node.advance_clock(FOREVER);
            assert!(before.elapsed() >= FOREVER);
            node.set_clock_rate(-900_000);
            assert!(before.elapsed() >= FOREVER, "it went back");
        })
        .join()
        .unwrap();
        assert!(node.spawn("reader", Instant::now).join().unwrap() > Instant::now() + FOREVER / 2);
    });
}
