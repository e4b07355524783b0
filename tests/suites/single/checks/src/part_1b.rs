//! Tests lab part 1B: a lock built from the gets and puts of part 1A.
//!
//! These tests only acquire and release locks. `server/locks.rs` checks that no lock has two holders and that waiting
//! clients make progress.

use labsim::rand::Stream;
use labsim::time::Duration;

use super::part_1a::{ADVERSARY, RELIABLE, UNRELIABLE, against_adversary};
use grading::harness::Lab;
use grading::suites::{LabTest, PART_1B, test};
use testbed::Leg;

use crate::server::{Client, SingleServer, WatchedLock, lose_first};

/// How long a client holds a lock in a test with many turns.
const HOLD_TIME: Duration = Duration::from_millis(10);
/// How long a client holds a lock to see whether another client waits. This is several times the longest polling
/// interval that the handout allows.
const LONG_HOLD_TIME: Duration = Duration::from_secs(1);
/// How long a put's requests or replies are dropped, which gives another client time to act.
const OUTAGE: Duration = Duration::from_millis(500);

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_1B, "one_lock_1b", RELIABLE, |lab| with_clients(lab, hand_over))
        .shows("a client waits for a lock until its holder releases it"),
    test(PART_1B, "two_locks_1b", RELIABLE, two_locks).shows("locks with different names are independent"),
    test(PART_1B, "lone_client_1b", RELIABLE, |lab| take_turns(&SingleServer::start(lab), 1, 30))
        .shows("one client acquires and releases a lock repeatedly"),
    test(PART_1B, "rival_clients_1b", RELIABLE, |lab| take_turns(&SingleServer::start(lab), 10, 3))
        .shows("ten clients take turns holding a lock"),
    test(PART_1B, "lossy_lone_client_1b", UNRELIABLE, |lab| lossy_turns(lab, 1, 30))
        .shows("one client acquires a lock repeatedly on a lossy network"),
    test(PART_1B, "lossy_rival_clients_1b", UNRELIABLE, |lab| lossy_turns(lab, 10, 3))
        .shows("ten clients take turns holding a lock on a lossy network"),
    test(PART_1B, "adversary_1b", ADVERSARY, |lab| against_adversary(lab, random_turns))
        .shows("locks work when messages are lost, delayed or duplicated"),
];

/// Starts the server, and runs `script` with two clients.
pub(crate) fn with_clients(lab: &Lab, script: fn(&Client, &Client)) {
    let server = SingleServer::start(lab);
    script(&server.client(), &server.client());
}

fn hold(client: &Client, lock: &mut WatchedLock, time: Duration) {
    lock.acquire();
    client.server().run_for(time);
    lock.release();
}

/// Runs `task` on `client` with a handle to the lock `name`. The task's last argument is a callback that makes `rival`
/// acquire the same lock and hold it for a long time.
fn beside_rival(client: &Client, rival: &Client, name: &'static str, task: fn(&Client, &mut WatchedLock, &dyn Fn())) {
    let (go_tx, go_rx) = labsim::channel::unbounded();
    let first = client.spawn(move |client| task(client, &mut client.lock(name), &|| _ = go_tx.send(())));
    let second = rival.spawn(move |rival| {
        let mut lock = rival.lock(name);
        if go_rx.recv().is_ok() {
            hold(rival, &mut lock, LONG_HOLD_TIME + OUTAGE);
        }
    });
    [first, second].into_iter().for_each(|task| client.server().finish(task));
}

/// Shows that a client gets a lock when its holder releases it, and not before. MIT's version, ReliableBasic, uses only
/// one client.
pub(crate) fn hand_over(client: &Client, rival: &Client) {
    beside_rival(client, rival, "a", |client, lock, start_rival| {
        lock.acquire();
        start_rival();
        client.server().run_for(LONG_HOLD_TIME);
        lock.release();
        // Give the rival time to acquire the lock. Other tests cover races for the lock.
        client.server().run_for(LONG_HOLD_TIME);
        hold(client, lock, HOLD_TIME);
    });
}

