//! The steps of part 2D.
//!
//! Before task 3, the steps ensure that a leader never needs to send an entry that it has discarded.

use labsim::time::Duration;
use raft_interface::{EntryId, Index};

use super::awaited::Awaited::{Answer, Reaction, Request, Snapshot};
use super::awaited::Side::{Receiver, Sender};
use super::calls::{ANY, Call, Fate, appends, snapshots, votes};
use super::cluster::{Cluster, Offer, S0, S1, S2, heartbeats, timeouts};
use super::old_snapshot_reply;
use super::part_2b::repeat_request;
use crate::part_2d::{SNAPSHOT_EVERY, STATE_BYTES_MAX, repeat_snapshots};
use grading::harness::{Lab, TIME_LIMIT};
use grading::student::student;
use grading::suites::PART_2D;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup { batches: &[1000], ..Setup::reliable(3).snapshot_every(SNAPSHOT_EVERY) };

/// An index at which the services take a snapshot. A log of this length exceeds the size limit for persistent state, so
/// every correct Raft must have discarded some entries by then.
const LONG_LOG: Index = 12 * SNAPSHOT_EVERY - 1;
/// An index at which the services take their second snapshot.
const SHORT_LOG: Index = 2 * SNAPSHOT_EVERY - 1;

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2D, 1, "step_drops_entries_2d", THREE.volatile(), drops_entries)
        .shows("discards the entries that a snapshot covers")
        .situation(
            "All servers store 119 commands, and their services take snapshots. S1 is elected. Then S0 is reelected \
             and accepts more commands.",
        )
        .hints(&[
            "After a snapshot, the entry with index i is no longer at position i - 1 of your Vec. How many places in \
             your code compute that position?",
            "Move the index arithmetic into one type, and check that the 2B and 2C steps still pass before you start \
             discarding entries. Keep the entries after `index`.",
            "Keep the `EntryId` of the last entry that you discard. You need it in three places: as the last entry \
             when the log is empty, as a request's `prev`, and as `base` in `State::view`.",
        ]),
    step(PART_2D, 1, "step_before_snapshot_2d", THREE.volatile(), before_snapshot)
        .shows("handles a request that overlaps its snapshot")
        .situation(
            "S1 discards its first entry and then receives a duplicate request that contains that entry. Later, its \
             replies are lost, so the leader sends discarded entries together with a new one.",
        )
        .hints(&[
            "You cannot check the term of an entry that you have discarded. What do you know about every discarded \
             entry?",
            "The entries that a snapshot covers are committed, so they match the leader's. Skip them and handle the \
             rest of the request as usual.",
        ]),
    step(PART_2D, 1, "step_same_snapshot_2d", THREE.volatile(), same_snapshot)
        .shows("ignores an index that its snapshot already covers")
        .situation(
            "The services take snapshots at index 19. Then the step calls `snapshot` on each server with that index \
             again, and with an earlier one.",
        )
        .hints(&[
            "A service may call `snapshot` twice without applying a command in between. Where in your log is the entry \
             at that index after the first call?",
            "Before you change anything, return if `index` is at or below the last index that your snapshot covers.",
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
            "Save before `snapshot` returns.",
        ]),
    step(PART_2D, 2, "step_from_snapshot_2d", THREE, from_snapshot)
        .shows("restarts from its snapshot")
        .situation(
            "The services take snapshots. Then all servers crash, restart, and commit more commands. They do this \
             several times.",
        )
        .hints(&[
            "After a restart, the service has no state, and the start of the log has been discarded. What does the \
             service need to receive first?",
            "When you save the log, also save the `EntryId` of the last entry that the snapshot covers.",
            "Whenever `last_applied` is below the snapshot's last index, the applier thread should send the snapshot \
             and advance `last_applied` to that index. Omitting the snapshot does not fail this step, but it triggers \
             a warning that costs points in the graded tests.",
        ]),
    step(PART_2D, 3, "step_sends_snapshot_2d", THREE, sends_snapshot)
        .shows("sends its snapshot to a peer that is too far behind")
        .situation(
            "S2 is cut off while the others take snapshots. Then it reconnects. Every InstallSnapshot is lost. Later, \
             these calls no longer return.",
        )
        .hints(&[
            "For which values of a peer's next index can you no longer build an AppendEntries? Section 7 says what \
             the leader sends instead.",
            "Check the peer's next index when you build its request. If the snapshot covers that index, build an \
             InstallSnapshot.",
            "Send the request on its own thread, and resend it if no reply has arrived when the next heartbeat is \
             due.",
        ]),
    step(PART_2D, 4, "step_installs_2d", THREE, installs)
        .shows("installs the leader's snapshot and continues from it")
        .situation(
            "S2 receives several snapshots from S0: after it was cut off, while its service is busy, while its log \
             continues past the snapshot with matching or conflicting entries, and just before it restarts. Finally, \
             S1 receives only a snapshot.",
        )
        .hints(&[
            "Follow rules 5 to 8 in Figure 13. Treat the request as contact from your leader, just like an \
             AppendEntries. Adopt its term if that is higher than yours.",
            "The handler should update the log, the snapshot and the commit index, and then save, so that the \
             snapshot survives a restart. Finally, it should wake the applier thread, which sends the snapshot to the \
             service. The handler must not send it directly.",
            "If the snapshot is installed but no more commands arrive, check the leader: it must advance the peer's \
             next index when it receives the reply.",
        ]),
    step(PART_2D, 4, "step_late_snapshot_2d", THREE, late_snapshot)
        .shows("ignores a stale snapshot")
        .situation(
            "S2 receives four stale snapshots: a duplicate, one whose entries it has already committed, a duplicate \
             right after a restart, and one from an earlier term. S2's own service also takes a stale snapshot, and \
             one of S2's replies is delayed until S0 has a newer snapshot.",
        )
        .hints(&[
            "The service has already applied commands that are newer than the snapshot. What would it lose if it \
             installed the snapshot now? Likewise, `snapshot` must ignore an index that your snapshot already covers.",
            "Compare the snapshot's last index with your commit index. If the snapshot contains nothing new, reply \
             without installing it. Do the same if the request is from an earlier term (rule 1 in Figure 13). Reply \
             with your own term, which the leader must check. The leader takes the match index from its request's \
             `last_included`.",
            "Everything in your own snapshot is committed, so after a restart, set the commit index to that \
             snapshot's last index.",
        ]),
    step(PART_2D, 4, "step_old_snapshot_reply_2d", THREE, old_snapshot_reply::step)
        .shows("ignores a reply to an InstallSnapshot from an earlier term")
        .situation(
            "The leader sends its snapshot to a follower that was cut off. The request arrives only after the leader \
             has been deposed and reelected, so the follower rejects it. Until then, all other snapshots are lost.",
        )
        .hints(&[
            "The reply has no `success` field, and its term equals the leader's. How can the leader tell that the \
             follower has rejected the snapshot?",
            "When the call returns, compare the request's term with your current term. Checking your role or the \
             reply's term is not enough.",
        ]),
];

