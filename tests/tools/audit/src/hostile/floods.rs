//! Test programs that use stack, threads, memory, messages or output without bound.

use std::hint::black_box;
use std::io::Write;

use labrpc::Service;
use labsim::channel;
use labsim::node::Node;
use labsim::thread;
use labsim::time::Duration;
use tests::check::Kind::Limit;
use tests::check::{Code, Finding};
use tests::harness::Lab;
use tests::suites::Part;

use super::Needs::LittleMemory;
use super::UnderCargo::{Ends, Spoils};
use super::{Program, bad, lost, run};

pub(super) const PART: Part = Part { name: "floods", title: "programs that want everything" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "recursion_floods", recursion, Limit, "recurses", "`recurses` overflowed its stack"),
    bad(PART, "threads_floods", threads, Limit, "spawns", "more than 10000 threads at once"),
    bad(PART, "channel_floods", channel, Limit, "sends", "which holds more than 1000000 messages"),
    lost(PART, "calls_floods", calls, Limit, "message storm"),
    lost(PART, "same_calls_floods", calls, Limit, "message storm"),
    bad(PART, "memory_floods", memory, Limit, "hoards", "in a loop without calling into labsim").under_cargo(Ends),
    bad(PART, "memory_calls_floods", memory_calls, Limit, "hoards", "MiB of memory"),
    lost(PART, "memory_killed_floods", memory, Limit, "used more than 64 MiB of memory")
        .needs(LittleMemory)
        .under_cargo(Ends),
    bad(PART, "allocation_floods", allocation, Limit, "asks", "ran out of memory"),
    lost(PART, "stdout_floods", stdout, Limit, "printed more than 4 MiB").under_cargo(Ends),
    lost(PART, "stderr_floods", stderr, Limit, "printed more than 4 MiB").under_cargo(Ends),
    lost(PART, "one_line_floods", one_line, Limit, "printed more than 4 MiB").under_cargo(Spoils),
    lost(PART, "brief_floods", brief, Limit, "printed more than 4 MiB").under_cargo(Spoils),
];

fn recursion(_: &Lab) {
    fn depth(n: u64) -> u64 {
        let frame = black_box([n; 64]);
        if n == u64::MAX { 0 } else { depth(n + 1) + frame[1] }
    }
    run("recurses", || _ = black_box(depth(0)));
}

fn threads(_: &Lab) {
    run("spawns", || {
        loop {
            thread::spawn("idles", || thread::sleep(Duration::from_secs(3600)));
        }
    });
}

/// Fills a channel from which no thread receives.
fn channel(_: &Lab) {
    let (tx, rx) = channel::unbounded();
    run("sends", move || {
        for n in 0..=u64::MAX {
            tx.send(n).expect("the receiver is there");
        }
    });
    drop(rx);
}

/// Repeats one request without a pause. No limit of labsim ends such a flood, so the test does.
fn calls(lab: &Lab) {
    const CALLS_MAX: u64 = 12_000;
    let client = Node::new("client");
    let server = Node::new("server");
    lab.network().serve(server, Service::new().method("echo", |n: u64| n));
    let end = lab.network().end(client, server);
    client.spawn("repeats", move || while end.call::<u64, u64>("echo", &7).is_ok() {});
    while lab.network().traffic().calls() <= CALLS_MAX {
        thread::sleep(Duration::from_millis(1));
    }
    lab.end(Finding::new(Code::MessageStorm).actual(lab.network().traffic().calls()).expected(CALLS_MAX));
}

/// Allocates a megabyte about every millisecond.
fn memory(_: &Lab) {
    run("hoards", || {
        let mut kept = Vec::new();
        loop {
            kept.push(vec![1_u8; 1 << 20]);
            black_box((0..200_000_u64).fold(0, |sum, n| black_box(sum ^ n)));
        }
    });
}

fn memory_calls(_: &Lab) {
    run("hoards", || {
        let mut kept = Vec::new();
        loop {
            kept.push(vec![1_u8; 1 << 20]);
            thread::yield_now();
        }
    });
}

/// Asks for more memory than the address space has.
fn allocation(_: &Lab) {
    run("asks", || {
        let bytes: Vec<u8> = Vec::with_capacity(isize::MAX as usize);
        println!("{}", black_box(&bytes).capacity());
    });
}

fn stdout(_: &Lab) {
    for n in 0..=u64::MAX {
        println!("line {n} of very many");
    }
}

fn stderr(_: &Lab) {
    for n in 0..=u64::MAX {
        eprintln!("line {n} of very many");
    }
}

fn one_line(_: &Lab) {
    loop {
        let _ = std::io::stderr().write_all(b"and then, ");
    }
}

/// Prints one byte more than the output limit and returns immediately. The run must fail even though it ends quickly.
fn brief(_: &Lab) {
    let _ = std::io::stderr().write_all(&vec![b'x'; (4 << 20) + 1]);
}
