//! The steps of part 3B.
//!
//! Each service estimates its log size in its own way, so the steps keep writing until the logs on disk have shrunk.
//! One of the three servers stays disconnected during these writes. Both remaining servers must therefore store every
//! entry before it is committed, which forces each of them to take its own snapshot.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labsim::time::Duration;

use super::cluster::{
    UnansweredAppend, isolate_leader, leader, own_node, put_at_deposed_leader, wait_until, with_connected_client,
};
use crate::part_3b::read_until_compacted;
use grading::harness::{ELECTION_TIME, Lab};
use grading::suites::{HandoutStep, MAX_RAFT_STATE, PART_3B, Setup, step};
use testbed::{Fault, FaultRule, Messages};

const THREE: Setup = Setup::reliable(3).key_value(MAX_RAFT_STATE);

/// The server that a step disconnects from the start.
const S2: usize = 2;

/// The key to which [`write_until_compacted`] appends.
const FILLER: &str = "filler";

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_3B, 1, "step_compacts_3b", THREE, compacts)
        .shows("each server takes a snapshot when its log grows")
        .situation("S2 is disconnected. A client keeps writing until the logs of S0 and S1 have shrunk.")
        .hints(&[
            "Raft never takes a snapshot by itself. Check the size of the log after each command, and call \
             `raft.snapshot` when it reaches `max_raft_state`.",
            "Followers need snapshots too, so take them in the apply thread rather than in the RPC handler.",
        ]),
    step(PART_3B, 1, "step_compacts_reads_3b", THREE, compacts_reads)
        .shows("gets do not fill the log")
        .situation(
            "S2 is disconnected. A client writes once, and then keeps reading until the logs of S0 and S1 have shrunk \
             or stopped growing.",
        )
        .hints(&[
            "A get leaves the store unchanged. If it goes through the log, what does it do to the size of the log?",
            "Check the size after every command, and pass `raft.snapshot` the index of the last command that you \
             applied, even if that is a get.",
        ]),
    step(PART_3B, 2, "step_restores_3b", THREE, restores)
        .shows("a restarted server restores its store from the snapshot")
        .situation(
            "S2 is disconnected. A client writes one key, and appends to another until S0 and S1 have taken \
             snapshots. All servers crash and restart, and a client reads both keys.",
        )
        .hints(&[
            "After a restart, Raft delivers an `ApplyMsg::Snapshot` instead of the commands that the snapshot covers. \
             Do not ignore it. If you track the last applied index, set it to the snapshot's index.",
            "Decode the snapshot as the same type that you encoded.",
            "If one append is missing, check the order in your apply thread. Execute the command at `index` before \
             you encode the store, because Raft will not deliver that command again.",
        ]),
    step(PART_3B, 2, "step_installs_3b", THREE, installs)
        .shows("a lagging server replaces its store with the leader's snapshot")
        .situation(
            "A follower is disconnected while a key is overwritten and the other servers take snapshots. The follower \
             catches up and becomes the leader, and a client reads the key.",
        )
        .hints(&[
            "A snapshot can arrive at any time, not only after a restart.",
            "The server's own values are out of date. Replace the whole store instead of adding the missing keys.",
        ]),
    step(PART_3B, 2, "step_keeps_numbers_3b", THREE, keeps_numbers)
        .shows("a server that installs a snapshot still recognizes a retry")
        .situation(
            "The servers restart, and a clerk retries the last append in their snapshots. Then another append's \
             replies are lost. S2 catches up from a snapshot, and receives the retry as the leader.",
        )
        .hints(&[
            "A server that restores a snapshot never receives the entries that it covers, so the snapshot must contain \
             each clerk's last sequence number.",
            "When you install a snapshot, restore the sequence numbers along with the values.",
            "Record a command's sequence number before you take a snapshot that covers the command.",
        ]),
    step(PART_3B, 2, "step_covered_call_3b", THREE, covered_call)
        .shows("a call whose index is covered by a snapshot is retried")
        .situation(
            "The leader is disconnected, and the other servers take snapshots. The old leader accepts a put, is \
             reconnected, and installs a snapshot. Later it becomes the leader again.",
        )
        .hints(&[
            "The snapshot covers the index that the handler is waiting for. Does that tell you which command was \
             committed at that index?",
            "Do not report a success just because the last applied index has passed the handler's index. Reply that \
             the outcome is unknown, so that the clerk retries.",
        ]),
];

