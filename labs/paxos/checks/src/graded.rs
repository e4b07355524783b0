//! The graded Paxos tests. The watcher checks every message, and each test ends by checking that its
//! history is linearizable.

use grading::lab_test;
use grading::suites::{LabTest, Setup};
use labsim::decision::Kind;
use labsim::time::Duration;
use linear::versioned::Answer::{Missing, NoKey, Stored, WrongVersion};
use paxos_interface::ACCEPT;
use testbed::{Fault, FaultRule, Messages, Testbed};

use crate::PART;
use crate::adversary::adversary_px;
use crate::client::{Client, found, get, put, version_in};
use crate::corner_cases::corner_cases_px;
use crate::store::{MS, Store};

pub(crate) const TESTS: &[LabTest] = &[
    lab_test!(PART, basic_px).shows("two clerks that take turns see each other's writes"),
    lab_test!(PART, minority_down_px).shows("calls return quickly while a minority of the acceptors are down"),
    lab_test!(PART, no_majority_px)
        .shows("a call blocks while a majority is down and returns when the acceptors recover"),
    lab_test!(PART, half_accepted_px).shows("all clients agree on the outcome of a put that reached only one acceptor"),
    lab_test!(PART, racing_puts_px).shows("at most one put succeeds per version, even if the values are equal"),
    lab_test!(PART, duel_px).shows("five competing clerks do not outbid each other forever"),
    lab_test!(PART, restarts_px).shows("promises are kept when acceptors and clerks crash"),
    lab_test!(PART, corner_cases_px).shows("the rules hold in situations that random faults rarely produce"),
    lab_test!(PART, adversary_px, Setup::ADVERSARY_TESTBED).shows("the store is linearizable under random faults"),
];

/// The disk sync latency in tests with crashes. It exceeds the link delay, so a reply sent before a sync arrives before
/// the sync completes.
pub(crate) const SLOW_SYNC: Duration = Duration::from_millis(8);

fn basic_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let [writer, reader] = [store.client(), store.client()];
    for key in ["a", "", "a key/with ü\n"] {
        reader.expect(get(key), &Missing);
        writer.expect(put(key, "x", 1), &NoKey);
        writer.expect(put(key, "", 0), &Stored);
        reader.expect(get(key), &found("", 1));
        reader.expect(put(key, "y", 0), &WrongVersion);
        reader.expect(put(key, "y", 7), &WrongVersion);
        reader.expect(put(key, "z", 1), &Stored);
        writer.expect(get(key), &found("z", 2));
    }
    store.conclude();
}

fn minority_down_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3 + testbed.below(3) as usize);
    let client = store.client();
    store.rival().prepare("k", 1_000_000, &store.all());
    for (version, round) in (0..).zip(testbed.rounds(4)) {
        let (_, minority) = store.any_split();
        minority.iter().for_each(|acceptor| store.crash(*acceptor));
        let value = format!("r{round}");
        client.expect(put("k", &value, version), &Stored);
        client.expect(get("k"), &found(&value, version + 1));
        store.heal();
    }
    store.conclude();
}

/// The outage lasts long enough to expose a clerk that gives up or whose backoff grows without bound.
fn no_majority_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3 + testbed.below(3) as usize);
    let clients = [store.client(), store.client()];
    clients[0].expect(put("k", "x", 0), &Stored);

    // Crash a minority plus one more acceptor. In a cluster of four, this leaves exactly half of them running.
    let (majority, minority) = store.any_split();
    minority.iter().chain(&majority[..1]).for_each(|acceptor| store.crash(*acceptor));
    clients[0].start(|clerk| clerk.call(get("k")));
    clients[1].start(|clerk| clerk.call(put("k", "y", 1)));
    testbed.run_for(Duration::from_secs(if testbed.chance(0.2) { 120 } else { 5 + testbed.below(35) }));

    store.restart(majority[0]);
    clients.iter().for_each(Client::drain);
    store.conclude();
}

fn half_accepted_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let [writer, other] = [store.client(), store.client()];
    for round in testbed.rounds(4) {
        let version = version_in(&writer.call(get("k")));
        let value = format!("r{round}");
        writer.start_stranded(put("k", &value, version), store.any_server());

        for _ in 0..1 + testbed.below(3) {
            other.reach_any_majority();
            let call = match testbed.below(4) {
                0 => put("k", &value, version),
                1 => put("k", "other", version),
                _ => get("k"),
            };
            if testbed.keeps(Kind::Operation, 0, || format!("C1 calls {call}")) {
                other.call(call);
            }
        }

        writer.reach(&store.all());
        writer.drain();
    }
    store.conclude();
}

fn racing_puts_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let clients = [store.client(), store.client(), store.client(), store.client()];
    for round in testbed.rounds(5) {
        let version = version_in(&clients[0].call(get("k")));
        let has_equal_values = testbed.chance(0.5);
        for (number, client) in clients.iter().enumerate() {
            let call =
                put("k", &if has_equal_values { format!("r{round}") } else { format!("c{number}r{round}") }, version);
            if testbed.keeps(Kind::Operation, 0, || format!("C{number} calls {call}")) {
                client.start(|clerk| clerk.call(call));
            }
            testbed.run_for(testbed.below(4) as u32 * MS);
        }
        clients.iter().for_each(Client::drain);
    }
    store.conclude();
}

/// Every `Accept` is delayed, so a competing clerk that retries immediately prepares a higher ballot before the
/// `Accept` arrives.
fn duel_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    testbed.inject(FaultRule::on(Messages::requests().method(ACCEPT)).then(Fault::Delay(19 * MS..20 * MS)));
    let clients = [(); 5].map(|()| store.client());
    for (number, client) in clients.iter().enumerate() {
        if testbed.keeps(Kind::Size, 0, || format!("C{number} takes part")) {
            client.start(move |clerk| clerk.update("k", &format!("c{number}")));
        }
    }
    clients.iter().for_each(Client::drain);
    store.conclude();
}

fn restarts_px(testbed: &Testbed) {
    let store = Store::with_sync_time(testbed, 3, SLOW_SYNC);
    let mut client = store.client();
    let rival = store.rival();
    // A duplicate `Accept` arrives while the original is being synced. The acceptor must not acknowledge the duplicate
    // before that sync completes.
    let proposals = Messages::requests().method(ACCEPT).caller(rival.node());
    testbed.inject(FaultRule::on(proposals).chance(0.5).then(Fault::Duplicate(MS..2 * MS)));
    for round in testbed.rounds(5) {
        let key = &format!("k{round}");
        let acceptor = store.any_server();
        match testbed.below(3) {
            // A promise must survive a crash.
            0 => {
                let older = rival.prepare(key, 1, &store.all());
                rival.prepare(key, 2, &[acceptor]);
                store.reboot(acceptor);
                older.send_accept(acceptor, &rival.begin_put(key, "x", 0));
            }

            // An accepted proposal must survive a crash.
            1 => {
                rival.prepare(key, 1, &store.all()).accept(&rival.begin_put(key, "x", 0), &[acceptor]);
                store.reboot(acceptor);
                rival.prepare(key, 2, &[acceptor]);
            }
            // A rebooted clerk that persists nothing reuses its first ballot, which risks two states in one ballot.
            _ => {
                for (version, value) in [(0, "x"), (1, "y")] {
                    client.reboot();
                    client.expect(put(key, value, version), &Stored);
                }
                store.restart_all();
            }
        }
    }
    store.conclude();
}
