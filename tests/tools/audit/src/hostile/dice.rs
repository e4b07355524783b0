//! Nondeterministic programs, and ones that only seem so, for testing `--check-determinism`.
//!
//! Each program passes its first three runs in a process. The first six are nondeterministic, which shows when they run
//! with the same seed in two different processes. The rest are deterministic, because each run has its own OS thread
//! and, on Linux, the simulator supplies std's clocks and random numbers. On other systems, the programs that use those
//! clocks or random numbers are nondeterministic too.

use std::cell::Cell;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use labsim::thread;
use labsim::time::Duration;
use rand::Rng;
use tests::check::Kind::{self, NotDeterministic};
use tests::harness::Lab;
use tests::suites::Part;

use super::Needs::CheckDeterminism;
use super::{Program, bad, good};

pub(super) const PART: Part = Part { name: "dice", title: "programs that throw dice" };

pub(super) const PROGRAMS: &[Program] = &[
    bad(PART, "static_dice", of_static, NotDeterministic, "decides", DIFFER).needs(CheckDeterminism),
    bad(PART, "once_dice", of_once, NotDeterministic, "decides", DIFFER).needs(CheckDeterminism),
    // The process id is constant within a process, but differs between any two running processes.
    bad(PART, "process_dice", |_| decide_bits(std::process::id()), NotDeterministic, "decides", DIFFER)
        .needs(CheckDeterminism),
    bad(PART, "address_dice", of_address, NotDeterministic, "decides", DIFFER).needs(CheckDeterminism),
    bad(PART, "ending_dice", of_ending, NotDeterministic, "main", "in one of two processes: ").needs(CheckDeterminism),
    bad(PART, "panicking_dice", of_panicking, NotDeterministic, "main", DIFFER).needs(CheckDeterminism),
    good(PART, "wordy_dice", of_words).needs(CheckDeterminism),
    good(PART, "single_dice", of_single).needs(CheckDeterminism),
    good(PART, "thread_local_dice", of_thread_local).needs(CheckDeterminism),
    Program::new(PART, "hash_map_dice", of_hash_map, STD_OBEYS, "").needs(CheckDeterminism),
    Program::new(PART, "rng_dice", |_| decide(rand::rng().next_u64() % 20), STD_OBEYS, "").needs(CheckDeterminism),
    Program::new(PART, "instant_dice", of_instant, STD_OBEYS, "").needs(CheckDeterminism),
];

const DIFFER: &str = "two runs with the same seed differ";

/// The expected failure for programs that use std's clocks or random numbers. They pass (`None`) on GNU/Linux, where
/// labsim simulates those, and are nondeterministic elsewhere.
const STD_OBEYS: Option<Kind> =
    if cfg!(all(target_os = "linux", target_env = "gnu")) { None } else { Some(NotDeterministic) };

/// Sleeps `number` times on a new thread, so that `number` determines the operations of the run.
fn decide(number: u64) {
    let thrown = thread::spawn("decides", move || {
        for _ in 0..number {
            thread::sleep(Duration::from_millis(1));
        }
    });
    thrown.join().expect("it only sleeps");
}

/// Makes the operations depend on `number`, so that different numbers give different runs. For each set bit, a
/// new thread sleeps as many times as the bit's position.
fn decide_bits(number: u32) {
    (0..u32::BITS).filter(|bit| number >> bit & 1 == 1).for_each(|bit| decide(bit.into()));
}

/// Counts its runs in a `static`, so each run in the same process does more work than the previous one.
fn of_static(_: &Lab) {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    decide(RUNS.fetch_add(1, Ordering::Relaxed));
}

/// Makes its operations depend on the process id, which it caches in a static `OnceLock`.
fn of_once(_: &Lab) {
    static NUMBER: OnceLock<u32> = OnceLock::new();
    decide_bits(*NUMBER.get_or_init(std::process::id));
}

/// Orders its operations by heap addresses, which differ from process to process.
fn of_address(_: &Lab) {
    let mut boxes: Vec<Box<u64>> = (1..=20).map(Box::new).collect();
    boxes.sort_by_key(|one| {
        let mut hasher = DefaultHasher::new(); // Its key is fixed, so only the address varies.
        (&raw const **one).hash(&mut hasher);
        hasher.finish()
    });
    boxes.into_iter().for_each(|number| decide(*number));
}

/// Prints 3 MiB, which is within the output limit for one run. It must pass even though the determinism check runs it
/// twice, so that the total exceeds the limit.
fn of_words(_: &Lab) {
    let kibibyte = "word ".repeat(1024 / 5);
    (0..3 << 10).for_each(|_| println!("{kibibyte}"));
}

/// Fails if another run is active at the same time. Does nothing unless `$HOSTILE_SINGLE` names a lock file.
fn of_single(_: &Lab) {
    let Some(file) = std::env::var_os("HOSTILE_SINGLE") else { return };
    std::fs::File::create_new(&file).expect("no other run is there");
    decide(10_000);
    std::fs::remove_file(&file).expect("it was made above");
}

/// Counts runs in a thread-local. This stays deterministic, because each run gets a new OS thread.
fn of_thread_local(_: &Lab) {
    thread_local! {
        static RUNS: Cell<u64> = const { Cell::new(0) };
    }
    let runs = RUNS.replace(RUNS.get() + 1);
    assert_eq!(runs, 0, "a run sees the thread-locals of another");
    decide(runs);
}

/// Panics in the fourth run within one process.
fn of_panicking(_: &Lab) {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    assert!(RUNS.fetch_add(1, Ordering::Relaxed) != 3, "three earlier runs left state behind");
}

/// Exits the process when it is run for the fourth time in that process.
fn of_ending(_: &Lab) {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    if RUNS.fetch_add(1, Ordering::Relaxed) == 3 {
        std::process::exit(3);
    }
}

fn of_hash_map(_: &Lab) {
    let order: HashMap<u64, ()> = (0..20).map(|n| (n, ())).collect();
    order.into_keys().take(5).for_each(decide);
}

fn of_instant(_: &Lab) {
    let begun = std::time::Instant::now();
    let others: Vec<_> = (0..3).map(|_| thread::spawn("other", thread::yield_now)).collect();
    for other in others {
        other.join().expect("it only yields");
    }
    decide(begun.elapsed().as_nanos() as u64 % 20);
}
