//! Tests that a node's threads follow the node's own clock, and everything else follows the simulation's clock.

use std::mem::DropGuard;

use labsim::node::Node;
use labsim::sync::{Arc, Condvar, Mutex, RwLock};
use labsim::time::{Duration, Instant};
use labsim::{Config, channel, links, note, rand, simulate, thread};

use super::{MS, SEEDS, failure, run, run_seeds};
use crate::spawn_with;

const SECOND: Duration = Duration::from_secs(1);

/// The tolerance for measured durations, needed because each simulator operation takes a little virtual time.
const TOLERANCE: Duration = MS;

/// Every blocking call that takes a timeout. Each entry is a name and a function that uses the call to wait one second.
const WAITS: [(&str, fn()); 11] = [
    ("sleep", || thread::sleep(SECOND)),
    ("sleep_until", || thread::sleep_until(Instant::now() + SECOND)),
    ("park_timeout", || thread::park_timeout(SECOND)),
    ("recv_timeout", || {
        let (_tx, rx) = channel::unbounded::<()>();
        assert!(rx.recv_timeout(SECOND).is_err());
    }),
    ("recv_deadline", || {
        let (_tx, rx) = channel::unbounded::<()>();
        assert!(rx.recv_deadline(Instant::now() + SECOND).is_err());
    }),
    ("send_timeout", || {
        let (tx, _rx) = channel::bounded(1);
        tx.send(1).unwrap();
        assert!(tx.send_timeout(2, SECOND).is_err());
    }),
    ("wait_for", || assert!(Condvar::new().wait_for(&mut Mutex::new(()).lock(), SECOND).timed_out())),
    ("wait_until", || {
        let deadline = Instant::now() + SECOND;
        assert!(Condvar::new().wait_until(&mut Mutex::new(()).lock(), deadline).timed_out());
    }),
    ("try_lock_for", || {
        let lock = Arc::new(Mutex::new(()));
        let (tx, rx) = channel::unbounded();
        spawn_with("holder", &lock, move |lock| {
            let _held = lock.lock();
            tx.send(()).unwrap();
            Condvar::new().wait(&mut Mutex::new(()).lock());
        });
        rx.recv().unwrap();
        assert!(lock.try_lock_for(SECOND).is_none());
    }),
    ("try_read_for", || {
        let lock = RwLock::new(());
        let _held = lock.write();
        assert!(lock.try_read_for(SECOND).is_none());
    }),
    ("try_write_for", || {
        let lock = RwLock::new(());
        let _held = lock.read();
        assert!(lock.try_write_for(SECOND).is_none());
    }),
];

/// Asserts that the measured duration `took` is at least `expected`, and exceeds it by less than `TOLERANCE`.
/// `what` names the case in the panic message.
#[track_caller]
fn assert_took(what: &str, took: Duration, expected: Duration) {
    assert!(took >= expected && took < expected + TOLERANCE, "{what}: {took:?}, and not {expected:?}");
}

#[test]
fn every_wait_follows_the_clock_of_the_node() {
    for (name, wait) in WAITS {
        for (rate_ppm, expected) in [(0, 1000 * MS), (250_000, 800 * MS), (-200_000, 1250 * MS)] {
            for seed in 0..20 {
                let took = run(seed, move || {
                    let node = Node::new("S0");
                    node.set_clock_rate(rate_ppm);
                    let begun = Instant::now();
                    node.spawn("waiter", wait).join().unwrap();
                    begun.elapsed()
                });
                assert_took(name, took, expected);
            }
        }
    }
}

/// Asserts how long `wait` takes in total when `change` alters the node's clock 400 ms into the wait.
#[track_caller]
fn assert_takes(what: &str, wait: fn(), change: impl Fn(Node) + Send + Copy + 'static, expected: Duration) {
    for seed in 0..20 {
        let took = run(seed, move || {
            let node = Node::new("S0");
            let begun = Instant::now();
            let waiter = node.spawn("waiter", wait);
            thread::sleep(400 * MS);
            change(node);
            waiter.join().unwrap();
            begun.elapsed()
        });
        assert_took(what, took, expected);
    }
}

#[test]
fn a_change_of_the_rate_moves_every_wait_that_is_under_way() {
    for (name, wait) in WAITS {
        // The rate changes after 400 ms, with 600 ms of the wait remaining.
        for (rate_ppm, expected) in [(500_000, 800 * MS), (-400_000, 1400 * MS)] {
            assert_takes(name, wait, move |node| node.set_clock_rate(rate_ppm), expected - TOLERANCE.min(MS / 2));
        }
    }
}

