//! Tests the explanations of deadlocks and other threading bugs, on small simulated programs.

use std::sync::Arc;

use labsim::node::Node;
use labsim::sync::{Condvar, Mutex};
use labsim::{Config, simulate, thread};

use super::*;

/// Simulates threads on S0 that share three locks and start 10 ms apart, and returns the explanation of their failure.
fn story(names: &'static [&str], body: fn(usize, &[Mutex<bool>; 3])) -> Story {
    explained(names, body).0
}

fn explained(names: &'static [&str], body: fn(usize, &[Mutex<bool>; 3])) -> (Story, Option<Mark>) {
    let outcome = simulate(Config { lock_order: true, ..Config::seed(1).record(true) }, move || {
        grading::events::follow_values();
        let (node, locks) = (Node::new("S0"), Arc::new([false; 3].map(Mutex::new)));
        let spawn = |(nth, name): (usize, &&'static str)| {
            let locks = Arc::clone(&locks);
            node.spawn(*name, move || {
                thread::sleep(Duration::from_millis(10 + 10 * nth as u64));
                body(nth, &locks);
            })
        };
        let threads: Vec<_> = names.iter().enumerate().map(spawn).collect();
        threads.into_iter().for_each(|thread| _ = thread.join());
    });
    Story::with_mark(&outcome.record, 1, &Finding::from_failure(&outcome.result.expect_err("it is wrong")))
}

#[test]
fn three_locks_in_a_circle_have_names_and_moments() {
    let story = story(&["a", "b", "c"], |nth, locks| drop((locks[nth].lock(), locks[(nth + 1) % 3].lock())));
    assert_eq!(
        texts(&story),
        [
            "`a` of S0 holds lock A and takes lock B",
            "`b` of S0 holds lock B and takes lock C",
            "`c` of S0 holds lock C and takes lock A",
        ]
    );
    assert_eq!(story.steps.iter().map(|step| step.at.as_millis()).collect::<Vec<_>>(), [10, 20, 30]);
}

#[test]
fn threads_that_do_wait_for_each_other_have_their_circle() {
    let (story, mark) = explained(&["a", "b"], |nth, locks| {
        let _own = locks[nth].lock();
        while labsim::elapsed() < Duration::from_millis(21 + nth as u64) {
            thread::yield_now();
        }
        drop(locks[1 - nth].lock());
    });
    assert_eq!(
        facts(&story),
        ["`a` of S0 holds lock A and waits for lock B", "`b` of S0 holds lock B and waits for lock A"]
    );
    assert_eq!(
        mark.unwrap().kind,
        crate::MarkKind::Reported,
        "the mark stays in the cycle, although the main thread waits too"
    );
    let [held, wanted] = &story.lock_orders[0].locks;
    assert!(held.place.starts_with(file!()) && held.place != wanted.place, "{story:?}");
}

#[test]
fn a_lock_that_is_held_across_a_wait_has_both_lines() {
    let line = line!();
    let story = story(&["a"], |_, locks| {
        let _held = locks[0].lock();
        thread::sleep(Duration::from_secs(1));
    });
    assert_eq!(texts(&story)[0], "S0's thread `a` wakes after 10 ms");
    assert_eq!(facts(&story)[0], format!("`a` of S0 holds the lock that it took at {}:{}", file!(), line + 2));
    assert_eq!(facts(&story)[1], format!("it is about to wait, at {}:{}", file!(), line + 3));
}

#[test]
fn a_thread_that_is_never_notified_has_the_start_of_its_wait() {
    let story = story(&["a"], |_, locks| Condvar::new().wait(&mut locks[0].lock()));
    assert_eq!(texts(&story)[1], "`a` of S0 starts waiting on a Condvar and never resumes");
    assert_eq!(story.since_us.map(|since| since / 1000), Some(10));
}

#[test]
fn a_lock_that_is_taken_twice_has_both_lines() {
    let story = story(&["a"], |_, locks| drop((locks[0].lock(), locks[0].lock())));
    assert!(facts(&story)[1].starts_with("it takes that lock again, at "), "{story:?}");
}
