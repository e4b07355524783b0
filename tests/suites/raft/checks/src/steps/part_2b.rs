//! The steps of part 2B.
//!
//! No entries are delivered to followers before task 4, and no step checks what a service receives before task 7. The
//! steps use the log indexes that `start` returns instead of assuming particular values.

use super::calls::{ANY, Call, Fate, appends, votes};
use super::cluster::{Cluster, Offer, S0, S1, S2, S3, S4, check, heartbeats, timeouts};
use grading::harness::Lab;
use grading::suites::PART_2B;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup::reliable(3).volatile();

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2B, 1, "step_start_2b", THREE, start)
        .shows("accepts commands only as the leader")
        .situation(
            "S0 is the leader, but its AppendEntries are lost. The step calls `start` twice on S0 and once on S1. \
             Then it kills the servers and calls `start` on S0 again.",
        )
        .hints(&[
            "The second rule for leaders in Figure 2 has two parts. `start` implements only the first and returns \
             without waiting.",
            "Log indexes start at 1, but positions in `State::log` start at 0. Write a method that returns the \
             `EntryId` of the last entry. You will need it often.",
            "A new entry has your current term. A killed server may still be the leader, so check `killed` first.",
        ]),
    step(PART_2B, 2, "step_last_entry_2b", THREE, last_entry)
        .shows("identifies its last entry in RequestVote")
        .situation("S0 accepts two commands but cannot replicate them. S1 takes over. Then S0 asks for votes again.")
        .hints(&[
            "A voter compares its own log with the candidate's. Which two RequestVote arguments in Figure 2 describe \
             the candidate's log?",
            "`last` holds the index and term of your last entry. That term may differ from your current term. \
             Remember to handle an empty log, whose `last` has index 0 and term 0.",
        ]),
    step(PART_2B, 2, "step_short_log_2b", THREE, short_log)
        .shows("rejects a candidate whose log is shorter")
        .situation("S0 accepts a command but cannot replicate it. Then S1 and S2 ask for S0's vote in later terms.")
        .hints(&[
            "A leader never fetches entries from its followers. Section 5.4.1 explains why the leader is still \
             guaranteed to have every committed entry.",
            "Rule 2 in the \"RequestVote RPC\" box has two conditions, and 2A needed only the first. Adopt the \
             higher term even if you deny the vote.",
            "A log that is identical to the voter's is up-to-date enough.",
        ]),
    step(PART_2B, 2, "step_later_term_2b", THREE, later_term)
        .shows("rejects a longer log that ends in an earlier term")
        .situation(
            "S0 has three unreplicated entries, and S1 has one from a later term. Each asks for the other's vote.",
        )
        .hints(&[
            "The last paragraph of section 5.4.1 defines which of two logs is more up-to-date.",
            "Compare the terms of the last entries first, and use the log length only to break a tie. `EntryId` \
             values are ordered in exactly this way.",
        ]),
    step(PART_2B, 3, "step_sends_entries_2b", THREE, sends_entries)
        .shows("sends each peer its missing entries")
        .situation("The leader, S0, accepts two commands. Its AppendEntries are lost.")
        .hints(&[
            "The \"State\" box in Figure 2 lists what a leader tracks for each peer, along with the initial values.",
            "Initialize each peer's next index when you become the leader.",
            "A request carries the entries starting at the peer's next index, and `prev` identifies the entry just \
             before them. At the start of the log, `prev` has index 0 and term 0.",
        ]),
    step(PART_2B, 4, "step_stores_2b", THREE, stores)
        .shows("stores the leader's entries")
        .situation(
            "The leader, S0, accepts two commands, one at a time. S2's replies are lost, so it may receive an entry \
             twice. A third command reaches only S1. Then S2 asks for S1's vote.",
        )
        .hints(&[
            "Read rules 2 and 4 in the \"AppendEntries RPC\" box of Figure 2. A `prev` with index 0 matches every log.",
            "A request's first entry belongs at the index after `prev`. The request may include entries that you \
             already have, so append only the new ones.",
            "Two logs can now end in the same term. In that case, the longer log is more up-to-date, and a voter \
             must deny its vote to a candidate with the shorter one.",
        ]),
    step(PART_2B, 4, "step_gap_2b", THREE, gap)
        .shows("rejects a mismatched `prev` but remains a follower")
        .situation(
            "S2 is elected, and S0 has a different entry at the `prev` of S2's heartbeats. Then S1 is elected, and \
             S0's log ends before the `prev` of S1's heartbeats. S0's replies are lost.",
        )
        .hints(&[
            "Rule 2 in the \"AppendEntries RPC\" box also applies to heartbeats. What would the leader conclude from \
             a successful reply?",
            "Reject the request if your log ends before `prev`, or if your entry at that index has a different term.",
            "Even if `prev` does not match, the request still comes from your leader. Reset the election timer \
             before you check your log.",
        ]),
    step(PART_2B, 4, "step_conflict_2b", THREE, conflict)
        .shows("replaces an entry that conflicts with the leader's")
        .situation(
            "S0 accepts two commands while cut off. S1 is elected and accepts a different command. Then S0 reconnects.",
        )
        .hints(&[
            "Read rule 3 in the \"AppendEntries RPC\" box, and look at Figure 7.",
            "Compare each entry in the request with your own entry at the same index. At the first one whose term \
             differs, truncate your log and append the remaining entries from the request.",
        ]),
    step(PART_2B, 4, "step_late_request_2b", THREE, late_request)
        .shows("keeps newer entries after a stale request")
        .situation("S1 stores two entries, one at a time. Then a duplicate of the first request arrives.")
        .hints(&[
            "Rule 3 in the \"AppendEntries RPC\" box begins with \"if\". Does this request conflict with anything in \
             your log?",
            "You have already acknowledged the second entry, so the leader may have committed it. Truncate your log \
             only at an entry whose term differs, never just because the request ends there.",
            "The duplicate also carries an old `leader_commit`. Never lower your commit index.",
        ]),
    step(PART_2B, 5, "step_next_index_2b", THREE, next_index)
        .shows("does not resend entries that a peer has stored")
        .situation(
            "The leader, S0, accepts commands one at a time. One of them arrives while a reply from S1 is delayed.",
        )
        .hints(&[
            "The third rule for leaders in Figure 2 says what to update after a successful reply.",
            "Compute the new match index from the request that you sent, not from your log, which may have grown \
             since. The next index is the match index plus one.",
        ]),
    step(PART_2B, 5, "step_backs_up_2b", THREE, backs_up)
        .shows("backs up until a follower's log matches")
        .situation(
            "A new leader finds that a follower lacks two entries. Another leader receives many delayed rejections of \
             the same request. Later, S0 has two unreplicated entries and lacks four others. S2 is elected, and S0 \
             rejects S2's AppendEntries.",
        )
        .hints(&[
            "A new leader assumes that every peer's log matches its own. The third rule for leaders says what to do \
             when that assumption is wrong. Ignore a rejection if the next index has changed since you sent the \
             request.",
            "When a peer rejects a request in your current term, decrease its next index and wake the thread that \
             sends requests to that peer. Also wake it after a successful reply, and when `start` appends an entry. \
             Waiting for the next heartbeat instead does not fail this step, but it triggers a warning that costs \
             points in the graded tests.",
            "The follower must check the term of `prev` as well as its index. Otherwise it accepts a request too \
             early and keeps its conflicting entries.",
        ]),
    step(PART_2B, 5, "step_old_reply_2b", Setup::reliable(5).volatile(), old_reply)
        .shows("ignores a reply to a request from an earlier term")
        .situation(
            "Of five servers, only S1 stores S0's entries, and its last reply is delayed. S2 is elected and replaces \
             those entries. The reply arrives after S0 has been reelected and has accepted new commands.",
        )
        .hints(&[
            "The reply describes the follower's log in an earlier term. What might another leader have done to that \
             log since?",
            "When the call returns, compare the request's term with your current term; checking that you are the \
             leader is not enough. Also reset the match indexes to 0 every time you are elected.",
        ]),
    step(PART_2B, 6, "step_commits_2b", Setup::reliable(4).volatile(), commits)
        .shows("commits an entry once a majority stores it")
        .situation(
            "Two of the four servers, S2 and S3, are cut off while S0 accepts a command. S2 reconnects, and S0 \
             accepts a second command.",
        )
        .hints(&[
            "The last rule for leaders in Figure 2 gives the condition for advancing the commit index. Which events \
             can make that condition true?",
            "After each successful reply, find the highest index that is stored on more than half of all servers. \
             Count the leader too: it stores every entry in its log. For the other servers, use the match indexes.",
            "This step reads the commit index from `leader_commit`, so set that field in every AppendEntries.",
        ]),
    step(PART_2B, 6, "step_old_term_2b", THREE, old_term)
        .shows("commits entries from earlier terms only indirectly")
        .situation(
            "S0 accepts a command and is then deposed and reelected. Its followers store that entry and then a new \
             one. One reply for the old entry arrives after S0 has appended the new one.",
        )
        .hints(&[
            "Figure 8 shows how an entry can be overwritten even though a majority has stored it.",
            "Count replicas only for entries from your current term. Committing such an entry also commits all the \
             entries before it.",
            "Check the term of the entry that you are about to commit, not that of your last entry.",
        ]),
    step(PART_2B, 7, "step_applies_2b", THREE, applies)
        .shows("delivers committed commands to its service")
        .situation(
            "The leader, S0, accepts several commands. No messages are lost. For a while, S1's service is busy. \
             Finally, all servers are killed.",
        )
        .hints(&[
            "The first rule for all servers in Figure 2 also applies to followers. They learn the commit index \
             through rule 5 in the \"AppendEntries RPC\" box. A heartbeat is an ordinary AppendEntries, so it needs \
             `prev` and `leader_commit` too.",
            "In `new`, spawn a single applier thread that owns `apply`. Notify that thread whenever the commit index \
             advances, on both leaders and followers.",
            "The applier thread should copy the committed entries while holding the lock, then release the lock and \
             send the copies. It must advance `last_applied`, and exit after `kill`.",
        ]),
    step(PART_2B, 7, "step_catches_up_2b", Setup { batches: &[2], ..THREE }, catches_up)
        .shows("catches up after being cut off")
        .situation(
            "S0 has an unreplicated entry, and S1 commits a different one at that index. The step delays one of S1's \
             earlier heartbeats to S0, and updates its `leader_commit`. Later, S0 is cut off with two unreplicated \
             entries while seven other commands are committed. Then it reconnects. `batch_entries` is 2.",
        )
        .hints(&[
            "A request may end before the leader's commit index, and the follower's later entries may be from a \
             different leader. How far can the follower safely advance its commit index after that request?",
            "Rule 5 in the \"AppendEntries RPC\" box takes the minimum of two indexes. The \"last new entry\" is the \
             last entry in this request. For a heartbeat without entries, it is `prev`.",
        ]),
];