/// Submits commands to the leader, S0, until its log reaches `index`, and returns the last one. Always submits at least
/// one command.
fn offer_up_to(cluster: &Cluster<'_>, index: Index) -> Offer {
    let mut last = cluster.offer(S0);
    for _ in last.id.index..index {
        last = cluster.offer(S0);
    }
    last
}

/// Lets the connected servers commit and apply commands up to `index`, with S0 as their leader. The services are
/// stalled until the followers have acknowledged every entry, so the leader never needs to send an entry that it has
/// discarded.
fn fill(cluster: &Cluster<'_>, index: Index) -> Offer {
    let (lab, servers) = (cluster.lab, cluster.connected());
    cluster.elect(S0);
    servers.iter().for_each(|server| lab.stall(*server, TIME_LIMIT));
    let last = offer_up_to(cluster, index);
    cluster.peers(S0).into_iter().for_each(|peer| drop(cluster.stores(S0, peer, &last)));
    cluster.run_for(heartbeats(0));
    servers.iter().for_each(|server| lab.stall(*server, Duration::ZERO));
    cluster.applies(&servers, &last);
    cluster.run_for(heartbeats(0));
    last
}

/// Checks that a `candidate` with an empty log asks for votes with `last`, the last entry that its snapshot covers.
fn names_end_of_snapshot(cluster: &Cluster<'_>, candidate: usize, last: EntryId) {
    let EntryId { term, index } = last;
    let since = labsim::elapsed();
    cluster.favor(candidate);
    let what = format!("S{candidate} to ask for votes");
    let call =
        cluster.expect_call(&what, Request(votes(candidate, ANY)), |call| call.term > term && call.sent_at >= since);
    let what = format!("S{candidate} to set `last` to entry {index} of term {term}, where its snapshot ends");
    cluster.check_call(Sender, &call, call.entry >= last, &what);
}

