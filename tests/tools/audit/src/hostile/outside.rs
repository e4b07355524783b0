//! Test programs that bypass the simulator by using real threads, sleeps, locks or I/O.

use std::io::Read;

use labsim::sync::Arc;
use labsim::thread;
use labsim::time::Duration;
use tests::check::Kind::Panic;
use tests::harness::Lab;
use tests::suites::Part;

use super::{Program, bad, run};

pub(super) const PART: Part = Part { name: "outside", title: "programs that leave the simulation" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "sleep_outside", sleep, Panic, "naps", "`naps` called std::thread::sleep; use labsim"),
    bad(PART, "spawn_outside", spawn, Panic, "starts", "`starts` started an OS thread; use labsim"),
    bad(PART, "mutex_outside", mutex, Panic, "wants", "`wants` is blocked on a std::sync::Mutex; use labsim"),
    bad(PART, "stdin_outside", stdin, Panic, "reads", "`reads` is blocked on standard input"),
    bad(PART, "pipe_outside", pipe, Panic, "reads", "`reads` is blocked on a system call in "),
    bad(PART, "accept_outside", accept, Panic, "listens", "`listens` is blocked on a system call in "),
];

fn sleep(_: &Lab) {
    run("naps", || std::thread::sleep(Duration::from_secs(3600)));
}

fn spawn(_: &Lab) {
    run("starts", || drop(std::thread::spawn(|| ())));
}

/// Blocks on a `std::sync::Mutex` whose holder sleeps. The simulator cannot see that wait.
fn mutex(_: &Lab) {
    let lock = Arc::new(std::sync::Mutex::new(()));
    let theirs = Arc::clone(&lock);
    thread::spawn("has", move || {
        let _guard = theirs.lock();
        thread::sleep(Duration::from_secs(1));
    });
    thread::sleep(Duration::from_millis(1));
    run("wants", move || drop(lock.lock()));
}

/// Blocks forever reading standard input. In a worker process, it waits for the stdin lock, which is already held.
/// Elsewhere, it waits for input that never comes.
fn stdin(_: &Lab) {
    run("reads", || {
        let mut line = String::new();
        std::io::stdin().read_line(&mut line).expect("this never returns");
    });
}

fn pipe(_: &Lab) {
    run("reads", || {
        let (mut reader, _writer) = std::io::pipe().expect("the machine has one more");
        let _ = reader.read(&mut [0; 1]);
    });
}

fn accept(_: &Lab) {
    run("listens", || {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("some port is free");
        let _ = listener.accept();
    });
}
