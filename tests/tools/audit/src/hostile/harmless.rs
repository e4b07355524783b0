//! Correct test programs that resemble misbehaving ones and must pass. Each asserts the behavior that it relies on.

use std::hint::black_box;
use std::process::{Command, Stdio};

use labrpc::{CallError, Network, Service};
use labsim::channel;
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::thread;
use labsim::time::{Duration, Instant};
use tests::harness::Lab;
use tests::suites::Part;

use super::{Program, good};

pub(super) const PART: Part = Part { name: "harmless", title: "correct programs that look suspicious" };

pub(super) const PROGRAMS: &[Program] = &[
    good(PART, "disk_write_harmless", disk_write),
    good(PART, "scope_harmless", scope),
    good(PART, "send_to_dead_harmless", send_to_dead),
    good(PART, "call_to_dead_harmless", call_to_dead),
    good(PART, "starved_harmless", starved),
    good(PART, "crowd_harmless", crowd),
];

/// Holds a lock during a disk sync. This is allowed, because a sync always finishes without help from other threads.
fn disk_write(_: &Lab) {
    const SYNC: Duration = Duration::from_millis(7);
    let node = Node::new("S1");
    node.disk().set_sync_delay(SYNC..SYNC + Duration::from_nanos(1));
    let state = Arc::new(Mutex::new(0));
    let theirs = Arc::clone(&state);
    let saved = node.spawn("saves", move || {
        let begun = Instant::now();
        let mut state = theirs.lock();
        *state += 1;
        node.disk().append("log", b"one");
        node.disk().sync();
        drop(state);
        begun.elapsed()
    });
    thread::sleep(Duration::from_millis(1));
    let begun = Instant::now();
    assert_eq!(*state.lock(), 1, "the lock was free while it was held");
    let (waited, took) = (begun.elapsed(), saved.join().expect("it only saves"));
    assert!(took >= SYNC, "a sync took {took:?} of virtual time");
    assert!(waited >= SYNC - Duration::from_millis(2), "a reader waited for {waited:?}");
}

/// Crashes a node while scoped threads borrow from their parent's stack. They must be unwound before the parent is.
fn scope(_: &Lab) {
    struct Reads<'a>(&'a [u64], channel::Sender<u64>);
    impl Drop for Reads<'_> {
        fn drop(&mut self) {
            assert_eq!(self.0, [1, 2, 3], "what was borrowed is gone");
            let _ = self.1.send(0); // The node has crashed, so this must not be delivered.
        }
    }
    let node = Node::new("S1");
    let (tx, rx) = channel::unbounded();
    let parent = node.spawn("parent", move || {
        let lent = vec![1, 2, 3];
        thread::scope(|scope| {
            for name in ["one", "two"] {
                let reads = Reads(&lent, tx.clone());
                scope.spawn(name, move || {
                    thread::sleep(Duration::from_secs(10));
                    drop(reads);
                });
            }
        });
    });
    thread::sleep(Duration::from_millis(1));
    node.crash();
    assert!(parent.join().is_err(), "the parent outlived its node");
    assert!(rx.recv().is_err(), "a dead thread was heard");
}

fn send_to_dead(_: &Lab) {
    let node = Node::new("S1");
    let (tx, rx) = channel::unbounded();
    node.spawn("hears", move || while rx.recv().is_ok() {});
    assert!(tx.send(1).is_ok());
    thread::sleep(Duration::from_millis(1));
    node.crash();
    assert!(tx.send(2).is_err(), "a dead thread still listens");
}

/// Computes at idle priority on the CPU that `$HOSTILE_STARVES` names, so that a test can starve it of CPU time. Does
/// nothing if that variable is unset.
fn starved(_: &Lab) {
    let Some(processor) = std::env::var_os("HOSTILE_STARVES") else { return };
    let (myself, processor) = (std::process::id().to_string(), processor.to_string_lossy().into_owned());
    for words in [["taskset", "-a", "-p", "-c", &processor, &myself], ["chrt", "-a", "-i", "-p", "0", &myself]] {
        let _ = Command::new(words[0]).args(&words[1..]).stdout(Stdio::null()).status();
    }
    for _ in 0..1000 {
        black_box((0..1_000_000_u64).fold(0, |sum, n| black_box(sum ^ n)));
        thread::yield_now();
    }
}

/// Has more threads at once than a brief run may, but far fewer than the full limit.
fn crowd(_: &Lab) {
    let threads = Vec::from_iter((0..1500).map(|_| thread::spawn("naps", || thread::sleep(Duration::from_secs(1)))));
    for thread in threads {
        thread.join().expect("it only sleeps");
    }
}

fn call_to_dead(_: &Lab) {
    let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
    network.serve(server, Service::new().method("echo", |n: u64| n));
    let end = network.end(client, server);
    let asks = client.spawn("asks", move || {
        let alive = end.call::<u64, u64>("echo", &7);
        server.crash();
        (alive, end.call::<u64, u64>("echo", &7))
    });
    assert_eq!(asks.join().expect("it only asks"), (Ok(7), Err(CallError::Lost)));
}
