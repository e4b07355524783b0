//! The graded tests for part VKV. The scripted tests correspond to those in MIT's labs 4B and 4C, in the same order.
//!
//! MIT's clients stop just as the partitions begin. Here they keep calling during the partitions.

use grading::lab_test;
use grading::suites::{LabTest, Setup, test};
use labsim::time::Duration;
use linear::versioned::Answer;
use testbed::{Code, Finding, Testbed};

use super::PART;
use super::cluster::Cluster;
use super::workload::{AdversaryCalls, Race, put_during_election, read_all};
use crate::adversary::{self, SMALL_LOG, draw_servers};
use crate::codes::CLERK_TOO_SLOW;
use crate::servers::{MAX_RAFT_STATE, SECOND, leader};

const RELIABLE: Setup = Setup::TESTBED;
const UNRELIABLE: Setup = Setup::UNRELIABLE_TESTBED;

const ONE: Race =
    Race { servers: 5, clients: 1, keys: 1, max_raft_state: None, has_partitions: false, has_crashes: false };
const MANY: Race = Race { clients: 5, ..ONE };
const CRASHES: Race = Race { has_crashes: true, ..MANY };
const ALL_FAULTS: Race = Race { has_partitions: true, ..CRASHES };
const CROWD: Race = Race { servers: 7, clients: 15, keys: 10, ..ALL_FAULTS };

const fn with_snapshots(race: Race) -> Race {
    Race { max_raft_state: MAX_RAFT_STATE, ..race }
}

pub(crate) const TESTS: &[LabTest] = &[
    lab_test!(PART, basic_vkv).shows("a put takes effect only if its version matches the key's"),
    test(PART, "speed_vkv", RELIABLE, |lab| speed(lab, 1000, None)).shows("a call does not wait for a heartbeat"),
    test(PART, "concurrent_vkv", RELIABLE, |lab| MANY.run(lab)).shows("many clients race to update one key"),
    test(PART, "unreliable_vkv", UNRELIABLE, |lab| MANY.run(lab)).shows("many clients on a lossy network"),
    lab_test!(PART, one_partition_vkv, Setup::unreliable(0)).shows("only the majority side serves clients"),
    test(PART, "many_partitions_one_client_vkv", RELIABLE, |lab| Race { has_partitions: true, ..ONE }.run(lab))
        .shows("repeated partitions, with one client"),
    test(PART, "many_partitions_many_clients_vkv", RELIABLE, |lab| Race { has_partitions: true, ..MANY }.run(lab))
        .shows("repeated partitions, with many clients"),
    test(PART, "persist_one_client_vkv", RELIABLE, |lab| Race { has_crashes: true, ..ONE }.run(lab))
        .shows("no data is lost when all servers crash"),
    test(PART, "persist_concurrent_vkv", RELIABLE, |lab| CRASHES.run(lab))
        .shows("no data is lost when all servers crash, with many clients"),
    test(PART, "persist_concurrent_unreliable_vkv", UNRELIABLE, |lab| CRASHES.run(lab))
        .shows("all servers crash, on a lossy network"),
    test(PART, "persist_partition_vkv", RELIABLE, |lab| ALL_FAULTS.run(lab)).shows("crashes and partitions"),
    test(PART, "persist_partition_unreliable_vkv", UNRELIABLE, |lab| ALL_FAULTS.run(lab))
        .shows("crashes, partitions and lost messages"),
    test(PART, "persist_partition_unreliable_linearizable_vkv", UNRELIABLE, |lab| CROWD.run(lab))
        .shows("crashes, partitions and lost messages, with seven servers and several keys"),
    lab_test!(PART, snapshot_rpc_vkv, Setup::empty()).shows("a lagging server restores a snapshot and serves clients"),
    lab_test!(PART, snapshot_size_vkv).shows("a small store produces small snapshots"),
    test(PART, "snapshot_speed_vkv", RELIABLE, |lab| speed(lab, 1000, MAX_RAFT_STATE))
        .shows("snapshots do not keep a client waiting"),
    test(PART, "snapshot_recover_vkv", RELIABLE, |lab| with_snapshots(Race { clients: 1, ..CRASHES }).run(lab))
        .shows("all servers crash and recover from snapshots"),
    test(PART, "snapshot_recover_many_clients_vkv", RELIABLE, |lab| {
        with_snapshots(Race { clients: 20, ..CRASHES }).run(lab);
    })
    .shows("all servers crash and recover from snapshots, with many clients"),
    test(PART, "snapshot_unreliable_vkv", UNRELIABLE, |lab| with_snapshots(MANY).run(lab))
        .shows("snapshots on a lossy network"),
    test(PART, "snapshot_unreliable_recover_vkv", UNRELIABLE, |lab| with_snapshots(CRASHES).run(lab))
        .shows("snapshots and crashes on a lossy network"),
    test(PART, "snapshot_unreliable_recover_partition_vkv", UNRELIABLE, |lab| with_snapshots(ALL_FAULTS).run(lab))
        .shows("snapshots, crashes, partitions and lost messages"),
    test(PART, "snapshot_unreliable_recover_partition_linearizable_vkv", UNRELIABLE, |lab| {
        with_snapshots(CROWD).run(lab);
    })
    .shows("snapshots and all faults, with seven servers and several keys"),
    lab_test!(PART, adversary_vkv, Setup::ADVERSARY_TESTBED)
        .shows("results are correct despite duplicate requests, replaced entries and interrupted snapshots"),
];