fn drops_entries(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let last = fill(&cluster, LONG_LOG).id;
    let what = "S0 to trim its log after a snapshot, so that `base` is past index 0";
    cluster.check_view(cluster.whom(Snapshot(S0)), what, |view| view.base.index > 0);

    names_end_of_snapshot(&cluster, S1, last);
    cluster.elect(S1);
    fill(&cluster, LONG_LOG + 3);
}

fn before_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    repeat_request(&cluster, || drop(fill(&cluster, SHORT_LOG + 2)));
    // Leave only two entries until the next snapshot, because some leaders send only a few without a reply.
    fill(&cluster, SHORT_LOG + SNAPSHOT_EVERY - 2);

    // S0 takes no snapshot for now, so it can resend entries that S1 has already discarded.
    let route = appends(S0, S1);
    lab.stall(S0, TIME_LIMIT);
    cluster.set(route, Fate::ReplyLost);
    let covered = offer_up_to(&cluster, SHORT_LOG + SNAPSHOT_EVERY).id.index;
    cluster.wait(heartbeats(3), || (lab.applied(S1) >= covered).then_some(()));
    let new = cluster.offer(S0);
    cluster.wait(heartbeats(2), || cluster.find(route, |call| call.reach() >= new.id.index && call.is_answered()));
    cluster.set(route, Fate::Arrives);
    cluster.applies(&[S1], &new);
    fill(&cluster, new.id.index + 1);
}

fn same_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    fill(&cluster, SHORT_LOG);
    repeat_snapshots(lab, SHORT_LOG);
    fill(&cluster, SHORT_LOG + 2);
}

fn saves_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    for index in [LONG_LOG, LONG_LOG + 2] {
        fill(&cluster, index);
        for server in [S0, S1, S2] {
            let (snapshot, state) = (lab.snapshot_bytes(server), lab.state_bytes(server));
            let seen = format!("its `snapshot` file contains {snapshot} bytes, and its other files contain {state}");
            cluster.check(
                cluster.whom(Snapshot(server)),
                snapshot > 0,
                &format!("S{server} to save its snapshot to disk"),
                &seen,
            );
            let what = format!("S{server} to save at most {STATE_BYTES_MAX} bytes, not counting its snapshot");
            cluster.check(cluster.whom(Snapshot(server)), state as u64 <= STATE_BYTES_MAX, &what, &seen);
        }
    }
}

