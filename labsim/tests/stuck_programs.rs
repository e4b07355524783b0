//! Tests that labsim reports programs that run but make no progress, and accepts correct ones that are busy or idle.
//! The bugs are locks that are never released, lost wakeups and polling loops.

use std::sync::Arc;
use std::time::Duration;

use labsim::node::Node;
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::sync::{Condvar, Mutex};
use labsim::time::Instant;
use labsim::{Config, Failure, FailureKind, Outcome, channel, simulate, thread};

use crate::common::MS;
use crate::spawn_with;

const SECOND: Duration = Duration::from_secs(1);

fn failure<T: std::fmt::Debug>(outcome: Outcome<T>) -> Failure {
    assert!(!outcome.abandoned);
    outcome.result.expect_err("the program is a bad one")
}

/// Spawns a thread that wakes every 100 ms, so that a timer is always pending and no deadlock is reported.
fn heartbeat() {
    thread::spawn("heartbeat", || {
        loop {
            thread::sleep(100 * MS);
        }
    });
}

/// Simulates `body` on a node for one virtual minute, alongside a thread that keeps a timer pending.
fn beside_heartbeat(config: Config, body: impl Fn() + Send + 'static) -> Outcome<()> {
    simulate(config, move || {
        heartbeat();
        Node::new("S1").spawn("culprit", body);
        thread::sleep(60 * SECOND);
    })
}

#[test]
fn a_leaked_lock_is_reported() {
    let program = || {
        let lock = Arc::new(Mutex::new(0));
        spawn_with("leaker", &lock, move |lock| std::mem::forget(lock.lock())).join().unwrap();
        *lock.lock() += 1;
    };
    let failure = failure(beside_heartbeat(Config::seed(1), program));
    assert_eq!(failure.kind, FailureKind::Stuck, "{failure}");
    assert!(failure.message.contains("`culprit` of S1 has waited for 5."), "{failure}");
    assert!(failure.message.contains("a lock whose guard was leaked"), "{failure}");
    assert_eq!((failure.thread.as_str(), failure.node.as_deref()), ("culprit", Some("S1")));
    assert!(failure.place.is_some_and(|place| place.contains("tests/stuck_programs.rs")));
}

#[test]
fn the_report_follows_the_chain_of_waits() {
    let program = || {
        let lock = Arc::new(Mutex::new(0));
        let idler = thread::spawn("idler", thread::park);
        spawn_with("holder", &lock, move |lock| {
            let _guard = lock.lock();
            let _ = idler.join();
        });
        thread::sleep(MS);
        *lock.lock() += 1;
    };
    let failure = failure(beside_heartbeat(Config::seed(1), program));
    assert_eq!(failure.kind, FailureKind::Stuck, "{failure}");
    for part in ["a lock that `holder` of S1 took at", "for thread `idler` of S1 to finish", "for an unpark"] {
        assert!(failure.message.contains(part), "{part}: {failure}");
    }
    assert!(!failure.message.contains("heartbeat"), "{failure}");
}

/// Returns a program in which a consumer waits for a queue item. The producer wakes it only if `notifies` is true.
fn queue_of(notifies: bool) -> impl Fn() + Send + 'static {
    move || {
        let queue = Arc::new((Mutex::new(Vec::new()), Condvar::new()));
        spawn_with("producer", &queue, move |queue| {
            thread::sleep(SECOND);
            queue.0.lock().push(7);
            if notifies {
                queue.1.notify_all();
            }
        });
        let (items, grown) = &*queue;
        let mut items = items.lock();
        grown.wait_while(&mut items, |items| items.is_empty());
        items.pop();
        // The consumer is idle from here on, which is not an error.
        grown.wait_while(&mut items, |items| items.is_empty());
    }
}

#[test]
fn a_lost_wakeup_is_reported() {
    for seed in 0..20 {
        let failure = failure(beside_heartbeat(Config::seed(seed), queue_of(false)));
        assert_eq!(failure.kind, FailureKind::Stuck, "{failure}");
        assert!(failure.message.contains("its condition became true"), "{failure}");
        assert_eq!(failure.thread, "culprit");
    }
}

