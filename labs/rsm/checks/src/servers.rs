//! Starts the student's Raft for use by a service, and provides waiting helpers that both parts share.

use std::sync::Arc;

use grading::harness::{RaftGroup, for_declared_timeouts};
use grading::student::Start;
use labsim::channel::{self, Receiver};
use labsim::time::Duration;
use raft::{ApplyMsg, Raft};

pub(crate) const MS: Duration = Duration::from_millis(1);
pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// The time limit for a run. It is sufficient even for a Raft with the longest election timeout that the
/// handouts allow.
pub(crate) const RUN_TIME_MAX: Duration = Duration::from_secs(300);

/// The log size at which a service takes a snapshot in the scripted tests.
pub(crate) const MAX_RAFT_STATE: Option<usize> = Some(1000);

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Returns how long a call may take once nothing prevents it from returning. The handouts state this limit.
pub(crate) fn call_timeout() -> Duration {
    Duration::from_millis(for_declared_timeouts(10_000))
}

/// Starts a Raft peer, and returns it with its apply channel. The channel is unbuffered, as in lab 2.
pub(crate) fn start_raft(start: Start) -> (Arc<Raft>, Receiver<ApplyMsg>) {
    let (apply_tx, apply_rx) = channel::bounded(0);
    let settings = raft::Settings { batch_entries: start.settings.batch_entries };
    (Raft::new(start.ends, raft::ServerId(start.me.0), start.disk, apply_tx, settings), apply_rx)
}

/// Waits until `is_done` returns true, for at most `limit`. Returns false if the time ran out.
pub(crate) fn wait_until(limit: Duration, mut is_done: impl FnMut() -> bool) -> bool {
    let deadline = labsim::elapsed() + limit;
    while !is_done() {
        if labsim::elapsed() >= deadline {
            return false;
        }
        labsim::thread::sleep(POLL_INTERVAL);
    }
    true
}

/// Waits until a connected server claims to be the leader, and returns the one with the highest term.
pub(crate) fn leader(group: &RaftGroup) -> usize {
    let begun = labsim::elapsed();
    let mut leader = None;
    wait_until(call_timeout(), || {
        leader = group.connected_leaders().into_iter().max();
        leader.is_some()
    });
    let Some((_, leader)) = leader else {
        let message = format!("no connected server became leader within {} s", call_timeout().as_secs());
        group.fail_waiting("NoLeader", begun, &group.connected(), &message)
    };
    leader
}

/// Waits for a stable leader: one that still leads after two heartbeat intervals, with all connected servers in its
/// term. Such a server remains the leader as long as no messages are lost.
pub(crate) fn stable_leader(group: &RaftGroup) -> usize {
    loop {
        let leader = leader(group);
        group.run_for(2 * raft::HEARTBEAT_INTERVAL);
        let Some((term, true)) = group.status(leader) else { continue };
        let is_in_term = |server: usize| group.status(server).is_none_or(|(own, _)| own == term);
        if group.connected().into_iter().all(is_in_term) {
            return leader;
        }
    }
}

/// Heals the network after the former leader `old` was disconnected, beginning with the link from its successor.
///
/// This ensures that `old` learns of the new term together with the entries that replace its own.
/// Otherwise, a service that polls Raft's status would often fail its waiting calls first, hiding any bugs
/// in how it matches results to calls.
pub(crate) fn heal_from_successor(group: &RaftGroup, old: usize) {
    let successor = leader(group);
    if successor != old {
        group.change_link(successor, old, |link| link.up = true);
        group.run_for(2 * raft::HEARTBEAT_INTERVAL);
    }
    group.heal();
}

/// Crashes all servers, and restarts them a second later.
pub(crate) fn outage(group: &RaftGroup) {
    (0..group.count()).for_each(|server| group.crash(server));
    group.run_for(SECOND);
    group.heal();
}