fn from_snapshot(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let last = fill(&cluster, SHORT_LOG).id;
    cluster.restart(&[S0, S1, S2]);
    names_end_of_snapshot(&cluster, S0, last);
    fill(&cluster, SHORT_LOG + 2);
    cluster.restart(&[S0, S1, S2]);
    fill(&cluster, SHORT_LOG + 4);

    // A server that omits its snapshot gets a warning only if its service has not been stalled recently.
    cluster.run_for(timeouts(1));
    cluster.restart(&[S0, S1, S2]);
    cluster.elect(S0);
    let last = cluster.offer(S0).id;
    cluster.wait(heartbeats(3), || (lab.applied(S1) >= last.index).then_some(()));
}

/// Disconnects S2 while the other servers discard entries that it lacks, and then reconnects it. Returns the
/// cluster and the last command.
///
/// `fate` applies to every InstallSnapshot from then on. Until then they arrive, because a leader may also send its
/// snapshot to a follower that does not need it.
fn leave_behind(lab: &Lab, fate: Fate) -> (Cluster<'_>, Offer) {
    let cluster = Cluster::start(lab, &[]);
    fill(&cluster, SHORT_LOG - 1);
    cluster.cut_off(S2);
    // For a while, the only entry that S2 lacks is the last one in the leader's snapshot.
    fill(&cluster, SHORT_LOG);
    cluster.run_for(heartbeats(2));
    let last = fill(&cluster, LONG_LOG);
    cluster.set(snapshots(ANY, ANY), fate);
    cluster.connect(S2);
    (cluster, last)
}

fn sends_snapshot(lab: &Lab) {
    let (cluster, _) = leave_behind(lab, Fate::Lost);
    let route = snapshots(S0, S2);
    cluster.expect("S0 to send its snapshot to S2, which needs an entry that S0 has discarded", Request(route), || {
        // An implementation may instead send snapshots in chunks, using its own RPC.
        (cluster.find(route, |call| call.entry.index > 0).is_some() || lab.applied(S2) >= SHORT_LOG).then_some(())
    });

    cluster.set(route, Fate::Held);
    let since = labsim::elapsed();
    let resent = cluster.expect("S0 to resend the snapshot that was lost", Request(route), || {
        let call = cluster.find(route, |call| call.sent_at > since);
        (call.is_some() || lab.applied(S2) >= SHORT_LOG).then_some(call)
    });
    let Some(held) = resent else { return };
    let is_later = |call: &Call| call.number > held.number;
    let what = "S0 to send S2 another request without waiting for its InstallSnapshot call to return";
    cluster.expect(what, Request(route), || cluster.find(route, is_later).or(cluster.find(appends(S0, S2), is_later)));
}

fn expect_snapshot(cluster: &Cluster<'_>, last: &Offer) {
    let what = "S2's service to receive S0's snapshot";
    cluster.expect(what, Answer(snapshots(S0, S2)), || (cluster.lab.applied(S2) >= SHORT_LOG).then_some(()));
    cluster.applies(&[S2], last);
}