/// Elects S0, and gives it `count` commands that reach no other server. Returns the last of them.
fn lone_entries(lab: &Lab, count: usize) -> (Cluster<'_>, Offer) {
    let cluster = Cluster::start(lab, &[]);
    let last = add_lone_entries(&cluster, count);
    (cluster, last)
}

/// Like [`lone_entries`], for servers that are already running.
pub(super) fn add_lone_entries(cluster: &Cluster<'_>, count: usize) -> Offer {
    cluster.elect(S0);
    cluster.set(appends(S0, ANY), Fate::Lost);
    cluster.offer_many(S0, count)
}

fn start(lab: &Lab) {
    let (cluster, Offer { id: first, .. }) = lone_entries(lab, 1);
    let (second, term) = (cluster.offer(S0).id, cluster.term(S0));
    let seen = format!("S0 is the leader of term {term}, and `start` returned {first:?} and then {second:?}");
    check(lab, first.index > 0, "log indexes to start at 1", &seen);
    check(lab, second.index.checked_sub(1) == Some(first.index), "the second command to get the next index", &seen);
    check(lab, [first.term, second.term] == [term; 2], "new entries to have the leader's term", &seen);
    let is_rejected = lab.start(S1, lab.any_command()).is_none();
    check(
        lab,
        is_rejected,
        "`start` to return `NotLeader` on a follower",
        "S1 accepted a command although S0 is the leader",
    );

    lab.kill_all();
    let is_rejected = lab.start(S0, lab.any_command()).is_none();
    check(lab, is_rejected, "`start` to return `Killed` after `kill`", "S0 accepted a command although it was killed");
}

