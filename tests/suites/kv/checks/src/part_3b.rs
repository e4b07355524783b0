//! Tests lab part 3B: the key-value service with snapshots (§7).
//!
//! Most tests run the client workload in `workload.rs`. The client's methods are defined in `grading::harness`.

use super::part_3a::speed;
use super::workload::With::Crashes;
use super::workload::{crashes_and_partitions, shared_keys, text, workload};
use grading::harness::{Client, ELECTION_TIME, Lab};
use grading::suites::{LabTest, MAX_RAFT_STATE, PART_3B, Setup, test};

/// The size limit in bytes for a snapshot with one key, a value of one digit, and a few clients.
const SMALL_SNAPSHOT: u64 = 500;

const RELIABLE: Setup = Setup::reliable(5).key_value(MAX_RAFT_STATE).flexible(3);
const UNRELIABLE: Setup = Setup::unreliable(5).key_value(MAX_RAFT_STATE).flexible(3);
const THREE: Setup = Setup::reliable(3).key_value(MAX_RAFT_STATE);
const SEVEN: Setup = Setup::unreliable(7).key_value(MAX_RAFT_STATE).flexible(3);

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_3B, "snapshot_rpc_3b", THREE, snapshot_rpc)
        .shows("a reconnected server receives a snapshot and serves clients"),
    test(PART_3B, "snapshot_size_3b", THREE, snapshot_size)
        .shows("a small store produces small snapshots and a short log"),
    test(PART_3B, "speed_3b", THREE, speed_with_snapshots).shows("snapshots do not keep a client waiting"),
    test(PART_3B, "snapshot_recover_3b", RELIABLE, |lab| workload(lab, 1, &[Crashes]))
        .shows("all servers crash and recover from snapshots"),
    test(PART_3B, "snapshot_recover_many_clients_3b", RELIABLE, |lab| workload(lab, 20, &[Crashes]))
        .shows("all servers crash and recover from snapshots, with many clients"),
    test(PART_3B, "snapshot_unreliable_3b", UNRELIABLE, |lab| workload(lab, 5, &[]))
        .shows("snapshots on a lossy network"),
    test(PART_3B, "snapshot_unreliable_recover_3b", UNRELIABLE, |lab| workload(lab, 5, &[Crashes]))
        .shows("snapshots and crashes on a lossy network"),
    test(PART_3B, "snapshot_unreliable_recover_concurrent_partition_3b", UNRELIABLE, crashes_and_partitions)
        .shows("crashes, partitions and lost messages"),
    test(PART_3B, "snapshot_unreliable_recover_concurrent_partition_linearizable_3b", SEVEN, shared_keys)
        .shows("crashes, partitions and lost messages, with clients that share keys"),
];

/// Shows that a lagging server is sent a snapshot and restores the store from it. The server is then made the leader,
/// so that clients read that store.
fn snapshot_rpc(lab: &Lab) {
    /// The number of initial puts that each write a different key. The lagging server can learn these values only from
    /// the snapshot.
    const KEYS: u64 = 50;
    let value = |number| text(0, 0, number);

    lab.with_client(|client| {
        client.put("a", "A");
        client.expect("a", "A");
    });
    lab.run_for(ELECTION_TIME); // Let S2 apply these calls, so that the snapshot later replaces a non-empty store.

    lab.split(&[0, 1]);
    let puts = lab.client(&[0, 1], move |client| {
        let (lab, mut numbers, mut written) = (client.lab().clone(), 0.., 0);
        // The loop terminates: if a log is never compacted, `check_sizes` eventually fails the test.
        while ![0, 1].into_iter().all(|server| lab.has_dropped(server, written)) {
            for number in numbers.by_ref().take(KEYS as usize) {
                client.put(&number.min(KEYS).to_string(), &value(number));
                written += value(number).len();
            }
            lab.run_for(ELECTION_TIME);
            lab.check_sizes();
        }
        client.put("b", "B");
    });
    lab.finish(puts);

    // These puts commit only when S2 has caught up.
    lab.split(&[0, 2]);
    let puts = lab.client(&[0, 2], |client| {
        client.put("c", "C");
        client.put("d", "D");
    });
    lab.finish(puts);
    lab.check_snapshot_installed(2);

    // S1 lacks those puts, so only S2 can win the election.
    lab.split(&[1, 2]);
    let reads = lab.client(&[1, 2], move |client| {
        for number in [1, KEYS - 1] {
            client.expect(&number.to_string(), &value(number));
        }
        for (key, value) in [("a", "A"), ("b", "B"), ("d", "D")] {
            client.expect(key, value);
        }
    });
    lab.finish(reads);

    lab.connect_all();
    lab.with_client(move |client| {
        client.put("e", "E");
        for (key, value) in [("c", "C"), ("e", "E"), ("1", &value(1))] {
            client.expect(key, value);
        }
    });
    lab.judge_history();
}

/// Runs the speed test of part 3A with snapshots, and checks that the logs stay short despite its many appends.
fn speed_with_snapshots(lab: &Lab) {
    speed(lab);
    lab.run_for(ELECTION_TIME);
    lab.check_sizes();
}

/// Shows that a snapshot stays small when one key is overwritten many times, as it keeps only the current value.
/// Then the client only reads, which must not let the log grow beyond its limit either.
fn snapshot_size(lab: &Lab) {
    const ROUNDS: u32 = 200;

    lab.with_client(|client: &mut Client| {
        for _ in 0..ROUNDS {
            for value in ["0", "1"] {
                client.put("x", value);
                client.expect("x", value);
            }
        }
    });
    lab.check_sizes();
    let snapshot = (0..lab.count()).map(|server| lab.snapshot_bytes(server)).max().unwrap_or(0);
    lab.economy(snapshot as u64, SMALL_SNAPSHOT, "bytes in a snapshot of one key");
    lab.judge_history();

    lab.with_client(read_until_compacted);
}

/// Reads until each server has discarded some of these gets from its log, or has shown that they do not enter it.
pub(crate) fn read_until_compacted(client: &mut Client) {
    /// The key makes a get about as large as the writes of the other tests.
    const KEY: &str = "never written";
    /// No log entry is smaller than this, since it has a term and a command.
    const ENTRY_BYTES_MIN: usize = 2;
    const READS_PER_CHECK: usize = 50;

    let lab = client.lab().clone();
    let sizes = || Vec::from_iter((0..lab.count()).map(|server| lab.state_bytes(server)));
    let mut growing = Vec::from_iter(0..lab.count());
    let mut sizes_before = sizes();
    let mut reads = 0;
    // The loop terminates, because a log that keeps growing fails the check.
    while !growing.is_empty() {
        client.expect(KEY, "");
        reads += 1;
        if reads % READS_PER_CHECK == 0 {
            lab.run_for(ELECTION_TIME); // A service may take its snapshots periodically.
            lab.check_sizes();
            growing.retain(|server| lab.state_bytes(*server) != sizes_before[*server]);
            sizes_before = sizes();
        }
        if reads >= READS_PER_CHECK {
            growing.retain(|server| !lab.has_dropped(*server, reads * ENTRY_BYTES_MIN));
        }
    }
}
