//! Tests lab part 2B: log replication and agreement (§5.3, §5.4.1).

use super::part_2a::IDLE_CALLS_MAX;
use std::ops::RangeInclusive;

use grading::harness::{ELECTION_TIME, Lab, Retry, command};
use grading::suites::{LabTest, PART_2B, Setup, test};
use grading::watch::{Applies, Goal};
use labsim::thread;
use labsim::time::Duration;
use raft_interface::{Bytes, Index};
use testbed::check::{Code, Finding, Rule};

const THREE: Setup = Setup::reliable(3).volatile();
const FIVE: Setup = Setup::reliable(5).volatile();

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_2B, "basic_agree_2b", THREE, basic_agree).shows("commands are committed in order"),
    test(PART_2B, "rpc_bytes_2b", THREE, rpc_bytes).shows("each command is sent to each peer about once"),
    test(PART_2B, "follower_failure_2b", THREE, follower_failure)
        .shows("commands commit after one follower fails, but not after both fail"),
    test(PART_2B, "leader_failure_2b", THREE, leader_failure).shows("a majority continues after its leader fails"),
    test(PART_2B, "fail_agree_2b", THREE, fail_agree).shows("a reconnected follower catches up"),
    test(PART_2B, "fail_no_agree_2b", FIVE, fail_no_agree)
        .shows("nothing is committed without a majority")
        .must_see(&[Goal::Conflict]),
    test(PART_2B, "concurrent_starts_2b", THREE, concurrent_starts)
        .shows("concurrently submitted commands are all committed"),
    test(PART_2B, "rejoin_2b", THREE, rejoin)
        .shows("an isolated leader's uncommitted entries are replaced when it rejoins")
        .must_see(&[Goal::Conflict]),
    test(PART_2B, "backup_2b", FIVE, backup)
        .shows("long, conflicting logs are repaired quickly")
        .must_see(&[Goal::Conflict]),
    test(PART_2B, "count_2b", THREE, count).shows("agreement does not take too many RPCs"),
];

/// Fails the run unless the clients' `count`-th command was committed at `index`, with only no-ops before it.
fn expect_index(lab: &Lab, index: Index, count: u64) {
    let due = lab.index_of_command(count);
    if index != due {
        let unoffered = lab.explain_index(due);
        let message =
            format!("a command was committed at index {index}, but the next index should be {due}{unoffered}");
        lab.end(wrong_index(message).guess_if(index > due && !unoffered.is_empty(), Applies::NO_OP_GUESS));
    }
}

/// Offers `command` to `leader`, and returns its index. Fails the run unless that index suits a command whose number among the
/// clients' commands is in `counts`.
fn start_as(lab: &Lab, leader: usize, command: Bytes, counts: RangeInclusive<u64>) -> Index {
    let taken = lab.start(leader, command);
    let [first, last] = [counts.start(), counts.end()].map(|count| lab.index_of_command(*count));
    if let Some((index, _)) =
        taken.filter(|(index, term)| (first..=last + lab.unapplied_no_ops_max(*term)).contains(index))
    {
        return index;
    }
    let due = if first == last { first.to_string() } else { format!("{first} or {last}") };
    let message =
        format!("the leader, S{leader}, should accept the next command at index {due}, but `start` returned {taken:?}");
    lab.end(wrong_index(message))
}

fn wrong_index(message: String) -> Finding {
    Finding::quoting(Code::ExpectationMissed, message).rule(Rule::Leaders2)
}

/// Returns the number of the server that is `steps` positions after `server`, wrapping around at the end.
fn after(lab: &Lab, server: usize, steps: usize) -> usize {
    (server + steps) % lab.count()
}

/// 2B. Shows that three commands, submitted one after another, are committed at indexes 1, 2 and 3, apart from no-ops.
/// The test injects no faults.
fn basic_agree(lab: &Lab) {
    for count in 1..=3 {
        expect_index(lab, lab.one(command(100 * count), 3, Retry::No), count);
    }
}

/// 2B. Shows that a leader sends each entry to each peer once, and not the whole log each time. The test injects no
/// faults.
fn rpc_bytes(lab: &Lab) {
    const COMMANDS: u64 = 10;
    const COMMAND_BYTES: u64 = 5000;
    /// The limit on the bytes sent: twice the 100,000 that ten commands to two peers need, because a leader may resend
    /// entries before it learns that they have arrived.
    const BYTES_MAX: u64 = 4 * COMMANDS * COMMAND_BYTES;

    lab.one(command(99), 3, Retry::No);
    let traffic = lab.network().traffic();
    let (begun, before) = (labsim::elapsed(), traffic.bytes());
    for count in 2..2 + COMMANDS {
        let random: Vec<u8> = (0..COMMAND_BYTES).map(|_| b'a' + (lab.below(26) as u8)).collect();
        expect_index(lab, lab.one(random, 3, Retry::No), count);
    }
    let bytes = traffic.bytes() - before;
    lab.economy_since(begun, bytes, BYTES_MAX, "bytes for ten commands of 5000");
}

