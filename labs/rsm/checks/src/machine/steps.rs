//! The steps of part RSM, in the order of the tasks in `docs/rsm.md`.

use grading::harness::Setup;
use grading::suites::{HandoutStep, step};
use labsim::time::Duration;
use testbed::Testbed;

use super::PART;
use super::cluster::{Cluster, KILL_UNLOCKS, SUBMIT_THREAD};
use super::counter::COMMAND_BYTES;
use super::graded::commit_many;
use crate::codes::REPLICA_BEHIND;
use crate::servers::{
    MAX_RAFT_STATE, MS, RUN_TIME_MAX, SECOND, call_timeout, heal_from_successor, leader, outage, stable_leader,
    wait_until,
};

/// Enough commands to exceed the maximum log size for a service that takes snapshots.
const LONG_LOG: u64 = 90;

/// A setup in which shrinking cannot remove faults, because a step's expectations may depend on them.
const SCRIPTED: Setup = Setup::empty();

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART, 1, "step_apply_rsm", SCRIPTED, |lab| apply(lab))
        .shows("every server applies each submitted command")
        .situation("The test submits three commands to the leader and one to a follower. It ignores the results.")
        .hints(&[
            "`self.raft.start(labrpc::encode(&command).into())` appends a command to the leader's log. On a follower, \
             it returns an error.",
            "In the apply thread, `labrpc::decode::<M::Command>(&command)` returns the command. Every server applies \
             it, including the followers.",
        ]),
    step(PART, 2, "step_result_rsm", SCRIPTED, |lab| results(lab))
        .shows("concurrent calls each return their own result")
        .situation("The test submits one command, then twenty at the same time. Ten of those are equal.")
        .hints(&[
            "Keep a map from each awaited log position to a channel or a result slot. Release the lock while you wait.",
            "Identify a call by the index and term that `start` returned. Equal commands belong to separate calls.",
            "If several calls wait on one Condvar, use `notify_all`.",
        ]),
    step(PART, 2, "step_early_result_rsm", SCRIPTED, |lab| early_result(lab))
        .shows("a result that arrives before `submit` waits is not lost")
        .situation("The thread that calls `submit` stalls after an unlock. Meanwhile its command is applied.")
        .hints(&[
            "The apply thread can receive a command as soon as `start` has added it to the log.",
            "Hold your lock from before you call `start` until you have recorded the position that you wait for.",
        ]),
    step(PART, 3, "step_replaced_rsm", SCRIPTED, |lab| replaced(lab))
        .shows("`submit` does not return the result of another leader's command")
        .situation(
            "A disconnected leader accepts a command, and the new leader commits another one at the same index. In the \
             second half of the step, the two commands are equal.",
        )
        .hints(&[
            "An index identifies a command only together with its term.",
            "Compare the term in `ApplyMsg::Command` with the term that `start` returned. If they differ, the call \
             must return `NoResult`. Do not submit the command again.",
        ]),
    step(PART, 4, "step_deposed_rsm", SCRIPTED, |lab| deposed(lab))
        .shows("`submit` returns when its server is deposed")
        .situation("A disconnected leader accepts commands and is then reconnected. No other command is submitted.")
        .hints(&[
            "Nothing arrives on the apply channel here, so a call that waits only for its index waits forever.",
            "Wait with a timeout, such as `recv_timeout` or `wait_for`. Then either give up or check whether \
             `raft.status()` still reports the term that `start` returned.",
            "If you give up after a timeout, choose one of 0.5 to 2 seconds.",
        ]),
    step(PART, 5, "step_kill_rsm", SCRIPTED, |lab| kill(lab))
        .shows("`submit` returns after `kill`")
        .situation("Calls are waiting at a disconnected leader when it is killed. More calls race with `kill`.")
        .hints(&[
            "A killed Raft may keep reporting that it is the leader, and may never close the apply channel.",
            "In `kill`, set a flag or drop the waiting calls' senders, and wake those calls.",
            "Kill Raft before you wake the calls. Otherwise, a new call can begin to wait in between.",
        ]),
    step(PART, 6, "step_snapshot_rsm", SCRIPTED, |lab| snapshot(lab))
        .shows("servers take snapshots and restore them after a restart")
        .situation("The test commits 90 commands with a log limit of 1000 bytes, then restarts all servers.")
        .hints(&[
            "Add up the sizes of the commands that you apply. When the sum reaches `max_raft_state`, take a snapshot \
             and reset the sum.",
            "`self.raft.snapshot(index, machine.snapshot().into())` needs the index of the last command that the \
             machine has applied. Apply that command before you encode the machine.",
            "After a restart, Raft sends its snapshot on the apply channel before any command.",
        ]),
    step(PART, 6, "step_install_rsm", SCRIPTED, |lab| install(lab))
        .shows("a snapshot from the leader replaces the state and ends the calls that it covers")
        .situation("Calls are waiting at a deposed leader when it receives a snapshot that covers their indexes.")
        .hints(&[
            "Restore every snapshot that Raft sends, even if the machine has already applied commands.",
            "Raft never delivers the entries that a snapshot covers, so calls that wait for them must return \
             `NoResult`.",
        ]),
];

