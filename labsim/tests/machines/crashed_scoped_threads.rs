//! Tests that a crash ends scoped threads before it frees the values that they borrow, or else fails the run.

use std::mem::DropGuard;
use std::sync::atomic::{AtomicU32, Ordering};

use labsim::channel::{Sender, unbounded};
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::time::Duration;
use labsim::{Config, FailureKind, simulate, thread};

use super::{MS, SEEDS, failure, run_seeds};
use crate::spawn_on;

/// A stack value that scoped threads borrow. Dropping it while one of them still uses it aborts the process.
#[derive(Default)]
pub(crate) struct Frame {
    pub(crate) users: AtomicU32,
}

impl Frame {
    /// Counts the calling thread as a user of this `Frame` while `wait` runs. Sends on `began` just before it calls
    /// `wait`.
    pub(crate) fn use_while(&self, began: &Sender<()>, wait: impl FnOnce()) {
        self.users.fetch_add(1, Ordering::SeqCst);
        let _last = DropGuard::new((), |()| _ = self.users.fetch_sub(1, Ordering::SeqCst));
        let _ = began.send(());
        wait();
    }
}

impl Drop for Frame {
    fn drop(&mut self) {
        // Abort instead of panicking, because unwinding would leave the other thread using freed memory.
        if self.users.load(Ordering::SeqCst) > 0 {
            eprintln!("a frame has gone that a scoped thread uses");
            std::process::abort();
        }
    }
}

/// Three things that a scope's parent thread may be doing when its node crashes. Each entry is a description and the
/// function that the parent calls inside the scope.
const PARENTS: [(&str, fn()); 3] =
    [("in its body", thread::park), ("at the end of the scope", || ()), ("in a loop", spin)];

fn spin() {
    loop {
        thread::yield_now();
    }
}

#[test]
fn a_crash_takes_the_children_and_then_the_frame_they_borrow_from() {
    for (parent, wait) in PARENTS {
        for seed in 0..SEEDS / 4 {
            let outcome = simulate(Config::seed(seed), move || {
                let (node, gone) = (Node::new("doomed"), Arc::new(AtomicU32::new(0)));
                let (began, begins) = unbounded();
                let goes = Arc::clone(&gone);
                let ended = node.spawn("parent", move || {
                    let _parent = DropGuard::new((), |()| _ = goes.fetch_add(1, Ordering::SeqCst));
                    let frame = Frame::default();
                    thread::scope(|scope| {
                        scope.spawn("parked", || frame.use_while(&began, thread::park));
                        scope.spawn("spins", || frame.use_while(&began, spin));
                        scope.spawn("has a child", || {
                            scope.spawn("grandchild", || frame.use_while(&began, || thread::sleep(Duration::MAX)));
                            frame.use_while(&began, thread::park);
                        });
                        wait();
                    });
                });
                (0..4).for_each(|_| begins.recv().unwrap());
                node.crash();
                assert!(ended.is_finished() && ended.join().is_err());
                assert_eq!(gone.load(Ordering::SeqCst), 1);
            });
            outcome.result.unwrap_or_else(|failure| panic!("{parent}, under seed {seed}: {failure}"));
        }
    }
}

/// No scoped thread outlives a crash, even if the crash happens while the threads are starting or exiting.
#[test]
fn a_crash_at_any_moment_leaves_no_child() {
    let mut caught = 0;
    for seed in 0..SEEDS {
        let outcome = simulate(Config::seed(seed), move || {
            let node = Node::new("doomed");
            node.set_start_delay(Duration::ZERO..MS / 100);
            let parent = node.spawn("parent", move || {
                let frame = Frame::default();
                let (began, _rx) = unbounded();
                loop {
                    thread::scope(|scope| {
                        let joined = scope.spawn("joined", || frame.use_while(&began, thread::yield_now));
                        scope.spawn("sleeper", || frame.use_while(&began, || thread::sleep(MS / 50)));
                        let _ = joined.join();
                        scope.spawn("late", || frame.use_while(&began, || ()));
                    });
                }
            });
            thread::sleep(MS / 20 + MS / 500 * seed as u32);
            node.crash();
            assert!(parent.join().is_err());
        });
        outcome.result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        caught += u32::from(outcome.threads > 3);
    }
    assert!(caught > 0, "no seed had children at all");
}

#[test]
fn a_child_that_has_not_begun_is_dropped_unrun_before_the_frame() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let made = Arc::new(AtomicU32::new(0));
        let makes = Arc::clone(&made);
        node.spawn("parent", move || {
            node.set_start_delay(100 * MS..200 * MS);
            let frame = Frame::default();
            thread::scope(|scope| {
                frame.users.fetch_add(1, Ordering::SeqCst);
                let owned = DropGuard::new((), |()| _ = frame.users.fetch_sub(1, Ordering::SeqCst));
                scope.spawn("late", move || {
                    let _owned = owned;
                    panic!("it started");
                });
                makes.fetch_add(1, Ordering::SeqCst);
            });
        });
        thread::sleep(MS);
        node.crash();
        assert_eq!(made.load(Ordering::SeqCst), 1);
    });
}

#[test]
fn a_child_that_crashes_its_own_node_does_not_outlive_it() {
    run_seeds(|| {
        let node = Node::new("suicidal");
        let ended = node.spawn("parent", move || {
            let frame = Frame::default();
            let (began, _rx) = unbounded();
            thread::scope(|scope| {
                scope.spawn("crasher", || frame.use_while(&began, || node.crash()));
                scope.spawn("parked", || frame.use_while(&began, thread::park));
            });
        });
        assert!(ended.join().is_err());
    });
}

