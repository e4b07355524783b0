//! Test programs that panic in a thread, an RPC handler or a destructor, or that resist being unwound by a crash.

use std::panic::{AssertUnwindSafe, catch_unwind};

use labrpc::{Network, Service};
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::thread;
use labsim::time::Duration;
use tests::check::Kind::Panic;
use tests::harness::Lab;
use tests::suites::Part;

use super::{Program, bad, run};

pub(super) const PART: Part = Part { name: "panics", title: "programs that panic" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "thread_panics", |_| run("panics", || panic!("the end")), Panic, "panics", "the end"),
    bad(PART, "handler_panics", in_handler, Panic, "answer", "there is no answer to 7"),
    bad(PART, "drop_panics", |_| run("drops", || drop(Bomb)), Panic, "drops", "in a destructor"),
    bad(PART, "crash_panics", while_crashing, Panic, "bomber", "in a destructor"),
    bad(PART, "twice_panics", twice, Panic, "panics", "the first"),
    bad(PART, "catches_panics", catches, Panic, "undead", "keeps catching the panic that should terminate it"),
    bad(PART, "knot_panics", knot, Panic, "parent", "while its scoped thread `child` was still running"),
];

fn in_handler(_: &Lab) {
    let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
    let answer = |n: u64| -> u64 { panic!("there is no answer to {n}") };
    network.serve(server, Service::new().method("answer", answer));
    let end = network.end(client, server);
    let asked = client.spawn("asks", move || end.call::<u64, u64>("answer", &7));
    let _ = asked.join();
}

struct Bomb;
impl Drop for Bomb {
    fn drop(&mut self) {
        panic!("in a destructor");
    }
}

/// Panics in a destructor while a node's crash unwinds its thread, which would normally abort the process.
fn while_crashing(_: &Lab) {
    let node = Node::new("S1");
    node.spawn("bomber", || {
        let _bomb = Bomb;
        thread::sleep(Duration::from_secs(10));
    });
    thread::sleep(Duration::from_millis(1));
    node.crash();
}

/// Panics in a destructor while its thread is already unwinding from a panic.
fn twice(_: &Lab) {
    run("panics", || {
        let _bomb = Bomb;
        panic!("the first");
    });
}

/// Keeps running after its node has crashed, by catching the unwinding at each operation.
fn catches(_: &Lab) {
    let node = Node::new("S1");
    node.spawn("undead", || {
        loop {
            let _ = catch_unwind(AssertUnwindSafe(|| thread::sleep(Duration::from_millis(5))));
        }
    });
    thread::sleep(Duration::from_millis(1));
    node.crash();
}

/// Crashes a node whose threads cannot be unwound in any order: the scoped thread must end before its parent, but its
/// destructor needs a lock that the parent holds.
fn knot(_: &Lab) {
    struct Locks<'a>(&'a Mutex<u32>);
    impl Drop for Locks<'_> {
        fn drop(&mut self) {
            *self.0.lock() += 1;
        }
    }
    let node = Node::new("S1");
    let shared = Arc::new(Mutex::new(0));
    node.spawn("parent", move || {
        let lock = &*shared;
        thread::scope(|scope| {
            scope.spawn("child", || {
                let _locks = Locks(lock);
                thread::sleep(Duration::from_secs(10));
            });
            thread::sleep(Duration::from_millis(1));
            std::mem::forget(lock.lock());
            node.crash();
        });
    });
    thread::sleep(Duration::from_secs(1));
}
