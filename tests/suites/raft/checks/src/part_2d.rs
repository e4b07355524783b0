//! Tests lab part 2D: log compaction (§7).

use labsim::decision::Kind;
use raft_interface::Index;

use crate::steps::old_snapshot_reply;
use grading::harness::{Lab, Retry};
use grading::suites::{LabTest, PART_2D, Setup, test};
use grading::watch::Goal;
use testbed::check::Code;

/// The interval, in log entries, at which the test's service takes snapshots.
pub(crate) const SNAPSHOT_EVERY: u64 = 10;

/// The limit in bytes on Raft's persistent state without the snapshot: the remaining log, the term and the vote.
pub(crate) const STATE_BYTES_MAX: u64 = 1999;

/// The maximum number of commands that Raft may keep in memory without a warning, in a test with snapshots and no
/// faults. This covers the commands since the last snapshot, plus an equal number that are still being discarded.
const HELD_MAX: u64 = 2 * SNAPSHOT_EVERY;

const SNAPSHOTS: Setup = Setup::reliable(3).snapshot_every(SNAPSHOT_EVERY).flexible(3);
const UNRELIABLE: Setup = Setup::unreliable(3).snapshot_every(SNAPSHOT_EVERY).flexible(3);

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_2D, "snapshot_basic_2d", SNAPSHOTS, |lab| snapshots(lab, Fault::None))
        .shows("snapshots keep the log short"),
    test(PART_2D, "snapshot_install_2d", SNAPSHOTS, |lab| snapshots(lab, Fault::Cut))
        .shows("a reconnected server receives a snapshot")
        .must_see(&[Goal::SnapshotInstalled]),
    test(PART_2D, "snapshot_install_unreliable_2d", UNRELIABLE, |lab| snapshots(lab, Fault::Cut))
        .shows("a reconnected server receives a snapshot on a lossy network")
        .must_see(&[Goal::SnapshotInstalled]),
    test(PART_2D, "snapshot_install_crash_2d", SNAPSHOTS, |lab| snapshots(lab, Fault::Crash))
        .shows("a restarted server receives a snapshot")
        .must_see(&[Goal::SnapshotInstalled]),
    test(PART_2D, "snapshot_install_uncrash_2d", UNRELIABLE, |lab| snapshots(lab, Fault::Crash))
        .shows("a restarted server receives a snapshot on a lossy network")
        .must_see(&[Goal::SnapshotInstalled]),
    test(PART_2D, "snapshot_all_crash_2d", SNAPSHOTS, snapshot_all_crash)
        .shows("all servers crash and recover from snapshots"),
    test(PART_2D, "snapshot_init_2d", SNAPSHOTS, snapshot_init)
        .shows("a snapshot survives restarts, outdated calls and a reelection"),
];

/// What happens to one server in each round of a snapshot test, while the others continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fault {
    None,
    Cut,
    Crash,
}

