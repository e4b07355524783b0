//! Benchmarks the CPU cost of checking Raft's rules during a test run, and of recording the run's events.
//!
//! `cargo bench -p course` runs each non-adversary test in parts 2A to 2D with the same seeds in four modes:
//!
//! | Mode | Description |
//! |---|---|
//! | bare | No watchers, only the test's own checks |
//! | watched | A normal run. Its ratio is relative to *bare* |
//! | recorded | A normal run with recording enabled. Its ratio is relative to *watched* |
//! | again | Like the rerun of a failure: recorded, with every acknowledgment checked against the sender's disk |
//!
//! The benchmark prints each mode's CPU time per test and in total. The modes are interleaved, so that temporary load
//! on the machine affects all of them equally. Arguments after `--` select tests whose names contain them.
//!
//! This benchmark measures only the cost. `cargo lab bugs` measures what the watchers find.

use std::time::Duration;

use runner::run::{Job, Run};
use tests::harness::Watching;
use tests::suites::{self, LabTest};

/// The number of seeds over which each test's CPU time is averaged.
const SEEDS: u64 = 10;
/// How many times each measurement is repeated. Only the fastest repetition counts, which filters out noise.
const ROUNDS: usize = 3;
/// The four modes in the table above, each as its level of checking and whether events are recorded.
const WAYS: [(Watching, bool); 4] =
    [(Watching::Nothing, false), (Watching::Steps, false), (Watching::Steps, true), (Watching::Promises, true)];

/// The mean CPU time of one run in milliseconds, for each mode in `WAYS`.
type Cost = [f64; WAYS.len()];

fn main() {
    let wanted: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with("--")).collect();
    let is_wanted = |test: &LabTest| wanted.is_empty() || wanted.iter().any(|word| test.name.contains(word.as_str()));
    let [bare, watched, recorded, again, ratio] = ["bare", "watched", "recorded", "again", "ratio"];
    println!("CPU ms a run{:19} {bare:>9} {watched:>9} {ratio:>6} {recorded:>9} {ratio:>6} {again:>9} {ratio:>6}", "");
    let tests = suites::all().filter(|test| test.part.name.starts_with('2') && !test.name.starts_with("adversary"));
    let costs: Vec<Cost> = tests.filter(|test| is_wanted(test)).map(cost_of).collect();
    print("all of them", costs.iter().fold([0.0; WAYS.len()], |sum, cost| std::array::from_fn(|i| sum[i] + cost[i])));
    let median = |ratio: fn(&Cost) -> f64| {
        let mut ratios: Vec<f64> = costs.iter().map(ratio).collect();
        ratios.sort_by(f64::total_cmp);
        ratios.get(ratios.len() / 2).copied().unwrap_or(f64::NAN)
    };
    let [watched, recorded, again] = [median(|c| c[1] / c[0]), median(|c| c[2] / c[1]), median(|c| c[3] / c[1])];
    println!("{:31} {:>26.2} {recorded:>16.2} {again:>16.2}", "the median ratio", watched);
}

fn cost_of(test: &'static LabTest) -> Cost {
    let mut sum = [Duration::ZERO; WAYS.len()];
    for seed in 0..SEEDS {
        let mut fastest = [Duration::MAX; WAYS.len()];
        for _ in 0..ROUNDS {
            for (fastest, (watching, record)) in fastest.iter_mut().zip(WAYS) {
                *fastest = Run::watching(Job::new(test, seed), watching, record).stats.cpu.min(*fastest);
            }
        }
        for (sum, fastest) in sum.iter_mut().zip(fastest) {
            *sum += fastest;
        }
    }
    let cost = sum.map(|cpu| cpu.as_secs_f64() * 1000.0 / SEEDS as f64);
    print(test.name, cost);
    cost
}

fn print(name: &str, [bare, watched, recorded, again]: Cost) {
    let [by_watching, by_recording, by_all] = [watched / bare, recorded / watched, again / watched];
    println!(
        "{name:31} {bare:9.2} {watched:9.2} {by_watching:6.2} {recorded:9.2} {by_recording:6.2} {again:9.2} {by_all:6.2}"
    );
}
