//! Tests which bugs each scheduler finds, and that a thread's random choices do not depend on other threads.

use std::collections::BTreeSet;

use labsim::std_like::sync::atomic::{AtomicU32, Ordering::SeqCst};
use labsim::std_like::sync::{Condvar, Mutex, RwLock};
use labsim::std_like::thread;
use labsim::time::Instant;
use labsim::{Config, Preemption, Scheduler, simulate};

use super::{assert_passes, assert_says, first_failure, usual};
use crate::common::MS;

fn both(one: impl FnOnce() + Send, other: impl FnOnce() + Send) {
    thread::scope(|scope| drop((scope.spawn(one), scope.spawn(other))));
}

/// Returns a lazy iterator over the seeds below 1000 for which `body` fails.
fn failing_seeds(scheduler: Scheduler, body: fn()) -> impl Iterator<Item = u64> {
    let config = move |seed| Config { scheduler: Some(scheduler), ..Config::lenient(seed) };
    (0..1000).filter(move |seed| simulate(config(*seed), body).result.is_err())
}

#[test]
fn each_block_of_seeds_has_every_scheduler() {
    let all = [Scheduler::USUAL, Scheduler::DELAYING].concat();
    for block in [0, 1, 1000] {
        let drawn: Vec<_> =
            (block * all.len() as u64..).take(all.len()).map(|seed| Config::lenient(seed).chosen_scheduler()).collect();
        assert!(all.iter().all(|scheduler| drawn.contains(scheduler)), "{drawn:?}");
    }
}

#[test]
fn each_scheduler_finds_a_lost_update() {
    let lost_update = || {
        let count = AtomicU32::new(0);
        let add = || count.store(count.load(SeqCst) + 1, SeqCst);
        both(add, add);
        assert_eq!(count.into_inner(), 2);
    };
    for scheduler in [Scheduler::USUAL, Scheduler::DELAYING].concat() {
        assert!(failing_seeds(scheduler, lost_update).next().is_some(), "{scheduler:?}");
    }
    assert_eq!(failing_seeds(Scheduler::Rate(Preemption::Never), lost_update).next(), None);
}

#[test]
fn one_operation_after_thirty_of_another_thread_needs_more_than_a_coin() {
    let late = || {
        let last = AtomicU32::new(0);
        both(|| last.store(0, SeqCst), || (1..=30).for_each(|step| last.store(step, SeqCst)));
        assert_ne!(last.into_inner(), 0);
    };
    assert_eq!(failing_seeds(Scheduler::Rate(Preemption::OneIn(1)), late).next(), None);
    for scheduler in [Scheduler::Priorities(30), Scheduler::Operations, Scheduler::Walk, Scheduler::SelectiveWalk] {
        assert!(failing_seeds(scheduler, late).nth(9).is_some(), "{scheduler:?}");
    }
}

#[test]
fn a_thread_that_polls_keeps_no_other_from_running() {
    assert_passes(
        |config| config.step_limit = 50_000,
        || {
            let turn = AtomicU32::new(0);
            let play = |first: u32| {
                (first..6)
                    .step_by(2)
                    .for_each(|own| while turn.compare_exchange(own, own + 1, SeqCst, SeqCst).is_err() {})
            };
            both(|| play(0), || play(1));
        },
    );
}

#[test]
fn a_sleep_orders_no_threads_if_they_may_be_delayed() {
    let hopeful = || {
        let done = AtomicU32::new(0);
        both(
            || done.store(1, SeqCst),
            || {
                thread::sleep(20 * MS);
                assert_eq!(done.load(SeqCst), 1);
            },
        );
    };
    assert_says(first_failure(usual, hopeful), "`#1` was delayed by");
    assert_passes(|config| config.delay_limit = 19 * MS, hopeful);
}

#[test]
fn a_lock_can_be_refused_though_its_holder_calls_nothing() {
    let mutex = || {
        let lock = Mutex::new(());
        both(|| drop(lock.lock()), || drop(lock.try_lock().unwrap()));
    };
    let rwlock = || {
        let lock = RwLock::new(());
        both(|| drop(lock.write()), || drop(lock.try_read().unwrap()));
    };
    let after_last_step = || {
        let (lock, done) = (Mutex::new(()), AtomicU32::new(0));
        both(
            || drop(lock.lock().inspect(|_| done.store(1, SeqCst))),
            || {
                while done.load(SeqCst) == 0 {}
                drop(lock.try_lock().unwrap());
            },
        );
    };
    for body in [mutex, rwlock, after_last_step] {
        assert_says(first_failure(usual, body), "WouldBlock");
    }
}

#[test]
fn waiters_are_woken_in_every_order() {
    let order = || {
        let (woken, called) = (&Mutex::new(Vec::new()), &Condvar::new());
        thread::scope(|scope| {
            for waiter in 0..3 {
                scope.spawn(move || called.wait(woken.lock().unwrap()).unwrap().push(waiter));
                thread::sleep(MS);
            }
            (0..3).for_each(|_| {
                called.notify_one();
                thread::sleep(MS);
            });
        });
        woken.lock().unwrap().clone()
    };
    let orders: BTreeSet<_> = (0..100).map(|seed| simulate(Config::seed(seed), order).result.unwrap()).collect();
    assert_eq!(orders.len(), 6, "only {orders:?}: a program that relies on one order is not caught");
}

/// Shows that a thread's random scheduling choices do not depend on unrelated threads: under most seeds, two racing
/// threads interleave in the same way with and without five others that ran earlier.
#[test]
fn threads_keep_their_choices_if_others_are_taken_out() {
    let race = |others: usize| {
        move || {
            let start = Instant::now() + 10 * MS;
            for _ in 0..others {
                labsim::thread::spawn("other", || (0..7).for_each(|_| thread::yield_now()));
            }
            let order = &Mutex::new(Vec::new());
            let run = |racer| {
                move || {
                    labsim::channel::at(start).recv().unwrap();
                    (0..10).for_each(|_| order.lock().unwrap().push(racer));
                }
            };
            both(run(0), run(1));
            order.lock().unwrap().clone()
        }
    };
    let order =
        |seed, others| simulate(Config::seed(seed).preemption(Preemption::OneIn(3)), race(others)).result.unwrap();
    let kept = (0..100).filter(|seed| order(*seed, 0) == order(*seed, 5)).count();
    let by_chance = (0..100).filter(|seed| order(*seed, 0) == order(*seed + 1, 0)).count();
    assert!(kept >= 80 && by_chance <= 5, "{kept} kept, {by_chance} by chance");
}
