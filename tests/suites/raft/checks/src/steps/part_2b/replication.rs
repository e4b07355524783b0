//! The steps for tasks 3 to 5 of part 2B: sending entries, storing them, and handling the replies.

use super::voting::{add_lone_entries, lone_entries};
use crate::steps::awaited::Awaited::{Answer, Reaction, Request};
use crate::steps::awaited::Side::{Receiver, ReplyHandler, Sender};
use crate::steps::calls::{ANY, Call, Fate, appends, votes};
use crate::steps::cluster::{Cluster, Offer, S0, S1, S2, S3, S4, heartbeats, timeouts};
use grading::harness::Lab;
use grading::watch::show;

pub(super) fn sends_entries(lab: &Lab) {
    let (cluster, Offer { id, command }) = lone_entries(lab, 1);
    let second = cluster.offer(S0).command;
    for peer in [S1, S2] {
        let index = id.index;
        let what = format!("S0 to send S{peer} its first command, as entry {index}");
        let call = cluster.expect_call(&what, Request(appends(S0, peer)), |call| call.command_at(index).is_some());
        let sent = call.command_at(index).expect("the step has waited for this entry");
        let other = if *sent == second { "the second command".to_owned() } else { show(sent) };
        let seen = format!("entry {index} of the request holds {other} instead");
        cluster.check(Sender.of(&call), *sent == command, &what, &seen);
    }
}

pub(super) fn stores(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.set(appends(S0, S2), Fate::ReplyLost);
    let first = cluster.offer(S0);
    cluster.stores(S0, S1, &first);
    cluster.stores(S0, S2, &first);
    cluster.set(appends(S0, S2), Fate::Arrives);
    let second = cluster.offer(S0);
    cluster.stores(S0, S1, &second);
    cluster.stores(S0, S2, &second);

    // From this task on, two logs can end in the same term but differ in length, so test voting in that case.
    cluster.set(appends(S0, S2), Fate::Lost);
    let third = cluster.offer(S0);
    cluster.stores(S0, S1, &third);
    cluster.favor(S2);
    // A server that uses pre-vote may never send this request.
    let is_answered = |call: &Call| call.term > third.id.term && call.is_answered();
    if let Some(call) = cluster.wait(timeouts(3), || cluster.find(votes(S2, S1), is_answered)) {
        let what =
            format!("S1 to deny its vote, since its own log ends with entry {} of the same term", third.id.index);
        cluster.check_call(Receiver, &call, !call.is_accepted(), &what);
    }
}

pub(super) fn gap(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 2);
    cluster.set(appends(S1, S0), Fate::Lost);
    cluster.elect(S1);
    // S0 has a different entry at the index of the first command, and no entry at the index of the last. This holds
    // whether or not each leader appends a no-op.
    rejects_prev(&cluster, S1, S2, 1);
    rejects_prev(&cluster, S2, S1, 2);
}

/// Gives `leader` `count` commands that only `successor` stores, and elects `successor`, whose heartbeats S0 has to
/// reject.
fn rejects_prev(cluster: &Cluster<'_>, leader: usize, successor: usize, count: usize) {
    cluster.set(appends(leader, S0), Fate::Lost);
    let missed = cluster.offer_many(leader, count);
    cluster.stores(leader, successor, &missed);
    let route = appends(successor, S0);
    cluster.set(route, Fate::ReplyLost);
    cluster.elect(successor);
    let term = cluster.term(successor);
    let what = format!("S0 to answer a heartbeat from S{successor}");
    let call = cluster.expect_call(&what, Answer(route), |call| call.term >= term && call.is_answered());
    if call.is_outdated() {
        return; // S0 has moved to a later term, so it rejects the request without checking `prev`.
    }
    let what = format!("S0 to reject the request, since it lacks entry {} of term {}", missed.id.index, missed.id.term);
    cluster.check_call(Receiver, &call, call.entry.index < missed.id.index || !call.is_accepted(), &what);
    let has_timed_out = cluster.wait(timeouts(2), || (cluster.term(S0) > call.term).then_some(()));
    let what =
        format!("S0 to stay in term {}, since even a mismatched `prev` must reset its election timer", call.term);
    cluster.check_call(Receiver, &call, has_timed_out.is_none(), &what);
}

