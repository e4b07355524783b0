//! Tests lab part 2C: persistence across crashes, and agreement on unreliable networks (the "State" box in Figure 2,
//! §5.4).

use grading::harness::{Bursts, ELECTION_TIME, Lab, Pacer, Retry, command};
use grading::suites::{LabTest, PART_2C, Setup, test};
use grading::watch::Goal;
use labsim::decision::Kind;
use labsim::thread;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::Bytes;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use testbed::check::Code;

/// The setup of `figure8_unreliable`. It allows many entries per AppendEntries, as small batches make too little
/// progress on that test's unreliable network.
const LONG_MESSAGES: Setup = Setup { batches: &[1000], ..Setup::unreliable(5).flexible(3) };

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_2C, "persist1_2c", Setup::reliable(3), persist1)
        .shows("committed commands survive when one or all servers crash"),
    test(PART_2C, "persist2_2c", Setup::reliable(5).flexible(5), persist2)
        .shows("the log survives crashes and restarts of different servers")
        .must_see(&[Goal::LeaderDeposed]),
    test(PART_2C, "persist3_2c", Setup::reliable(3).flexible(3), persist3)
        .shows("a leader and a follower crash while the third is cut off"),
    test(PART_2C, "figure8_2c", Setup::reliable(5).flexible(3), figure8).shows("leaders crash at the worst moments"),
    test(PART_2C, "unreliable_agree_2c", Setup::unreliable(5).flexible(3), unreliable_agree)
        .shows("agreement on a lossy network"),
    test(PART_2C, "figure8_unreliable_2c", LONG_MESSAGES, figure8_unreliable)
        .shows("leaders are cut off while messages are lost and delayed")
        .must_see(&[Goal::Conflict]),
    test(PART_2C, "reliable_churn_2c", Setup::reliable(5).flexible(3), churn)
        .shows("no committed command is lost when servers fail and recover")
        .must_see(&[Goal::LeaderDeposed]),
    test(PART_2C, "unreliable_churn_2c", Setup::unreliable(5).flexible(3), churn)
        .shows("no committed command is lost when servers fail on a lossy network")
        .must_see(&[Goal::LeaderDeposed]),
];

/// 2C. Shows that committed commands survive when all servers crash together, when the leader crashes, and when a
/// disconnected server crashes.
fn persist1(lab: &Lab) {
    lab.one(command(11), 3, Retry::Yes);
    lab.restart_all();
    lab.one(command(12), 3, Retry::Yes);

    let leader = lab.check_one_leader();
    lab.crash(leader);
    lab.restart(leader);
    lab.one(command(13), 3, Retry::Yes);

    let leader = lab.check_one_leader();
    lab.disconnect(leader);
    lab.one(command(14), 2, Retry::Yes);
    lab.crash(leader);
    lab.restart(leader);
    lab.connect(leader);
    // Let the restarted server catch up before disconnecting another one.
    lab.wait(lab.index_of_command(4), 3, None);

    let follower = (lab.check_one_leader() + 1) % lab.count();
    lab.disconnect(follower);
    lab.one(command(15), 2, Retry::Yes);
    lab.crash(follower);
    lab.restart(follower);
    lab.connect(follower);
    lab.one(command(16), 3, Retry::Yes);
}

/// 2C. Shows that the log survives five rounds in which servers crash and restart. Two followers crash, then the other
/// three servers, and then they restart in stages, so each majority shares a server with the one before.
fn persist2(lab: &Lab) {
    const ROUNDS: u32 = 5;

    let mut value = 10;
    let mut next = || {
        value += 1;
        command(value)
    };
    for _ in lab.rounds(ROUNDS) {
        lab.one(next(), 5, Retry::Yes);
        let leader = lab.check_one_leader();
        let server = |steps| (leader + steps) % lab.count();

        for steps in [1, 2] {
            lab.crash(server(steps));
        }
        lab.one(next(), 3, Retry::Yes);
        for steps in [0, 3, 4] {
            lab.crash(server(steps));
        }

        for steps in [1, 2] {
            lab.restart(server(steps));
        }
        lab.run_for(ELECTION_TIME);
        lab.restart(server(3));
        lab.one(next(), 3, Retry::Yes);
        for steps in [4, 0] {
            lab.restart(server(steps));
        }
    }
    lab.one(command(1000), 5, Retry::Yes);
}

