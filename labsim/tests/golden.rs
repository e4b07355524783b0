//! Tests that seeds stay reproducible. A fixed program must produce known run hashes, with one seed per scheduler.
//!
//! Seeds appear in reports and grades, so debug and release builds must produce these hashes on every machine. The
//! hashes change whenever a simulator operation changes. If that happens, confirm that the change was intended and
//! update them. The program does not use Raft, so a student's edits cannot affect the hashes.

use std::time::Duration;

use labsim::node::Node;
use labsim::sync::atomic::{AtomicU64, Ordering};
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::{Config, channel, links, rand, simulate, thread, time};

/// A program that uses many scheduler-dependent features (locks, channels, links, a crash), and returns a checksum.
fn program() -> u64 {
    let shared = Arc::new((Mutex::new(0u64), Condvar::new(), AtomicU64::new(0)));
    let (tx, rx) = channel::bounded(2);
    let nodes = [Node::new("a"), Node::new("b")];
    links::change(nodes[0], nodes[1], |link| {
        link.loss = 0.3;
        link.delay = Duration::ZERO..Duration::from_millis(9);
    });
    nodes[1].set_start_delay(Duration::ZERO..Duration::from_micros(300));

    for node in nodes {
        let (shared, tx) = (Arc::clone(&shared), tx.clone());
        node.spawn("worker", move || {
            for round in 0..20u64 {
                thread::sleep(rand::between(Duration::ZERO..Duration::from_millis(3)));
                *shared.0.lock() += round;
                shared.1.notify_one();
                shared.2.fetch_add(rand::below(10), Ordering::SeqCst);
                if links::send(nodes[0], nodes[1]) != links::Fate::Lost && tx.send(round).is_err() {
                    return;
                }
                node.disk().append("log", &round.to_le_bytes());
                node.disk().sync();
            }
        });
    }
    drop(tx);
    let waiter = Arc::clone(&shared);
    thread::spawn("waiter", move || waiter.1.wait_while(&mut waiter.0.lock(), |sum| *sum < 50));

    // Make several threads wait on one channel, so that the choice of which one to wake affects the hash.
    let (turn_tx, turns) = channel::unbounded();
    for _ in 0..4 {
        let turns = turns.clone();
        thread::spawn("queuer", move || turns.iter().count());
    }

    let mut sum = 0;
    for round in rx.iter().take(15) {
        sum += round;
        turn_tx.send(()).expect("the queuers go on");
        thread::yield_now();
    }
    nodes[0].crash();
    nodes[0].restart();
    let rest = rx.iter().count() as u64;
    let micros = time::Instant::now().elapsed().as_micros() as u64;
    1_000_000 * sum + 1000 * rest + 10 * shared.2.load(Ordering::SeqCst) + micros
}

#[test]
fn seeds_have_their_golden_hashes() {
    let found: Vec<(u64, u64)> = (0..labsim::Scheduler::USUAL.len() as u64)
        .map(|seed| {
            let outcome = simulate(Config::seed(seed), program);
            (outcome.hash, outcome.result.expect("the program is right"))
        })
        .collect();
    assert_eq!(found, GOLDEN, "seeds mean other runs now; if that is intended, replace GOLDEN");
}

const GOLDEN: &[(u64, u64)] = &[
    (15476868034802548315, 70006591),
    (16441539064197501543, 73012580),
    (3653029560501109999, 74008280),
    (3603009503718288444, 70006131),
    (4462863084072835378, 70007291),
    (1363934132861008438, 93005140),
    (14411610493575062819, 51010261),
    (5219587349251352179, 88007801),
    (15151185841586840219, 100005171),
    (16684520135213257257, 57009261),
    (6886778635771132795, 72007321),
    (1257639131543930362, 120005271),
];