fn last_entry(lab: &Lab) {
    let (cluster, Offer { id, .. }) = lone_entries(lab, 2);
    cluster.set(votes(ANY, S0), Fate::Lost);
    cluster.elect(S1);
    cluster.favor(S0);
    let call = cluster.expect_call("S0 to ask for votes again", votes(S0, ANY), |call| call.term > id.term);
    let what = format!("S0 to set `last` to its last entry, which is entry {} of term {}", id.index, id.term);
    cluster.check_call(&call, call.entry >= id, &what);
    cluster.wins(S0);
}

/// Checks that `voter` denies its vote to `candidate`. The voter's log ends with `last` and is more up-to-date than the
/// candidate's.
fn is_rejected(cluster: &Cluster<'_>, candidate: usize, voter: usize, last: &Offer) {
    cluster.favor(candidate);
    let (index, term) = (last.id.index, last.id.term);
    let what = format!("S{voter} to answer the candidate S{candidate}");
    let call = cluster.expect_call(&what, votes(candidate, voter), |call| call.term > term && call.is_answered());
    let what = format!("S{voter} to deny its vote, since its own log ends with entry {index} of term {term}");
    cluster.check_call(&call, !call.is_accepted(), &what);
}

fn short_log(lab: &Lab) {
    let (cluster, last) = lone_entries(lab, 1);
    is_rejected(&cluster, S1, S0, &last);

    // A leader may ignore candidates, so S0 has to be a follower. S2 cannot win, so it keeps asking for S0's vote in
    // new terms.
    cluster.elect(S1);
    cluster.set(votes(S2, S1), Fate::Lost);
    cluster.favor(S2);
    cluster.run_for(timeouts(4));
    let what = "S0 to adopt the term of the candidate S2, even though it denies its vote";
    cluster.expect(what, Some(votes(S2, S0)), || (cluster.term(S0) >= cluster.term(S2)).then_some(()));
}