fn installs(lab: &Lab) {
    let (cluster, last) = leave_behind(lab, Fate::ReplyLost);
    // The snapshot has to reach the service without the help of a later AppendEntries.
    let is_needed = |call: &Call| call.entry.index > 0 && call.is_answered();
    let is_answered = || cluster.find(snapshots(S0, S2), is_needed).is_some() || lab.applied(S2) >= SHORT_LOG;
    cluster.expect("S2 to answer an InstallSnapshot", Answer(snapshots(S0, S2)), || is_answered().then_some(()));
    cluster.set(appends(S0, S2), Fate::Lost);
    // If S2 has timed out, it rejects the snapshot, and S0 can find out only when the replies arrive again.
    let is_settled = || lab.applied(S2) >= SHORT_LOG || cluster.term(S2) > cluster.term(S0);
    cluster.expect("S2's service to receive S0's snapshot", Answer(snapshots(S0, S2)), || is_settled().then_some(()));
    cluster.set(appends(S0, S2), Fate::Arrives);
    // S1 may need a snapshot later too, since a leader is allowed to back up further than necessary.
    cluster.set(snapshots(ANY, ANY), Fate::Arrives);
    expect_snapshot(&cluster, &last);
    let what = "S0 to resume sending AppendEntries once S2 has answered its InstallSnapshot";
    let is_resumed = |call: &Call| call.reach() >= last.id.index && call.is_accepted();
    cluster.expect(what, Reaction(snapshots(S0, S2)), || cluster.find(appends(S0, S2), is_resumed));
    fill(&cluster, LONG_LOG + 2);

    // S2 commits several commands together, and the next snapshot arrives before its service has received them.
    lab.stall(S2, TIME_LIMIT);
    cluster.set(appends(S0, S2), Fate::Lost);
    let backlog = offer_up_to(&cluster, LONG_LOG + SNAPSHOT_EVERY - 2);
    cluster.applies(&[S0], &backlog);
    cluster.set(appends(S0, S2), Fate::Arrives);
    cluster.stores(S0, S2, &backlog);
    cluster.run_for(heartbeats(2));
    cluster.cut_off(S2);
    let last = fill(&cluster, LONG_LOG + SNAPSHOT_EVERY);
    lab.stall(S2, heartbeats(3));
    cluster.connect(S2);
    cluster.applies(&[S2], &last);

    install_inside_log(&cluster, LONG_LOG + 2 * SNAPSHOT_EVERY);
    install_over_conflict(&cluster, LONG_LOG + 3 * SNAPSHOT_EVERY);
    restart_after_install(&cluster, LONG_LOG + 5 * SNAPSHOT_EVERY);
    time_out_after_install(&cluster, LONG_LOG + 7 * SNAPSHOT_EVERY);
}

/// Waits until S2 has answered a snapshot that ends at `index`. A leader that delays its snapshots may not send one.
fn answered_snapshot(cluster: &Cluster<'_>, index: Index) -> Option<Call> {
    let is_meant = |call: &Call| call.entry.index == index && call.is_answered();
    cluster.wait(heartbeats(4), || cluster.find(snapshots(S0, S2), is_meant))
}

/// Sends S2 a snapshot that ends at `index`, after S2 has stored later entries but before it has committed that index.
fn install_inside_log(cluster: &Cluster<'_>, index: Index) {
    let route = appends(S0, S2);
    fill(cluster, index - 1);
    cluster.set(appends(S0, ANY), Fate::ReplyLost);
    let last = offer_up_to(cluster, index + 2).id.index;
    cluster.wait(heartbeats(2), || cluster.find(route, |call| call.reach() >= last && call.is_accepted()));

    // S0 commits the entries with only S1's acknowledgment, and S2 does not learn the new commit index.
    cluster.set(route, Fate::Lost);
    cluster.set(appends(S0, S1), Fate::Arrives);
    answered_snapshot(cluster, index);
    cluster.set(route, Fate::Arrives);
    fill(cluster, index + 3);
}

/// Sends S2 a snapshot that ends at `index`, while S2 has uncommitted entries of its own at that index and after it.
fn install_over_conflict(cluster: &Cluster<'_>, index: Index) {
    cluster.elect(S2);
    cluster.cut_off(S2);
    cluster.offer_many(S2, SNAPSHOT_EVERY as usize);
    let last = fill(cluster, index);

    // The snapshot is the first message that tells S2 of the new term.
    cluster.set(appends(S0, S2), Fate::Lost);
    cluster.connect(S2);
    if let Some(call) = answered_snapshot(cluster, index) {
        let adopts = cluster.wait(heartbeats(0), || (cluster.term(S2) >= call.term).then_some(()));
        cluster.check_call(Receiver, &call, adopts.is_some(), "S2 to adopt the term of the InstallSnapshot");
    }
    cluster.set(appends(S0, S2), Fate::Arrives);
    cluster.applies(&[S2], &last);
    fill(cluster, index + 1);
}

