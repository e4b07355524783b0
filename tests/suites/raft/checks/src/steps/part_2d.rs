//! The steps of part 2D. Before task 3 no leader needs an entry that it has dropped.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labsim::time::Duration;
use raft_interface::Index;

use super::calls::{ANY, Fate, appends, snapshots};
use super::cluster::{Cluster, Offer, S0, S1, S2, check, heartbeats};
use super::part_2b::repeat_request;
use crate::part_2d::{SNAPSHOT_EVERY, STATE_BYTES_MAX};
use grading::harness::{Lab, TIME_LIMIT};
use grading::student::student;
use grading::suites::PART_2D;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup { batches: &[1000], ..Setup::reliable(3).snapshot_every(SNAPSHOT_EVERY) };

/// An index at which the services make a snapshot. So many commands do not fit into the state that a disk may have, so
/// every correct Raft has dropped some.
const LONG_LOG: Index = 12 * SNAPSHOT_EVERY - 1;
/// An index at which the services make their second snapshot.
const SHORT_LOG: Index = 2 * SNAPSHOT_EVERY - 1;

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2D, 1, "step_drops_entries_2d", THREE.volatile(), drops_entries)
        .shows("discards the entries that a snapshot covers")
        .situation("All servers store 119 commands. Then their services take snapshots, and S0 accepts more commands.")
        .hints(&[
            "After a snapshot, the entry with index i is no longer at position i - 1 of your Vec. How many places in \
             your code compute that position?",
            "Move the index arithmetic into one type, and check that the 2B and 2C steps still pass before you start \
             discarding entries.",
            "Keep the `EntryId` of the last entry that you discard. You need it in three places: as the last entry \
             when the log is empty, as a request's `prev`, and as `base` in `State::view`.",
        ]),
    step(PART_2D, 1, "step_before_snapshot_2d", THREE.volatile(), before_snapshot)
        .shows("handles a request that overlaps its snapshot")
        .situation("S1 discards its first entry and then receives a duplicate request that contains that entry.")
        .hints(&[
            "You cannot check the term of an entry that you have discarded. What do you know about every discarded \
             entry?",
            "The entries that a snapshot covers are committed, so they match the leader's. Skip them and handle the \
             rest of the request as usual.",
        ]),
    step(PART_2D, 2, "step_saves_snapshot_2d", THREE.volatile(), saves_snapshot)
        .shows("saves its snapshot and keeps the log short")
        .situation(
            "All servers store 119 commands, and their services take snapshots. Then the step inspects the disks.",
        )
        .hints(&[
            "The snapshot is now the only record of the discarded entries. What would be left after a crash if you \
             saved the log without the snapshot?",
            "`disk.save` replaces both of its files, so keep the snapshot data and pass it in every time you save.",
        ]),
    step(PART_2D, 2, "step_from_snapshot_2d", THREE, from_snapshot)
        .shows("restarts from its snapshot")
        .situation(
            "The services take snapshots. Then all servers crash, restart, and commit more commands. They do this \
             twice.",
        )
        .hints(&[
            "After a restart, the service has no state, and the start of the log has been discarded. What does the \
             service need to receive first?",
            "When you save the log, also save the `EntryId` of the last entry that the snapshot covers. After a \
             restart, set the commit index to that entry's index.",
            "Whenever `last_applied` is below the snapshot's last index, the applier thread should send the snapshot \
             and advance `last_applied` to that index.",
        ]),
    step(PART_2D, 3, "step_sends_snapshot_2d", THREE, sends_snapshot)
        .shows("sends its snapshot to a peer that is too far behind")
        .situation("S2 is cut off while the others take snapshots. Then it reconnects. Every InstallSnapshot is lost.")
        .hints(&[
            "For which values of a peer's next index can you no longer build an AppendEntries? Section 7 says what \
             the leader sends instead.",
            "Check the peer's next index when you build its request. If the snapshot covers that index, build an \
             InstallSnapshot.",
        ]),
    step(PART_2D, 4, "step_installs_2d", THREE, installs)
        .shows("installs the leader's snapshot and continues from it")
        .situation("S2 is cut off while the others take snapshots. Then it reconnects, and S0 accepts more commands.")
        .hints(&[
            "Follow rules 1 and 5 to 8 in Figure 13. Treat the request as contact from your leader, just like an \
             AppendEntries.",
            "The handler should update the log, the snapshot and the commit index, and then save. Finally, it should \
             wake the applier thread, which sends the snapshot to the service. The handler must not send it directly.",
            "If the snapshot is installed but no more commands arrive, check the leader: it must advance the peer's \
             next index when it receives the reply.",
        ]),
    step(PART_2D, 4, "step_late_snapshot_2d", THREE, late_snapshot)
        .shows("ignores a stale snapshot")
        .situation("S2 installs a snapshot and applies more commands. Then the same InstallSnapshot arrives again.")
        .hints(&[
            "The service has already applied commands that are newer than the snapshot. What would it lose if it \
             installed the snapshot now?",
            "Compare the snapshot's last index with your commit index. If the snapshot contains nothing new, reply \
             without installing it.",
        ]),
];