fn later_term(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 3);
    cluster.elect(S1);
    cluster.set(appends(S1, ANY), Fate::Lost);
    // Without S2, S0 and S1 each need the other's vote.
    cluster.set(votes(ANY, S2), Fate::Lost);
    is_rejected(&cluster, S0, S1, &cluster.offer(S1));
    cluster.favor(S1);
    let what = "S0 to vote for S1, whose log is shorter but ends in a later term";
    cluster.expect(what, Some(votes(S1, S0)), || cluster.leads(S1).then_some(()));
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
    cluster.set(appends(S0, S2), Fate::ReplyLost);
    let first = cluster.offer(S0);
    cluster.stores(S0, S1, &first);
    cluster.stores(S0, S2, &first);
    cluster.set(appends(S0, S2), Fate::Arrives);
    let second = cluster.offer(S0);
    cluster.stores(S0, S1, &second);
    cluster.stores(S0, S2, &second);

    // This is the first task after which two logs can end in the same term and differ in length.
    cluster.set(appends(S0, S2), Fate::Lost);
    let third = cluster.offer(S0);
    cluster.stores(S0, S1, &third);
    cluster.favor(S2);
    // A server that uses pre-vote may never send this request.
    let is_answered = |call: &Call| call.term > third.id.term && call.is_answered();
    if let Some(call) = cluster.wait(timeouts(3), || cluster.find(votes(S2, S1), is_answered)) {
        let what =
            format!("S1 to deny its vote, since its own log ends with entry {} of the same term", third.id.index);
        cluster.check_call(&call, !call.is_accepted(), &what);
    }
}

fn gap(lab: &Lab) {
    let (cluster, _) = lone_entries(lab, 1);
    cluster.elect(S1);
    // S0 has a different entry at the index of the first command, and no entry at the index of the second.
    rejects_prev(&cluster, S1, S2);
    rejects_prev(&cluster, S2, S1);
}