/// Restarts S2 after it has installed a snapshot that ends at `index`, before another request makes it save.
fn restart_after_install(cluster: &Cluster<'_>, index: Index) {
    cluster.cut_off(S2);
    let last = fill(cluster, index).id;
    cluster.set(appends(S0, S2), Fate::Lost);
    cluster.connect(S2);
    let installed = cluster.wait(heartbeats(4), || (cluster.lab.applied(S2) >= last.index).then_some(()));
    if installed.is_some() {
        cluster.run_for(heartbeats(0));
        cluster.restart(&[S2]);
        // S2 must not win. If only S1 received its no-op, S0 could not be elected again.
        cluster.set(votes(S2, ANY), Fate::ReplyLost);
        names_end_of_snapshot(cluster, S2, last);
    }
}

/// Sends S1 only a delayed snapshot that ends at `index`, and lets it time out. S1's clock has never been changed, so
/// it gets a warning if the snapshot does not reset its election timer.
fn time_out_after_install(cluster: &Cluster<'_>, index: Index) {
    cluster.set(appends(S0, S2), Fate::Arrives);
    fill(cluster, index - 2);
    // The watchers ignore S1's timing for one election timeout after its service was stalled.
    cluster.run_for(timeouts(1));

    let route = snapshots(S0, S1);
    cluster.set(appends(S0, S1), Fate::Lost);
    cluster.set(route, Fate::Late(student().election_timeout().start / 2));
    offer_up_to(cluster, index);
    cluster.wait(heartbeats(2), || cluster.find(route, |call| call.entry.index == index));
    cluster.set(route, Fate::Lost);
    cluster.run_for(timeouts(1));
}

fn late_snapshot(lab: &Lab) {
    let delay = heartbeats(10);
    let (cluster, last) = leave_behind(lab, Fate::Repeated(delay));
    expect_snapshot(&cluster, &last);
    fill(&cluster, LONG_LOG + 3);
    cluster.run_for(delay);
    fill(&cluster, LONG_LOG + 5);

    let stale = send_committed_snapshot(&cluster, LONG_LOG + SNAPSHOT_EVERY);
    fill(&cluster, LONG_LOG + 2 * SNAPSHOT_EVERY);
    if let Some(call) = stale {
        restart_before(&cluster, call.sent_at + delay);
    }
    fill(&cluster, LONG_LOG + 2 * SNAPSHOT_EVERY + 1);
    overtake_service(&cluster, LONG_LOG + 3 * SNAPSHOT_EVERY);
    delay_reply(&cluster, LONG_LOG + 5 * SNAPSHOT_EVERY);
    send_in_earlier_term(&cluster, LONG_LOG + 8 * SNAPSHOT_EVERY);
}

/// Sends S2 a snapshot that ends at `index`, after S2 has committed later entries but before its service has taken that
/// snapshot itself. Returns the call.
fn send_committed_snapshot(cluster: &Cluster<'_>, index: Index) -> Option<Call> {
    let route = appends(S0, S2);
    fill(cluster, index - 1);
    cluster.lab.stall(S0, TIME_LIMIT);
    cluster.lab.stall(S2, TIME_LIMIT);
    cluster.set(route, Fate::ReplyLost);
    let last = offer_up_to(cluster, index + 2).id.index;
    cluster.wait(heartbeats(3), || cluster.find(route, |call| call.leader_commit >= last && call.is_accepted()));

    cluster.lab.stall(S0, Duration::ZERO);
    let call = answered_snapshot(cluster, index);
    cluster.lab.stall(S2, Duration::ZERO);
    cluster.set(route, Fate::Arrives);
    call
}

/// Restarts S2 just before the time `arrival`, and keeps it from learning the commit index until that time has passed.
fn restart_before(cluster: &Cluster<'_>, arrival: Duration) {
    let margin = heartbeats(0);
    cluster.run_for(arrival.saturating_sub(labsim::elapsed() + 2 * margin));
    cluster.set(appends(S0, S2), Fate::Lost);
    cluster.run_for(margin);
    cluster.restart(&[S2]);
    cluster.run_for(2 * margin);
    cluster.set(appends(S0, S2), Fate::Arrives);
}

