//! Tests `RwLock`: shared readers, exclusive writers, and which of them goes first.

use std::collections::BTreeSet;

use labsim::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use labsim::sync::{Arc, Mutex, RecursiveRwLock, RwLock, locks_held};
use labsim::time::{Duration, Instant};
use labsim::{Config, FailureKind, channel, rand, simulate, thread};

use super::{LONG, SEARCH_SEEDS, SHORT, assert_failed, everywhere, failure_of, in_simulations, timed, wait_until};
use crate::{join_all, spawn_many, spawn_with};

#[test]
fn readers_are_inside_together() {
    everywhere(|| {
        let shared = Arc::new((RwLock::new(7), AtomicUsize::new(0)));
        let readers = spawn_many(3, &shared, move |_, shared| {
            let number = shared.0.read();
            shared.1.fetch_add(1, SeqCst);
            wait_until(|| shared.1.load(SeqCst) == 3); // Wait while still holding the read lock.
            *number
        });
        readers.into_iter().for_each(|reader| assert_eq!(reader.join().unwrap(), 7));
    });
}

#[test]
fn a_writer_is_inside_alone() {
    everywhere(|| {
        let shared = Arc::new((RwLock::new(0), AtomicBool::new(false)));
        let threads = spawn_many(4, &shared, move |_, shared| {
            for _ in 0..10 {
                let mut sum = shared.0.write();
                assert!(!shared.1.swap(true, SeqCst), "two writers at once");
                thread::yield_now();
                *sum += 1;
                shared.1.store(false, SeqCst);
                drop(sum);

                let sum = shared.0.read();
                let seen = *sum;
                thread::yield_now();
                assert!(!shared.1.load(SeqCst), "a writer and a reader at once");
                assert_eq!(*sum, seen);
            }
        });
        join_all(threads);
        assert_eq!(*shared.0.read(), 40);
    });
}

#[test]
fn a_try_takes_what_is_free_and_no_more() {
    everywhere(|| {
        let number = RwLock::new(7);
        let one = number.try_read().expect("nobody has it");
        let two = number.try_read().expect("readers share it");
        assert!(number.try_write().is_none());
        drop(one);
        assert!(number.try_write().is_none(), "one reader is left");
        drop(two);

        let mut alone = number.try_write().expect("nobody has it any more");
        *alone += 1;
        assert!(number.try_read().is_none() && number.try_write().is_none());
        drop(alone);
        assert_eq!(*number.try_read().expect("it is free again"), 8);
    });
}

#[test]
fn a_timed_try_gives_up_when_its_time_is_over() {
    everywhere(|| {
        let number = RwLock::new(7);
        let reading = number.read();
        let (taken, took) = timed(|| number.try_write_for(SHORT).is_some());
        assert!(!taken && took >= SHORT, "gave up after {took:?}");
        assert!(number.try_read_for(SHORT).is_some(), "a writer that gave up is in the way");
        drop(reading);
        assert!(number.try_write_for(Duration::ZERO).is_some());

        let writing = number.write();
        let (taken, took) = timed(|| number.try_read_for(SHORT).is_some());
        assert!(!taken && took >= SHORT, "gave up after {took:?}");
        drop(writing);
    });
}

#[test]
fn a_timed_try_takes_the_lock_when_it_is_released() {
    everywhere(|| {
        let shared = Arc::new((RwLock::new(7), AtomicBool::new(false), AtomicBool::new(false)));
        for writes in [true, false] {
            let holder = spawn_with("holder", &shared, move |shared| {
                let (number, held, asked) = shared;
                let mut number = number.write();
                held.store(true, SeqCst);
                wait_until(|| asked.swap(false, SeqCst));
                *number += 1;
            });
            let (number, held, asked) = &*shared;
            wait_until(|| held.swap(false, SeqCst));
            asked.store(true, SeqCst);
            let taken = match writes {
                true => *number.try_write_for(LONG).expect("the holder lets it go"),
                false => *number.try_read_for(LONG).expect("the holder lets it go"),
            };
            assert_eq!(taken, if writes { 8 } else { 9 });
            holder.join().unwrap();
        }
    });
}

#[test]
fn an_owner_of_the_lock_needs_no_guard() {
    everywhere(|| {
        let mut number = RwLock::new(7);
        *number.get_mut() += 1;
        assert_eq!(format!("{:?} {:?}", number.read(), number), "8 RwLock { data: 8 }");
        assert_eq!(number.into_inner(), 8);
        assert_eq!(RwLock::<u32>::default().into_inner(), 0);
        assert_eq!(RwLock::from("text").into_inner(), "text");
    });
}

