//! An example that shows why every simulator operation takes virtual time. This cost lets the clock advance while a
//! thread polls it, and lets timers expire between two lines of code.
//!
//! 1. A thread polls the clock for 10 ms and reports the gaps between readings, first alone and then alongside a second
//!    polling thread.
//! 2. A timer expires while a thread is executing five lines of code, each of which is one operation. For 1000 seeds
//!    and three preemption rates, a table shows how many lines had run when the timer expired and when the woken thread
//!    ran. If operations took no time, all five would finish before the timer expired, for every seed.
//! 3. A thread polls for a signal that never comes, until the run reaches its time limit.
//!
//! Things to try:
//! - Pass `-- --seed N` to vary parts 1 and 3, or change `ALARM`.
//! - Replace `yield_now` with a sleep. The run then reaches its time limit after only a few operations.
//!
//! See `docs/machines.md` for clock drift.

use std::process::ExitCode;
use std::sync::atomic::Ordering;

use labsim::sync::Arc;
use labsim::sync::atomic::{AtomicBool, AtomicUsize};
use labsim::time::{Duration, Instant};
use labsim::{Config, Preemption, simulate, thread};

const LINES: usize = 5;
/// How long the "alarm" thread sleeps. The value is chosen so that the sleep ends in the middle of the main thread's
/// work, around the third of its five operations.
const ALARM: Duration = Duration::from_micros(7);
const SEEDS: u64 = 1000;

/// Polls the clock until 10 ms have passed. Returns the number of readings, and the smallest and largest gaps between
/// consecutive readings.
fn poll() -> (u32, Duration, Duration) {
    let begun = Instant::now();
    let (mut rounds, mut last, mut least, mut most) = (0, begun, Duration::MAX, Duration::ZERO);
    while last - begun < Duration::from_millis(10) {
        let now = Instant::now();
        let gap = now - last;
        (rounds, last, least, most) = (rounds + 1, now, least.min(gap), most.max(gap));
    }
    (rounds, least, most)
}

fn print_polling(seed: u64, pollers: usize) {
    let outcome = simulate(Config::seed(seed), move || {
        let pollers: Vec<_> = (0..pollers).map(|n| thread::spawn(format!("poller {n}"), poll)).collect();
        pollers.into_iter().map(|poller| poller.join().expect("it does not panic")).collect::<Vec<_>>()
    });
    for (n, (rounds, least, most)) in outcome.result.expect("nothing here fails a run").into_iter().enumerate() {
        let (least, most) = (least.as_nanos(), most.as_nanos());
        println!("   thread {} of {pollers}: {rounds} rounds, {least} to {most} ns apart", n + 1);
    }
}

/// Runs a thread that performs five operations while the "alarm" thread sleeps briefly. Returns how many operations had
/// completed when the sleep ended, and how many had completed when the alarm thread actually ran.
fn lines_before_alarm(seed: u64, preemption: Option<Preemption>) -> (usize, usize) {
    let outcome = simulate(Config { preemption, ..Config::seed(seed) }, || {
        let done = Arc::new(AtomicUsize::new(0));
        let seen = Arc::clone(&done);
        let alarm = thread::spawn("alarm", move || {
            let due = labsim::elapsed() + ALARM; // `elapsed` does not count as an operation.
            thread::sleep(ALARM);
            (due, seen.load(Ordering::SeqCst))
        });
        thread::sleep(Duration::from_micros(5)); // Let the alarm thread start its sleep.
        let ends: Vec<_> = (0..LINES)
            .map(|_| {
                done.fetch_add(1, Ordering::SeqCst);
                labsim::elapsed()
            })
            .collect();
        let (due, heard) = alarm.join().expect("it does not panic");
        (ends.into_iter().filter(|end| *end <= due).count(), heard)
    });
    outcome.result.expect("nothing here fails a run")
}

fn print_alarms() {
    let row = |label: &str, seeds: [u64; LINES + 1]| {
        println!("   {label:<30}{}", seeds.map(|seeds| format!("{seeds:>5}")).concat());
    };
    row("lines done", std::array::from_fn(|lines| lines as u64));
    let rates = [
        ("handled, always preempting", Some(Preemption::OneIn(1))),
        ("handled, seed's scheduler", None),
        ("handled, never preempting", Some(Preemption::Never)),
    ];
    for (nth, (label, rate)) in rates.into_iter().enumerate() {
        let (mut due, mut heard) = ([0; LINES + 1], [0; LINES + 1]);
        for (due_after, heard_after) in (0..SEEDS).map(|seed| lines_before_alarm(seed, rate)) {
            due[due_after] += 1;
            heard[heard_after] += 1;
        }
        if nth == 0 {
            row("the timer expires", due); // This row is the same for every rate.
        }
        row(label, heard);
    }
}

fn main() -> ExitCode {
    let seed = match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [] => Some(1),
        [flag, number] if flag == "--seed" => number.parse().ok(),
        _ => None,
    };
    let Some(seed) = seed else {
        eprintln!("usage: step_cost [--seed N]    N: a whole number below 2^64; default 1");
        return ExitCode::from(2);
    };

    println!("1. Reading the clock until 10 ms have passed");
    print_polling(seed, 1);
    print_polling(seed, 2);
    println!("\n2. Number of seeds, by lines completed");
    print_alarms();
    println!("\n3. Waiting in a loop, with a limit of 10 ms");
    let outcome = simulate(Config::seed(seed).time_limit(Duration::from_millis(10)), || {
        let (never, begun) = (AtomicBool::new(false), Instant::now());
        while !never.load(Ordering::SeqCst) {
            thread::yield_now();
        }
        begun.elapsed()
    });
    match outcome.result {
        Ok(waited) => println!("   the wait ended after {waited:?}"),
        Err(failure) => println!("{failure}\n   {} steps", outcome.steps),
    }
    ExitCode::SUCCESS
}