#[test]
fn a_clock_that_is_put_forward_ends_every_wait_earlier() {
    for (name, wait) in WAITS {
        for (ahead, expected) in [(300 * MS, 700 * MS), (3000 * MS, 400 * MS)] {
            assert_takes(name, wait, move |node| node.advance_clock(ahead), expected);
        }
    }
}

#[test]
fn a_clock_never_goes_back_and_no_wait_ends_early() {
    for seed in 0..SEEDS {
        run(seed, || {
            let node = Node::new("S0");
            let reader = node.spawn("reader", || {
                let mut last = Instant::now();
                for _ in 0..200 {
                    let now = Instant::now();
                    assert!(now > last, "{now:?} after {last:?}");
                    let wait = Duration::from_nanos(rand::below(2_000_000));
                    thread::sleep(wait);
                    last = Instant::now();
                    assert!(last - now >= wait, "a sleep of {wait:?} took {:?}", last - now);
                }
            });
            while !reader.is_finished() {
                match rand::below(10) {
                    0 => node.advance_clock(Duration::from_nanos(rand::below(3_000_000))),
                    _ => node.set_clock_rate(rand::below(1_800_001) as i32 - 900_000),
                }
                thread::sleep(Duration::from_nanos(rand::below(1_000_000)));
            }
        });
    }
}

#[test]
fn a_wait_that_ends_at_a_fixed_rate_is_exact_on_the_clock_of_its_node() {
    for seed in 0..SEEDS {
        run(seed, || {
            let node = Node::new("S0");
            node.set_clock_rate(rand::below(1_800_001) as i32 - 900_000);
            let (asked, took) = node
                .spawn("sleeper", || {
                    let wait = Duration::from_nanos(rand::below(2_000_000_000));
                    let begun = Instant::now();
                    thread::sleep(wait);
                    (wait, begun.elapsed())
                })
                .join()
                .unwrap();
            assert_took("sleep", took, asked);
        });
    }
}

#[test]
fn links_disks_and_delayed_starts_follow_the_clock_of_the_world() {
    run_seeds(|| {
        let node = Node::new("S0");
        node.set_clock_rate(900_000);
        let disk = node.disk();
        let syncs = move || {
            disk.set_sync_delay(SECOND..SECOND + MS / 10);
            disk.append("log", b"entry");
            disk.sync();
        };
        let timed = |start: &dyn Fn() -> thread::JoinHandle<()>| {
            let begun = Instant::now();
            start().join().unwrap();
            begun.elapsed()
        };
        assert_took("a delayed start", timed(&|| node.spawn_after(SECOND, "late", || ())), SECOND);
        assert_took("a message", timed(&|| node.spawn("travels", || links::travel(SECOND))), SECOND);
        assert_took("a thread off the node", timed(&|| thread::spawn("other", || thread::sleep(SECOND))), SECOND);
        assert_took("a disk", timed(&|| node.spawn("syncs", syncs.clone())), SECOND);

        let late = thread::spawn("a delayed start", move || node.spawn_after(SECOND, "late", || ()).join().unwrap());
        thread::sleep(100 * MS);
        let travels = node.spawn("travels", || links::travel(900 * MS));
        thread::sleep(100 * MS);
        let begun = Instant::now();
        node.advance_clock(10 * SECOND);
        late.join().unwrap();
        assert_took("a start that is under way", begun.elapsed() + MS / 2, 800 * MS);
        travels.join().unwrap();
    });
}

#[test]
fn notes_and_outcomes_show_the_time_of_the_world() {
    let outcome = simulate(Config::seed(1), || {
        let node = Node::new("S0");
        node.advance_clock(1000 * SECOND);
        node.set_clock_rate(-500_000);
        node.spawn("sleeper", || {
            thread::sleep(SECOND);
            note!("woke", "at {} here", Instant::now());
        })
        .join()
        .unwrap();
    });
    assert_took("the note", outcome.notes[0].at, 2 * SECOND);
    assert_eq!(outcome.notes[0].text, "at 1001.000s here");
    assert_took("the run", outcome.elapsed, 2 * SECOND);
}

#[test]
fn a_clock_runs_on_through_pauses_crashes_and_restarts() {
    run_seeds(|| {
        let node = Node::new("S0");
        let read = move || node.spawn("reader", Instant::now).join().unwrap();
        node.set_clock_rate(500_000);
        node.advance_clock(SECOND);
        let before = read();
        node.pause();
        thread::sleep(SECOND);
        node.resume();
        node.crash();
        thread::sleep(SECOND);
        node.restart();
        assert_took("the clock", read() - before, 3 * SECOND);
    });
}

