//! The steps of part 2C.
//!
//! The watchers check the servers' saved state, except in steps whose setup is marked `volatile`.

use raft_interface::Term;

use super::awaited::Awaited::Restart;
use super::awaited::Side::{Receiver, ReplyHandler};
use super::calls::{ANY, Call, Fate, appends, votes};
use super::cluster::{Cluster, S0, S1, S2, heartbeats, timeouts};
use super::edited_requests::with_entries_removed;
use super::part_2a::two_candidates;
use super::part_2b::{add_lone_entries, repair};
use grading::harness::Lab;
use grading::suites::PART_2C;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup::reliable(3);

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2C, 1, "step_restarts_2c", THREE.volatile(), restarts)
        .shows("restarts after a crash")
        .situation("S1 crashes and restarts before it has anything to save. Then S0 is elected and accepts a command.")
        .hints(&[
            "A server may crash before it has saved anything. What does `disk.load()` return in that case?",
            "`new` does not need to know whether this is a restart. Decode the state that `disk.load()` returns \
             unless it is empty.",
        ]),
    step(PART_2C, 2, "step_keeps_term_2c", THREE.volatile(), keeps_term)
        .shows("remembers its term after a crash")
        .situation(
            "S2 votes for S0, crashes, and restarts. S1 misses the election and learns the term from a heartbeat. \
             Then it crashes and restarts too. S1 also restarts after learning later terms from replies and from a \
             candidate that it rejects. Finally, the leader restarts.",
        )
        .hints(&[
            "The \"State\" box in Figure 2 lists the three values that must survive a crash. The role is not among \
             them.",
            "Where does your code change the term? The election thread is not the only place. Remember the replies to \
             both RPCs, and the votes that you deny.",
            "Write one method that encodes the term, vote and log and then calls `disk.save`. `new` must decode the \
             same types in the same order.",
        ]),
    step(PART_2C, 2, "step_keeps_vote_2c", THREE, keeps_vote)
        .shows("saves its vote before announcing it")
        .situation(
            "S2 votes for S0, crashes, and restarts. Then S1, which missed that election, asks for S2's vote. Later, \
             S2 grants a vote in a term that it has already adopted from a heartbeat.",
        )
        .hints(&[
            "A server that forgets its vote can vote twice in one term. Which two messages reveal a server's vote to \
             its peers?",
            "Save after you have updated both the term and the vote. A voter must save before its handler returns, \
             and a candidate must save before it releases the lock and requests votes.",
            "Save a new vote even if your term has not changed.",
        ]),
    step(PART_2C, 2, "step_keeps_log_2c", THREE, keeps_log)
        .shows("keeps committed commands when all servers crash")
        .situation(
            "S2 is cut off while a command is committed. All servers crash and restart. Then S1 is elected. Later, S0 \
             replaces its last entry and restarts.",
        )
        .hints(&[
            "An entry is committed because a majority of the servers store it. Where must they store the entry so \
             that it survives even if they all crash? A log can change without growing.",
            "A follower must save before it replies with success. A leader must save an entry before it counts its \
             own copy toward a majority.",
            "The commit index and `last_applied` are 0 after a restart, so the service receives every command again.",
        ]),
    step(PART_2C, 3, "step_skips_2c", Setup { batches: &[1000], ..THREE }, skips)
        .shows("backs up by more than one entry per rejection")
        .situation(
            "S0 has 40 unreplicated entries and lacks 80 others. S2 is elected, and S0 rejects S2's AppendEntries.",
        )
        .hints(&[
            "The follower knows why it rejected the request, but the leader does not. The end of section 5.3 \
             describes what the follower can include in its reply.",
            "There are two cases: either the follower's log ends before `prev`, or its entry at that index has a \
             different term.",
            "If the follower's log is too short, set `retry_at` to its last index plus one. If the terms differ, set \
             `retry_at` to the index of the follower's first entry with the conflicting term.",
        ]),
];

fn restarts(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.restart(&[S1]);
    cluster.elect(S0);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S0));
}

fn keeps_term(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(S0, S1), Fate::Lost)]);
    cluster.cut_off(S1);
    cluster.wins(S0);
    restarts_in_term(&cluster, S2, cluster.term(S0));
    cluster.connect(S1);
    cluster.set(appends(ANY, ANY), Fate::Arrives);
    answers_and_restarts(&cluster, S1);

    // S1 misses two elections, so it is still behind when it becomes a candidate.
    cluster.cut_off(S1);
    cluster.restart(&[S0]);
    cluster.elect(S0);
    cluster.restart(&[S0]);
    learns_term_from_reply(&cluster, S1);

    // S1 leads and is replaced while it is cut off, so it learns the new term from a reply to its heartbeat.
    cluster.elect(S1);
    cluster.cut_off(S1);
    learns_term_from_reply(&cluster, S1);

    // S1 has the longest log, so it learns the term from a request that it denies.
    cluster.elect(S1);
    cluster.set(appends(S1, ANY), Fate::Lost);
    cluster.offer(S1);
    cluster.set(votes(S0, S1), Fate::Arrives);
    cluster.set(appends(S0, S1), Fate::Lost);
    cluster.elect(S0);
    answers_and_restarts(&cluster, S1);

    cluster.cut_off(S0);
    cluster.restart(&[S0]);
    cluster.check(
        cluster.whom(Restart(S0)),
        !cluster.leads(S0),
        "S0 to restart as a follower",
        "`status` reported that S0 is still the leader",
    );
}