/// 2C. Shows that agreement continues after the leader and a follower crash. The leader restarts first, and its only
/// peer is a server that has missed entries while it was disconnected. The follower restarts last.
fn persist3(lab: &Lab) {
    lab.one(command(101), 3, Retry::Yes);
    let leader = lab.check_one_leader();
    let [follower, away] = [1, 2].map(|steps| (leader + steps) % lab.count());
    lab.disconnect(away);
    lab.one(command(102), 2, Retry::Yes);

    lab.crash(leader);
    lab.crash(follower);
    lab.connect(away);
    lab.restart(leader);
    lab.one(command(103), 2, Retry::Yes);
    lab.restart(follower);
    lab.one(command(104), 3, Retry::Yes);
}

/// How a Figure 8 test removes and restores servers: either by crashing and restarting them, or by disconnecting and
/// reconnecting them.
struct Losses {
    lose: fn(&Lab, usize),
    is_there: fn(&Lab, usize) -> bool,
    bring_back: fn(&Lab, usize),
}

/// Repeatedly crashes or disconnects a leader soon after it accepts a command. Each round offers a command to every
/// server, and takes away the last one that accepted it. A server is brought back when fewer than a majority are left.
fn lose_leaders(lab: &Lab, rounds: Range<u64>, losses: &Losses) {
    const PAUSE_MS: u64 = 13;
    const LONG_PAUSE_MS: u64 = 500;

    let Losses { lose, is_there, bring_back } = losses;
    for _ in
        rounds.filter(|round| lab.plays(*round, || "a client offers a command to each server, and waits".to_owned()))
    {
        let takes = |server: &usize| lab.start(*server, lab.any_command()).is_some() && lab.is_connected(*server);
        let taken_by = (0..lab.count()).filter(takes).max();
        let max_ms = if lab.chance(0.1) { LONG_PAUSE_MS } else { PAUSE_MS };
        lab.run_for(Duration::from_millis(lab.below(max_ms)));
        if let Some(leader) = taken_by {
            lose(lab, leader);
        }
        let there = (0..lab.count()).filter(|server| is_there(lab, *server)).count();
        let server = lab.any_server();
        if there <= lab.count() / 2 && !is_there(lab, server) {
            bring_back(lab, server);
        }
    }
}

/// 2C. Shows that no committed entry is replaced during a thousand rounds in which leaders crash soon after accepting a
/// command. These crashes leave logs that end in entries from many different terms (Figure 8, §5.4.2).
fn figure8(lab: &Lab) {
    lab.one(lab.any_command(), 1, Retry::Yes);
    lose_leaders(lab, 0..1000, &Losses { lose: Lab::crash, is_there: Lab::is_up, bring_back: Lab::restart });
    lab.restart_missing();
    lab.one(lab.any_command(), lab.count(), Retry::Yes);
}

/// 2C. Shows that many concurrent clients get their commands committed on a network that loses one message in ten. No
/// server is disconnected or crashes.
fn unreliable_agree(lab: &Lab) {
    const ROUNDS: u32 = 49;
    const CLIENTS: u64 = 4;

    let mut clients = Vec::new();
    for round in lab.rounds(ROUNDS).map(|round| u64::from(round) + 1) {
        for client in 0..CLIENTS {
            let lab = lab.clone();
            clients.push(thread::spawn("client", move || {
                lab.one(command(100 * round + client), 1, Retry::Yes);
            }));
        }
        lab.one(command(round), 1, Retry::Yes);
    }
    lab.network().set_reliable(true);
    for client in clients {
        client.join().expect("a client that fails ends the run");
    }
    lab.one(command(100), lab.count(), Retry::Yes);
}