/// 2B. Shows that two of three servers keep committing without the third, and that the leader alone commits nothing.
/// The test disconnects one follower, and later both.
fn follower_failure(lab: &Lab) {
    lab.one(command(101), 3, Retry::No);
    let leader = lab.check_one_leader();
    lab.disconnect(after(lab, leader, 1));
    lab.one(command(102), 2, Retry::No);
    lab.run_for(ELECTION_TIME);
    lab.one(command(103), 2, Retry::No);

    let leader = lab.check_one_leader();
    lab.disconnect(after(lab, leader, 1));
    lab.disconnect(after(lab, leader, 2));
    let index = start_as(lab, leader, command(104), 4..=4);
    lab.run_for(2 * ELECTION_TIME);
    lab.check_not_committed(index);
}

/// 2B. Shows that two of three servers keep committing without their leader, and that nothing is committed once all
/// three are isolated, no matter which server receives the command. The test disconnects the leader, and later its
/// successor.
fn leader_failure(lab: &Lab) {
    lab.one(command(101), 3, Retry::No);
    lab.disconnect(lab.check_one_leader());
    lab.one(command(102), 2, Retry::No);
    lab.run_for(ELECTION_TIME);
    lab.one(command(103), 2, Retry::No);

    lab.disconnect(lab.check_one_leader());
    for server in 0..lab.count() {
        lab.start(server, command(104));
    }
    lab.run_for(2 * ELECTION_TIME);
    // The first leader may have accepted the command at an index that the others have since committed.
    let applied = (1..).zip(lab.all_committed()).filter(|(_, applied)| *applied == command(104));
    applied.for_each(|(index, _)| lab.check_not_committed(index));
}

/// 2B. Shows that a follower that is disconnected and reconnected gets the commands that were committed without it.
fn fail_agree(lab: &Lab) {
    lab.one(command(101), 3, Retry::No);
    let leader = lab.check_one_leader();
    let away = after(lab, leader, 1);
    lab.disconnect(away);
    lab.one(command(102), 2, Retry::No);
    lab.one(command(103), 2, Retry::No);
    lab.run_for(ELECTION_TIME);
    lab.one(command(104), 2, Retry::No);
    lab.one(command(105), 2, Retry::No);

    // The follower may rejoin with a higher term and depose the leader.
    lab.connect(away);
    lab.one(command(106), 3, Retry::Yes);
    lab.run_for(ELECTION_TIME);
    lab.one(command(107), 3, Retry::Yes);
}

/// 2B. Shows that a leader commits nothing while three of its four peers are disconnected. When they are reconnected,
/// the commands that it accepted meanwhile may be replaced.
fn fail_no_agree(lab: &Lab) {
    lab.one(command(10), 5, Retry::No);
    let leader = lab.check_one_leader();
    let away = [1, 2, 3].map(|steps| after(lab, leader, steps));
    for server in away {
        lab.disconnect(server);
    }
    let index = start_as(lab, leader, command(20), 2..=2);
    lab.run_for(2 * ELECTION_TIME);
    lab.check_not_committed(index);

    for server in away {
        lab.connect(server);
    }
    // The disconnected servers may have elected another leader, which never received the command.
    let leader = lab.check_one_leader();
    start_as(lab, leader, command(30), 2..=3);
    lab.one(command(1000), 5, Retry::Yes);
}

/// Runs `body` with the current leader until one attempt completes within a single term. `body` returns `None` if the
/// term has changed, because accepted commands may then be lost.
fn in_one_term(lab: &Lab, body: impl Fn(usize) -> Option<()>) {
    const TRIES: u32 = 5;
    const PAUSE: Duration = Duration::from_secs(3);

    for attempt in 0..TRIES {
        if attempt > 0 {
            lab.run_for(PAUSE); // Allow time for an election.
        }
        if body(lab.check_one_leader()).is_some() {
            return;
        }
    }
    let all: Vec<usize> = (0..lab.count()).collect();
    let message = format!(
        "although nothing failed, in each of {TRIES} attempts the leader rejected a command or a server reported \
         another term"
    );
    lab.fail_waiting("NoLeader", Duration::ZERO, &all, &message)
}

/// 2B. Shows that when five threads submit commands to the leader concurrently, every command is committed. The test
/// injects no faults.
fn concurrent_starts(lab: &Lab) {
    const THREADS: u64 = 5;

    in_one_term(lab, |leader| {
        let (_, term) = lab.start(leader, command(1))?;
        let offer = |n| {
            let lab = lab.clone();
            thread::spawn("client", move || lab.start(leader, command(100 + n)).filter(|(_, now)| *now == term))
        };
        let clients: Vec<_> = (0..THREADS).map(offer).collect();
        let taken = clients.into_iter().filter_map(|client| client.join().expect("a client that fails ends the run"));
        let indexes: Vec<u64> = taken.map(|(index, _)| index).collect();
        if lab.status(leader).is_none_or(|(now, _)| now != term) {
            return None;
        }
        let committed: Vec<Bytes> =
            indexes.iter().map(|index| lab.wait(*index, 3, Some(term))).collect::<Option<_>>()?;
        for n in 0..THREADS {
            lab.expect(committed.contains(&command(100 + n)), "Leaders.2", || {
                format!("the command {} is missing from indexes {indexes:?}, which contain {committed:?}", 100 + n)
            });
        }
        Some(())
    });
}