// Which thread goes first.

/// Shows that a new reader waits behind a waiting writer, even while another reader holds the lock.
#[test]
fn a_reader_that_comes_while_a_writer_waits_lets_it_go_first() {
    everywhere(|| {
        let number = Arc::new(RwLock::new(7));
        let reading = number.read();
        let writer = spawn_with("writer", &number, move |number| *number.write() += 1);
        wait_until(|| number.try_read().is_none()); // This means that the writer is now waiting.
        let late = spawn_with("late", &number, move |number| *number.read());
        assert!(number.try_read().is_none());
        assert_eq!(*reading, 7);
        drop(reading);
        writer.join().unwrap();
        assert_eq!(late.join().unwrap(), 8, "it overtook the writer");
    });
}

#[test]
fn a_recursive_lock_admits_its_reader_again_while_a_writer_waits() {
    everywhere(|| {
        let number = Arc::new(RecursiveRwLock::new(7));
        let reading = number.read();
        let writer = spawn_with("writer", &number, move |number| *number.write() += 1);
        // The writer begins to wait during one of these rounds.
        for _ in 0..100 {
            thread::yield_now();
            assert_eq!(number.try_read().as_deref(), Some(&7));
            assert_eq!(*number.read(), 7);
        }
        drop(reading);
        writer.join().unwrap();
        assert_eq!(*number.read(), 8);
    });
}

#[test]
fn a_recursive_reader_never_waits_while_only_readers_hold_the_lock() {
    let scenario = || {
        let (lock, mutex) = (RecursiveRwLock::new(()), Mutex::new(()));
        thread::scope(|scope| {
            let writing = lock.write();
            scope.spawn("reads first", || drop((lock.read(), mutex.lock())));
            scope.spawn("writer", || drop(lock.write()));
            (0..4).for_each(|_| thread::yield_now());
            drop(writing);
            drop((mutex.lock(), lock.read()));
        });
    };
    for seed in 0..SEARCH_SEEDS {
        simulate(Config::seed(seed), scenario).result.unwrap_or_else(|failure| panic!("under seed {seed}: {failure}"));
    }
}

#[test]
fn a_reader_continues_when_the_writer_before_it_gives_up() {
    everywhere(|| {
        let number = Arc::new(RwLock::new(7));
        let reading = number.read();
        let writer = spawn_with("writer", &number, move |number| number.try_write_for(2 * SHORT).is_some());
        let late = spawn_with("late", &number, move |number| *number.read());
        // The reader succeeds whether it arrived before or after the writer.
        assert_eq!(late.join().unwrap(), 7);
        assert!(!writer.join().unwrap());
        drop(reading);
    });
}

/// Shows that a waiting writer still gets the lock if the unlock wakes a reader whose `try_read_for` is timing out at
/// that very moment. That reader must wake the writer as it gives up, since no other thread would.
#[test]
fn a_writer_continues_when_the_time_of_the_reader_before_it_is_up() {
    everywhere(|| {
        let number = Arc::new(RwLock::new(7));
        let mut writing = number.write();
        let (tx, rx) = channel::unbounded();
        let reader = spawn_with("reader", &number, move |number| {
            tx.send(Instant::now() + SHORT).unwrap();
            number.try_read_for(SHORT).map(|number| *number)
        });
        let writer = spawn_with("writer", &number, move |number| *number.write() += 1);
        wait_until(|| !rx.is_empty());
        let up = rx.try_recv().unwrap();
        wait_until(|| Instant::now() >= up);
        // Perform a few more operations without yielding, so that the timed-out reader is ready to run.
        (0..rand::below(10)).for_each(|_| _ = Instant::now());
        *writing += 1;
        drop(writing);
        writer.join().unwrap();
        assert!(reader.join().unwrap().is_none_or(|seen| seen == 8 || seen == 9));
        assert_eq!(*number.read(), 9);
    });
}

/// Shows that if a reader and a writer are both waiting when a writer unlocks, either one may go first depending on the
/// seed. This means that neither readers nor writers starve.
#[test]
fn after_a_writer_some_seed_lets_readers_in_and_some_another_writer() {
    let scenario = || {
        let order = Arc::new(RwLock::new(Vec::new()));
        let seen = Arc::new(AtomicUsize::new(0));
        let writing = order.write();
        let (theirs, saw) = (Arc::clone(&order), Arc::clone(&seen));
        let reader = thread::spawn("reader", move || saw.store(theirs.read().len(), SeqCst));
        let writer = spawn_with("writer", &order, move |order| order.write().push(1));
        (0..100).for_each(|_| thread::yield_now()); // Let both threads start waiting.
        drop(writing);
        writer.join().unwrap();
        reader.join().unwrap();
        seen.load(SeqCst)
    };
    let outcomes: BTreeSet<usize> =
        (0..SEARCH_SEEDS).map(|seed| simulate(Config::seed(seed), scenario).result.unwrap()).collect();
    assert!(outcomes.iter().eq(&[0, 1]), "readers saw only {outcomes:?}");
}

