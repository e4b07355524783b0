//! Tests `Instant`, and how virtual time passes.

use std::cmp::Ordering;

use labsim::sync::Arc;
use labsim::sync::atomic::{AtomicBool, Ordering::SeqCst};
use labsim::time::{Duration, Instant};
use labsim::{Config, FailureKind, run_real, simulate, thread};

use super::{LONG, SHORT, TOLERANCE, assert_failed, everywhere, in_simulations, panic_of, timed};
use crate::spawn_with;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn instants_are_added_subtracted_and_compared() {
    everywhere(|| {
        let early = Instant::now();
        let late = early + 2 * SECOND;
        assert!(early < late && early != late);
        assert_eq!(late.cmp(&early), Ordering::Greater);
        assert_eq!(late - early, 2 * SECOND);
        assert_eq!(late - 2 * SECOND, early);

        let mut moment = early;
        moment += 3 * SECOND;
        moment -= SECOND;
        assert_eq!(moment, late);
        assert_eq!(early.max(late), late);
    });
}

#[test]
fn a_difference_is_never_negative() {
    everywhere(|| {
        let early = Instant::now();
        let late = early + SECOND;
        assert_eq!(late.duration_since(early), SECOND);
        assert_eq!(early.duration_since(late), Duration::ZERO);
        assert_eq!(early - late, Duration::ZERO);
        assert_eq!(early.saturating_duration_since(late), Duration::ZERO);
        assert_eq!(early.checked_duration_since(late), None);
        assert_eq!(late.checked_duration_since(early), Some(SECOND));
        assert_eq!(late.elapsed(), Duration::ZERO);
    });
}

#[test]
fn an_instant_off_the_clock_does_not_exist() {
    everywhere(|| {
        let now = Instant::now();
        assert_eq!(now.checked_add(Duration::MAX), None);
        assert_eq!(now.checked_sub(Duration::from_secs(1 << 34)), None);
        assert_eq!(now.checked_add(SECOND), Some(now + SECOND));
        assert_eq!((now + SECOND).checked_sub(SECOND), Some(now));
    });
    assert!(panic_of(|| Instant::now() + Duration::MAX).contains("clock overflow"));
    assert!(panic_of(|| Instant::now() - Duration::from_secs(1 << 34)).contains("before the start of the run"));
}

/// Shows that a virtual `Instant` prints as seconds, truncated to three decimal places. A run's first clock reading
/// therefore prints as `0.000s`.
#[test]
fn a_virtual_instant_shows_seconds_and_whole_milliseconds() {
    in_simulations(|| {
        let start = Instant::now();
        assert_eq!(start.to_string(), "0.000s");
        assert_eq!((start + Duration::from_millis(12_345)).to_string(), "12.345s");
        assert_eq!(format!("{:?}", start + Duration::from_millis(3_600_007)), "3600.007s");
        // Truncating instead of rounding means that an event never appears later than it happened.
        assert_eq!((start + Duration::from_micros(1_900)).to_string(), "0.001s");
    });
}

#[test]
fn an_instant_of_the_machine_prints_in_the_same_format() {
    let text = Instant::now().to_string();
    let (seconds, millis) = text.strip_suffix('s').and_then(|text| text.split_once('.')).expect("like 1.234s");
    assert!(seconds.parse::<u64>().is_ok() && millis.len() == 3 && millis.parse::<u64>().is_ok(), "{text}");
}

#[test]
fn the_clock_never_goes_back() {
    everywhere(|| {
        let readings: Vec<_> = (0..100).map(|_| Instant::now()).collect();
        assert!(readings.is_sorted());
    });
}

#[test]
fn no_two_virtual_readings_of_a_thread_are_equal() {
    in_simulations(|| {
        let readings: Vec<_> = (0..100).map(|_| Instant::now()).collect();
        assert!(readings.is_sorted_by(|a, b| a < b));
        assert!(readings[99] - readings[0] < TOLERANCE);
    });
}