/// Elects S0, reconnects `server` so that it learns S0's term from a reply, and checks that term after a restart.
fn learns_term_from_reply(cluster: &Cluster<'_>, server: usize) {
    cluster.elect(S0);
    cluster.set(appends(S0, server), Fate::Lost);
    cluster.favor_nobody();
    cluster.connect(server);
    cluster.wait(timeouts(2), || (cluster.term(server) >= cluster.term(S0)).then_some(()));

    // A server may postpone saving the term until it answers a request, so let it answer S0. In case it has won an
    // election meanwhile, make it the previous favorite, so that `elect` drops its AppendEntries.
    cluster.favor(server);
    answers_and_restarts(cluster, server);
}

/// Lets `server` answer the leader, S0, and checks that it keeps S0's term after a restart.
fn answers_and_restarts(cluster: &Cluster<'_>, server: usize) {
    // Begin with heartbeats, because a server that stores a no-op saves its term along with that entry.
    let route = appends(S0, server);
    let since = labsim::elapsed();
    with_entries_removed(cluster, route, || {
        cluster.wins(S0);
        let has_same_term = |call: &Call| call.sent_at >= since && call.is_answered() && !call.is_outdated();
        if let Some(call) = cluster.wait(heartbeats(2), || cluster.find(route, has_same_term)) {
            restarts_in_term(cluster, server, call.term);
        }
    });

    // If the server's term is higher, S0 finds out only now.
    cluster.set(route, Fate::Arrives);
    cluster.elect(S0);
    restarts_in_term(cluster, server, cluster.term(S0));
}

/// Restarts a server that has answered a request of `term`, and checks its term while no message reaches it.
fn restarts_in_term(cluster: &Cluster<'_>, server: usize, term: Term) {
    cluster.cut_off(server);
    cluster.restart(&[server]);
    let is_kept = cluster.wait(heartbeats(1), || (cluster.term(server) >= term).then_some(())).is_some();
    let seen = format!("`status` reported term {}", cluster.term(server));
    cluster.check(
        cluster.whom(Restart(server)),
        is_kept,
        &format!("S{server} to still be in term {term} after restarting"),
        &seen,
    );
    cluster.connect(server);
}

fn keeps_vote(lab: &Lab) {
    let cluster = two_candidates(lab, |cluster| cluster.restart(&[S2]));

    // A heartbeat overtakes the RequestVote, so S2's vote is the only change that it has to save.
    cluster.set(appends(ANY, ANY), Fate::Arrives);
    cluster.set(votes(ANY, ANY), Fate::Arrives);
    cluster.elect(S1);
    cluster.set(votes(S0, S2), Fate::Late(heartbeats(1)));
    // If S2 stored a no-op from S0, its log would be ahead of the RequestVote, and it would deny its vote.
    with_entries_removed(&cluster, appends(S0, S2), || {
        cluster.favor(S0);
        // If S1 ignores candidates while it leads, S2's votes may always be too late for S0 to win.
        cluster.wait(timeouts(3), || cluster.leads(S0).then_some(()));
        cluster.run_for(heartbeats(2));
    });
}

fn keeps_log(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    cluster.cut_off(S2);
    let before = cluster.offer(S0);
    cluster.applies(&[S0], &before);
    cluster.restart(&[S0, S1, S2]);
    cluster.connect(S2);
    cluster.elect(S1);
    let after = cluster.offer(S1);
    let what = format!("the log to continue after entry {}, which was committed before the crash", before.id.index);
    cluster.check(
        cluster.whom(Restart(S1)),
        after.id.index > before.id.index,
        &what,
        &format!("`start` returned {:?}", after.id),
    );
    cluster.applies(&[S0, S1, S2], &after);

    // S0 replaces its last entry, which does not change the length of its log.
    add_lone_entries(&cluster, 1);
    cluster.elect(S1);
    cluster.stores(S1, S0, &cluster.offer(S1));
    cluster.restart(&[S0]);
    cluster.elect(S1);
    cluster.applies(&[S0], &cluster.offer(S1));
}

fn skips(lab: &Lab) {
    /// The number of conflicting entries in S0's log. The leader's log is longer by the same number.
    const ENTRIES: usize = 40;

    let cluster = Cluster::start(lab, &[]);
    let calls = repair(&cluster, ENTRIES, 2 * ENTRIES);
    let rejected = calls.iter().filter(|call| call.is_answered() && !call.is_accepted() && !call.is_outdated());
    let indexes = std::collections::BTreeSet::from_iter(rejected.clone().map(|call| call.entry.index));
    // Reordered requests are also rejected at adjacent indexes, but the leader sends those in ascending order.
    let first_try = |index| rejected.clone().position(|call| call.entry.index == index);
    let is_step_back = |index: &&u64| first_try(**index + 1).is_some_and(|above| Some(above) < first_try(**index));
    let single = indexes.iter().filter(is_step_back).count();
    let tried = indexes.len();
    let seen =
        format!("S0 rejected {tried} different `prev` indexes, and {single} of them were just one below another");
    // The leader is to blame only if a rejection has offered it a longer step than it took.
    let ignored = rejected.clone().rfind(|call| call.skips() && indexes.contains(&(call.entry.index - 1)));
    let Some(whom) = ignored.map(|call| ReplyHandler.of(call)).or(rejected.map(|call| Receiver.of(call)).next_back())
    else {
        return;
    };
    cluster.check(whom, single < ENTRIES * 3 / 4, "S2 to back up by more than one entry per rejection", &seen);
}