/// Shows that a client holds the lock if its put took effect but the reply was lost.
pub(crate) fn doubtful_success(client: &Client, rival: &Client) {
    beside_rival(client, rival, "x", |client, lock, start_rival| {
        client.disturb_next_put(lose_first(Leg::Reply));
        lock.acquire();
        start_rival();
        client.server().run_for(HOLD_TIME);
        lock.release();
    });
}

/// Shows that a client whose put returns `Maybe` does not hold the lock if a rival acquired it between two attempts.
pub(crate) fn doubtful_failure(client: &Client, rival: &Client) {
    beside_rival(client, rival, "y", |client, lock, start_rival| {
        client.disturb_next_put(lose_first(Leg::Request).lasting(OUTAGE));
        start_rival();
        hold(client, lock, HOLD_TIME);
    });
}

/// Shows that a release whose put returns `Maybe` does not free the lock after another client has acquired it.
pub(crate) fn doubtful_release(client: &Client, rival: &Client) {
    beside_rival(client, rival, "z", |client, lock, start_rival| {
        lock.acquire();
        start_rival();
        client.disturb_next_put(lose_first(Leg::Reply).lasting(OUTAGE));
        lock.release();
        hold(client, lock, HOLD_TIME);
    });
}

/// Shows that one client can hold two locks at the same time, acquired in either order. MIT calls this test
/// ReliableNested.
pub(crate) fn two_locks(lab: &Lab) {
    SingleServer::start(lab).client().run(|client| {
        let [mut a, mut b] = ["a", "b"].map(|name| client.lock(name));
        a.acquire();
        hold(client, &mut b, HOLD_TIME);
        a.release();

        b.acquire();
        hold(client, &mut a, HOLD_TIME);
        hold(client, &mut a, HOLD_TIME);
        b.release();
    });
}

/// Lets each client hold two locks at the same time, and then acquire one of them `turns` times. MIT calls these tests
/// OneClientReliable and ManyClientsReliable.
pub(crate) fn take_turns(server: &SingleServer, clients: usize, turns: u64) {
    let work = move |client: &Client| {
        let [mut a, mut b] = ["a", "b"].map(|name| client.lock(name));
        if client.keeps_turn(0, "takes two locks") {
            a.acquire();
            hold(client, &mut b, Duration::ZERO);
            a.release();
        }
        for _ in (1..=turns).filter(|turn| client.keeps_turn(*turn, "takes the lock")) {
            hold(client, &mut a, HOLD_TIME);
        }
    };
    let clients = Vec::from_iter((0..clients).map(|_| server.client()));
    let tasks = Vec::from_iter(clients.iter().filter(|client| client.takes_part()).map(|client| client.spawn(work)));
    tasks.into_iter().for_each(|task| server.finish(task));
}

/// Lets clients take turns on an unreliable network. MIT calls these tests OneClientUnreliable and
/// ManyClientsUnreliable. With several clients, scripted losses come first, so that every seed covers them.
fn lossy_turns(lab: &Lab, clients: usize, turns: u64) {
    let server = SingleServer::start(lab);
    if clients > 1 {
        let [client, rival] = [server.client(), server.client()];
        let script = |round, what: &str, script: fn(&Client, &Client)| {
            if server.plays(round, || format!("the test loses {what}")) {
                script(&client, &rival);
            }
        };
        server.network().set_reliable(true);
        script(0, "the reply to the put of an acquire", doubtful_success);
        script(1, "the requests of an acquire", doubtful_failure);
        script(2, "the replies to a release", doubtful_release);
        server.network().set_reliable(false);
    }
    take_turns(&server, clients, turns);
}

/// Takes one of two locks a few times, and holds it for a random time.
fn random_turns(client: &Client, round: u64, mut draws: Stream) {
    const TURNS: u64 = 5;

    let mut locks = ["a", "b"].map(|name| client.lock(name));
    for turn in (0..TURNS).map(|turn| round * TURNS + turn) {
        let lock = &mut locks[usize::from(draws.chance(0.2))];
        let [time, pause] = [150, 30].map(|most_ms| Duration::from_millis(draws.below(most_ms)));
        if client.keeps_turn(turn, "takes a lock") {
            hold(client, lock, time);
            client.server().run_for(pause);
        }
    }
}