#[test]
fn a_virtual_sleep_takes_its_time_and_an_operation_or_two() {
    in_simulations(|| {
        let ten_minutes = Duration::from_secs(600);
        let ((), took) = timed(|| thread::sleep(ten_minutes));
        assert!(took >= ten_minutes && took < ten_minutes + TOLERANCE, "slept for {took:?}");
    });
}

/// Shows that sleeping threads wait concurrently in virtual time, not one after another.
#[test]
fn a_hundred_sleepers_take_as_long_as_one() {
    for seed in 0..5 {
        let outcome = simulate(Config::seed(seed), || {
            let sleepers: Vec<_> = (0..100).map(|_| thread::spawn("sleeper", || thread::sleep(LONG))).collect();
            sleepers.into_iter().for_each(|sleeper| sleeper.join().unwrap());
        });
        outcome.result.unwrap();
        let elapsed = outcome.elapsed;
        assert!(elapsed >= LONG && elapsed < LONG + SHORT, "the run took {elapsed:?}");
        assert_eq!((outcome.threads, outcome.timer_events), (101, 100));
    }
}

#[test]
fn sleepers_wake_in_the_order_of_their_moments() {
    in_simulations(|| {
        let (tx, rx) = labsim::channel::unbounded();
        for n in [3, 1, 4, 0, 2] {
            let tx = tx.clone();
            thread::spawn(format!("sleeper {n}"), move || {
                thread::sleep(n * SECOND + SHORT);
                tx.send(n).unwrap();
            });
        }
        drop(tx);
        assert!(rx.iter().eq(0..5));
    });
}

/// Shows that a loop that polls the clock reaches its deadline, because its own operations advance virtual time.
#[test]
fn a_loop_until_an_instant_ends_by_its_own_operations() {
    for seed in 0..5 {
        let outcome = simulate(Config::seed(seed), || {
            let deadline = Instant::now() + SHORT;
            while Instant::now() < deadline {}
        });
        outcome.result.unwrap();
        assert_eq!(outcome.timer_events, 0);
        assert!(outcome.steps > 1_000, "only {} steps", outcome.steps);
    }
}

/// Shows that a thread in a busy loop does not delay the end of another thread's sleep.
#[test]
fn a_timer_comes_due_while_others_are_busy() {
    in_simulations(|| {
        let done = Arc::new(AtomicBool::new(false));
        let busy = spawn_with("busy", &done, move |done| while !done.load(SeqCst) {});
        let ((), took) = timed(|| thread::sleep(SHORT));
        assert!(took >= SHORT && took < SHORT + TOLERANCE, "slept for {took:?}");
        done.store(true, SeqCst);
        busy.join().unwrap();
    });
}

#[test]
fn the_outcome_has_the_duration_of_the_run() {
    let sleep = || thread::sleep(SHORT);
    let virtually = simulate(Config::seed(0), sleep).elapsed;
    assert!(virtually >= SHORT && virtually < SHORT + TOLERANCE, "the run took {virtually:?}");
    assert!(run_real(Config::seed(0), sleep).elapsed >= SHORT);
}

#[test]
fn a_run_does_not_outlive_its_time_limit() {
    let config = Config::seed(0).time_limit(SHORT);
    let slept = simulate(config.clone(), || thread::sleep(LONG)).result.unwrap_err();
    assert_failed(&slept, FailureKind::TimeLimit, "exceeded its time limit of 0.005s");
    let spun = simulate(config.clone(), || {
        loop {
            Instant::now();
        }
    });
    assert_failed(&spun.result.unwrap_err(), FailureKind::TimeLimit, "exceeded its time limit of 0.005s");
    let real = run_real(config, || thread::sleep(LONG));
    assert!(real.elapsed >= SHORT);
    assert_failed(&real.result.unwrap_err(), FailureKind::TimeLimit, "exceeded its time limit of 0.005s");
}

#[test]
fn an_instant_may_lie_before_the_start() {
    everywhere(|| {
        let (now, hour) = (Instant::now(), 3600 * SECOND);
        let earlier = now - hour;
        assert!(earlier < now - SECOND && earlier.elapsed() >= hour);
        assert_eq!((now - earlier, earlier + hour), (hour, now));
        assert!(labsim::channel::at(earlier).try_recv().is_ok());
    });
}
