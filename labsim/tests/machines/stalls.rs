//! Tests stalling a thread after it releases a lock.

use labsim::node::Node;
use labsim::stall::{self, Stall};
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::time::Duration;
use labsim::{Config, simulate, thread};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_thread_stalls_only_when_it_holds_no_lock() {
    let outcome = simulate(Config::seed(1), || {
        stall::at_unlocks(|_| Some(SECOND));
        let (outer, inner) = (Mutex::new(()), Mutex::new(()));
        let held = outer.lock();
        drop(inner.lock());
        let under_lock = labsim::elapsed().as_secs();
        drop(held);
        (under_lock, labsim::elapsed().as_secs())
    });
    assert_eq!(outcome.result.unwrap(), (0, 1));
}

#[test]
fn a_policy_that_stalls_no_thread_changes_no_run() {
    let hash = |has_policy: bool| {
        let outcome = simulate(Config::seed(1), move || {
            if has_policy {
                stall::at_unlocks(|_| None);
            }
            let counter = Arc::new(Mutex::new(0));
            let theirs = Arc::clone(&counter);
            thread::spawn("other", move || *theirs.lock() += 1);
            *counter.lock() += 1;
            labsim::elapsed()
        });
        (outcome.hash, outcome.result.unwrap())
    };
    assert_eq!(hash(true), hash(false));
}

#[test]
fn a_handle_ends_its_own_stall_and_no_later_wait() {
    let outcome = simulate(Config::seed(1), || {
        let (stall_tx, stall_rx) = std::sync::mpsc::channel::<Stall>();
        stall::at_unlocks(move |unlock| stall_tx.send(unlock.stall).ok().map(|()| 60 * SECOND));
        let worker = thread::spawn("worker", || {
            drop(Mutex::new(()).lock());
            let resumed = labsim::elapsed().as_secs();
            thread::sleep(10 * SECOND);
            (resumed, labsim::elapsed().as_secs())
        });
        thread::sleep(SECOND);
        let stall = stall_rx.try_recv().unwrap();
        stall.end_within(SECOND);
        thread::sleep(2 * SECOND);
        stall.end_within(Duration::ZERO);
        worker.join().unwrap()
    });
    assert_eq!(outcome.result.unwrap(), (2, 12));
}

#[test]
fn a_notification_that_a_stalled_thread_owes_is_not_missed() {
    let outcome = simulate(Config::seed(1), || {
        stall::at_unlocks(|unlock| (unlock.thread == "setter").then_some(20 * SECOND));
        let shared = Arc::new((Mutex::new(false), Condvar::new()));
        let theirs = Arc::clone(&shared);
        thread::spawn("ticker", || (0..300).for_each(|_| thread::sleep(SECOND / 10)));
        thread::spawn("setter", move || {
            thread::sleep(SECOND);
            *theirs.0.lock() = true;
            theirs.1.notify_one();
        });
        shared.1.wait_while(&mut shared.0.lock(), |is_set| !*is_set);
        labsim::elapsed().as_secs()
    });
    assert_eq!(outcome.result.unwrap(), 21);
}

#[test]
fn a_stalled_visit_does_not_outlive_its_node() {
    let outcome = simulate(Config::seed(1), || {
        let server = Node::new("server");
        stall::at_unlocks(move |unlock| (unlock.is_visit && unlock.node == Some(server.id())).then_some(2 * SECOND));
        thread::spawn("crasher", move || {
            thread::sleep(SECOND);
            server.crash();
        });
        server.visit_while_up(|| drop(Mutex::new(()).lock())).is_ok()
    });
    assert!(!outcome.result.unwrap());
}

#[test]
fn a_thread_stalls_itself_until_its_handle_is_used_or_its_time_is_over() {
    let outcome = simulate(Config::seed(1), || {
        stall::current_thread(5 * SECOND, |stall| stall.end_within(SECOND));
        let unused = labsim::elapsed().as_secs(); // Using the handle before the stall began had no effect.
        let handle = Arc::new(std::sync::OnceLock::<Stall>::new());
        let theirs = Arc::clone(&handle);
        thread::spawn("waker", move || {
            thread::sleep(SECOND);
            theirs.get().unwrap().end_within(SECOND);
        });
        stall::current_thread(5 * SECOND, |stall| handle.set(stall).unwrap());
        (unused, labsim::elapsed().as_secs())
    });
    assert_eq!(outcome.result.unwrap(), (5, 7));
}