/// Gives `leader` a command that only `successor` stores, and elects `successor`, whose heartbeats S0 has to reject.
fn rejects_prev(cluster: &Cluster<'_>, leader: usize, successor: usize) {
    cluster.set(appends(leader, S0), Fate::Lost);
    let missed = cluster.offer(leader);
    cluster.stores(leader, successor, &missed);
    let route = appends(successor, S0);
    cluster.set(route, Fate::ReplyLost);
    cluster.elect(successor);
    let term = cluster.term(successor);
    let what = format!("S0 to answer a heartbeat from S{successor}");
    let call = cluster.expect_call(&what, route, |call| call.term >= term && call.is_answered());
    if call.is_outdated() {
        return; // S0 has timed out twice during the election, and the leader cannot learn its new term.
    }
    let what = format!("S0 to reject the request, since it lacks entry {} of term {}", missed.id.index, missed.id.term);
    cluster.check_call(&call, call.entry.index < missed.id.index || !call.is_accepted(), &what);
    let has_timed_out = cluster.wait(timeouts(2), || (cluster.term(S0) > call.term).then_some(()));
    let what = "S0 to reset its election timer on every request from its leader instead of starting an election";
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

/// Elects S0 and replicates a command to S1. A duplicate of that request arrives after `meanwhile` has run, unless
/// `meanwhile` takes a very long time.
pub(super) fn repeat_request(cluster: &Cluster<'_>, meanwhile: impl FnOnce()) {
    cluster.elect(S0);
    cluster.set(appends(S0, S1), Fate::Repeated(heartbeats(8)));
    let first = cluster.offer(S0);
    let repeated = cluster.stores(S0, S1, &first).number;
    cluster.set(appends(S0, S1), Fate::Arrives);
    meanwhile();
    let what = "S1 to answer the duplicate request";
    cluster.expect_call(what, appends(S0, S1), |call| call.number == repeated && call.replies.len() > 1);
}

fn late_request(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    repeat_request(&cluster, || drop(cluster.stores(S0, S1, &cluster.offer(S0))));
}

fn next_index(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let route = appends(S0, S1);
    cluster.elect(S0);
    let first = cluster.offer(S0);
    cluster.stores(S0, S1, &first);
    cluster.run_for(heartbeats(1));

    cluster.set(route, Fate::ReplyLate(heartbeats(0)));
    let second = cluster.offer(S0);
    let delayed = cluster.stores(S0, S1, &second);
    let what = format!("S0 to advance past entry {}, which S1 has already stored", first.id.index);
    cluster.check_call(&delayed, delayed.entry.index >= first.id.index, &what);

    // The log grows before the reply arrives, and no follower receives the new entry until afterward.
    cluster.set(appends(S0, ANY), Fate::Lost);
    let third = cluster.offer(S0);
    cluster.wait(heartbeats(0), || cluster.find(route, |call| call.number == delayed.number && call.has_returned));
    cluster.set(appends(S0, ANY), Fate::Arrives);
    cluster.stores(S0, S1, &third);
}

/// Cuts S0 off, and elects S1, which replicates `count` new commands to S2. Returns the last of them.
fn continues_without_s0(cluster: &Cluster<'_>, count: usize) -> Offer {
    cluster.cut_off(S0);
    cluster.elect(S1);
    let last = cluster.offer_many(S1, count);
    cluster.stores(S1, S2, &last);
    last
}

/// Reconnects S0 in place of S1, and elects S2, which has to repair S0's log up to the entry for `last`.
fn repairs_s0(cluster: &Cluster<'_>, last: &Offer) {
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
pub(super) fn repair(cluster: &Cluster<'_>, wrong: usize, right: usize) -> Vec<Call> {
    add_lone_entries(cluster, wrong);
    let last = continues_without_s0(cluster, right);
    repairs_s0(cluster, &last);
    cluster.calls(appends(S2, S0))
}

fn backs_up(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    replace_first_leader(&cluster);
    delay_rejections(&cluster);
    repair(&cluster, 2, 4);
}

/// Replaces the first leader while one follower lacks two entries. No clock has been changed yet, so a late retry gets
/// a warning. Afterward, all servers have the same log.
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
        // The watchers notice a late retry only if it delays a new command, and not during the first heartbeats.
        cluster.lab.start(ahead, cluster.lab.any_command());
        cluster.wait(heartbeats(2), || cluster.find(route, Call::is_accepted));
    }

    // Favoring the old leader first keeps it silent, in case its successor's election is still undecided.
    cluster.favor(old);
    cluster.set(appends(old, ANY), Fate::Arrives);
    cluster.set(votes(old, ANY), Fate::Arrives);
    cluster.elect(ahead);
    let last = cluster.offer(ahead);
    cluster.stores(ahead, old, &last);
    cluster.stores(ahead, behind, &last);
}

