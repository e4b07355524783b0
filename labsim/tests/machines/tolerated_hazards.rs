//! Tests `watch::tolerate`, which lets a run continue after a hazard such as waiting with a lock held. Also tests
//! `Node::visit`.

use std::sync::Arc;
use std::time::Duration;

use labsim::node::Node;
use labsim::sync::{self, Condvar, Mutex};
use labsim::watch::{self, HazardKind, WaitReason};
use labsim::{Config, FailureKind, channel, run_real, simulate, thread};

use crate::spawn_on;

const MINUTE: Duration = Duration::from_secs(60);

/// Simulates `body` and collects the hazards that labsim detects, such as waiting while holding a lock. The run
/// continues after a hazard if `answer` is true, and fails otherwise. Returns each hazard with its source line, and the
/// kind of failure, if any.
fn tolerating(answer: bool, body: impl FnOnce() + Send + 'static) -> (Vec<(HazardKind, u32)>, Option<FailureKind>) {
    let seen = Arc::new(std::sync::Mutex::new(Vec::new()));
    let theirs = Arc::clone(&seen);
    let outcome = simulate(Config::seed(1), move || {
        watch::tolerate(move |hazard| {
            theirs.lock().unwrap().push((hazard.kind, hazard.place.line()));
            answer
        });
        body();
    });
    let mut seen = seen.lock().unwrap().clone();
    seen.dedup();
    (seen, outcome.result.err().map(|failure| failure.kind))
}

/// Makes the calling thread wait for a mutex that a new thread holds while it runs `wait`.
fn behind_a_holder(wait: fn()) {
    let lock = Arc::new(Mutex::new(()));
    let theirs = Arc::clone(&lock);
    thread::spawn("ticker", || {
        loop {
            thread::sleep(Duration::from_millis(100));
        }
    });
    thread::spawn("holder", move || {
        let _held = theirs.lock();
        wait();
    });
    thread::sleep(Duration::from_millis(50));
    drop(lock.lock());
}

#[test]
fn the_listener_decides_whether_a_wait_under_a_lock_ends_the_run() {
    let (nap, line): (fn(), _) = (|| thread::sleep(MINUTE), line!());
    let seen = vec![(HazardKind::WaitUnderLock, line)];
    assert_eq!(tolerating(true, move || behind_a_holder(nap)), (seen.clone(), None));
    assert_eq!(tolerating(false, move || behind_a_holder(nap)), (seen, Some(FailureKind::LockHeld)));
}

#[test]
fn a_holder_whose_wait_has_no_end_still_leaves_others_stuck() {
    let forever = || {
        let (_sender, receiver) = channel::bounded::<()>(0);
        let _ = receiver.recv();
    };
    assert_eq!(tolerating(true, move || behind_a_holder(forever)).1, Some(FailureKind::Stuck));
}

#[test]
fn a_thread_that_has_missed_its_notification_continues_waiting() {
    let program = || {
        let shared = Arc::new((Mutex::new(false), Condvar::new()));
        let node = Node::new("server");
        let waiter = spawn_on(node, "waiter", &shared, move |shared| {
            shared.1.wait_while(&mut shared.0.lock(), |is_set| !*is_set)
        });
        thread::sleep(Duration::from_secs(1));
        *shared.0.lock() = true;
        (0..60).for_each(|_| thread::sleep(Duration::from_secs(1)));
        let [waiting] = &watch::waiting_thread_infos(node.id())[..] else { panic!("one thread waits") };
        assert_eq!((&*waiting.name, waiting.reason), ("waiter", WaitReason::Notification));
        assert_eq!(watch::waiting_threads(node.id()), [waiting.to_string()]);
        shared.1.notify_all();
        waiter.join().unwrap();
    };
    let (seen, failure) = tolerating(true, program);
    std::assert_matches!((&seen[..], failure), ([(HazardKind::MissedNotification, _)], None));
    assert_eq!(tolerating(false, program).1, Some(FailureKind::Stuck));
}

#[test]
fn a_brief_wait_is_not_a_hazard_and_the_wait_after_it_is() {
    let (seen, _) = tolerating(true, || {
        let lock = Mutex::new(());
        let _held = lock.lock();
        sync::brief_wait(|| thread::sleep(MINUTE));
        thread::sleep(MINUTE);
    });
    assert_eq!(seen, [(HazardKind::WaitUnderLock, line!() - 2)]);
}

#[test]
fn the_last_section_is_known_after_its_end() {
    let outcome = simulate(Config::seed(1), || {
        let (node, lock) = (Node::new("server"), Mutex::new(()));
        let section = node.spawn("worker", move || {
            let (held, line) = (lock.lock(), line!());
            assert_eq!(watch::is_lock_held_on(node.id()), Some(true));
            drop(held);
            assert_eq!(watch::is_lock_held_on(node.id()), Some(false));
            (sync::last_section().map(|place| place.line()), Some(line))
        });
        section.join().unwrap()
    });
    let (found, line) = outcome.result.unwrap();
    assert_eq!(found, line);
}

#[test]
fn threads_of_a_visit_die_with_the_node_and_the_visitor_does_not() {
    let program = || {
        let server = Node::new("server");
        let visited = server.visit(|| {
            let before = thread::spawn("before", || thread::sleep(MINUTE));
            server.crash();
            (before, thread::spawn("after", || ()))
        });
        let (before, after) = visited.unwrap();
        assert!(before.join().is_err() && after.join().is_err());
        assert!(server.visit(|| ()).is_err(), "it is down");
        assert_eq!(thread::spawn("own", Node::current).join().unwrap(), None);
    };
    simulate(Config::seed(1), program).result.unwrap();
    run_real(Config::seed(1), program).result.unwrap();
}