/// 2D. Shows that logs stay short, and that a server catches up after missing entries that the others have compacted
/// into snapshots. In each of 30 rounds, `Fault::Cut` disconnects one server and `Fault::Crash` crashes one, which is
/// the leader in every third round. `Fault::None` injects no faults.
fn snapshots(lab: &Lab, fault: Fault) {
    const ROUNDS: u32 = 30;
    const STARTS_MIN: u64 = 5;
    const STARTS_MORE: u64 = 10;

    lab.one(lab.any_command(), lab.count(), Retry::Yes);
    for round in lab.rounds(ROUNDS) {
        let leader = lab.check_one_leader();
        let follower = (leader + 1) % lab.count();
        // In every third round, the fault hits the leader instead of a follower.
        let (victim, sender) = if round % 3 == 1 { (leader, follower) } else { (follower, leader) };
        match fault {
            Fault::None => {}
            Fault::Cut => lab.disconnect(victim),
            Fault::Crash => lab.crash(victim),
        }
        if fault != Fault::None {
            lab.one(lab.any_command(), lab.count() - 1, Retry::Yes);
        }
        // These commands may or may not be enough to trigger another snapshot.
        for _ in 0..STARTS_MIN + lab.below(STARTS_MORE) {
            let command = lab.any_command();
            if lab.keeps(Kind::Operation, 0, || format!("a client offers a command to S{sender}")) {
                lab.start(sender, command);
            }
        }
        // Wait until every available server has applied the commands.
        let up = if fault == Fault::None { lab.count() } else { lab.count() - 1 };
        lab.one(lab.any_command(), up, Retry::Yes);
        check_state_bytes(lab);
        if fault == Fault::None {
            lab.soft_limit(None, lab.commands_held(), HELD_MAX, "commands held in memory");
        }
        match fault {
            Fault::None => continue,
            Fault::Cut => lab.connect(victim),
            Fault::Crash => lab.restart(victim),
        }
        lab.one(lab.any_command(), lab.count(), Retry::Yes);
    }
}

fn check_state_bytes(lab: &Lab) {
    for server in (0..lab.count()).filter(|server| lab.is_up(*server)) {
        let bytes = lab.state_bytes(server);
        lab.economy(bytes as u64, STATE_BYTES_MAX, "bytes on a disk in other files than `snapshot`");
    }
}

/// 2D. Shows that after all servers crash and restart from their snapshots, the log continues where it ended.
fn snapshot_all_crash(lab: &Lab) {
    const ROUNDS: u32 = 5;
    const COMMANDS_MIN: u64 = 5;
    const COMMANDS_MORE: u64 = 10;

    lab.one(lab.any_command(), 3, Retry::Yes);
    for _ in lab.rounds(ROUNDS) {
        for _ in 0..COMMANDS_MIN + lab.below(COMMANDS_MORE) {
            lab.one(lab.any_command(), 3, Retry::Yes);
        }
        let before = lab.one(lab.any_command(), 3, Retry::Yes);
        lab.restart_all();
        let after = lab.one(lab.any_command(), 3, Retry::Yes);
        lab.require(after > before, Code::IndexReused, || {
            format!(
                "after all servers crashed, a command was committed at index {after}, but the log had already \
                 reached index {before}"
            )
        });
    }
}

/// 2D. Shows that a snapshot survives when all servers crash and restart twice in a row. Saving new entries between the
/// crashes must not erase it, and neither must calls of `snapshot` with an index that it covers. Finally, a follower is
/// cut off, and an InstallSnapshot reaches it only after the leader has been reelected. It must still catch up.
fn snapshot_init(lab: &Lab) {
    lab.one(lab.any_command(), 3, Retry::Yes);
    // Commit enough commands to trigger a snapshot.
    for _ in 0..=SNAPSHOT_EVERY {
        lab.one(lab.any_command(), 3, Retry::Yes);
    }
    lab.restart_all();
    // Commit one more command, so that the servers save their state again.
    lab.one(lab.any_command(), 3, Retry::Yes);
    lab.restart_all();
    let last = lab.one(lab.any_command(), 3, Retry::Yes);

    repeat_snapshots(lab, (last + 1) / SNAPSHOT_EVERY * SNAPSHOT_EVERY - 1);
    // Save again and restart, which shows whether those calls have replaced the snapshot's data.
    lab.one(lab.any_command(), 3, Retry::Yes);
    lab.restart_all();
    lab.one(lab.any_command(), 3, Retry::Yes);

    old_snapshot_reply::graded(lab);
}

/// Calls `snapshot` on each server with `index`, at which its service has taken the latest snapshot, and then with the
/// index before that.
pub(crate) fn repeat_snapshots(lab: &Lab, index: Index) {
    for server in 0..lab.count() {
        lab.repeat_snapshot(server, index);
        lab.repeat_snapshot(server, index - 1);
    }
}
