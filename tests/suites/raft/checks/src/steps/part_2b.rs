//! The steps of part 2B. Before task 4 no entry reaches a follower, and before task 7 no step looks at a service.
//!
//! A step takes every index from what `start` returns.

use super::calls::{ANY, Call, Fate, appends, votes};
use super::cluster::{Cluster, Offer, S0, S1, S2, S3, check, heartbeats, timeouts};
use grading::harness::Lab;
use grading::suites::PART_2B;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup::reliable(3).volatile();

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2B, 1, "step_start_2b", THREE, start)
        .shows("takes commands if it leads")
        .situation("S0 leads, and its AppendEntries are lost. The step calls `start` twice at S0, and once at S1.")
        .hints(&[
            "The second rule for leaders in Figure 2 has two halves. `start` is only the first half: it waits for nothing.",
            "The first entry has index 1, and `State::log` is counted from 0. Write one method that returns the `EntryId` \
             of the last entry, also for an empty log: you will need it often.",
        ]),
    step(PART_2B, 2, "step_last_entry_2b", THREE, last_entry)
        .shows("names its last entry when it asks for votes")
        .situation("S0 takes two commands, which reach nobody. S1 leads for a while. Then S0 asks for votes again.")
        .hints(&[
            "A voter compares its log with the candidate's. Which two arguments of RequestVote in Figure 2 tell it about \
             that log?",
            "`last` has the index of your last entry and the term of that entry, which need not be your current term.",
        ]),
    step(PART_2B, 2, "step_short_log_2b", THREE, short_log)
        .shows("refuses a candidate whose log is shorter")
        .situation("S0 takes a command, which reaches nobody. Then S1 asks S0 for its vote in a later term.")
        .hints(&[
            "A leader never fetches entries from its followers. Section 5.4.1 says how it comes to have all committed \
             entries all the same.",
            "Rule 2 of the box \"RequestVote RPC\" has two conditions, and 2A needed only the first. Adopt the higher term \
             even if you refuse.",
        ]),
    step(PART_2B, 2, "step_later_term_2b", THREE, later_term)
        .shows("refuses a longer log that ends in an earlier term")
        .situation("S0 alone has three entries of its term, and S1 alone has one of a later term. Then S0 asks S1.")
        .hints(&[
            "The last paragraph of section 5.4.1 defines which of two logs is more up-to-date.",
            "The terms of the last entries decide, and the length counts only if they are equal. `EntryId` is ordered in \
             just that way.",
        ]),
    step(PART_2B, 3, "step_sends_entries_2b", THREE, sends_entries)
        .shows("sends each peer the entries that it lacks")
        .situation("S0 leads, and takes two commands. Its AppendEntries are lost.")
        .hints(&[
            "The box \"State\" in Figure 2 says what a leader knows about each peer, and with which values it begins.",
            "Set each peer's next index when you become the leader. A heartbeat is the same request as any other, and \
             happens to have no entries.",
            "A request has the entries from the next index on, and `prev` is the entry just before them. Before the first \
             entry, `prev` has index 0 and term 0.",
        ]),
    step(PART_2B, 4, "step_stores_2b", THREE, stores)
        .shows("stores the leader's entries")
        .situation("S0 leads, and takes two commands, one after the other. Nothing is lost.")
        .hints(&[
            "Read rules 2 and 4 of the box \"AppendEntries RPC\" in Figure 2. Every log has the entry with index 0.",
            "The first entry of a request belongs at the index after `prev`. A request may bring entries that you have \
             already: append only the others.",
        ]),
    step(PART_2B, 4, "step_gap_2b", THREE, gap)
        .shows("refuses a request whose `prev` it lacks, and goes on following")
        .situation("S2 misses an entry. S1 is elected, and its heartbeats reach S2. The replies of S2 are lost.")
        .hints(&[
            "Rule 2 of the box \"AppendEntries RPC\" holds for heartbeats too. What would a success tell the leader?",
            "Refuse if your log ends before `prev`, or has an entry of another term there.",
            "A request that you refuse for this reason is still from your leader. Restart the election timer before you \
             look at your log.",
        ]),
    step(PART_2B, 4, "step_conflict_2b", THREE, conflict)
        .shows("replaces an entry that conflicts with the leader's")
        .situation("S0 takes two commands while it is cut off. S1 is elected, and takes another. Then S0 returns.")
        .hints(&[
            "Read rule 3 of the box \"AppendEntries RPC\", and look at Figure 7.",
            "Go through the request's entries with their indexes. Where your entry has another term, cut your log off, and \
             append the rest of the request.",
        ]),
    step(PART_2B, 4, "step_late_request_2b", THREE, late_request)
        .shows("keeps entries behind a stale request")
        .situation("S1 stores two entries, one after the other. Then the request with the first entry arrives again.")
        .hints(&[
            "Rule 3 of the box \"AppendEntries RPC\" begins with \"if\". Does this request conflict with anything?",
            "You have told the leader that you have the second entry, and it may have committed it. Cut your log only at \
             an entry whose term differs, and never at the end of a request.",
        ]),
    step(PART_2B, 5, "step_next_index_2b", THREE, next_index)
        .shows("does not send again what a peer has stored")
        .situation("S0 leads, and takes two commands, one after the other. Nothing is lost.")
        .hints(&[
            "The third rule for leaders in Figure 2 says what changes after a success.",
            "Compute the new match index from the request that was answered, and not from your log, which may have grown. \
             The next index is the one after it.",
        ]),
    step(PART_2B, 5, "step_backs_up_2b", THREE, |lab| drop(repair(lab, 2, 4)))
        .shows("goes back until a follower's log matches")
        .situation("S0 has two entries that nobody else has, and lacks four others. S2 is elected, and S0 refuses it.")
        .hints(&[
            "A new leader guesses that each peer has its whole log. The third rule for leaders says how it corrects that.",
            "After a refusal in your own term, lower the next index, and wake the thread that sends to this peer.",
            "The follower has to compare the term of `prev` too. Otherwise it accepts too early, and keeps its wrong entries.",
        ]),
    step(PART_2B, 5, "step_old_reply_2b", THREE, old_reply)
        .shows("ignores a reply to a request of an earlier term")
        .situation("A reply of S1 to S0 is late. It arrives when S0 has been replaced, and elected again.")
        .hints(&[
            "The reply says what the follower had in that earlier term. What may another leader have done to it since?",
            "After the call, compare the term of your request with your current term. That you lead is not enough. And \
             begin each term as leader with match indexes of 0.",
        ]),
    step(PART_2B, 6, "step_commits_2b", Setup::reliable(4).volatile(), commits)
        .shows("commits an entry when a majority has it")
        .situation("Of four servers, S2 and S3 are cut off while S0 takes a command. Then S2 returns, and S0 takes another.")
        .hints(&[
            "The last rule for leaders in Figure 2 says when the commit index rises. When can that become true?",
            "After each success, look for the highest index that more than half of all servers have. The leader is one of \
             them, with its whole log.",
            "The step reads the commit index from `leader_commit`, so put it into every AppendEntries.",
        ]),
    step(PART_2B, 6, "step_old_term_2b", THREE, old_term)
        .shows("commits an entry of an earlier term only with one of its own")
        .situation("S0 takes a command, is replaced, and is elected again. Its followers store that entry, and then a new one.")
        .hints(&[
            "Figure 8 shows an entry that a majority has, and that is replaced all the same.",
            "Count copies only for an entry of your current term. The entries before it are committed with it.",
        ]),
    step(PART_2B, 7, "step_applies_2b", THREE, applies)
        .shows("passes committed commands to its service")
        .situation("S0 leads, and takes three commands. Nothing is lost.")
        .hints(&[
            "The first rule for all servers in Figure 2 holds for followers too. They learn the commit index by rule 5 of \
             the box \"AppendEntries RPC\".",
            "Let `new` start one thread that owns `apply`. Notify it wherever the commit index rises, on a leader and on a \
             follower.",
            "That thread copies the committed entries under the lock, and sends them after it has released the lock.",
        ]),
    step(PART_2B, 7, "step_catches_up_2b", Setup { batches: &[2], ..THREE }, catches_up)
        .shows("catches up after it was cut off")
        .situation("S2 is cut off while seven commands are committed. Then it returns. `batch_entries` is 2.")
        .hints(&[
            "The leader has committed more than one request can bring. How far may the follower commit after that request?",
            "Rule 5 of the box \"AppendEntries RPC\" takes a minimum. Its \"last new entry\" is the last entry of this \
             request.",
        ]),
];