#[test]
fn an_idle_thread_is_not_reported() {
    for seed in 0..20 {
        beside_heartbeat(Config::seed(seed), queue_of(true)).result.unwrap();
    }
}

#[test]
fn a_late_notification_is_accepted() {
    // The awaited state is reached while the simulator is periodically checking the waiter, and the notification
    // follows a moment later.
    for seed in 0..200 {
        let outcome = simulate(Config::seed(seed), move || {
            heartbeat();
            let shared = Arc::new((Mutex::new(false), Condvar::new()));
            spawn_with("notifier", &shared, move |shared| {
                thread::sleep(7 * SECOND - Duration::from_millis(seed % 20));
                *shared.0.lock() = true;
                thread::sleep(Duration::from_millis(40));
                shared.1.notify_one();
            });
            shared.1.wait_while(&mut shared.0.lock(), |ready| !*ready);
        });
        outcome.result.unwrap();
    }
}

#[test]
fn a_condition_holds_when_its_wait_ends() {
    // The awaited state is reached without a notification and is seen by the simulator's check, but it is reverted
    // before a notification arrives.
    for seed in 0..200 {
        let outcome = simulate(Config::seed(seed), || {
            heartbeat();
            let shared = Arc::new((Mutex::new(false), Condvar::new()));
            spawn_with("changes", &shared, move |shared| {
                let changes = [(5500, true, false), (900, false, true), (2000, true, true)];
                for (after_ms, value, notifies) in changes {
                    thread::sleep(after_ms * MS);
                    *shared.0.lock() = value;
                    if notifies {
                        shared.1.notify_all();
                    }
                }
            });
            let mut ready = shared.0.lock();
            shared.1.wait_while(&mut ready, |ready| !*ready);
            *ready
        });
        assert!(outcome.result.unwrap(), "seed {seed}: it came back while the condition held");
    }
}

#[test]
fn a_check_loses_no_notification() {
    // The only timer belongs to the thread that makes the changes, so the simulator checks all waiters just when a
    // change is due. Every notification must still arrive immediately.
    for seed in 0..200 {
        let outcome = simulate(Config::seed(seed), || {
            let shared = Arc::new((Mutex::new(0), Condvar::new()));
            let waits = |number: u32| {
                spawn_with("waits", &shared, move |shared| {
                    shared.1.wait_while(&mut shared.0.lock(), |reached| *reached < number);
                    Instant::now()
                })
            };
            let waiters: Vec<_> = (1..=4).map(waits).collect();
            let changed: Vec<_> = (1..=4)
                .map(|number| {
                    thread::sleep(if number == 1 { 6 * SECOND } else { SECOND });
                    *shared.0.lock() = number;
                    shared.1.notify_all();
                    Instant::now()
                })
                .collect();
            let heard: Vec<_> = waiters.into_iter().map(|waiter| waiter.join().unwrap()).collect();
            heard.into_iter().zip(changed).map(|(heard, changed)| heard.duration_since(changed)).max().unwrap()
        });
        let latest = outcome.result.unwrap();
        assert!(latest < 10 * MS, "seed {seed}: heard {latest:?} later");
    }
}

#[test]
fn a_flickering_condition_is_not_reported() {
    let outcome = simulate(Config::seed(1), || {
        heartbeat();
        let shared = Arc::new((Mutex::new(0), Condvar::new()));
        spawn_with("flicker", &shared, move |shared| {
            for _ in 0..2000 {
                thread::sleep(5 * MS);
                *shared.0.lock() ^= 1; // Toggle the condition without sending a notification.
            }
            *shared.0.lock() = 2;
            shared.1.notify_all();
        });
        let mut number = shared.0.lock();
        shared.1.wait_while(&mut number, |number| *number < 2);
        *number
    });
    assert_eq!(outcome.result.unwrap(), 2);
}

