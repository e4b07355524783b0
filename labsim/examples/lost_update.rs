//! An example that follows a lost-update bug from the first failing seed to the fix.
//!
//! Two threads each add 1 to a counter. The buggy version acquires the lock twice, once to read and once to write, so
//! the other thread can run in between. The program shows:
//!
//! 1. How many out of 1000 seeds lose an update at each preemption rate.
//! 2. Two runs of one failing seed, with the same operation count and hash, and notes that show what went wrong.
//! 3. The results of the correct version with the same seeds.
//!
//! Things to try:
//! - Pass `-- --seed N` to replay a different run, or change `ADDERS`.
//! - Call `thread::yield_now()` between the read and the write.
//! - Move the `note!` calls outside the lock, and watch the notes appear in the wrong order.
//!
//! See labrpc's `echo` example for nodes and links.

use std::process::ExitCode;

use labsim::sync::{Arc, Mutex};
use labsim::{Config, Outcome, Preemption, note, simulate, thread};

const SEEDS: u64 = 1000;
const ADDERS: u32 = 2;

const USAGE: &str = "usage: lost_update [--seed N]    N: the seed to replay; default: the first that fails";

/// A function that the threads call to increment the counter.
type Add = fn(&Mutex<u32>);

/// Increments the counter using two critical sections, each of which is correct in isolation.
fn add_carelessly(counter: &Mutex<u32>) {
    let seen = read(&counter.lock()); // The lock is released at the end of this statement.
    write(&mut counter.lock(), seen + 1); // By now, `seen` may be out of date.
}

/// Increments the counter in a single critical section, so no other thread can interfere.
fn add_carefully(counter: &Mutex<u32>) {
    let mut counter = counter.lock();
    let seen = read(&counter);
    write(&mut counter, seen + 1);
}

/// Returns the counter's value and logs it with `note!`. The caller holds the lock, so the log shows the actual order
/// of accesses. Logging takes no virtual time and does not count as a simulator operation.
fn read(counter: &u32) -> u32 {
    note!("read", "{counter}");
    *counter
}

fn write(counter: &mut u32, sum: u32) {
    *counter = sum;
    note!("write", "{sum}");
}

/// Runs one simulation in which each thread adds 1 to a shared counter by calling `add`. `rate` is how often threads
/// are preempted, and `None` lets the seed decide. The run's result is the final sum.
fn run(seed: u64, rate: Option<Preemption>, add: Add) -> Outcome<u32> {
    let config = Config { preemption: rate, ..Config::seed(seed) };
    simulate(config, move || {
        let counter = Arc::new(Mutex::new(0));
        let adders: Vec<_> = (0..ADDERS)
            .map(|n| {
                let counter = Arc::clone(&counter);
                thread::spawn(format!("adder {n}"), move || add(&counter))
            })
            .collect();
        for adder in adders {
            adder.join().expect("an adder does not panic");
        }
        *counter.lock()
    })
}

fn loses(outcome: &Outcome<u32>) -> bool {
    *outcome.result.as_ref().expect("nothing here fails a run") != ADDERS
}

/// Runs the counter example under each seed, with `add` as the increment and the preemption rate `rate`. Returns how
/// many seeds lose an update, and the first such seed.
fn sweep(rate: Option<Preemption>, add: Add) -> (usize, Option<u64>) {
    let failing: Vec<u64> = (0..SEEDS).filter(|seed| loses(&run(*seed, rate, add))).collect();
    (failing.len(), failing.first().copied())
}

/// Prints how many seeds lose an update at each preemption rate. Returns the first seed that fails when the rate is
/// derived from the seed, because such a run can be replayed from the seed alone.
fn compare_rates() -> Option<u64> {
    println!("1. Seeds (out of {SEEDS}) that lose an update, by preemption rate");
    let fixed = Preemption::ALL.into_iter().rev().map(Some);
    for rate in std::iter::once(Some(Preemption::Never)).chain(fixed) {
        println!("   {:<26} {:>4}", label(rate), sweep(rate, add_carelessly).0);
    }
    let (failing, first) = sweep(None, add_carelessly);
    println!("   {:<26} {failing:>4}", label(None));
    first
}

fn label(rate: Option<Preemption>) -> String {
    match rate {
        None => "chosen by the seed".to_owned(),
        Some(Preemption::Never) => "never".to_owned(),
        Some(Preemption::OneIn(1)) => "at every step".to_owned(),
        Some(Preemption::OneIn(steps)) => format!("at one step in {steps}"),
    }
}

/// Runs one seed twice to show that the runs are identical, and prints the run's notes.
fn replay(seed: u64) {
    println!("\n2. Seed {seed}, twice");
    let runs = [(); 2].map(|()| run(seed, None, add_carelessly));
    for outcome in &runs {
        let sum = outcome.result.as_ref().expect("nothing here fails a run");
        let (steps, micros, hash) = (outcome.steps, outcome.elapsed.as_micros(), outcome.hash);
        println!("   counter {sum} of {ADDERS}, {steps} steps, {micros} us, hash {hash:016x}");
    }
    assert_eq!(runs[0].hash, runs[1].hash, "two runs of seed {seed} differ");
    for note in &runs[0].notes {
        println!("  {note}");
    }
    let verdict = if loses(&runs[0]) { "An update is lost" } else { "No update is lost" };
    println!("   {verdict}; this seed always gives the same result.");
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let chosen = match &args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => None,
        ["--seed", number] if number.parse::<u64>().is_ok() => number.parse().ok(),
        ["--seed", ..] => return usage("--seed takes a single whole number below 2^64"),
        [other, ..] => return usage(&format!("unexpected argument `{other}`")),
    };

    let first_failing = compare_rates();
    match chosen.or(first_failing) {
        Some(seed) => replay(seed),
        None => println!("\n2. No seed loses an update: there is nothing to replay."),
    }

    let (failing, _) = sweep(None, add_carefully);
    println!("\n3. With one critical section, {failing} of {SEEDS} seeds lose an update.");
    ExitCode::SUCCESS
}

fn usage(problem: &str) -> ExitCode {
    eprintln!("lost_update: {problem}\n{USAGE}");
    ExitCode::from(2)
}