#[test]
fn a_deadline_counts_on_the_clock_of_the_waiting_node() {
    run_seeds(|| {
        let (slow, fast) = (Node::new("slow"), Node::new("fast"));
        fast.advance_clock(600 * MS);
        let deadline = slow.spawn("asks", || Instant::now() + SECOND).join().unwrap();
        let begun = Instant::now();
        fast.spawn("waits", move || thread::sleep_until(deadline)).join().unwrap();
        assert_took("a second, less what the other is ahead", begun.elapsed() + MS / 2, 400 * MS);
    });
}

/// Simulates a read lease with the given clock drifts, and returns whether two leaders could overlap. The leader serves
/// reads until the lease expires on its clock. The follower waits for the lease to expire on its own clock before it
/// lets another server lead.
fn lease_is_broken(leader_ppm: i32, follower_ppm: i32) -> bool {
    const LEASE: Duration = Duration::from_millis(100);
    const MARGIN: Duration = Duration::from_millis(1);
    let (leader, follower) = (Node::new("leader"), Node::new("follower"));
    leader.set_clock_rate(leader_ppm);
    follower.set_clock_rate(follower_ppm);
    let leads = leader.spawn("leads", move || {
        let until = Instant::now() + LEASE;
        follower.spawn("grants", move || thread::sleep(LEASE + MARGIN)).join().unwrap();
        Instant::now() < until
    });
    leads.join().unwrap()
}

#[test]
fn a_fast_clock_of_the_follower_breaks_a_lease_and_so_does_a_slow_one_of_the_leader() {
    let broken_lease = |leader, follower| move || lease_is_broken(leader, follower);
    assert!(run_seeds(broken_lease(0, 0)).iter().all(|broken| !broken));
    assert!(run_seeds(broken_lease(200_000, 0)).iter().all(|broken| !broken));
    assert!(run_seeds(broken_lease(0, 200_000)).iter().all(|broken| *broken));
    assert!(run_seeds(broken_lease(-200_000, 0)).iter().all(|broken| *broken));
}

#[test]
fn setting_a_clock_to_the_true_rate_changes_nothing() {
    let scenario = |set: bool| {
        move || {
            let node = Node::new("S0");
            if set {
                node.set_clock_rate(0);
            }
            let (tx, rx) = channel::unbounded();
            node.spawn("sender", move || {
                (0..20).for_each(|n| {
                    thread::sleep(MS);
                    tx.send((n, Instant::now())).unwrap();
                })
            });
            let mut times = Vec::new();
            while let Ok(received) = rx.recv_timeout(10 * MS) {
                times.push(received);
            }
            times
        }
    };
    for seed in 0..SEEDS {
        let [with, without] = [true, false].map(|set| simulate(Config::seed(seed), scenario(set)));
        assert_eq!((with.hash, with.steps), (without.hash, without.steps), "seed {seed}");
        assert_eq!(with.result.unwrap(), without.result.unwrap());
    }
}

#[test]
fn a_dying_thread_changes_no_clock() {
    run_seeds(|| {
        let (doomed, other) = (Node::new("doomed"), Node::new("other"));
        doomed.spawn("doomed", move || {
            let _last = DropGuard::new((), |()| other.advance_clock(1000 * SECOND));
            thread::park();
        });
        thread::sleep(MS);
        doomed.crash();
        assert!(other.spawn("reader", Instant::now).join().unwrap() < Instant::now());
    });
}

#[test]
fn a_stopped_clock_is_rejected() {
    let failure = failure(1, || Node::new("S0").set_clock_rate(-1_000_000));
    assert!(failure.message.contains("a clock drift of -1000000 ppm"), "{failure}");
}

#[test]
fn timer_channels_follow_the_node_clock_on_os_threads() {
    let outcome = labsim::run_real(Config::seed(1), || {
        let node = Node::new("server");
        let hour = 3_600_000 * MS;
        node.advance_clock(hour);
        let waiter = node.spawn("waiter", move || {
            let timers = [channel::after(hour), channel::at(Instant::now() + hour), channel::tick(hour)];
            [Duration::ZERO, hour, Duration::ZERO, hour].map(|jump| {
                node.advance_clock(jump);
                timers.each_ref().map(|timer| timer.try_recv().is_ok())
            })
        });
        waiter.join().unwrap()
    });
    assert_eq!(outcome.result.unwrap(), [[false; 3], [true; 3], [false; 3], [false, false, true]]);
}
