//! Tests `Mutex::observed`, which publishes its value to listeners at each unlock, and listeners that fail the run.

use std::mem::DropGuard;
use std::sync::Mutex as Plain;

use labsim::node::{self, Crashed, Node, NodeId};
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::time::Duration;
use labsim::{Config, FailureKind, simulate, thread, watch};

use super::{MS, failure, run, run_seeds};
use crate::{join_all, spawn_many, spawn_on, spawn_with};

/// Returns a mutex that publishes its number at each unlock, and the list that collects the published numbers.
fn observed() -> (Arc<Mutex<u32>>, Arc<Plain<Vec<u32>>>) {
    let heard = Arc::new(Plain::new(Vec::new()));
    let theirs = Arc::clone(&heard);
    watch::subscribe(move |_, number: &u32| theirs.lock().unwrap().push(*number));
    (Arc::new(Mutex::observed(0, |number: &u32, watch| watch.publish(|| *number))), heard)
}

#[test]
fn an_observed_lock_publishes_at_each_unlock() {
    run_seeds(|| {
        let (lock, heard) = observed();
        *lock.lock() = 1;
        *lock.try_lock().unwrap() = 2;
        *lock.try_lock_for(MS).unwrap() = 3;
        spawn_with("other", &lock, move |lock| *lock.lock() = 4).join().unwrap();
        assert_eq!(*heard.lock().unwrap(), [1, 2, 3, 4]);
    });
}

#[test]
fn half_a_change_is_never_published() {
    run_seeds(|| {
        let (lock, heard) = observed();
        let threads = spawn_many(3, &lock, move |_, lock| {
            let mut number = lock.lock();
            *number += 1;
            thread::yield_now();
            *number += 1;
        });
        join_all(threads);
        assert_eq!(*heard.lock().unwrap(), [2, 4, 6]);
    });
}

/// Reads a mutex with `node::visit`, which returns `Crashed` instead of exposing a partial update. Another thread
/// crashes while holding the lock if `is_within` is true, and after unlocking otherwise. Returns the result of the read
/// and the values that the mutex published.
fn visit_of_a_node_that_crashes(is_within: bool) -> (Result<u32, Crashed>, Vec<u32>) {
    let (lock, heard) = observed();
    let (node, theirs) = (Node::new("server"), Arc::clone(&lock));
    let has_changed = Arc::new(std::sync::OnceLock::new());
    let changed = Arc::clone(&has_changed);
    node.spawn("changer", move || {
        *theirs.lock() = 1;
        let _number = is_within.then(|| {
            let mut number = theirs.lock();
            *number = 99;
            number
        });
        changed.set(()).unwrap();
        thread::park();
    });
    while has_changed.get().is_none() {
        thread::sleep(5 * MS);
    }
    thread::spawn("fault", move || {
        thread::sleep(5 * MS);
        node.crash();
    });
    if !is_within {
        thread::sleep(10 * MS);
    }
    let visited = node::visit(|| *lock.lock());
    let heard = heard.lock().unwrap().clone();
    (visited, heard)
}

#[test]
fn a_visit_sees_no_half_made_change() {
    fn check() {
        assert_eq!(visit_of_a_node_that_crashes(true), (Err(Crashed), vec![1]));
        assert_eq!(visit_of_a_node_that_crashes(false), (Ok(1), vec![1, 1]));
    }
    run_seeds(check);
    labsim::run_real(Config::seed(1), check).result.unwrap();
}

/// A mutex that publishes its value at each unlock stops doing so once a thread has crashed while holding it. The mutex
/// can still be locked, for example by a destructor, except inside `node::visit`.
#[test]
fn a_half_made_change_is_not_published_after_a_crash() {
    run_seeds(|| {
        let (lock, heard) = observed();
        let (node, theirs) = (Node::new("doomed"), Arc::clone(&lock));
        node.spawn("holder", move || {
            *theirs.lock() = 1;
            let _number = theirs.lock();
            thread::park();
        });
        thread::sleep(MS);
        node.crash();
        *lock.lock() += 1;
        assert_eq!((*lock.lock(), heard.lock().unwrap().as_slice()), (2, &[1][..]));
    });
}