/// Makes S2's service take its snapshot at `index` only after S2 has received a later snapshot from S0.
fn overtake_service(cluster: &Cluster<'_>, index: Index) {
    cluster.set(snapshots(S0, S2), Fate::Arrives);
    fill(cluster, index - 1);
    cluster.lab.stall(S0, TIME_LIMIT);
    cluster.lab.stall(S2, TIME_LIMIT);
    cluster.offer(S0);
    cluster.run_for(heartbeats(2));

    cluster.cut_off(S2);
    let last = fill(cluster, index + SNAPSHOT_EVERY);
    cluster.lab.stall(S2, heartbeats(3));
    cluster.connect(S2);
    cluster.applies(&[S2], &last);
}

/// Delays S2's reply to a snapshot that ends at `index`, until S0 has taken its next snapshot.
fn delay_reply(cluster: &Cluster<'_>, index: Index) {
    let route = snapshots(S0, S2);
    let delay = heartbeats(2);
    cluster.cut_off(S2);
    fill(cluster, index);
    cluster.with_slow_clock(S2, || {
        cluster.set(route, Fate::ReplyLate(delay));
        cluster.connect(S2);
        answered_snapshot(cluster, index);

        cluster.set(route, Fate::Lost);
        cluster.set(appends(S0, S2), Fate::Lost);
        let last = offer_up_to(cluster, index + SNAPSHOT_EVERY);
        cluster.applies(&[S0], &last);
        cluster.run_for(delay);

        cluster.set(route, Fate::Arrives);
        cluster.set(appends(S0, S2), Fate::Arrives);
        cluster.applies(&[S2], &last);
    });
}

/// Sends S2 a snapshot that ends at `index`, after S2 has timed out and left S0's term.
fn send_in_earlier_term(cluster: &Cluster<'_>, index: Index) {
    let lab = cluster.lab;
    cluster.cut_off(S2);
    let term = fill(cluster, index).id.term;
    cluster.set(appends(S0, S2), Fate::Lost);
    cluster.set(snapshots(S0, S2), Fate::Lost);
    cluster.connect(S2);
    // A server that uses pre-vote stays in its term, in which case the checks below are skipped.
    let has_left = cluster.wait(timeouts(2), || (cluster.term(S2) > term).then_some(())).is_some();
    let applied = lab.applied(S2);

    // The replies are lost, so that S0 stays in its term.
    cluster.set(snapshots(S0, S2), Fate::ReplyLost);
    cluster.run_for(heartbeats(2));
    if has_left && cluster.term(S0) == term {
        let what = format!("S2 to reject S0's snapshot, because S2 has already left term {term}");
        cluster.check(
            cluster.whom(Answer(snapshots(S0, S2))),
            lab.applied(S2) == applied,
            &what,
            "S2's service received the snapshot",
        );
        learns_term_from_snapshot_reply(cluster);
    }
}

/// Lets S2's replies to InstallSnapshot arrive again. They are the only messages that tell S0 of S2's higher term.
fn learns_term_from_snapshot_reply(cluster: &Cluster<'_>) {
    let route = snapshots(S0, S2);
    cluster.set(route, Fate::Arrives);
    let since = labsim::elapsed();
    // Some leaders resend a snapshot only after a heartbeat is answered, so there may be no call to check.
    let has_returned = |call: &Call| call.sent_at > since && call.has_returned;
    let Some(call) = cluster.wait(heartbeats(4), || cluster.find(route, has_returned)) else { return };
    cluster.check_call(Receiver, &call, call.is_outdated(), "S2 to reply with its own higher term");
    let what = "S0 to adopt the higher term in the reply to its InstallSnapshot";
    cluster.expect(what, Reaction(route), || (cluster.term(S0) > call.term).then_some(()));
}