/// 2C. Shows that no committed entry is replaced during a thousand rounds in which leaders may be disconnected soon
/// after accepting a command (Figure 8, §5.4.2). After 200 rounds, the network also delays replies by up to 2.2
/// seconds. No server crashes.
fn figure8_unreliable(lab: &Lab) {
    /// The time limit for committing the test's final command. It is long because two replies in three arrive at least
    /// 200 ms late, so a correct leader that steps down when it loses contact with a majority is often replaced. With
    /// MIT's limit of 10 s, such a Raft would fail one run in a thousand.
    const LAST_AGREEMENT: Duration = Duration::from_secs(30);

    let lose = |lab: &Lab, leader| {
        if lab.chance(0.5) {
            lab.disconnect(leader);
        }
    };
    let losses = Losses { lose, is_there: Lab::is_connected, bring_back: Lab::connect };
    lab.one(lab.any_command(), 1, Retry::Yes);
    lose_leaders(lab, 0..200, &losses);
    lab.network().set_long_reordering(true);
    lose_leaders(lab, 200..1000, &losses);
    lab.connect_all();
    lab.one_within(LAST_AGREEMENT, lab.any_command(), lab.count(), Retry::Yes);
}

/// 2C. Shows that every command that a client saw committed is in the final log, although servers are disconnected and
/// crashed at random.
fn churn(lab: &Lab) {
    const CLIENTS: u64 = 3;
    const ROUNDS: u32 = 20;
    const ROUND: Duration = Duration::from_millis(700);
    const COMMANDS_PER_BURST: u64 = 5;

    let bursts = Bursts::new(COMMANDS_PER_BURST);
    let stop = Arc::new(AtomicBool::new(false));
    let seen = Arc::new(Mutex::new(Vec::new()));
    let client = |number| {
        let (lab, stop, seen) = (lab.clone(), Arc::clone(&stop), Arc::clone(&seen));
        let pacer = bursts.pacer(number);
        thread::spawn("client", move || churn_client(&lab, number, pacer, &stop, &seen))
    };
    let clients: Vec<_> = (0..CLIENTS).map(client).collect();
    for _ in 0..ROUNDS {
        if lab.chance(0.2) {
            lab.disconnect(lab.any_server());
        }
        if lab.chance(0.5) {
            let server = lab.any_server();
            if !lab.is_up(server) {
                lab.restart(server);
            }
            lab.connect(server);
        }
        if lab.chance(0.2) {
            lab.crash(lab.any_server());
        }
        // A round is long enough for an election, but not always long enough to commit a command.
        bursts.run_until_fault(lab.kept_pause(ROUND));
    }
    bursts.run_until_fault(ELECTION_TIME);
    lab.network().set_reliable(true);
    for server in 0..lab.count() {
        if !lab.is_up(server) {
            lab.restart(server);
        }
        lab.connect(server);
    }
    stop.store(true, Ordering::Relaxed);
    for client in clients {
        client.join().expect("a client that fails ends the run");
    }

    lab.run_for(ELECTION_TIME);
    lab.one(lab.any_command(), lab.count(), Retry::Yes);
    let log: BTreeSet<Bytes> = lab.all_committed().into_iter().collect();
    for value in seen.lock().iter() {
        lab.require(log.contains(value), Code::CommittedCommandLost, || {
            format!("a client saw {value:?} committed, but it is not in the log")
        });
    }
}

/// Runs one client of the churn test. The client submits bursts of commands until `stop` is set, and adds each command
/// that it sees committed to `seen`.
fn churn_client(lab: &Lab, number: u64, mut pacer: Pacer, stop: &AtomicBool, seen: &Mutex<Vec<Bytes>>) {
    const POLLS_MS: [u64; 5] = [10, 20, 50, 100, 200];
    const PAUSE_MS: u64 = 80;

    let mut draws = lab.stream();
    while !stop.load(Ordering::Relaxed) {
        pacer.wait_for_turn();
        let value = command(draws.next_u64());
        if !lab.keeps(Kind::Operation, 1 + number, || "a client offers a command to each server".to_owned()) {
            lab.run_for(Duration::from_millis(POLLS_MS[1]));
            continue;
        }
        // Submit the command to every server. If several believe that they are the leader, use the last one's index.
        let mut taken = None;
        for server in 0..lab.count() {
            taken = lab.start(server, value.clone()).or(taken);
        }
        let Some((index, _)) = taken else {
            lab.run_for(Duration::from_millis(PAUSE_MS + draws.below(PAUSE_MS)));
            continue;
        };
        for poll_ms in POLLS_MS {
            if let Some(applied) = lab.committed(index) {
                if applied == value {
                    seen.lock().push(value);
                }
                break;
            }
            lab.run_for(Duration::from_millis(poll_ms));
        }
    }
}
