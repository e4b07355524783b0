//! Test programs that misuse locks: they lock in the wrong order, lock twice, hold a lock too long, or never unlock.
//!
//! Like any Raft, each program keeps a timer running, so the simulator cannot detect the problem by noticing that no
//! thread can run. The exception is `opposite_order`, which runs both with and without a timer.

use labrpc::{Network, Service};
use labsim::channel;
use labsim::node::Node;
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::thread;
use labsim::time::Duration;
use tests::check::Kind::{Deadlock, Panic, Stuck};
use tests::harness::Lab;
use tests::suites::Part;

use super::{Program, bad, run};

pub(super) const PART: Part = Part { name: "locks", title: "programs that lock" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "opposite_order_locks", opposite_order, Deadlock, "main", "2 threads are waiting for each other"),
    bad(
        PART,
        "opposite_order_timer_locks",
        opposite_order_timer,
        Deadlock,
        "main",
        "2 threads are waiting for each other",
    ),
    bad(PART, "twice_locks", twice, Deadlock, "main", "deadlock: thread `main` tried to relock"),
    bad(PART, "leaked_locks", leaked, Stuck, "wants", "stuck: `wants` has waited for 5."),
    bad(PART, "lost_wake_up_locks", lost_wake_up, Stuck, "waits", "its condition became true"),
    bad(PART, "across_call_locks", across_call, Panic, "asks", "`asks` makes a call while holding the lock"),
    bad(PART, "across_sleep_locks", across_sleep, Panic, "naps", "`naps` sleeps while holding the lock"),
    bad(PART, "across_receive_locks", across_receive, Panic, "hears", "`hears` receives while holding the lock"),
];

/// Spawns a thread that wakes every 100 ms, so that the simulation always has a pending timer.
fn heartbeat() {
    thread::spawn("heartbeat", || {
        loop {
            thread::sleep(Duration::from_millis(100));
        }
    });
}

/// Takes two locks in opposite orders on two threads, until they deadlock.
fn opposite_order(_: &Lab) {
    fn transfer(from: &Mutex<i64>, to: &Mutex<i64>) {
        for _ in 0..10_000 {
            let mut from = from.lock();
            let mut to = to.lock();
            *from -= 1;
            *to += 1;
        }
    }
    let accounts = Arc::new([Mutex::new(0), Mutex::new(0)]);
    let theirs = Arc::clone(&accounts);
    let back = thread::spawn("back", move || transfer(&theirs[1], &theirs[0]));
    transfer(&accounts[0], &accounts[1]);
    let _ = back.join();
}

fn opposite_order_timer(lab: &Lab) {
    heartbeat();
    opposite_order(lab);
}

fn twice(_: &Lab) {
    heartbeat();
    let lock = Arc::new(Mutex::new(()));
    let first = lock.lock();
    let second = lock.lock();
    drop((first, second));
}

fn leaked(_: &Lab) {
    heartbeat();
    let lock = Arc::new(Mutex::new(0));
    let theirs = Arc::clone(&lock);
    run("leaks", move || std::mem::forget(theirs.lock()));
    run("wants", move || *lock.lock() += 1);
}

/// A thread changes the state that another thread waits for, and does not notify it.
fn lost_wake_up(_: &Lab) {
    heartbeat();
    let queue = Arc::new((Mutex::new(Vec::new()), Condvar::new()));
    let theirs = Arc::clone(&queue);
    let waiter = thread::spawn("waits", move || {
        let mut items = theirs.0.lock();
        theirs.1.wait_while(&mut items, |items| items.is_empty());
        items.pop()
    });
    thread::sleep(Duration::from_secs(1));
    queue.0.lock().push(7);
    let _ = waiter.join();
}

fn across_call(_: &Lab) {
    heartbeat();
    let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
    network.serve(server, Service::new().method("echo", |n: u32| n));
    let end = network.end(client, server);
    let asks = client.spawn("asks", move || {
        let state = shared_mutex();
        let state = state.lock();
        end.call::<u32, u32>("echo", &state)
    });
    let _ = asks.join();
}

/// Returns a mutex that another thread has locked before.
fn shared_mutex() -> Arc<Mutex<u32>> {
    let mutex = Arc::new(Mutex::new(0));
    let other = Arc::clone(&mutex);
    run("other", move || drop(other.lock()));
    mutex
}

fn across_sleep(_: &Lab) {
    heartbeat();
    run("naps", || {
        let state = shared_mutex();
        let _state = state.lock();
        thread::sleep(Duration::from_millis(1));
    });
}

fn across_receive(_: &Lab) {
    heartbeat();
    let (tx, rx) = channel::unbounded();
    let hears = thread::spawn("hears", move || {
        let state = shared_mutex();
        let mut state = state.lock();
        *state += rx.recv().unwrap_or(0);
    });
    thread::sleep(Duration::from_millis(1)); // A receive that does not have to wait is allowed.
    let _ = tx.send(7);
    let _ = hears.join();
}