/// Writes until each connected server has discarded every entry that was committed before this call.
///
/// Every write is an append of a different value, so a get of [`FILLER`] reveals any write that a snapshot lacks.
fn write_until_compacted(lab: &Lab) {
    /// The number of writes between checks of the log size.
    const WRITES_PER_CHECK: usize = 50;

    with_connected_client(lab, |client| {
        let lab = client.lab().clone();
        let mut uncompacted = lab.connected();
        let mut written_bytes = 0;
        let mut writes = 0;
        // The loop terminates: either `written_bytes` eventually exceeds the size of each log, or a log outgrows its
        // limit and fails the check.
        while !uncompacted.is_empty() {
            let value = format!("value {writes:03};");
            client.append(FILLER, &value);
            written_bytes += value.len();
            writes += 1;
            if writes % WRITES_PER_CHECK == 0 {
                lab.run_for(ELECTION_TIME); // A service may take its snapshots periodically.
                lab.check_sizes();
            }
            uncompacted.retain(|server| lab.snapshot_bytes(*server) == 0 || !lab.has_dropped(*server, written_bytes));
        }
    });
}

/// Lets `server` catch up, and leaves it as the only connected server that can win an election.
fn make_leader(lab: &Lab, server: usize) {
    let helper = (server + 1) % lab.count();
    let voter = (server + 2) % lab.count();

    // The put cannot commit until `server` has caught up.
    lab.disconnect(voter);
    lab.connect(server);
    with_connected_client(lab, |client| client.put("caught up", "yes"));

    // `voter` lacks that put, so it cannot win the election.
    lab.disconnect(helper);
    lab.connect(voter);
    leader(lab);
}

fn start_without_s2(lab: &Lab) {
    lab.disconnect(S2);
    lab.start_all();
    leader(lab);
}

fn compacts(lab: &Lab) {
    start_without_s2(lab);
    write_until_compacted(lab);
}

fn compacts_reads(lab: &Lab) {
    start_without_s2(lab);
    with_connected_client(lab, |client| {
        client.put("k", "v");
        read_until_compacted(client);
    });
}

fn restores(lab: &Lab) {
    start_without_s2(lab);
    with_connected_client(lab, |client| client.put("k", "v"));
    write_until_compacted(lab);
    lab.run_for(ELECTION_TIME); // The crash would discard a snapshot that has not been synced yet.

    lab.restart_all();
    leader(lab);
    with_connected_client(lab, |client| {
        client.expect("k", "v");
        client.get(FILLER);
    });
    lab.judge_history();
}

fn installs(lab: &Lab) {
    lab.start_all();
    leader(lab);
    lab.with_client(|client| client.put("k", "old"));

    let follower = (leader(lab) + 1) % lab.count();
    lab.disconnect(follower);
    with_connected_client(lab, |client| client.put("k", "new"));
    write_until_compacted(lab);

    make_leader(lab, follower);
    with_connected_client(lab, |client| client.expect("k", "new"));
}

fn keeps_numbers(lab: &Lab) {
    start_without_s2(lab);
    retry_last_command_of_snapshot(lab);

    let append = UnansweredAppend::start(lab);
    write_until_compacted(lab);

    make_leader(lab, S2);
    append.retry(lab);
}

/// Appends until the leader takes its first snapshot, and restarts all of the servers before the latest reply
/// arrives. The clerk then retries the last command that the snapshot covers.
fn retry_last_command_of_snapshot(lab: &Lab) {
    /// A delay that lets the step notice the snapshot before the reply reaches the clerk.
    const REPLY_DELAY: std::ops::Range<Duration> = Duration::from_millis(50)..Duration::from_millis(60);

    let leader = leader(lab);
    let has_restarted = Arc::new(AtomicBool::new(false));
    let is_done = Arc::clone(&has_restarted);
    let task = lab.client(&lab.connected(), move |client| {
        client.lab().inject(FaultRule::on(Messages::replies().caller(own_node())).then(Fault::Delay(REPLY_DELAY)));
        for number in (0..).take_while(|_| !is_done.load(Ordering::Relaxed)) {
            client.append("last", &format!("value {number:03};"));
        }
        client.get("last");
    });

    // Cutting a link does not drop the replies that are already in flight.
    let client = task.node();
    lab.network().add_fault(move |arrival| {
        if arrival.to == client && !arrival.link().up {
            arrival.lose();
        }
    });

    wait_until(lab, || lab.snapshot_bytes(leader) > 0);
    lab.restrict_client(client, &[]);
    // The follower learns from the next heartbeat that the command is committed, and takes its own snapshot.
    lab.run_for(ELECTION_TIME);
    lab.restart_all();
    has_restarted.store(true, Ordering::Relaxed);
    lab.connect_clients();
    lab.finish(task);
    lab.judge_history();
}

fn covered_call(lab: &Lab) {
    lab.start_all();
    let deposed = isolate_leader(lab);
    leader(lab);
    with_connected_client(lab, |client| client.put("k", "v"));
    write_until_compacted(lab);

    put_at_deposed_leader(lab, deposed);

    // Check that the server installed the snapshot, in addition to answering the waiting call.
    make_leader(lab, deposed);
    with_connected_client(lab, |client| client.expect("k", "v"));
}