/// Shows that a writer gets the lock even if two readers overlap so that one of them always holds it.
#[test]
fn readers_that_keep_coming_do_not_keep_a_writer_out() {
    in_simulations(|| {
        let shared = Arc::new((RwLock::new(false), AtomicUsize::new(0)));
        let readers = ["tick", "tock"].map(|name| {
            spawn_with(name, &shared, move |shared| {
                let (stop, entries) = shared;
                while let is_over = stop.read()
                    && !*is_over
                {
                    let mine = entries.fetch_add(1, SeqCst) + 1;
                    // Keep the read lock until the other reader has acquired it too, or is blocked by a writer.
                    wait_until(|| entries.load(SeqCst) > mine || stop.try_read().is_none_or(|stop| *stop));
                }
            })
        });
        wait_until(|| shared.1.load(SeqCst) > 10);
        *shared.0.write() = true;
        join_all(readers);
    });
}

// Reports.

#[test]
fn a_thread_that_locks_again_is_reported_immediately() {
    let again: [fn(&RwLock<u32>); 3] = [
        |number| {
            let _first = number.write();
            let _second = number.write();
        },
        |number| {
            let _first = number.write();
            let _second = number.read();
        },
        |number| {
            let _first = number.read();
            let _second = number.write();
        },
    ];
    for scenario in again {
        let failure = failure_of(0, move || {
            thread::spawn("sleeper", || thread::sleep(LONG)); // A pending timer prevents the usual deadlock report.
            scenario(&RwLock::new(7));
        });
        assert_failed(&failure, FailureKind::Deadlock, "`main` tried to relock");
        assert!(failure.place.expect("a place is to blame").contains("rwlock.rs"));
    }
    in_simulations(|| {
        let number = RwLock::new(7);
        let (one, two) = (number.read(), number.read()); // Reading twice is fine if no writer is waiting.
        assert_eq!(*one, *two);
        assert!(number.try_write().is_none());
    });
}

#[test]
fn reading_again_behind_a_writer_is_reported_as_a_deadlock() {
    let failure = failure_of(0, || {
        let number = Arc::new(RwLock::new(7));
        let first = number.read();
        spawn_with("writer", &number, move |number| *number.write() += 1);
        wait_until(|| number.try_read().is_none());
        let second = number.read();
        drop((first, second));
    });
    assert_failed(&failure, FailureKind::Deadlock, "for its turn behind a writer at a lock that `main` took at");
    assert_failed(&failure, FailureKind::Deadlock, "`writer` waits at");
}

#[test]
fn a_deadlock_names_all_readers_that_hold_the_lock() {
    let failure = failure_of(0, || {
        let number = Arc::new(RwLock::new(7));
        for name in ["tick", "tock"] {
            spawn_with(name, &number, move |number| {
                let _reading = number.read();
                thread::park();
            });
        }
        thread::sleep(SHORT);
        *number.write() += 1;
    });
    assert_failed(&failure, FailureKind::Deadlock, "for a lock that `tick` took at");
    assert_failed(&failure, FailureKind::Deadlock, " and `tock` took at");
}

#[test]
fn both_kinds_of_guard_count_as_held_locks() {
    let sleeps: [fn(&RwLock<u32>); 2] = [
        |number| {
            let _reading = number.read();
            thread::sleep(SHORT);
        },
        |number| {
            let _writing = number.write();
            thread::sleep(SHORT);
        },
    ];
    for scenario in sleeps {
        let failure = failure_of(0, move || scenario(&RwLock::new(7)));
        assert_failed(&failure, FailureKind::LockHeld, "`main` sleeps while holding the lock");
    }
    in_simulations(|| {
        let (a, b) = (RwLock::new(1), Mutex::new(2));
        let line_before = line!();
        let first = a.read();
        let second = b.lock();
        let third = a.read();
        drop(first);
        let lines: Vec<u32> = locks_held().iter().map(|place| place.line()).collect();
        assert_eq!(lines.len(), 2);
        assert!(lines.contains(&(line_before + 2)));
        drop((second, third));
        assert!(locks_held().is_empty());
    });
}