/// A thread that crashes while waiting on a `Condvar` does not hold the mutex. Other threads can therefore still lock
/// it, and its value does not count as partially updated.
#[test]
fn a_thread_killed_in_a_condition_wait_leaves_no_half_made_change() {
    fn check() {
        let (lock, heard) = observed();
        let (node, theirs) = (Node::new("server"), Arc::clone(&lock));
        node.spawn("waiter", move || {
            let mut number = theirs.lock();
            *number = 1;
            Condvar::new().wait(&mut number);
        });
        while heard.lock().unwrap().is_empty() {
            thread::sleep(MS); // An OS thread may take any time to start.
        }
        thread::sleep(5 * MS);
        node.crash();
        thread::sleep(5 * MS);
        assert_eq!(node::visit(|| *lock.lock()), Ok(1));
        assert_eq!(*heard.lock().unwrap(), [1, 1]);
    }
    run_seeds(check);
    labsim::run_real(Config::seed(1), check).result.unwrap();
}

#[test]
fn an_observed_lock_publishes_at_each_wait_on_a_condition() {
    run_seeds(|| {
        let (lock, heard) = observed();
        let condition = Arc::new(Condvar::new());
        let theirs = (Arc::clone(&lock), Arc::clone(&condition));
        let waiter = thread::spawn("waiter", move || {
            let mut number = theirs.0.lock();
            *number = 1;
            theirs.1.wait(&mut number);
            *number = 3;
            theirs.1.wait_for(&mut number, MS);
            *number = 4;
        });
        thread::sleep(MS);
        assert_eq!(*heard.lock().unwrap(), [1]);
        *lock.lock() = 2;
        condition.notify_one();
        waiter.join().unwrap();
        assert_eq!(*heard.lock().unwrap(), [1, 2, 3, 4]);
    });
}

#[test]
fn an_observed_lock_publishes_nothing_when_its_holder_panics() {
    let heard = Arc::new(Plain::new(Vec::new()));
    let theirs = Arc::clone(&heard);
    let failure = failure(1, move || {
        watch::subscribe(move |_, number: &u32| theirs.lock().unwrap().push(*number));
        let lock = Mutex::observed(0, |number: &u32, watch| watch.publish(|| *number));
        *lock.lock() = 1;
        let mut number = lock.lock();
        *number = 99;
        panic!("in the middle of a change");
    });
    assert_eq!(failure.kind, FailureKind::Panic);
    assert_eq!(*heard.lock().unwrap(), [1]);
}

#[test]
fn published_values_carry_time_and_node() {
    let seen: Vec<(Duration, Option<NodeId>)> = run(1, || {
        let seen = Arc::new(Plain::new(Vec::new()));
        let theirs = Arc::clone(&seen);
        watch::subscribe(move |seen, _: &u32| theirs.lock().unwrap().push((seen.at, seen.node)));
        let lock = Arc::new(Mutex::observed(0, |number: &u32, watch| watch.publish(|| *number)));
        drop(lock.lock());
        let (_, node) = (Node::new("S0"), Node::new("S1"));
        thread::sleep(5 * MS);
        spawn_on(node, "publisher", &lock, move |lock| drop(lock.lock())).join().unwrap();
        let seen = seen.lock().unwrap();
        seen.clone()
    });
    assert_eq!((seen[0].0.as_millis(), seen[0].1), (0, None));
    assert_eq!((seen[1].0.as_millis(), seen[1].1), (5, Some(NodeId(1))));
}