fn apply(testbed: &Testbed) {
    const COMMANDS: usize = 3;

    let cluster = Cluster::start(testbed, 3, None);
    cluster.allow_giving_up(RUN_TIME_MAX);
    let leader = stable_leader(&cluster);
    let begun = labsim::elapsed();
    cluster.start_calls((leader + 1) % cluster.count(), 1);
    cluster.start_calls(leader, COMMANDS as u64);

    if !wait_until(call_timeout(), || cluster.ledger.lock().highest() >= COMMANDS) {
        let applied = cluster.ledger.lock().highest();
        let message = format!("the leader S{leader} received {COMMANDS} commands, but only {applied} were applied");
        cluster.end(REPLICA_BEHIND.finding(message).waited_since(begun));
    }
    cluster.catch_up();
    cluster.finish_calls("its server could reach a majority");
}

fn results(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let leader = stable_leader(&cluster);
    cluster.settle();

    let shared = cluster.new_label();
    cluster.start_calls(leader, 10);
    (0..10).for_each(|_| _ = cluster.start_call(leader, shared));
    cluster.finish_calls("its server could reach a majority");
}

fn early_result(testbed: &Testbed) {
    /// More than a heartbeat interval, and less than the shortest timeout that the handout allows.
    const STALL: Duration = Duration::from_millis(200);

    let cluster = Cluster::start(testbed, 3, None);
    let leader = stable_leader(&cluster);
    // The test cannot tell which of a call's unlocks follows `start`, so it tries each one.
    for skipped_unlocks in cluster.rounds(8) {
        cluster.stall_thread(leader, SUBMIT_THREAD, skipped_unlocks.into(), STALL);
        cluster.start_calls(leader, 1);
        cluster.run_for(STALL);
        cluster.finish_calls("its server could reach a majority");
    }
}

fn replaced(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    for round in cluster.rounds(4) {
        cluster.settle();
        let old = stable_leader(&cluster);
        cluster.disconnect(old);
        stable_leader(&cluster);

        let committed = cluster.new_label();
        let lost = if round < 2 { cluster.new_label() } else { committed };
        cluster.start_call(old, lost);
        cluster.commit_labeled(|| committed);
        heal_from_successor(&cluster, old);
        cluster.finish_calls("another leader had committed a command and the network had healed");
    }
}

fn deposed(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let old = stable_leader(&cluster);
    cluster.disconnect(old);
    cluster.start_calls(old, 3);
    stable_leader(&cluster);
    cluster.heal();
    cluster.finish_calls("another leader had been elected and the network had healed");
}

fn kill(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    for skipped_unlocks in cluster.rounds(KILL_UNLOCKS) {
        let leader = stable_leader(&cluster);
        cluster.disconnect(leader);
        cluster.start_calls(leader, 3);
        cluster.run_for(50 * MS);
        cluster.kill_all(leader, skipped_unlocks.into());
        outage(&cluster);
    }
}

fn snapshot(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, MAX_RAFT_STATE);
    commit_many(&cluster, LONG_LOG);
    cluster.settle();
    cluster.run_for(SECOND);
    cluster.check_sizes();
    outage(&cluster);
    cluster.settle();
}

fn install(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, MAX_RAFT_STATE);
    cluster.settle();
    let old = leader(&cluster);
    cluster.disconnect(old);

    // A service may only estimate its log size, so keep committing until the other servers have compacted their logs.
    let mut written = 0;
    while !cluster.connected().into_iter().all(|server| cluster.has_dropped(server, written)) {
        cluster.commit();
        written += COMMAND_BYTES;
        if written > LONG_LOG as usize * COMMAND_BYTES {
            cluster.run_for(SECOND);
            cluster.check_sizes();
        }
    }
    cluster.start_calls(old, 3);
    cluster.run_for(30 * MS);
    heal_from_successor(&cluster, old);
    cluster.settle();
}