/// Elects S0, and gives it `count` commands that reach no other server. Returns the last of them.
fn lone_entries(lab: &Lab, count: usize) -> (Cluster<'_>, Offer) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.set(appends(S0, ANY), Fate::Lost);
    let last = cluster.offer_many(S0, count);
    (cluster, last)
}

fn start(lab: &Lab) {
    let (cluster, Offer { id: first, .. }) = lone_entries(lab, 1);
    let (second, term) = (cluster.offer(S0).id, cluster.term(S0));
    let seen = format!("S0 leads term {term}, and `start` has returned {first:?} and then {second:?}");
    check(lab, first.index > 0, "indexes to be counted from 1", &seen);
    check(lab, second.index.checked_sub(1) == Some(first.index), "the second command to get the next index", &seen);
    check(lab, [first.term, second.term] == [term; 2], "new entries to have the leader's term", &seen);
    let is_refused = lab.start(S1, lab.any_command()).is_none();
    check(lab, is_refused, "`start` to return `NotLeader` at a follower", "S1 follows S0, and has taken a command");
}

fn last_entry(lab: &Lab) {
    let (cluster, Offer { id, .. }) = lone_entries(lab, 2);
    cluster.set(votes(ANY, S0), Fate::Lost);
    cluster.elect(S1);
    cluster.favour(S0);
    let call = cluster.expect_call("S0 to ask for votes again", votes(S0, ANY), |call| call.term > id.term);
    let what = format!("S0 to name its last entry, which is entry {} of term {}", id.index, id.term);
    cluster.check_call(&call, call.entry >= id, &what);
    cluster.wins(S0);
}