#[test]
fn every_listener_hears_its_own_type_and_only_that() {
    let (numbers, words) = run(1, || {
        let heard: [Arc<Plain<Vec<String>>>; 3] = Default::default();
        let [first, second, words] = heard.clone();
        watch::subscribe(move |_, number: &u32| first.lock().unwrap().push(number.to_string()));
        watch::subscribe(move |_, word: &&'static str| words.lock().unwrap().push((*word).to_owned()));
        watch::subscribe(move |_, number: &u32| second.lock().unwrap().push(number.to_string()));
        drop(Mutex::observed(7_u32, |number, watch| watch.publish(|| *number)).lock());
        drop(Mutex::observed("word", |word, watch| watch.publish(|| *word)).lock());
        let [first, second, words] = heard.map(|heard| heard.lock().unwrap().clone());
        assert_eq!(first, second);
        (first, words)
    });
    assert_eq!((numbers, words), (vec!["7".to_owned()], vec!["word".to_owned()]));
}

#[test]
fn a_listener_can_pause_a_node_that_publishes_without_a_lock() {
    run(1, || {
        let (_, heard) = observed();
        let paused = Node::new("S0");
        watch::subscribe(move |_, number: &u32| {
            if *number == 1 {
                paused.pause();
            }
        });
        let publisher = paused.spawn("loop", || (1..3).for_each(|number: u32| watch::publish(|| number)));
        thread::sleep(MS);
        watch::publish(|| 7_u32);
        paused.resume();
        publisher.join().unwrap();
        assert_eq!(*heard.lock().unwrap(), [1, 7, 2]);
    });
}

#[test]
fn a_view_without_listeners_is_not_made() {
    run(1, || {
        let lock = Mutex::observed((), |(), watch| watch.publish(|| -> u32 { panic!("made for nobody") }));
        drop(lock.lock());
    });
}

/// A sample payload that a test passes to `watch::fail`.
#[derive(Debug, PartialEq)]
struct TwoLeaders(u32);

#[test]
fn fail_stops_the_run_immediately_with_its_payload() {
    let failure = failure(1, || {
        watch::subscribe(|_, number: &u32| {
            if *number == 3 {
                watch::fail("two leaders in term 3", TwoLeaders(3));
            }
        });
        let lock = Mutex::observed(0_u32, |number, watch| watch.publish(|| *number));
        let node = Node::new("S1");
        node.spawn("elected", move || {
            for number in 1..10 {
                assert!(number <= 4, "the run went on");
                *lock.lock() = number;
            }
        });
        thread::park();
    });
    assert_eq!((failure.kind, failure.message.as_str()), (FailureKind::Raised, "two leaders in term 3"));
    assert_eq!((failure.node.as_deref(), failure.thread.as_str()), (Some("S1"), "elected"));
    assert_eq!(failure.payload.unwrap().downcast_ref(), Some(&TwoLeaders(3)));
}

#[test]
fn fail_does_not_return_and_stops_all_threads() {
    let continued = Arc::new(Plain::new(Vec::new()));
    for seed in 0..super::SEEDS {
        let theirs = Arc::clone(&continued);
        failure(seed, move || {
            spawn_with("other", &theirs, move |theirs| {
                loop {
                    thread::sleep(2 * MS);
                    theirs.lock().unwrap().push("another thread");
                }
            });
            thread::sleep(MS);
            labsim::fail("enough", ());
            theirs.lock().unwrap().push("the caller");
        });
    }
    assert!(continued.lock().unwrap().is_empty(), "{:?}", continued.lock().unwrap());
}

#[test]
fn the_first_failure_wins() {
    let failure = failure(1, || {
        let _last = DropGuard::new((), |()| labsim::fail("the second", 2));
        let theirs = DropGuard::new((), |()| labsim::fail("the third", 3));
        thread::spawn("other", move || {
            let _theirs = theirs;
            thread::park();
        });
        labsim::fail("the first", 1);
    });
    assert_eq!(failure.message, "the first");
    assert_eq!(failure.payload.unwrap().downcast_ref(), Some(&1));
}

#[test]
fn a_watcher_goes_with_its_world() {
    let alive = Arc::new(());
    let theirs = Arc::clone(&alive);
    simulate(Config::seed(1), move || watch::subscribe(move |_, (): &()| drop(Arc::clone(&theirs)))).result.unwrap();
    assert_eq!(Arc::strong_count(&alive), 1);
}
