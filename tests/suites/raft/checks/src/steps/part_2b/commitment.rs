//! The steps for tasks 6 and 7 of part 2B: committing entries, and delivering them to the service.

use labsim::note;
use raft_interface::{AppendEntriesArgs, EntryId};

use super::replication::{continues_without_s0, repairs_s0};
use super::voting::{add_lone_entries, depose_s0, lone_entries};
use crate::steps::awaited::Awaited::Reaction;
use crate::steps::awaited::Side::{Receiver, Sender};
use crate::steps::calls::{ANY, Call, Fate, appends};
use crate::steps::cluster::{Cluster, S0, S1, S2, S3, heartbeats};
use crate::steps::edited_requests::with_edited_heartbeats;
use grading::harness::Lab;

/// Gives the leader, S0, a command, and waits until the `leader_commit` in its requests covers that command.
fn commits_new_entry(cluster: &Cluster<'_>) {
    cluster.elect(S0);
    let offer = cluster.offer(S0);
    cluster.peers(S0).into_iter().for_each(|peer| drop(cluster.stores(S0, peer, &offer)));
    let what =
        format!("S0 to commit entry {}, which a majority has stored, and update `leader_commit`", offer.id.index);
    cluster.expect_call(&what, Reaction(appends(S0, S1)), |call| call.leader_commit >= offer.id.index);
}

pub(super) fn commits(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.cut_off(S2);
    cluster.cut_off(S3);
    let offer = cluster.offer(S0);
    let early = || cluster.find(appends(S0, S1), |call| call.leader_commit >= offer.id.index);
    if let Some(call) = cluster.wait(heartbeats(3), early) {
        let what = format!("S0 not to commit entry {}, which at most two of four servers have", offer.id.index);
        cluster.check_call(Sender, &call, false, &what);
    }
    cluster.connect(S2);
    commits_new_entry(&cluster);
}

pub(super) fn old_term(lab: &Lab) {
    // The old entries fill a batch, so a request ends with one of them even if S0 appends a no-op when it is reelected.
    let (cluster, old) = lone_entries(lab, 2);
    depose_s0(&cluster);
    cluster.elect(S0);
    cluster.stores(S0, S1, &old);
    cluster.run_for(heartbeats(2));

    // S1 acknowledges the old entries again, and the reply arrives when S0's log ends with an entry of its own term.
    cluster.set(appends(S0, S1), Fate::ReplyLate(heartbeats(0)));
    let since = labsim::elapsed();
    cluster.wait(heartbeats(1), || cluster.find(appends(S0, S1), |call| call.sent_at > since));
    cluster.set(appends(S0, ANY), Fate::Lost);
    cluster.offer(S0);
    cluster.run_for(2 * heartbeats(0));
    cluster.set(appends(S0, ANY), Fate::Arrives);
    commits_new_entry(&cluster);
}

pub(super) fn applies(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S0));
    cluster.applies(&[S0, S1, S2], &cluster.offer_many(S0, 2));

    // S1 has to answer requests while its applier thread waits for the service. The wait must end without the step's
    // help, because the step cannot even call `status` on a server whose lock is held.
    let busy = heartbeats(12);
    let busy_until = labsim::elapsed() + busy;
    lab.stall(S1, busy);
    let waiting = cluster.offer_many(S0, 10).id.index;
    let route = appends(S0, S1);
    let what = format!("S0 to tell S1 that entry {waiting} is committed");
    let told = cluster.expect_call(&what, Reaction(route), |call| call.leader_commit >= waiting);
    cluster.run_for(heartbeats(0));
    let last = cluster.offer(S0);
    let call = cluster.stores(S0, S1, &last);
    let is_prompt = call.replies[0].sent_at < busy_until || told.sent_at + heartbeats(4) > busy_until;
    if !is_prompt {
        // Blame S1's applier only if a request had to wait for the service. Otherwise, the leader may be the slow one.
        let has_waited = |call: &Call| {
            let is_early = call.sent_at + heartbeats(0) < busy_until;
            is_early && call.replies.first().is_some_and(|reply| reply.sent_at >= busy_until)
        };
        let guess = "the server sends on `apply` while it holds its lock, or on the thread that handles requests";
        let guess = cluster.find(route, has_waited).map(|_| guess);
        cluster.fail_with_guess(Receiver.of(&call), "S1 to accept a new entry while its service is busy", guess);
    }
    cluster.applies(&[S0, S1, S2], &last);
    lab.kill_all();
}

pub(super) fn catches_up(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    heartbeat_before_conflict(&cluster);

    cluster.elect(S0);
    // A leader that backs up by whole terms later resends these shared entries. One of its requests then ends just
    // before S0's two conflicting entries, which S0 must not commit.
    let shared = cluster.offer_many(S0, 3);
    cluster.stores(S0, S1, &shared);
    cluster.stores(S0, S2, &shared);
    cluster.set(appends(S0, ANY), Fate::Lost);
    cluster.offer_many(S0, 2);
    let last = continues_without_s0(&cluster, 7);
    cluster.applies(&[S1, S2], &last);
    repairs_s0(&cluster, &last);
    cluster.applies(&[S0], &last);
}

/// Sends S0 a heartbeat whose `prev` is just before a conflicting entry, and whose `leader_commit` covers that index.
/// Afterward, all servers have the same log.
///
/// A leader that backs up exactly to the conflict, and sends entries with every heartbeat, never builds such a request.
/// A follower's bug in AppendEntries rule 5 would then stay hidden until 2C, so the step edits the requests instead.
fn heartbeat_before_conflict(cluster: &Cluster<'_>) {
    let route = appends(S1, S0);
    add_lone_entries(cluster, 1);

    cluster.with_slow_clock(S0, || {
        cluster.set(route, Fate::Lost);
        cluster.elect(S1);
        let committed = cluster.offer(S1);
        cluster.applies(&[S1], &committed);

        let EntryId { term, index } = committed.id;
        note!("step", "the step sets `leader_commit` to {index} in each {route} whose `prev` is from an earlier term");
        // The watchers judge a reply by the `prev` that was sent, so that must stay as it is.
        let edit = move |heartbeat: &mut AppendEntriesArgs| {
            if heartbeat.term == term && heartbeat.prev.term < term {
                heartbeat.leader_commit = index;
            }
        };
        // S1 may start with a `prev` that S0 lacks, such as its own no-op. The rejections make it back up.
        let since = labsim::elapsed();
        with_edited_heartbeats(cluster, route, Fate::AcceptanceLost, edit, || {
            cluster.wait(heartbeats(8), || cluster.find(route, |call| call.sent_at >= since && call.is_accepted()));
            cluster.run_for(heartbeats(2));
        });
    });

    cluster.set(appends(ANY, ANY), Fate::Arrives);
    cluster.elect(S1);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S1));
}