fn basic_vkv(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 5, None);
    check_versions(&cluster, 0);
    cluster.check_sizes();
}

/// Tests each case in the handout's table of results, using a clerk whose list of servers begins with `first`.
pub(super) fn check_versions(cluster: &Cluster, first: usize) {
    cluster.client().run(first, |clerk| {
        clerk.get("k");
        clerk.expect_rejection("k", 1, &Answer::NoKey);
        clerk.get("k");
        clerk.write("k", "one");
        clerk.expect_rejection("k", 0, &Answer::WrongVersion);
        clerk.expect_rejection("k", 9, &Answer::WrongVersion);
        clerk.get("k");

        // An empty value must be treated like any other value.
        clerk.write("k", "");
        clerk.write("other", "one");
        clerk.get("k");
        clerk.get("other");
    });
}

/// Checks that successive puts take at most a third of a heartbeat interval on average.
pub(super) fn speed(testbed: &Testbed, puts: u32, max_raft_state: Option<usize>) {
    const PUT_TIME_MAX: Duration = Duration::from_micros(33_300);

    let cluster = Cluster::start(testbed, 3, max_raft_state);
    cluster.client().run(0, move |clerk| {
        clerk.get("k"); // This waits for the first election.
        let begun = labsim::elapsed();
        for done in 1..=puts {
            clerk.write("k", &format!("the value of put {done}"));
            let elapsed = labsim::elapsed() - begun;
            if elapsed > PUT_TIME_MAX * puts {
                clerk.cluster.judge_history();
                let mean_ms = (elapsed / done).as_millis();
                let message = format!("{done} successive puts took {mean_ms} ms on average, but the limit is 33 ms");
                let last = clerk.cluster.clients.history().last().map(|put| [put.called_at, put.moment()]);
                clerk.cluster.end(CLERK_TOO_SLOW.finding(message).evidence(last.into_iter().flatten()));
            }
        }
        clerk.get("k");
    });
    cluster.run_for(SECOND);
    cluster.check_sizes();
}

