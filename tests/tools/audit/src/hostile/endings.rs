//! Test programs that exit, abort or kill their own process, some without a message.

use std::process::Command;

use tests::check::Kind::{Limit, Panic};
use tests::harness::Lab;
use tests::suites::Part;

use super::UnderCargo::{Dies, Ends, Spoils};
use super::{Program, bad, lost, run};

pub(super) const PART: Part = Part { name: "endings", title: "programs that end" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "exit_endings", exit, Panic, "exits", "`exits` called process::exit(3)").under_cargo(Ends),
    bad(PART, "exit_0_endings", exit_0, Panic, "main", "`main` called process::exit(0)").under_cargo(Ends),
    bad(PART, "now_and_then_endings", now_and_then, Panic, "main", "called process::exit(4)").under_cargo(Ends),
    bad(PART, "abort_endings", abort, Panic, "aborts", "`aborts` aborted the program"),
    bad(PART, "midway_endings", midway, Panic, "prints", "`prints` aborted the program").under_cargo(Ends),
    bad(PART, "allocating_endings", allocating, Limit, "allocates", "`allocates` overflowed its stack")
        .under_cargo(Ends),
    bad(PART, "fault_endings", fault, Panic, "writes", "`writes` was killed by SIGSEGV: unsafe code").under_cargo(Ends),
    lost(PART, "another_endings", |_| become_another("exit 5"), Panic, "the program exited with code 5")
        .under_cargo(Dies),
    lost(PART, "another_0_endings", |_| become_another("exit 0"), Panic, "the program exited with code 0")
        .under_cargo(Spoils),
    lost(PART, "killed_endings", |_| signal_myself("-KILL"), Limit, "the program was killed by an external SIGKILL")
        .under_cargo(Dies),
    // The report cannot blame a thread, because the signal is sent to the whole process.
    lost(PART, "sent_fault_endings", |_| signal_myself("-SEGV"), Panic, "the program was killed by SIGSEGV")
        .under_cargo(Dies),
    lost(PART, "terminated_endings", |_| signal_myself("-TERM"), Panic, "the program was killed by SIGTERM")
        .under_cargo(Dies),
];

fn exit(_: &Lab) {
    run("exits", || {
        println!("so long");
        std::process::exit(3);
    });
}

fn exit_0(_: &Lab) {
    std::process::exit(0);
}

/// Exits the process for two of every eight seeds. The test runner must still run the remaining seeds.
fn now_and_then(_: &Lab) {
    if labsim::seed().is_some_and(|seed| seed % 8 < 2) {
        std::process::exit(4);
    }
}

fn abort(_: &Lab) {
    eprintln!("the end is near");
    run("aborts", || std::process::abort());
}

/// Aborts in the middle of a `println!`, so that std's lock on standard output is never released.
fn midway(_: &Lab) {
    struct Aborts;
    impl std::fmt::Display for Aborts {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            std::process::abort()
        }
    }
    run("prints", || println!("{Aborts}"));
}

/// Overflows the stack inside the memory allocator, so that the allocator's lock is never released. The overflow
/// happens there because the allocator has the recursion's largest frames.
fn allocating(_: &Lab) {
    fn depth(n: usize) -> usize {
        let kept: Vec<u8> = std::hint::black_box(Vec::with_capacity(16 + n * 1009 % 5000));
        if n == usize::MAX { 0 } else { depth(n + 1) + kept.capacity() }
    }
    run("allocates", || _ = std::hint::black_box(depth(0)));
}

/// Causes a segmentation fault by writing to an unmapped address. This is the only unsafe code in these programs.
fn fault(_: &Lab) {
    run("writes", || {
        let nobodys = std::hint::black_box(8_usize) as *mut u8;
        // SAFETY: none. The write is meant to crash, and `black_box` hides the invalid address from the optimizer.
        unsafe { nobodys.write_volatile(1) };
    });
}

/// Replaces this process with a shell that runs `script`, by `exec`. The process then ends without any of the runner's
/// code left to report why.
#[cfg(unix)]
pub(super) fn become_another(script: &str) {
    use std::os::unix::process::CommandExt;
    let error = Command::new("sh").args(["-c", script]).exec();
    panic!("there is no shell: {error}");
}

#[cfg(not(unix))]
pub(super) fn become_another(_script: &str) {}

/// Sends `signal` to this process, as the out-of-memory killer or an impatient user would.
fn signal_myself(signal: &str) {
    let myself = std::process::id().to_string();
    let _ = Command::new("kill").args([signal, &myself]).status();
}