pub(super) fn conflict(lab: &Lab) {
    // S0's log is longer than S1's, even if S1 appends a no-op.
    let (cluster, _) = lone_entries(lab, 3);
    cluster.cut_off(S0);
    cluster.elect(S1);
    let offer = cluster.offer(S1);
    cluster.stores(S1, S2, &offer);
    cluster.connect(S0);
    cluster.stores(S1, S0, &offer);
}

/// Elects S0 and replicates a command to S1. A duplicate of that request arrives after `meanwhile` has run, unless
/// `meanwhile` takes a very long time.
pub(in crate::steps) fn repeat_request(cluster: &Cluster<'_>, meanwhile: impl FnOnce()) {
    cluster.elect(S0);
    cluster.set(appends(S0, S1), Fate::Repeated(heartbeats(8)));
    let first = cluster.offer(S0);
    let repeated = cluster.stores(S0, S1, &first).number;
    cluster.set(appends(S0, S1), Fate::Arrives);
    meanwhile();
    let what = "S1 to answer the duplicate request";
    cluster.expect_call(what, Answer(appends(S0, S1)), |call| call.number == repeated && call.replies.len() > 1);
}

pub(super) fn late_request(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    repeat_request(&cluster, || drop(cluster.stores(S0, S1, &cluster.offer(S0))));
}

pub(super) fn next_index(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let route = appends(S0, S1);
    cluster.elect(S0);
    let first = cluster.offer(S0);
    let acknowledged = cluster.stores(S0, S1, &first);
    cluster.run_for(heartbeats(1));

    cluster.set(route, Fate::ReplyLate(heartbeats(0)));
    let second = cluster.offer(S0);
    let delayed = cluster.stores(S0, S1, &second);
    let what = format!("S0 to advance past entry {}, which S1 has already stored", first.id.index);
    cluster.check(ReplyHandler.of(&acknowledged), delayed.entry.index >= first.id.index, &what, &delayed.describe());

    // The log grows before the reply arrives, and no follower receives the new entry until afterward.
    cluster.set(appends(S0, ANY), Fate::Lost);
    let third = cluster.offer(S0);
    cluster.wait(heartbeats(0), || cluster.find(route, |call| call.number == delayed.number && call.has_returned));
    cluster.set(appends(S0, ANY), Fate::Arrives);
    cluster.stores(S0, S1, &third);
}

/// Cuts S0 off, and elects S1, which replicates `count` new commands to S2. Returns the last of them.
pub(super) fn continues_without_s0(cluster: &Cluster<'_>, count: usize) -> Offer {
    cluster.cut_off(S0);
    cluster.elect(S1);
    let last = cluster.offer_many(S1, count);
    cluster.stores(S1, S2, &last);
    last
}

/// Reconnects S0 in place of S1, and elects S2, which has to repair S0's log up to the entry for `last`.
pub(super) fn repairs_s0(cluster: &Cluster<'_>, last: &Offer) {
    cluster.cut_off(S1);
    // S0 may ignore candidates while it is the leader, so let it learn the new term from the replies to its heartbeats.
    cluster.set(appends(S0, ANY), Fate::Arrives);
    cluster.favor(S2);
    cluster.connect(S0);
    cluster.wins(S2);
    cluster.stores(S2, S0, last);
}

/// Creates conflicting logs and elects S2, which must then repair S0's log. Returns S2's requests to S0.
///
/// `wrong` is the number of entries that only S0 has, and `right` is the number of later-term entries that the other
/// servers have.
pub(in crate::steps) fn repair(cluster: &Cluster<'_>, wrong: usize, right: usize) -> Vec<Call> {
    add_lone_entries(cluster, wrong);
    let last = continues_without_s0(cluster, right);
    repairs_s0(cluster, &last);
    cluster.calls(appends(S2, S0))
}

pub(super) fn backs_up(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    replace_first_leader(&cluster);
    delay_rejections(&cluster);
    repair(&cluster, 2, 4);
}