/// The leader is on the minority side of a partition, where a put and a get must wait until the partition heals.
fn one_partition_vkv(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 5, None);
    let steady = cluster.client();
    steady.run(0, |clerk| clerk.write("k", "13"));

    let old = leader(&cluster);
    let minority = Vec::from_iter((old..old + cluster.count() / 2).map(|server| server % cluster.count()));
    let majority = Vec::from_iter((0..cluster.count()).filter(|server| !minority.contains(server)));
    cluster.split(&minority);
    steady.reach(&majority).run(majority[0], |clerk| clerk.write("k", "14"));

    // The minority cannot commit anything, so neither call may return yet.
    let put = cluster.client().reach(&minority).start(old, |clerk| clerk.update("k", "15"));
    let get = cluster.client().reach(&minority).start(old, |clerk| clerk.get("k"));
    cluster.run_for(SECOND);
    cluster.judge_history(); // Prefer to report a wrong result, if there is one.
    if put.is_done() || get.is_done() {
        let reached = cluster.listed(minority);
        let message = format!("a call returned although its client could reach only {reached}, which is a minority");
        cluster.end(Finding::quoting(Code::MinorityAnswers, message));
    }
    steady.run(majority[0], |clerk| clerk.write("k", "16"));

    cluster.heal();
    cluster.connect_clients();
    cluster.finish(put);
    cluster.finish(get);
    read_all(&cluster, &steady);
}

/// S2 misses some puts, which the other servers then compact into snapshots. Later, S2 becomes the leader
/// and serves reads.
pub(super) fn snapshot_rpc_vkv(testbed: &Testbed) {
    const KEYS: u64 = 50;

    let cluster = Cluster::start(testbed, 3, MAX_RAFT_STATE);
    let client = cluster.client();
    client.run(0, |clerk| clerk.write("k0", "a value that S2 has seen"));
    cluster.run_for(SECOND);

    // A service may only estimate its log size, so keep writing until S0 and S1 have compacted their logs.
    cluster.split(&[0, 1]);
    client.reach(&[0, 1]).run(0, |clerk| {
        let mut written = 0;
        while ![0, 1].into_iter().all(|server| clerk.cluster.has_dropped(server, written)) {
            for key in 0..KEYS {
                let value = format!("value {written:06}, which S2 does not receive");
                clerk.write(&format!("k{key}"), &value);
                written += value.len();
            }
            clerk.cluster.run_for(SECOND);
            clerk.cluster.check_sizes();
        }
    });

    // This put commits only once S2 has caught up.
    cluster.split(&[0, 2]);
    client.reach(&[0, 2]).run(0, |clerk| clerk.write("last", "a value that S1 misses"));
    cluster.check_snapshot_installed(2);

    // S1 lacks that put, so only S2 can become the leader.
    cluster.split(&[1, 2]);
    read_all(&cluster, client.reach(&[1, 2]));
}

fn snapshot_size_vkv(testbed: &Testbed) {
    const ROUNDS: u32 = 200;
    const SNAPSHOT_BYTES_MAX: u64 = 500;

    let cluster = Cluster::start(testbed, 3, MAX_RAFT_STATE);
    cluster.client().run(0, |clerk| {
        for _ in 0..ROUNDS {
            for value in ["0", "1"] {
                clerk.write("x", value);
                clerk.get("x");
            }
        }
    });
    cluster.run_for(SECOND);
    cluster.check_sizes();
    let largest = (0..cluster.count()).map(|server| cluster.snapshot_bytes(server)).max().unwrap_or_default();
    cluster.economy(largest as u64, SNAPSHOT_BYTES_MAX, "bytes in a snapshot of one key");
}

fn adversary_vkv(testbed: &Testbed) {
    let max_raft_state = if testbed.chance(0.7) { SMALL_LOG } else { None };
    let cluster = Cluster::start(testbed, draw_servers(testbed), max_raft_state);
    let mut calls = AdversaryCalls::new(&cluster);
    adversary::play(&cluster, &mut calls);
    if cluster.plays(adversary::ROUNDS.into(), || "a client creates a key during an election".to_owned()) {
        put_during_election(&cluster, &cluster.client(), "new".to_owned());
    }
    // Stop duplicating requests, because a duplicate would add a log entry that the scripted `TermHistory` lacks.
    cluster.set_faults([]);
    adversary::play_fates(&cluster, &mut calls, u64::from(adversary::ROUNDS) + 1);
}
