//! The steps for tasks 1 and 2 of part 2B: accepting commands, and comparing logs in an election.

use crate::steps::awaited::Awaited::{Answer, Exchange, Request, Start};
use crate::steps::awaited::Side::{Receiver, Sender};
use crate::steps::calls::{ANY, Fate, appends, votes};
use crate::steps::cluster::{Cluster, Offer, S0, S1, S2, heartbeats, timeouts};
use grading::harness::Lab;

/// Elects S0, and gives it `count` commands that reach no other server. Returns the last of them.
pub(super) fn lone_entries(lab: &Lab, count: usize) -> (Cluster<'_>, Offer) {
    let cluster = Cluster::start(lab, &[]);
    let last = add_lone_entries(&cluster, count);
    (cluster, last)
}

/// Like [`lone_entries`], for servers that are already running.
pub(in crate::steps) fn add_lone_entries(cluster: &Cluster<'_>, count: usize) -> Offer {
    cluster.elect(S0);
    cluster.set(appends(S0, ANY), Fate::Lost);
    cluster.offer_many(S0, count)
}

/// Lets S1 win an election while S0 keeps its lone entries. S1's AppendEntries are lost, because they may carry a no-op
/// that would replace those entries. Once another server is favored, S0 learns the term from its heartbeats' replies.
pub(super) fn depose_s0(cluster: &Cluster<'_>) {
    cluster.set(appends(S1, ANY), Fate::Lost);
    cluster.wins(S1);
    cluster.set(appends(S0, ANY), Fate::Arrives);
}

pub(super) fn start(lab: &Lab) {
    let (cluster, Offer { id: first, .. }) = lone_entries(lab, 1);
    let (second, term) = (cluster.offer(S0).id, cluster.term(S0));
    let seen = format!("S0 is the leader of term {term}, and `start` returned {first:?} and then {second:?}");
    let check_start = |server, holds, what, seen: &str| cluster.check(cluster.whom(Start(server)), holds, what, seen);
    check_start(S0, first.index > 0, "log indexes to start at 1", &seen);
    check_start(
        S0,
        second.index.checked_sub(1) == Some(first.index),
        "the second command to get the next index",
        &seen,
    );
    check_start(S0, [first.term, second.term] == [term; 2], "new entries to have the leader's term", &seen);
    // After a no-op, even an index that is one too low is positive.
    cluster.run_for(heartbeats(0));
    let what = format!("S0's log to end at index {}, which `start` returned for the last command", second.index);
    cluster.check_view(cluster.whom(Start(S0)), &what, |view| view.last.index <= second.index);

    let is_rejected = lab.start(S1, lab.any_command()).is_none();
    check_start(
        S1,
        is_rejected,
        "`start` to return `NotLeader` on a follower",
        "S1 accepted a command although S0 is the leader",
    );

    lab.kill_all();
    let is_rejected = lab.start(S0, lab.any_command()).is_none();
    check_start(
        S0,
        is_rejected,
        "`start` to return `Killed` after `kill`",
        "S0 accepted a command although it was killed",
    );
}

pub(super) fn last_entry(lab: &Lab) {
    let (cluster, Offer { id, .. }) = lone_entries(lab, 2);
    cluster.set(votes(ANY, S0), Fate::Lost);
    cluster.elect(S1);
    cluster.favor(S0);
    let call = cluster.expect_call("S0 to ask for votes again", Request(votes(S0, ANY)), |call| call.term > id.term);
    let what = format!("S0 to set `last` to its last entry, which is entry {} of term {}", id.index, id.term);
    cluster.check_call(Sender, &call, call.entry >= id, &what);
    cluster.wins(S0);
}

/// Checks that `voter` denies its vote to `candidate`. The voter's log ends with `last` and is more up-to-date than the
/// candidate's.
fn is_rejected(cluster: &Cluster<'_>, candidate: usize, voter: usize, last: &Offer) {
    cluster.favor(candidate);
    let (index, term) = (last.id.index, last.id.term);
    let what = format!("S{voter} to answer the candidate S{candidate}");
    let call =
        cluster.expect_call(&what, Answer(votes(candidate, voter)), |call| call.term > term && call.is_answered());
    let what = format!("S{voter} to deny its vote, since its own log ends with entry {index} of term {term}");
    cluster.check_call(Receiver, &call, !call.is_accepted(), &what);
}

pub(super) fn short_log(lab: &Lab) {
    let (cluster, last) = lone_entries(lab, 1);
    // With S2's vote, S1 could win before it has asked S0, and would no longer need to ask.
    cluster.set(votes(S1, S2), Fate::Lost);
    is_rejected(&cluster, S1, S0, &last);
    cluster.set(votes(S1, S2), Fate::Arrives);

    // A leader may ignore candidates, so S0 has to be a follower. S2 cannot win, so it keeps asking for S0's vote in
    // new terms.
    depose_s0(&cluster);
    cluster.set(votes(S2, S1), Fate::Lost);
    cluster.favor(S2);
    cluster.run_for(timeouts(4));
    let what = "S0 to adopt the term of the candidate S2, even though it denies its vote";
    cluster.expect(what, Answer(votes(S2, S0)), || (cluster.term(S0) >= cluster.term(S2)).then_some(()));
}

pub(super) fn later_term(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 3);
    depose_s0(&cluster);
    // Without S2, S0 and S1 each need the other's vote.
    cluster.set(votes(ANY, S2), Fate::Lost);
    is_rejected(&cluster, S0, S1, &cluster.offer(S1));
    cluster.favor(S1);
    let what = "S1, whose log is shorter but ends in a later term, to win with S0's vote";
    cluster.expect(what, Exchange(votes(S1, S0)), || cluster.leads(S1).then_some(()));
}
