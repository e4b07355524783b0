//! The steps of part 2C. The watchers check what is on a disk only in the steps whose setup is not volatile.

use super::cluster::{Cluster, S0, S1, S2, check, heartbeats};
use super::part_2a::two_candidates;
use super::part_2b::repair;
use grading::harness::Lab;
use grading::suites::PART_2C;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup::reliable(3);

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2C, 1, "step_restarts_2c", THREE.volatile(), restarts)
        .shows("starts again after a crash")
        .situation("S1 crashes before it has anything to save, and starts again. Then S0 is elected, and takes a command.")
        .hints(&[
            "The box \"State\" in Figure 2 says which three things a server keeps through a crash.",
            "`new` need not know whether this is a restart. It always calls `disk.load()`, and decodes the state unless \
             there are no bytes.",
        ]),
    step(PART_2C, 2, "step_keeps_term_2c", THREE.volatile(), keeps_term)
        .shows("knows its term after a crash")
        .situation("S1 follows S0. It is cut off, crashes, and starts again.")
        .hints(&[
            "Where in your code does the term change? It does in more places than in the election thread.",
            "Write one method that encodes the term, the vote and the log, and calls `disk.save`. `new` has to decode the \
             same types in the same order.",
        ]),
    step(PART_2C, 2, "step_keeps_vote_2c", THREE, |lab| _ = two_candidates(lab, |cluster| cluster.restart(&[S2])))
        .shows("saves its vote before anybody learns of it")
        .situation("S2 votes for S0, crashes, and starts again. Then S1, which has not heard of that election, asks S2.")
        .hints(&[
            "A server that forgets its vote can vote twice in one term. Which two messages tell others of a vote?",
            "Save after the term and the vote have both changed: before the handler returns, and before a candidate starts \
             the threads that ask.",
        ]),
    step(PART_2C, 2, "step_keeps_log_2c", THREE, keeps_log)
        .shows("keeps committed commands through a crash of all servers")
        .situation("S2 is cut off while a command is committed. All servers crash, and start again. Then S1 is elected.")
        .hints(&[
            "An entry is committed because a majority has it. Where must they have it, if all of them can crash?",
            "A follower saves before it replies with success. A leader saves before it counts itself among those that have \
             an entry.",
            "The commit index and `last_applied` begin at 0 again, so the service gets every command a second time.",
        ]),
    step(PART_2C, 3, "step_skips_2c", Setup { batches: &[1000], ..THREE }, skips)
        .shows("goes back by more than one entry for each refusal")
        .situation("S0 has 40 entries that nobody else has, and lacks 80 others. S2 is elected, and S0 refuses it.")
        .hints(&[
            "The follower knows why it refuses, and the leader does not. The end of section 5.3 says what it could tell.",
            "There are two cases: the follower's log ends before `prev`, or it has an entry of another term there.",
            "In the first case, `retry_at` is the index after the follower's log. In the second, it is the first index at \
             which the follower has that other term.",
        ]),
];

fn restarts(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.restart(&[S1]);
    cluster.elect(S0);
    cluster.applies(&[S0, S1, S2], &cluster.offer(S0));
}

fn keeps_term(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.elect(S0);
    let term = cluster.term(S1);
    cluster.cut_off(S1);
    cluster.restart(&[S1]);
    let is_kept = cluster.wait(heartbeats(1), || (cluster.term(S1) >= term).then_some(())).is_some();
    let seen = format!("`status` says that it is in term {}", cluster.term(S1));
    check(lab, is_kept, &format!("S1 to be in term {term} after its restart, as before"), &seen);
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
    let what = format!("the log to go on after entry {}, which was committed before the crash", before.id.index);
    check(lab, after.id.index > before.id.index, &what, &format!("`start` has returned {:?}", after.id));
    cluster.applies(&[S0, S1, S2], &after);
}

fn skips(lab: &Lab) {
    /// The number of wrong entries, and of the entries that are missing after them.
    const ENTRIES: usize = 40;

    let calls = repair(lab, ENTRIES, 2 * ENTRIES);
    let refused = calls.iter().filter(|call| call.is_answered() && !call.is_accepted() && !call.is_outdated());
    let indexes = std::collections::BTreeSet::from_iter(refused.map(|call| call.entry.index));
    let single = indexes.iter().filter(|index| indexes.contains(&(*index + 1))).count();
    let seen = format!("S0 has refused {} requests, and {single} times S2 went back by one entry", indexes.len());
    check(lab, single < ENTRIES * 3 / 4, "S2 to go back by more than one entry for each refusal", &seen);
}