#[test]
fn a_run_may_limit_every_wait() {
    let waits: [(&str, fn()); 3] = [
        ("a message", || {
            let (_tx, rx) = channel::unbounded::<()>();
            let _ = rx.recv();
        }),
        ("an unpark", thread::park),
        ("a condition", || Condvar::new().wait(&mut Mutex::new(()).lock())),
    ];
    for (what, wait) in waits {
        let limited = Config { wait_limit: Some(10 * SECOND), ..Config::seed(1) };
        let failure = failure(beside_heartbeat(limited, wait));
        assert_eq!(failure.kind, FailureKind::Stuck, "{failure}");
        assert!(failure.message.contains("has waited for 10.") || failure.message.contains("has waited for 11."));
        assert!(failure.message.contains("`culprit` of S1 waits at"), "{what}: {failure}");
        beside_heartbeat(Config::seed(1), wait).result.unwrap();
    }
}

#[track_caller]
fn assert_busy(program: impl Fn() + Send + 'static) {
    let failure = failure(beside_heartbeat(
        Config { rules: labsim::Rules::STRICT, busy_limit: 400_000, ..Config::seed(1) },
        program,
    ));
    assert_eq!(failure.kind, FailureKind::BusyLoop, "{failure}");
    assert_eq!((failure.thread.as_str(), failure.node.as_deref()), ("culprit", Some("S1")), "{failure}");
    assert!(failure.message.contains(" % of the operations: `culprit` of S1 at "), "{failure}");
    assert!(failure.place.as_deref().is_some_and(|place| place.contains("tests/stuck_programs.rs")), "{failure}");
}

#[test]
fn every_loop_that_polls_is_reported() {
    assert_busy(|| {
        loop {
            thread::yield_now();
        }
    });
    assert_busy(|| {
        let stop = Mutex::new(false);
        while !*stop.lock() {}
    });
    assert_busy(|| {
        let stop = AtomicBool::new(false);
        while !stop.load(Ordering::SeqCst) {}
    });
    assert_busy(|| {
        let (_tx, rx) = channel::unbounded::<()>();
        while rx.try_recv().is_err() {}
    });
    assert_busy(|| {
        let (there_tx, there) = channel::unbounded();
        let (back_tx, back) = channel::unbounded();
        thread::spawn("culprit", move || there.iter().all(|n: u32| back_tx.send(n).is_ok()));
        there_tx.send(0).unwrap();
        while let Ok(n) = back.recv() {
            there_tx.send(n).unwrap();
        }
    });
}

#[test]
fn a_thread_busy_in_many_places_is_not_a_loop() {
    // This thread stays as busy as a polling loop, but its operations are spread over a dozen source lines.
    let config = Config { busy_limit: 100_000, ..Config::seed(1) };
    let outcome = simulate(config, || {
        let lock = Mutex::new(0);
        for _ in 0..50_000 {
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
            *lock.lock() += 1;
        }
        *lock.lock()
    });
    assert_eq!(outcome.result.unwrap(), 600_000);
}

#[test]
fn a_failure_has_every_stack_on_request() {
    #[inline(never)]
    fn waits_here(rx: &channel::Receiver<()>) {
        std::hint::black_box(rx.recv().is_ok()); // Prevent a tail call, which would remove this stack frame.
    }
    let program = || {
        let (tx, rx) = channel::unbounded();
        let waiter = thread::spawn("waiter", move || waits_here(&rx));
        thread::sleep(MS);
        let _keep = tx;
        waiter.join().unwrap();
    };
    let asked = simulate(Config { stacks: true, ..Config::seed(1) }, program);
    let not_asked = simulate(Config::seed(1), program);
    assert_eq!(asked.hash, not_asked.hash, "collecting stacks changes nothing");
    let failure = asked.result.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Deadlock);
    let stack_of =
        |name: &str| failure.stacks.iter().find(|stack| stack.thread.contains(name)).map(|s| s.stack.clone());
    assert!(stack_of("waiter").is_some_and(|stack| stack.contains("waits_here")), "{:?}", failure.stacks);
    assert!(stack_of("main").is_some());
    assert!(not_asked.result.unwrap_err().stacks.is_empty());
}
