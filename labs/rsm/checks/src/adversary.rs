//! The adversary shared by both parts. Each round provokes a race that a replicated state machine must handle, then
//! repairs all faults and checks that the service has recovered.
//!
//! Shrinking may remove any fault, so no round assumes that one has happened.

use std::sync::Arc;

use grading::harness::{RaftGroup, TermHistory};
use labsim::disk::{self, Change};
use labsim::time::Duration;
use parking_lot::Mutex;
use testbed::Testbed;

use crate::servers::{MS, SECOND, heal_from_successor, leader};

pub(crate) const ROUNDS: u32 = 6;

/// The number of rounds in [`play_fates`]. Across the seeds used for grading, two rounds cover every fate.
const FATE_ROUNDS: u64 = 2;

/// A log size limit that is exceeded after only a few commands, so that most rounds involve snapshots.
pub(crate) const SMALL_LOG: Option<usize> = Some(250);

/// The number of successful calls needed to grow the log beyond [`SMALL_LOG`] in either part.
const CALLS_PER_SNAPSHOT: u64 = 12;

/// The calls that the adversary makes, which differ between the parts.
pub(crate) trait Workload {
    /// Starts up to `count` calls at `server`, without waiting for them.
    fn start_calls(&mut self, server: usize, count: u64);

    /// Makes `count` calls to the connected servers, one after another.
    fn complete_calls(&mut self, count: u64);

    /// Drives the servers through the elections and replication that `history` describes, using this workload's calls.
    fn act_out(&mut self, history: &TermHistory);

    /// Returns the name of the threads that call `submit`, if it is known.
    fn submitting_thread(&self) -> Option<&'static str>;

    /// Tells the workload that threads may stall during the next `duration`, so even a correct call may time out.
    fn expect_stalls(&mut self, _duration: Duration) {}

    /// Waits for all calls, and checks their results. No faults remain at this point.
    fn settle(&mut self);
}

pub(crate) fn draw_servers(testbed: &Testbed) -> usize {
    if testbed.chance(0.75) { 3 } else { 5 }
}

/// Runs a series of randomly chosen rounds against `group`.
pub(crate) fn play(group: &RaftGroup, workload: &mut dyn Workload) {
    let trap = SnapshotTrap::install(group);
    for _ in group.rounds(ROUNDS) {
        match group.below(9) {
            0 | 1 => replace_entries(group, workload, 1 + group.below(4)),
            2 => replace_entries(group, workload, CALLS_PER_SNAPSHOT),
            3 => apply_before_the_wait(group, workload),
            4 | 5 => stall_under_load(group, workload),
            6 => workload.act_out(&replace_and_reelect(group)),
            7 => crash_during_snapshot(group, workload, &trap),
            _ => replay_under_load(group, workload),
        }
        group.heal();
        workload.settle();
    }
}

/// Runs rounds that each force a particular *fate* on a call's log entry, such as being overwritten by a later leader.
/// The rounds are numbered from `first_number` so that shrinking can identify them.
pub(crate) fn play_fates(group: &RaftGroup, workload: &mut dyn Workload, first_number: u64) {
    for round in 0..FATE_ROUNDS {
        if group.plays(first_number + round, || "the test acts out a history of terms".to_owned())
            && let Some(history) = TermHistory::for_fate(group, round)
        {
            workload.act_out(&history);
            workload.settle();
        }
    }
}

/// Leaves calls waiting at a deposed leader while its successor commits other commands at the same indexes. If
/// `commands` is large enough, the old leader receives a snapshot that covers the waiting calls.
fn replace_entries(group: &RaftGroup, workload: &mut dyn Workload, commands: u64) {
    let old = leader(group);
    group.disconnect(old);
    workload.start_calls(old, group.below(3));
    workload.complete_calls(commands);

    // If the service uses a timeout, the earlier calls may have given up by now, so start some more.
    workload.start_calls(old, 1 + group.below(3));
    group.run_for(30 * MS);
    if group.chance(0.5) {
        heal_from_successor(group, old);
    }
}

