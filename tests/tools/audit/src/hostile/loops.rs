//! Defines test programs that loop forever without progress, which the runner must stop and report.

use std::hint::black_box;

use labsim::disk::Disk;
use labsim::node::Node;
use labsim::sync::Mutex;
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::thread;
use labsim::time::Duration;
use serde::Serialize;
use tests::check::Kind::{Limit, Stuck};
use tests::harness::Lab;
use tests::suites::Part;

use super::Needs::CpuLimit;
use super::UnderCargo::Ends;
use super::{Program, bad, good, run};

pub(super) const PART: Part = Part { name: "loops", title: "programs that never end" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "yield_loops", yields, Stuck, "spins", "busy loop: "),
    bad(PART, "lock_loops", locks, Stuck, "spins", "busy loop: "),
    bad(PART, "atomic_loops", reads_an_atomic, Stuck, "spins", "busy loop: "),
    bad(PART, "bare_loops", bare, Stuck, "spins", "`spins` ran without calling into labsim"),
    bad(PART, "holding_loops", holding, Stuck, "spins", "`spins` ran without calling into labsim").under_cargo(Ends),
    bad(PART, "hook_loops", hook, Stuck, "panics", "`panics` ran without calling into labsim").under_cargo(Ends),
    bad(PART, "everywhere_loops", everywhere, Limit, "main", SLOW).needs(CpuLimit),
    bad(PART, "slow_loops", slow, Limit, "plods", SLOW).needs(CpuLimit),
    bad(PART, "saving_loops", saves_its_log, Limit, "keeper", SLOW).needs(CpuLimit),
    bad(PART, "encoding_loops", encodes_without_saving, Limit, "keeper", SLOW).needs(CpuLimit),
    bad(PART, "computing_loops", computes_before_saving, Limit, "keeper", SLOW).needs(CpuLimit),
    good(PART, "seldom_loops", seldom),
];

/// The text with which the failure message must begin when a run exceeds its CPU limit of one second.
const SLOW: &str = "the run used 1.";

fn yields(_: &Lab) {
    run("spins", || {
        loop {
            thread::yield_now();
        }
    });
}

/// Loops with seeds 30, 80 and so on, each of which follows many quick runs.
fn seldom(lab: &Lab) {
    if labsim::seed().is_some_and(|seed| seed % 50 == 30) {
        yields(lab);
    }
}

fn locks(_: &Lab) {
    run("spins", || {
        let stop = Mutex::new(false);
        while !*stop.lock() {}
    });
}

fn reads_an_atomic(_: &Lab) {
    run("spins", || {
        let stop = AtomicBool::new(false);
        while !stop.load(Ordering::SeqCst) {}
    });
}

/// Spins forever inside a panic hook, and so blocks any thread that wants to set another hook.
fn hook(_: &Lab) {
    run("panics", || {
        std::panic::set_hook(Box::new(|_| while black_box(true) {}));
        panic!("the hook is told");
    });
}

fn bare(_: &Lab) {
    println!("into the loop");
    run("spins", || {
        let mut n = 0_u64;
        while black_box(true) {
            n = black_box(n.wrapping_add(1));
        }
    });
}

/// Evades labsim's busy-loop detection by taking a lock on many different source lines. Only the CPU limit stops this
/// loop, because reaching the virtual time limit would take far too long.
fn everywhere(_: &Lab) {
    let lock = Mutex::new(0_u64);
    loop {
        black_box((0..100_000_u64).fold(0, |sum, n| black_box(sum ^ n)));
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
}

/// Loops forever, and computes for some milliseconds before each short sleep.
fn slow(_: &Lab) {
    run("plods", || {
        loop {
            black_box((0..2_000_000_u64).fold(0, |sum, n| black_box(sum ^ n)));
            thread::sleep(Duration::from_millis(1));
        }
    });
}

/// A log entry with a derived `Serialize` implementation, as in a real Raft log.
#[derive(Serialize)]
struct Entry {
    term: u64,
}

/// Calls `body` forever on a thread named `keeper`, with a disk and a log that takes milliseconds to encode.
fn keep_log(body: fn(&Disk, &[Entry])) {
    let node = Node::new("server");
    let log = Vec::from_iter((0..100_000).map(|_| Entry { term: 1 }));
    let keeper = node.spawn("keeper", move || {
        loop {
            body(&node.disk(), &log);
            thread::sleep(Duration::from_millis(1));
        }
    });
    let _ = keeper.join();
}

/// Spends its time encoding a log that it then saves.
fn saves_its_log(_: &Lab) {
    keep_log(|disk, log| disk.save(labrpc::encode(log), Vec::new()));
}

/// Saves only one byte, but spends its time encoding a log that it never saves.
fn encodes_without_saving(_: &Lab) {
    keep_log(|disk, log| {
        disk.save(vec![1], Vec::new());
        black_box(labrpc::encode(log));
    });
}

/// Spends its time on a computation, and saves one byte immediately afterward.
fn computes_before_saving(_: &Lab) {
    keep_log(|disk, _| {
        black_box((0..2_000_000_u64).fold(0, |sum, n| black_box(sum ^ n)));
        disk.save(vec![1], Vec::new());
    });
}

/// Spins while it holds std's lock on standard output.
fn holding(_: &Lab) {
    run("spins", || {
        let _held = std::io::stdout().lock();
        while std::hint::black_box(true) {}
    });
}