#[test]
fn a_spawn_of_the_dead_never_starts_and_its_body_is_dropped_immediately() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let outcomes = Arc::new(std::sync::Mutex::new(Vec::new()));
        let theirs = Arc::clone(&outcomes);
        node.spawn("parent", move || {
            let _last = DropGuard::new((), |()| {
                let frame = Frame::default();
                thread::scope(|scope| {
                    frame.users.fetch_add(1, Ordering::SeqCst);
                    let owned = DropGuard::new((), |()| _ = frame.users.fetch_sub(1, Ordering::SeqCst));
                    let never = scope.spawn("never", move || drop(owned));
                    let is_dropped = frame.users.load(Ordering::SeqCst) == 0;
                    theirs.lock().unwrap().push((is_dropped, never.join().is_err()));
                });
            });
            thread::park();
        });
        thread::sleep(MS);
        node.crash();
        assert_eq!(*outcomes.lock().unwrap(), [(true, true)]);
    });
}

#[test]
fn children_go_first_when_the_run_ends() {
    for seed in 0..SEEDS {
        let outcome = simulate(Config::seed(seed), || {
            let (began, begins) = unbounded();
            thread::spawn("parent", move || {
                let frame = Frame::default();
                thread::scope(|scope| {
                    (0..3).for_each(|_| _ = scope.spawn("child", || frame.use_while(&began, thread::park)));
                });
            });
            begins.recv().unwrap();
        });
        outcome.result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    }
}

/// In a crash, scoped threads unwind before the thread that spawned them. This holds even if that parent must unwind
/// early to release a lock that another thread's destructor needs.
#[test]
fn a_parent_that_is_unwound_out_of_turn_takes_its_children_first() {
    run_seeds(|| take_children_first(|| ()));
    run_seeds(|| take_children_first(thread::park));
}

/// Crashes a node while a thread holds a lock and has scoped threads running, and another thread's destructor needs
/// that lock. Checks that the scoped threads end before their parent. The parent calls `wait` inside its scope.
fn take_children_first(wait: fn()) {
    let node = Node::new("doomed");
    let number = Arc::new(Mutex::new(7));
    let theirs = Arc::clone(&number);
    let (began, begins) = unbounded();
    node.spawn("parent", move || {
        let frame = Frame::default();
        let _held = theirs.lock();
        thread::scope(|scope| {
            (0..2).for_each(|_| _ = scope.spawn("child", || frame.use_while(&began, thread::park)));
            wait();
        });
    });
    (0..2).for_each(|_| begins.recv().unwrap());
    spawn_on(node, "youngest", &number, move |number| {
        let _last = DropGuard::new((), |()| *number.lock() += 1);
        thread::park();
    });
    thread::sleep(MS);
    node.crash();
    assert_eq!(*number.lock(), 8);
}

/// A crash fails the run if a scoped thread's destructor needs its parent's lock, since neither can unwind first.
#[test]
fn a_child_whose_destructor_needs_its_parents_lock_ends_the_run() {
    let needs_it: [fn(&Mutex<u32>); 2] = [
        |number| {
            let _held = number.lock();
            thread::scope(|scope| {
                scope.spawn("child", || {
                    let _last = DropGuard::new((), |()| *number.lock() += 1);
                    thread::park();
                });
            });
        },
        // In this case the lock is free when the parent reaches the end of its scope, but the child has still not
        // finished unwinding.
        |number| {
            thread::scope(|scope| {
                let _held = number.lock();
                scope.spawn("child", || {
                    let _last = DropGuard::new((), |()| *number.lock() += 1);
                    thread::park();
                });
                thread::park();
            });
        },
    ];
    for scenario in needs_it {
        let failure = failure(1, move || {
            let node = Node::new("doomed");
            node.spawn("parent", move || {
                let frame = Frame::default(); // Never dropped, because this whole stack is leaked.
                frame.users.fetch_add(1, Ordering::SeqCst);
                scenario(&Mutex::new(7));
            });
            thread::sleep(MS);
            node.crash();
        });
        assert_eq!(failure.kind, FailureKind::Panic);
        assert!(
            failure.message.contains("`parent` was unwound while its scoped thread `child` was still running"),
            "{failure}"
        );
    }
}

#[test]
fn a_scope_in_a_destructor_that_would_have_to_wait_ends_the_run() {
    let failure = failure(1, || {
        let _last = DropGuard::new((), |()| {
            let frame = Frame::default();
            let (began, _rx) = unbounded();
            thread::scope(|scope| _ = scope.spawn("child", || frame.use_while(&began, thread::park)));
        });
        panic!("on purpose");
    });
    assert!(failure.message.contains("on purpose"), "{failure}");
}

#[test]
fn catching_the_unwinding_in_a_scope_does_not_keep_it_alive() {
    run_seeds(|| {
        let node = Node::new("doomed");
        let survived = Arc::new(AtomicU32::new(0));
        let survives = Arc::clone(&survived);
        let ended = node.spawn("parent", move || {
            let frame = Frame::default();
            let (began, _rx) = unbounded();
            thread::scope(|scope| {
                scope.spawn("child", || frame.use_while(&began, thread::park));
                let _ = std::panic::catch_unwind(thread::park);
            });
            survives.fetch_add(1, Ordering::SeqCst);
        });
        thread::sleep(MS);
        node.crash();
        assert!(ended.join().is_err());
        assert_eq!(survived.load(Ordering::SeqCst), 0);
    });
}