/// Returns a history in which a leader's entry is replaced, and the server is reelected before it applies the new one.
fn replace_and_reelect(group: &RaftGroup) -> TermHistory {
    let others = Vec::from_iter(1..group.count());
    TermHistory::new().term(0, 1, &[]).term(1, 1, &[0]).losing_acknowledgments().term(0, 1, &others)
}

/// A thread stalls inside `submit` for long enough that its command is applied before the thread begins to wait.
fn apply_before_the_wait(group: &RaftGroup, workload: &mut dyn Workload) {
    const STALL: Duration = Duration::from_millis(200);

    let Some(thread) = workload.submitting_thread() else { return };
    let leader = leader(group);
    for skipped_unlocks in 0..5 {
        group.stall_thread(leader, thread, skipped_unlocks, STALL);
        workload.start_calls(leader, 1);
        group.run_for(20 * MS);
        workload.start_calls(leader, group.below(3));
        group.run_for(STALL + 50 * MS);
    }
}

/// Threads stall while commands are applied and snapshots are taken. A restart then makes the servers use those
/// snapshots.
fn stall_under_load(group: &RaftGroup, workload: &mut dyn Workload) {
    workload.expect_stalls(2 * SECOND);
    (0..group.count()).for_each(|server| group.stall_random_threads(server, SECOND));
    for _ in 0..15 {
        workload.start_calls(leader(group), 1 + group.below(2));
        group.run_for(MS * group.below(100) as u32);
    }
    group.restart_all();
}

/// A server crashes while it saves a snapshot, which is either its own or one that it has received.
fn crash_during_snapshot(group: &RaftGroup, workload: &mut dyn Workload, trap: &SnapshotTrap) {
    let victim = group.any_server();
    if group.chance(0.5) {
        group.disconnect(victim);
        workload.complete_calls(CALLS_PER_SNAPSHOT);
        group.connect(victim);
    }
    trap.set(victim, group.below(4));
    for _ in 0..CALLS_PER_SNAPSHOT {
        workload.start_calls(leader(group), 1);
        group.run_for(30 * MS);
    }
    trap.remove();
}

/// All servers restart, and new calls arrive while the servers elect a leader and apply their old commands again.
fn replay_under_load(group: &RaftGroup, workload: &mut dyn Workload) {
    for _ in 0..2 {
        group.restart_all();
        workload.start_calls(group.any_server(), group.below(3));
        workload.start_calls(leader(group), 1 + group.below(2));
        group.run_for(300 * MS);
    }
}

/// Crashes one server shortly after it begins to write its next snapshot.
struct SnapshotTrap(Arc<Mutex<Option<Victim>>>);

struct Victim {
    server: usize,
    is_saving: bool,
    /// The number of writes and syncs to let through before crashing the server.
    writes_left: u64,
}

impl SnapshotTrap {
    fn install(group: &RaftGroup) -> Self {
        let trap = Arc::new(Mutex::new(None::<Victim>));
        let observed = Arc::clone(&trap);
        let weak_group = group.downgrade();
        disk::observe(move |written| {
            let mut trap = observed.lock();
            let Some(victim) = trap.as_mut() else { return };
            let Some(group) = weak_group.get().filter(|group| group.node(victim.server).id() == written.node) else {
                return;
            };
            victim.is_saving |= matches!(written.change, Change::File { name: "snapshot", .. });
            if !victim.is_saving {
                return;
            }
            if victim.writes_left > 0 {
                victim.writes_left -= 1;
                return;
            }
            let server = victim.server;
            *trap = None;
            drop(trap); // This thread belongs to the server, so the crash does not return.
            group.crash(server);
        });
        Self(trap)
    }

    fn set(&self, server: usize, writes_left: u64) {
        *self.0.lock() = Some(Victim { server, is_saving: false, writes_left });
    }

    fn remove(&self) {
        *self.0.lock() = None;
    }
}
