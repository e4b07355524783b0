//! Scripted tests for situations that random faults rarely produce. Each case uses its own clients and key, so
//! shrinking can remove all cases except the one that fails.

use labsim::time::Duration;
use paxos_interface::ACCEPT;
use testbed::{Fault, FaultRule, Messages, Testbed};

use crate::client::{Client, get, put};
use crate::store::{MS, Store};

/// A description of a case, and the function that runs it on a given key.
type Case = (&'static str, fn(&Store, &str));

const CASES: [Case; 8] = [
    ("two proposals arrive in the wrong order", proposals_in_the_wrong_order),
    ("a missing key overrules a put of the same round", missing_key_overrules_put),
    ("the retry of a put is stranded too", retry_is_stranded),
    ("a retry finds another state than the first try", retry_finds_another_state),
    ("a retry finds its own proposal", retry_finds_own_proposal),
    ("a clerk crashes during its first proposal", clerk_crashes_while_proposing),
    ("a yes to an earlier proposal arrives late", acceptance_arrives_late),
    ("the handlers of several keys overlap before a crash", keys_overlap_before_a_crash),
];

pub(crate) fn corner_cases_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    for (number, (text, play)) in (0..).zip(CASES) {
        if testbed.plays(number, || text.to_owned()) {
            play(&store, &format!("k{number}"));
        }
    }
    store.conclude();
}

/// S2 misses the `Prepare` for the newer proposal, and receives the newer `Accept` before the older one.
fn proposals_in_the_wrong_order(store: &Store, key: &str) {
    let rival = store.rival();
    let older = rival.prepare(key, 1, &[0, 1, 2]);
    rival.prepare(key, 2, &[0, 1]).send_accept(2, &rival.begin_put(key, "x", 0));
    store.reboot(2);
    older.send_accept(2, &None);
}

fn missing_key_overrules_put(store: &Store, key: &str) {
    let [lower, higher] = [store.rival(), store.rival()];
    let overruled = lower.prepare(key, 1, &[0, 1]);
    let state = lower.begin_put(key, "x", 0);
    overruled.accept(&state, &[0]);
    higher.prepare(key, 1, &[1, 2]).accept(&None, &[1]);
    store.reboot(1);
    overruled.send_accept(1, &state);

    let client = store.client();
    client.reach(&[0, 1]);
    client.call(if store.chance(0.5) { get(key) } else { put(key, "y", 1) });
}

/// A put's proposal reaches only S0, twice in a row. In its third round, the clerk finds a proposal with one of its
/// own ballots, but the state in that proposal may have been written by another clerk.
fn retry_is_stranded(store: &Store, key: &str) {
    let [writer, other] = [store.client(), store.client()];
    writer.start_stranded(put(key, "x", 0), 0);
    let (reached, call) = if store.chance(0.5) { ([0, 1], get(key)) } else { ([1, 2], put(key, "y", 0)) };
    other.reach(&reached);
    other.call(call);

    writer.strand_next_proposal(0);
    store.run_for(Duration::from_secs(3));
    writer.reach(&[0, 1]);
    writer.drain();
}

fn retry_finds_another_state(store: &Store, key: &str) {
    let rival = store.rival();
    rival.prepare(key, 1, &[0, 2]).accept(&rival.begin_put(key, "x", 0), &[2]);
    let client = store.client();
    client.reach(&[0, 1]);
    client.start_stranded(put(key, "y", 0), 0);
    client.reach(&[1, 2]);
    client.drain();
}

fn retry_finds_own_proposal(store: &Store, key: &str) {
    let client = store.client();
    client.start_stranded(put(key, "x", 0), 0);
    client.reach(&[0, 1]);
    client.drain();
}

fn clerk_crashes_while_proposing(store: &Store, key: &str) {
    let mut client = store.client();
    client.start_stranded(put(key, "x", 0), 0);
    client.reboot();
    client.reach(&[1, 2]);
    client.call(put(key, "y", 0));
}

/// S2's acceptance of the first put arrives late, when only S0 has accepted the second put.
fn acceptance_arrives_late(store: &Store, key: &str) {
    let client = store.client();
    let reply = Messages::replies().method(ACCEPT).caller(client.node()).server(store.node(2));
    store.inject(FaultRule::on(reply).once().then(Fault::Delay(20 * MS..30 * MS)));
    client.call(put(key, "x", 0));
    client.start_stranded(put(key, "y", 1), 0);
    client.reach(&store.all());
    client.drain();
}

fn keys_overlap_before_a_crash(store: &Store, prefix: &str) {
    let clients = [store.client(), store.client(), store.client()];
    for _ in 0..5 {
        for (number, client) in clients.iter().enumerate() {
            let key = format!("{prefix}-{number}");
            client.start(move |clerk| clerk.update(&key, "x"));
        }
        clients.iter().for_each(Client::drain);
        store.restart_all();
    }
}