/// Lets the connected servers commit and apply commands up to `index`, with S0 as their leader. The services wait until
/// the leader knows that its followers have all entries, so that it needs no entry after its snapshot has dropped it.
fn fill(cluster: &Cluster<'_>, index: Index) -> Offer {
    let (lab, servers) = (cluster.lab, cluster.connected());
    cluster.elect(S0);
    servers.iter().for_each(|server| lab.stall(*server, TIME_LIMIT));
    let mut last = cluster.offer(S0);
    for _ in last.id.index..index {
        last = cluster.offer(S0);
    }
    cluster.peers(S0).into_iter().for_each(|peer| drop(cluster.stores(S0, peer, &last)));
    cluster.run_for(heartbeats(0));
    servers.iter().for_each(|server| lab.stall(*server, Duration::ZERO));
    cluster.applies(&servers, &last);
    cluster.run_for(heartbeats(0));
    last
}

fn drops_entries(lab: &Lab) {
    // A Raft that publishes no view leaves this value as it is.
    let base = Arc::new(AtomicU64::new(Index::MAX));
    let shown = Arc::clone(&base);
    student().subscribe(Box::new(move |_, _, view| shown.store(view.base.index, Ordering::Relaxed)));
    let cluster = Cluster::start(lab, &[]);
    fill(&cluster, LONG_LOG);
    let what = "the log to be trimmed after a snapshot";
    check(lab, base.load(Ordering::Relaxed) > 0, what, "`State::view` still shows index 0 as `base`");
    fill(&cluster, LONG_LOG + 3);
}

fn before_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    repeat_request(&cluster, || drop(fill(&cluster, SHORT_LOG + 2)));
    fill(&cluster, SHORT_LOG + 4);
}

fn saves_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    for index in [LONG_LOG, LONG_LOG + 2] {
        fill(&cluster, index);
        for server in [S0, S1, S2] {
            let (snapshot, state) = (lab.snapshot_bytes(server), lab.state_bytes(server));
            let seen = format!("its `snapshot` file contains {snapshot} bytes, and its other files contain {state}");
            check(lab, snapshot > 0, &format!("S{server} to save its snapshot to disk"), &seen);
            let what = format!("S{server} to save at most {STATE_BYTES_MAX} bytes, not counting its snapshot");
            check(lab, state as u64 <= STATE_BYTES_MAX, &what, &seen);
        }
    }
}

fn from_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    fill(&cluster, SHORT_LOG + 2);
    for more in [4, 6] {
        cluster.restart(&[S0, S1, S2]);
        fill(&cluster, SHORT_LOG + more);
    }
}

/// Cuts S2 off while the other servers drop entries that it lacks, and connects it again. Each InstallSnapshot has the fate
/// `fate`. Returns the last command.
fn leave_behind(lab: &Lab, fate: Fate) -> (Cluster<'_>, Offer) {
    let cluster = Cluster::start(lab, &[(snapshots(ANY, ANY), fate)]);
    cluster.elect(S0);
    cluster.cut_off(S2);
    let last = fill(&cluster, LONG_LOG);
    cluster.connect(S2);
    (cluster, last)
}

fn sends_snapshot(lab: &Lab) {
    let (cluster, _) = leave_behind(lab, Fate::Lost);
    let route = snapshots(S0, S2);
    cluster.expect("S0 to send its snapshot to S2, which needs an entry that S0 has discarded", Some(route), || {
        // A Raft may also send snapshots in chunks, by an RPC of its own.
        (cluster.find(route, |call| call.entry.index > 0).is_some() || lab.applied(S2) > 0).then_some(())
    });
}

fn expect_snapshot(cluster: &Cluster<'_>, last: &Offer) {
    let what = "S2's service to receive S0's snapshot";
    cluster.expect(what, Some(snapshots(S0, S2)), || (cluster.lab.applied(S2) > 0).then_some(()));
    cluster.applies(&[S2], last);
}

fn installs(lab: &Lab) {
    let (cluster, last) = leave_behind(lab, Fate::Arrives);
    expect_snapshot(&cluster, &last);
    let what = "S0 to resume sending AppendEntries once S2 has answered its InstallSnapshot";
    cluster.expect_call(what, appends(S0, S2), |call| call.reach() >= last.id.index && call.is_accepted());
    fill(&cluster, LONG_LOG + 3);
}

fn late_snapshot(lab: &Lab) {
    let delay = heartbeats(8);
    let (cluster, last) = leave_behind(lab, Fate::Repeated(delay));
    expect_snapshot(&cluster, &last);
    fill(&cluster, LONG_LOG + 3);
    cluster.run_for(delay);
    fill(&cluster, LONG_LOG + 5);
}