/// Makes S2 reject more copies of one request than the log has entries, before the first rejection reaches the leader.
/// Afterward, all servers have the same log.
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
fn old_reply(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let set_from_s0 = |peers: &[usize], fate| peers.iter().for_each(|peer| cluster.set(appends(S0, *peer), fate));
    let delay = timeouts(8);

    // S1 acknowledges two entries in time, and a third one late.
    cluster.elect(S0);
    set_from_s0(&[S2, S3, S4], Fate::Lost);
    cluster.stores(S0, S1, &cluster.offer_many(S0, 2));
    set_from_s0(&[S1], Fate::ReplyLate(delay));
    let late = cluster.stores(S0, S1, &cluster.offer(S0));
    set_from_s0(&[S1], Fate::Lost);

    // S2 replaces all three entries.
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
    let last = cluster.offer(S0);
    let early = || cluster.find(appends(S0, S2), |call| call.term == first.term && call.leader_commit >= first.index);
    if let Some(call) = cluster.wait(heartbeats(3), early) {
        let what = format!(
            "S0 not to commit entry {}, which only two of five servers have; S1's replies are from term {}",
            first.index, late.term
        );
        cluster.check_call(&call, false, &what);
    }

    set_from_s0(&[S3, S4], Fate::Arrives);
    cluster.elect(S0);
    cluster.stores(S0, S3, &last);
}

/// Gives the leader, S0, a command, and waits until the `leader_commit` in its requests covers that command.
fn commits_new_entry(cluster: &Cluster<'_>) {
    cluster.elect(S0);
    let offer = cluster.offer(S0);
    cluster.peers(S0).into_iter().for_each(|peer| drop(cluster.stores(S0, peer, &offer)));
    let what =
        format!("S0 to commit entry {}, which a majority has stored, and update `leader_commit`", offer.id.index);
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

    // S1 acknowledges the old entry once more, and the reply arrives when S0's log ends with an entry of its own term.
    cluster.set(appends(S0, S1), Fate::ReplyLate(heartbeats(0)));
    let since = labsim::elapsed();
    cluster.wait(heartbeats(1), || cluster.find(appends(S0, S1), |call| call.sent_at > since));
    cluster.set(appends(S0, ANY), Fate::Lost);
    cluster.offer(S0);
    cluster.run_for(2 * heartbeats(0));
    cluster.set(appends(S0, ANY), Fate::Arrives);
    commits_new_entry(&cluster);
}

fn applies(lab: &Lab) {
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
    let told = cluster.expect_call(&what, route, |call| call.leader_commit >= waiting);
    cluster.run_for(heartbeats(0));
    let last = cluster.offer(S0);
    let call = cluster.stores(S0, S1, &last);
    let is_prompt = call.replies[0].sent_at < busy_until || told.sent_at + heartbeats(4) > busy_until;
    let what = "S1 to answer requests while its service is busy";
    cluster.check_call_with_guess(&call, is_prompt, what, "the server holds its lock while it sends on `apply`");
    cluster.applies(&[S0, S1, S2], &last);
    lab.kill_all();
}

fn catches_up(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    heartbeat_before_conflict(&cluster);

    cluster.elect(S0);
    // A leader that backs up by whole terms resends these entries in a request that ends before the two wrong ones.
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
/// That hides a follower's bug in rule 5 until the student changes the leader in 2C, so the step edits a heartbeat.
fn heartbeat_before_conflict(cluster: &Cluster<'_>) {
    let route = appends(S1, S0);
    let delay = heartbeats(4);
    add_lone_entries(cluster, 1);
    cluster.elect(S1);

    cluster.with_slow_clock(S0, || {
        cluster.set(route, Fate::Late(delay));
        let since = labsim::elapsed();
        let is_delayed = |call: &Call| call.sent_at > since && call.commands.is_empty();
        let Some(heartbeat) = cluster.wait(heartbeats(2), || cluster.find(route, is_delayed)) else { return };
        cluster.set(route, Fate::Lost);
        let committed = cluster.offer(S1);
        cluster.applies(&[S1], &committed);
        if cluster.term(S1) == heartbeat.term {
            cluster.raise_leader_commit(&heartbeat, committed.id.index);
        }
        cluster.run_for(delay);
    });

    cluster.set(appends(ANY, ANY), Fate::Arrives);
    cluster.elect(S1);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S1));
}