/// Replaces the first leader while one follower lacks two entries. No clock has been changed yet, so the watchers can
/// warn if the new leader is slow to retry a rejected request. Afterward, all servers have the same log.
fn replace_first_leader(cluster: &Cluster<'_>) {
    let old = cluster.any_leader();
    let [ahead, behind] = cluster.peers(old)[..] else { unreachable!("the leader has two peers") };
    let lost = [appends(old, behind), votes(behind, ANY), votes(old, ANY)];
    lost.into_iter().for_each(|route| cluster.set(route, Fate::Lost));
    let missed = cluster.offer_many(old, 2);
    cluster.stores(old, ahead, &missed);

    cluster.set(appends(old, ANY), Fate::Lost);
    cluster.set(votes(behind, ANY), Fate::Arrives);
    let route = appends(ahead, behind);
    let replies = || cluster.calls(route).iter().filter(|call| call.has_returned).count();
    if cluster.wait(timeouts(4), || (replies() >= 2).then_some(())).is_some() {
        // The watchers notice a slow retry only if it delays a new command, and only after the first heartbeats.
        cluster.lab.start(ahead, cluster.lab.any_command());
        cluster.wait(heartbeats(2), || cluster.find(route, Call::is_accepted));
    }

    // Make the old leader the previous favorite, so that `elect` drops its AppendEntries in case it still leads.
    cluster.favor(old);
    cluster.set(appends(old, ANY), Fate::Arrives);
    cluster.set(votes(old, ANY), Fate::Arrives);
    cluster.elect(ahead);
    let last = cluster.offer(ahead);
    cluster.stores(ahead, old, &last);
    cluster.stores(ahead, behind, &last);
}

/// Delays S2's rejections, so that the leader sends the same request many times and then receives more rejections than
/// its log has entries. Afterward, all servers have the same log.
fn delay_rejections(cluster: &Cluster<'_>) {
    let delay = heartbeats(10);
    cluster.elect(S0);
    cluster.set(appends(S0, S2), Fate::Lost);
    cluster.stores(S0, S1, &cluster.offer(S0));

    cluster.set(appends(S1, S2), Fate::ReplyLate(delay));
    cluster.elect(S1);
    cluster.run_for(2 * delay);

    cluster.set(appends(ANY, S2), Fate::Arrives);
    cluster.elect(S1);
}

/// The step needs five servers, because an entry that two of three servers have stored is never replaced.
pub(super) fn old_reply(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let set_from_s0 = |peers: &[usize], fate| peers.iter().for_each(|peer| cluster.set(appends(S0, *peer), fate));
    let delay = timeouts(8);

    // S1 acknowledges four entries in time, and a fifth one late. Later commands get the same indexes, even if each
    // leader appends a no-op.
    cluster.elect(S0);
    set_from_s0(&[S2, S3, S4], Fate::Lost);
    cluster.stores(S0, S1, &cluster.offer_many(S0, 4));
    set_from_s0(&[S1], Fate::ReplyLate(delay));
    let late = cluster.stores(S0, S1, &cluster.offer(S0));
    set_from_s0(&[S1], Fate::Lost);

    // S2 replaces all five entries.
    cluster.elect(S2);
    let replacement = cluster.offer(S2);
    cluster.stores(S2, S0, &replacement);
    cluster.stores(S2, S1, &replacement);

    // S0 leads again and never reaches S1. When the reply arrives, only S0 and S2 have new entries at those indexes.
    set_from_s0(&[S2, S3, S4], Fate::Arrives);
    cluster.elect(S0);
    cluster.run_for((late.sent_at + delay).saturating_sub(labsim::elapsed() + heartbeats(1)));
    set_from_s0(&[S3, S4], Fate::Lost);
    let first = cluster.offer(S0).id;
    let last = cluster.offer_many(S0, 3);
    let early = || cluster.find(appends(S0, S2), |call| call.term == first.term && call.leader_commit >= first.index);
    if let Some(call) = cluster.wait(heartbeats(3), early) {
        let what = format!(
            "S0 not to commit entry {}, which at most two of five servers have; S1's replies are from term {}",
            first.index, late.term
        );
        cluster.check(cluster.whom(Reaction(appends(S0, S1))), false, &what, &call.describe());
    }

    set_from_s0(&[S3, S4], Fate::Arrives);
    cluster.elect(S0);
    cluster.stores(S0, S3, &last);
}
