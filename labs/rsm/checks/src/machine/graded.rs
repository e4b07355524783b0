//! The graded tests for part RSM. The ledger checks every state machine call and every result, so a test only has to
//! set up a situation. Each scripted test corresponds to the test with the same name in MIT's lab 4A.

use grading::harness::TermHistory;
use grading::lab_test;
use grading::suites::{LabTest, Setup};
use labsim::decision::Kind;
use labsim::time::Duration;
use testbed::Testbed;

use super::PART;
use super::cluster::{Cluster, KILL_UNLOCKS, SUBMIT_THREAD};
use super::ledger::Label;
use crate::adversary::{self, SMALL_LOG, Workload, draw_servers};
use crate::servers::{MAX_RAFT_STATE, MS, SECOND, leader, outage, stable_leader};

/// The soft limit on one server's snapshots per 100 commands. About ten commands fill the log.
const SNAPSHOTS_MAX: u64 = 50;

pub(crate) const TESTS: &[LabTest] = &[
    lab_test!(PART, basic_rsm).shows("every server applies each command, and `submit` returns its result"),
    lab_test!(PART, concurrent_rsm).shows("concurrent calls each get their own result"),
    lab_test!(PART, leader_failure_rsm).shows("a disconnected leader is replaced and catches up later"),
    lab_test!(PART, leader_partition_rsm).shows("calls at a partitioned leader fail once the partition heals"),
    lab_test!(PART, restart_replay_rsm).shows("restarted servers apply their logs again"),
    lab_test!(PART, shutdown_rsm).shows("all calls return after `kill`"),
    // Shrinking must not remove the restart of the killed servers.
    lab_test!(PART, restart_submit_rsm, Setup::empty()).shows("servers work again after a shutdown and a restart"),
    lab_test!(PART, snapshot_rsm).shows("snapshots keep the log short and survive a restart"),
    lab_test!(PART, adversary_rsm, Setup::ADVERSARY_TESTBED)
        .shows("results are correct despite replaced entries, stalled threads and interrupted snapshots"),
];

/// Commits `count` commands, one after another. Shrinking may remove each of them.
pub(super) fn commit_many(cluster: &Cluster, count: u64) {
    for _ in 0..count {
        if cluster.keeps(Kind::Operation, 0, || "the test commits a command".to_owned()) {
            cluster.commit();
        }
    }
}

fn basic_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    for _ in cluster.rounds(10) {
        cluster.settle();
    }
    cluster.check_sizes();
}

fn concurrent_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let leader = stable_leader(&cluster);
    cluster.start_calls(leader, 25);
    let shared = cluster.new_label();
    (0..25).for_each(|_| _ = cluster.start_call(leader, shared));
    cluster.finish_calls("its server could reach a majority");
    cluster.settle();
}

fn leader_failure_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    cluster.settle();
    cluster.disconnect(leader(&cluster));
    cluster.settle();
    cluster.heal();
    cluster.catch_up();
}

/// MIT's version of this test requires the calls to keep waiting during the partition. Here they may time out instead.
fn leader_partition_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    cluster.settle();
    let old = leader(&cluster);
    cluster.disconnect(old);
    cluster.start_calls(old, 100);
    cluster.commit();
    cluster.run_for(SECOND);
    cluster.heal();
    cluster.settle();
}

fn restart_replay_rsm(testbed: &Testbed) {
    replay(&Cluster::start(testbed, 3, None));
}

fn replay(cluster: &Cluster) {
    commit_many(cluster, 100);
    outage(cluster);
    cluster.settle();
}

fn shutdown_rsm(testbed: &Testbed) {
    shut_down(&Cluster::start(testbed, 3, None));
}

/// Kills the servers while 100 calls are in progress. Half of the calls cannot commit, which guarantees that they are
/// still waiting.
fn shut_down(cluster: &Cluster) {
    let leader = stable_leader(cluster);
    cluster.start_calls(leader, 50);
    cluster.run_for(10 * MS);
    cluster.disconnect(leader);
    cluster.start_calls(leader, 50);
    cluster.run_for(20 * MS);
    cluster.kill_all(leader, cluster.below(KILL_UNLOCKS.into()));
}

fn restart_submit_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    replay(&cluster);
    shut_down(&cluster);
    outage(&cluster);
    cluster.settle();
}

fn snapshot_rsm(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, MAX_RAFT_STATE);
    commit_many(&cluster, 100);
    cluster.settle();
    cluster.run_for(SECOND);
    cluster.check_sizes();

    let ledger = cluster.ledger.lock();
    let commands = ledger.highest().max(100) * cluster.count();
    let per_hundred = (100 * ledger.snapshots_taken() / commands) as u64;
    drop(ledger);
    cluster.check_soft_limit(
        per_hundred,
        SNAPSHOTS_MAX,
        "snapshots per 100 commands, although ten commands fit in the log",
    );

    outage(&cluster);
    cluster.settle();
}

fn adversary_rsm(testbed: &Testbed) {
    let max_raft_state = if testbed.chance(0.8) { SMALL_LOG } else { None };
    let cluster = Cluster::start(testbed, draw_servers(testbed), max_raft_state);
    // Equal commands expose a service that identifies a call by its command, but they hide most other bugs.
    let repeat_chance = if testbed.chance(0.25) { 0.9 } else { 0.0 };
    let mut calls = AdversaryCalls { last_label: cluster.new_label(), cluster: cluster.clone(), repeat_chance };
    adversary::play(&cluster, &mut calls);
    adversary::play_fates(&cluster, &mut calls, adversary::ROUNDS.into());
}

struct AdversaryCalls {
    cluster: Cluster,
    last_label: Label,
    /// The probability that a command equals the previous one.
    repeat_chance: f64,
}

impl AdversaryCalls {
    fn next_label(&mut self) -> Label {
        if !self.cluster.chance(self.repeat_chance) {
            self.last_label = self.cluster.new_label();
        }
        self.last_label
    }
}

impl Workload for AdversaryCalls {
    fn start_calls(&mut self, server: usize, count: u64) {
        for _ in 0..count {
            let label = self.next_label();
            if self.cluster.keeps(Kind::Operation, 0, || format!("the test submits a command to S{server}")) {
                self.cluster.start_call(server, label);
            }
        }
    }

    fn complete_calls(&mut self, count: u64) {
        let cluster = self.cluster.clone();
        for _ in 0..count {
            let label = self.next_label();
            if cluster.keeps(Kind::Operation, 0, || "the test commits a command".to_owned()) {
                cluster.commit_labeled(|| label);
            }
        }
    }

    fn act_out(&mut self, history: &TermHistory) {
        let cluster = self.cluster.clone();
        if cluster.act_out(history, &mut |cue| _ = cluster.start_call(cue.server(), self.next_label())) {
            cluster.finish_calls("its server could reach a majority");
        }
    }

    fn submitting_thread(&self) -> Option<&'static str> {
        Some(SUBMIT_THREAD)
    }

    fn expect_stalls(&mut self, duration: Duration) {
        self.cluster.allow_giving_up(duration);
    }

    fn settle(&mut self) {
        self.cluster.settle();
    }
}