/// Lets `candidate` ask `voter`, whose log ends with `last` and is more up-to-date.
fn is_refused(cluster: &Cluster<'_>, candidate: usize, voter: usize, last: &Offer) {
    cluster.favour(candidate);
    let (index, term) = (last.id.index, last.id.term);
    let what = format!("S{voter} to answer the candidate S{candidate}");
    let call = cluster.expect_call(&what, votes(candidate, voter), |call| call.term > term && call.is_answered());
    let what = format!("S{voter} to refuse, since its own log ends with entry {index} of term {term}");
    cluster.check_call(&call, !call.is_accepted(), &what);
}

fn short_log(lab: &Lab) {
    let (cluster, last) = lone_entries(lab, 1);
    is_refused(&cluster, S1, S0, &last);
}

fn later_term(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 3);
    cluster.elect(S1);
    cluster.set(appends(S1, ANY), Fate::Lost);
    is_refused(&cluster, S0, S1, &cluster.offer(S1));
}

fn sends_entries(lab: &Lab) {
    let (cluster, Offer { id, command }) = lone_entries(lab, 1);
    cluster.offer(S0);
    for peer in [S1, S2] {
        let what = format!("S0 to send S{peer} its first command, as entry {}", id.index);
        cluster.expect_call(&what, appends(S0, peer), |call| call.command_at(id.index) == Some(&command));
    }
}

fn stores(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    for _ in 0..2 {
        let offer = cluster.offer(S0);
        cluster.stores(S0, S1, &offer);
        cluster.stores(S0, S2, &offer);
    }
}

fn gap(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.set(appends(S0, S2), Fate::Lost);
    let missed = cluster.offer(S0);
    cluster.stores(S0, S1, &missed);
    cluster.set(appends(S1, S2), Fate::ReplyLost);
    cluster.elect(S1);
    let term = cluster.term(S1);
    let what = "S2 to answer a heartbeat of S1";
    let call = cluster.expect_call(what, appends(S1, S2), |call| call.term >= term && call.is_answered());
    if call.is_outdated() {
        return; // S2 has timed out twice during the election, and S1 cannot learn of that.
    }
    let what = format!("S2 to refuse, since it lacks entry {}", missed.id.index);
    cluster.check_call(&call, call.entry.index < missed.id.index || !call.is_accepted(), &what);
    let has_timed_out = cluster.wait(timeouts(2), || (cluster.term(S2) > call.term).then_some(()));
    let what = "S2 to restart its election timer at each request of its leader, and to start no election";
    cluster.check_call(&call, has_timed_out.is_none(), what);
}

fn conflict(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 2);
    cluster.cut_off(S0);
    cluster.elect(S1);
    let offer = cluster.offer(S1);
    cluster.stores(S1, S2, &offer);
    cluster.connect(S0);
    cluster.stores(S1, S0, &offer);
}

