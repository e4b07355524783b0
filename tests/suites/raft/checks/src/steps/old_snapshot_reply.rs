//! Delays an InstallSnapshot until its sender is the leader of a later term. A step and a graded test both do this.
//!
//! The follower rejects the request, but its reply has only a term, which is the leader's own by then. A leader that
//! takes the reply for a success never sends the snapshot again.
//!
//! Not every correct Raft gets into this situation, so none of the waits that set it up can fail a run.

use raft_interface::Index;

use super::awaited::Awaited::Reaction;
use super::calls::{ANY, Call, Fate, appends, snapshots};
use super::cluster::{Cluster, heartbeats, timeouts};
use crate::part_2d::SNAPSHOT_EVERY;
use grading::harness::{Lab, Retry};

/// A follower that has to receive the entries up to `index`, which the other two servers have discarded.
struct Laggard {
    server: usize,
    index: Index,
}

pub(super) fn step(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let leader = cluster.any_leader();
    let Laggard { server, index } = reelect_during_snapshot(&cluster, leader);
    let what =
        format!("S{leader} to send S{server} its snapshot again, after a reply to a request from an earlier term");
    cluster.expect(&what, Reaction(snapshots(leader, server)), || (lab.applied(server) >= index).then_some(()));
}

/// Ends a graded test whose three servers are running and connected.
pub(crate) fn graded(lab: &Lab) {
    let leader = lab.check_one_leader();
    let Laggard { index, .. } = reelect_during_snapshot(&Cluster::attach(lab), leader);
    lab.wait(index, lab.count(), None);
}

/// Lets `leader` send a snapshot that arrives only after it has been deposed and reelected. Then ends all faults.
fn reelect_during_snapshot(cluster: &Cluster<'_>, leader: usize) -> Laggard {
    let [rival, behind] = cluster.peers(leader)[..] else { unreachable!("the leader has two peers") };
    cluster.favor(leader);
    cluster.cut_off(behind);
    let index = commit_two_snapshots(cluster.lab, leader);

    let route = snapshots(leader, behind);
    let delay = timeouts(4);
    cluster.set(route, Fate::Late(delay));
    cluster.connect(behind);
    if let Some(late) = cluster.wait(heartbeats(5), || cluster.find(route, |call| call.fate == Fate::Late(delay))) {
        // The follower receives no other snapshot, and no entry that would make it deny its vote.
        cluster.set(snapshots(ANY, behind), Fate::Lost);
        cluster.set(appends(rival, ANY), Fate::Lost);
        cluster.favor(rival);
        cluster.wait(delay / 2, || cluster.leads(rival).then_some(()));

        // Without rejections the leader does not back up, so its heartbeats keep the follower in the new term.
        cluster.set(appends(leader, behind), Fate::ReplyLost);
        cluster.favor(leader);
        let has_returned = |call: &Call| call.number == late.number && call.has_returned;
        cluster.wait(delay + heartbeats(0), || cluster.find(route, has_returned));
        cluster.run_for(heartbeats(0));
    }

    cluster.set(snapshots(ANY, ANY), Fate::Arrives);
    cluster.set(appends(ANY, ANY), Fate::Arrives);
    cluster.favor_nobody();
    Laggard { server: behind, index }
}

/// Commits commands on two servers until their services have taken two more snapshots, and returns the last index.
///
/// The log ends right at a snapshot, so that later no-ops do not cause another one, which the leader would send anyway.
fn commit_two_snapshots(lab: &Lab, leader: usize) -> Index {
    let first = lab.one(lab.any_command(), 2, Retry::Yes);
    let last = (first + 1).next_multiple_of(SNAPSHOT_EVERY) + SNAPSHOT_EVERY - 1;
    for _ in first + 1..last {
        lab.start(leader, lab.any_command());
    }
    lab.one(lab.any_command(), 2, Retry::Yes)
}