/// 2B. Shows that the uncommitted entries of a leader that was cut off are replaced when it rejoins. The next leader is
/// then cut off and rejoins too.
fn rejoin(lab: &Lab) {
    lab.one(command(101), 3, Retry::Yes);
    let first = lab.check_one_leader();
    lab.disconnect(first);
    for doomed in [102, 103, 104] {
        lab.start(first, command(doomed));
    }
    lab.one(command(103), 2, Retry::Yes);

    let second = lab.check_one_leader();
    lab.disconnect(second);
    lab.connect(first);
    lab.one(command(104), 2, Retry::Yes);

    lab.connect(second);
    lab.one(command(105), 3, Retry::Yes);
}

/// 2B. Shows that logs that differ in many entries become equal within a few RPCs (§5.3). To make them differ, the test
/// twice disconnects servers until the leader has only one follower. Each of these two leaders accepts fifty commands
/// that are never committed.
fn backup(lab: &Lab) {
    const COMMANDS: u32 = 50;
    let offer = |server: usize| {
        for _ in 0..COMMANDS {
            lab.start(server, lab.any_command());
        }
    };
    let agree = |expected: usize| {
        for _ in 0..COMMANDS {
            lab.one(lab.any_command(), expected, Retry::Yes);
        }
    };

    lab.one(lab.any_command(), 5, Retry::Yes);
    // The first leader is left with one follower.
    let first = lab.check_one_leader();
    let others = [2, 3, 4].map(|steps| after(lab, first, steps));
    for server in others {
        lab.disconnect(server);
    }
    offer(first);
    lab.run_for(ELECTION_TIME / 2);

    // The other three agree on many commands.
    lab.disconnect(first);
    lab.disconnect(after(lab, first, 1));
    for server in others {
        lab.connect(server);
    }
    agree(3);

    // Then their leader, too, is left with one follower.
    let second = lab.check_one_leader();
    let spare = others.into_iter().find(|server| *server != second).expect("there are three");
    lab.disconnect(spare);
    offer(second);
    lab.run_for(ELECTION_TIME / 2);

    // Reconnect the first leader and its follower, along with one server that has the committed commands.
    (0..lab.count()).for_each(|server| lab.disconnect(server));
    for server in [first, after(lab, first, 1), spare] {
        lab.connect(server);
    }
    agree(3);

    lab.connect_all();
    lab.one(lab.any_command(), 5, Retry::Yes);
}

/// 2B. Shows that an election, agreement on commands and an idle cluster each stay within a limit on RPCs. The test
/// injects no faults.
fn count(lab: &Lab) {
    const COMMANDS: u64 = 10;
    // MIT's test allows 30 RPCs. However, a candidate may resend unanswered requests (§5.1), and with split votes such
    // an implementation needed up to 48.
    const ELECTION_MAX: u64 = 60;
    // A leader that sends every new command and commit index immediately has to resend entries that arrive out of
    // order. Such a leader needed at most 48 RPCs in 20,000 runs.
    const AGREEMENT_MAX: u64 = 48;

    lab.check_one_leader();
    let calls = lab.requests();
    lab.expect(calls >= 1, "Candidates.1", || "a leader was elected without a single RPC".to_owned());
    lab.economy_since(Duration::ZERO, calls, ELECTION_MAX, "calls for the first election");

    in_one_term(lab, |leader| {
        let (begun, before) = (labsim::elapsed(), lab.requests());
        let (first, term) = lab.start(leader, command(1))?;
        let commands: Vec<Bytes> = (0..COMMANDS + 1).map(|_| lab.any_command()).collect();
        for (due, offered) in (first + 1..).zip(&commands) {
            let (index, _) = lab.start(leader, offered.clone()).filter(|(_, now)| *now == term)?;
            if index != due {
                lab.end(wrong_index(format!("`start` returned index {index}, but the next index should be {due}")));
            }
        }
        for (index, offered) in (first + 1..first + 1 + COMMANDS).zip(&commands) {
            let applied = lab.wait(index, 3, Some(term))?;
            lab.expect(applied == *offered, "Leaders.2", || {
                format!(
                    "{applied:?} was applied at index {index}, but {offered:?} was accepted at that index in the \
                     same term"
                )
            });
        }
        let is_undisturbed = |server| lab.status(server).is_some_and(|(now, _)| now == term);
        if !(0..lab.count()).all(is_undisturbed) {
            return None;
        }
        lab.economy_since(begun, lab.requests() - before, AGREEMENT_MAX, "calls for agreement on twelve commands");
        Some(())
    });

    let (begun, before) = (labsim::elapsed(), lab.requests());
    lab.run_for(ELECTION_TIME);
    lab.economy_since(begun, lab.requests() - before, IDLE_CALLS_MAX, "calls in an idle second");
}