/// Elects S0, and lets S1 store a command. Its request arrives again after `meanwhile`, unless that takes very long.
pub(super) fn repeat_request(cluster: &Cluster<'_>, meanwhile: impl FnOnce()) {
    cluster.elect(S0);
    cluster.set(appends(S0, S1), Fate::Repeated(heartbeats(8)));
    let first = cluster.offer(S0);
    let repeated = cluster.stores(S0, S1, &first).number;
    cluster.set(appends(S0, S1), Fate::Arrives);
    meanwhile();
    let what = "S1 to answer the request that arrives again";
    cluster.expect_call(what, appends(S0, S1), |call| call.number == repeated && call.replies.len() > 1);
}

fn late_request(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    repeat_request(&cluster, || drop(cluster.stores(S0, S1, &cluster.offer(S0))));
}

/// Gives the leader, S0, two commands, and expects that it sends `peer` the second without the first.
fn advances(cluster: &Cluster<'_>, peer: usize) {
    let first = cluster.offer(S0);
    cluster.stores(S0, peer, &first);
    cluster.offer(S0);
    let what = format!("S0 to go on after entry {}, which S{peer} has stored", first.id.index);
    cluster.expect_call(&what, appends(S0, peer), |call| call.entry.index >= first.id.index);
}

fn next_index(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    advances(&cluster, S1);
}

/// Gives S0 `wrong` entries that no other server has, and the others `right` entries of a later term. Then S2 is elected,
/// and has to repair the log of S0. Returns its requests to S0.
pub(super) fn repair(lab: &Lab, wrong: usize, right: usize) -> Vec<Call> {
    let (cluster, _) = lone_entries(lab, wrong);
    cluster.cut_off(S0);
    cluster.elect(S1);
    let last = cluster.offer_many(S1, right);
    cluster.stores(S1, S2, &last);
    cluster.cut_off(S1);
    // A server that ignores candidates while it leads learns from the replies that its term is over.
    cluster.set(appends(S0, ANY), Fate::Arrives);
    cluster.favour(S2);
    cluster.connect(S0);
    cluster.wins(S2);
    cluster.stores(S2, S0, &last);
    cluster.calls(appends(S2, S0))
}

fn old_reply(lab: &Lab) {
    let (cluster, delay) = (Cluster::start(lab, &[]), timeouts(6));
    cluster.elect(S0);
    cluster.set(appends(S0, S1), Fate::ReplyLate(delay));
    let offer = cluster.offer(S0);
    let late = cluster.stores(S0, S1, &offer);
    cluster.set(appends(S0, S1), Fate::Lost);
    cluster.stores(S0, S2, &offer);
    cluster.elect(S2);
    cluster.elect(S0);
    cluster.run_for((late.sent_at + delay + heartbeats(0)).saturating_sub(labsim::elapsed()));
    advances(&cluster, S2);
}

/// Gives the leader, S0, a command, and expects that its requests say that the command is committed.
fn commits_new_entry(cluster: &Cluster<'_>) {
    cluster.elect(S0);
    let offer = cluster.offer(S0);
    cluster.peers(S0).into_iter().for_each(|peer| drop(cluster.stores(S0, peer, &offer)));
    let what = format!("S0 to commit entry {}, which a majority has, and to say so in `leader_commit`", offer.id.index);
    cluster.expect_call(&what, appends(S0, S1), |call| call.leader_commit >= offer.id.index);
}

fn commits(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.cut_off(S2);
    cluster.cut_off(S3);
    let offer = cluster.offer(S0);
    let early = || cluster.find(appends(S0, S1), |call| call.leader_commit >= offer.id.index);
    if let Some(call) = cluster.wait(heartbeats(3), early) {
        let what = format!("S0 not to commit entry {}, which only two of four servers have", offer.id.index);
        cluster.check_call(&call, false, &what);
    }
    cluster.connect(S2);
    commits_new_entry(&cluster);
}

fn old_term(lab: &Lab) {
    let (cluster, old) = lone_entries(lab, 1);
    cluster.elect(S1);
    cluster.set(appends(S0, ANY), Fate::Arrives);
    cluster.elect(S0);
    cluster.stores(S0, S1, &old);
    cluster.run_for(heartbeats(2));
    commits_new_entry(&cluster);
}

fn applies(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S0));
    cluster.applies(&[S0, S1, S2], &cluster.offer_many(S0, 2));
}

fn catches_up(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.cut_off(S2);
    let last = cluster.offer_many(S0, 7);
    cluster.applies(&[S0, S1], &last);
    cluster.connect(S2);
    cluster.applies(&[S2], &last);
}
