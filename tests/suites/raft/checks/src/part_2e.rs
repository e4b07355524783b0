//! Tests the optional (bonus) lab part 2E: membership changes (§6).
//!
//! S0, S1 and S2 form the initial configuration. The other servers also run from the start, but stay idle until they
//! are added.

use labsim::time::Duration;
use raft_config::Configuration;

use grading::harness::{ELECTION_TIME, Lab, Retry};
use grading::suites::{FIRST_MEMBERS, LabTest, PART_2E, Setup, test};
use grading::watch::{Goal, servers_of};
use testbed::check::{Code, Finding};

const FIRST: [usize; 3] = FIRST_MEMBERS;
const SPARE: [usize; 3] = [3, 4, 5];
const SNAPSHOT_EVERY: u64 = 10;

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_2E, "add_servers_2e", Setup::reliable(5), add_servers)
        .shows("a cluster grows from three servers to five and survives two crashes"),
    test(PART_2E, "catch_up_2e", Setup::reliable(6), catch_up)
        .shows("new servers do not affect the quorum until they have caught up"),
    test(PART_2E, "both_majorities_2e", Setup::reliable(6), both_majorities)
        .shows("a joint configuration needs both an old and a new majority"),
    test(PART_2E, "remove_leader_2e", Setup::reliable(4), remove_leader)
        .shows("leaders remove themselves until one server is left"),
    test(PART_2E, "removed_server_2e", Setup::reliable(3), removed_server)
        .shows("a removed server does not depose the leader"),
    test(PART_2E, "replace_all_2e", Setup::unreliable(6).snapshot_every(SNAPSHOT_EVERY), replace_all)
        .shows("all servers are replaced, and snapshots record the change")
        .must_see(&[Goal::SnapshotInstalled]),
];

/// Reduces the membership to the three `FIRST` servers, because [`Lab::new`] makes all servers members.
fn begin(lab: &Lab) {
    if lab.configuration().members().count() > FIRST.len() {
        lab.change_members(&FIRST);
    }
}

fn agree(lab: &Lab, servers: usize) {
    lab.one(lab.any_command(), servers, Retry::Yes);
}

fn without(servers: &[usize], server: usize) -> Vec<usize> {
    servers.iter().copied().filter(|other| *other != server).collect()
}

/// Waits until the latest configuration in a server's log satisfies the predicate `is_it`, for at most `ELECTION_TIME`.
fn reaches(lab: &Lab, server: usize, is_it: impl Fn(&Configuration) -> bool) {
    let deadline = labsim::elapsed() + ELECTION_TIME;
    while !is_it(&lab.configuration_of(server)) && labsim::elapsed() < deadline {
        lab.run_for(Duration::from_millis(1));
    }
}

fn is_joint(configuration: &Configuration) -> bool {
    matches!(configuration, Configuration::Joint { .. })
}

/// Gives the servers a chance to commit wrongly: offers each of them a command, and waits for `ELECTION_TIME`. The
/// watchers report any commit that lacks the required majority.
fn tempt(lab: &Lab) {
    (0..lab.count()).for_each(|server| _ = lab.start(server, lab.any_command()));
    lab.run_for(ELECTION_TIME);
}

/// 2E. Shows that added servers get the whole log, count toward the majority, and are still members after a crash.
/// Then the leader must reject configurations that do not start a change from these five servers.
fn add_servers(lab: &Lab) {
    begin(lab);
    agree(lab, 3);
    lab.change_members(&[0, 1, 2, 3]);
    lab.change_members(&[0, 1, 2, 3, 4]);
    agree(lab, 5);
    lab.crash(0);
    lab.crash(1);
    agree(lab, 3);
    lab.restart_all();
    agree(lab, 5);

    let leader = lab.check_one_leader();
    let voters = servers_of(0..5);
    let new = servers_of(0..4);
    for invalid in [
        Configuration::CatchingUp { old: servers_of(FIRST), new: new.clone() },
        Configuration::Joint { old: voters, new: new.clone() },
        Configuration::Stable(new),
    ] {
        lab.expect(lab.start(leader, invalid.to_command()).is_none(), "Membership.4", || {
            format!("S{leader} accepted {invalid}, but a change must begin with `CatchingUp` from all five voters")
        });
    }
}

/// 2E. Shows that new servers do not count toward a majority while they catch up. A leader that reaches only them
/// commits nothing, and one that reaches only the old servers keeps committing.
fn catch_up(lab: &Lab) {
    begin(lab);
    let all = [FIRST, SPARE].concat();
    agree(lab, 3);
    let leader = lab.check_one_leader();
    lab.split(&without(&FIRST, leader));
    lab.offer_members(leader, &all);
    tempt(lab);

    lab.split(&FIRST);
    agree(lab, 3);
    lab.offer_members(lab.check_one_leader(), &all);
    lab.run_for(ELECTION_TIME);
    agree(lab, 3);
    // The pending change cannot finish without S4 and S5, so replace it with another change.
    lab.split(&[4, 5]);
    lab.change_members(&[0, 1, 2, 3]);
    agree(lab, 4);
}

/// 2E. Shows that the joint configuration needs both majorities, by splitting the cluster during the change and
/// restarting its leader.
fn both_majorities(lab: &Lab) {
    begin(lab);
    let (mut old, mut new) = (FIRST, SPARE);
    for round in 0..4 {
        lab.slow_links();
        agree(lab, 3);
        let leader = lab.check_one_leader();
        lab.offer_members(leader, &new);
        reaches(lab, leader, is_joint);
        // The leader can reach only one of the two configurations, plus a minority of the other in some rounds.
        lab.split(&match round {
            0 | 3 => new.to_vec(),
            1 => without(&old, leader),
            _ => new[1..].to_vec(),
        });
        lab.offer_members(leader, &old); // The leader must reject this overlapping change.
        tempt(lab);
        lab.crash(leader);
        lab.restart(leader);
        tempt(lab);
        lab.heal();
        lab.change_members(&new);
        std::mem::swap(&mut old, &mut new);
    }
    agree(lab, 3);
}

/// 2E. Shows that a leader that removes itself leads until the removal is committed, and no longer counts toward a
/// majority.
fn remove_leader(lab: &Lab) {
    let mut members = vec![0, 1, 2, 3];
    lab.change_members(&members);
    while members.len() > 1 {
        lab.slow_links();
        agree(lab, members.len());
        let leader = lab.check_one_leader();
        members = without(&members, leader);
        lab.offer_members(leader, &members);
        reaches(lab, leader, |latest| !latest.is_voter(leader as u32));
        if lab.chance(0.5) {
            // In this partition, the leader has a majority only if it wrongly counts itself.
            lab.split(&members[members.len() / 2..]);
            tempt(lab);
            lab.heal();
        }
        lab.change_members(&members);
        lab.run_for(ELECTION_TIME);
        lab.disconnect(leader);
    }
    agree(lab, 1);
    lab.heal();
    lab.change_members(&FIRST);
    agree(lab, 3);
}

/// 2E. Shows that a removed server, which has missed its removal and keeps asking for votes, does not depose the
/// leader.
fn removed_server(lab: &Lab) {
    agree(lab, 3);
    let removed = (lab.check_one_leader() + 1) % 3;
    lab.disconnect(removed);
    lab.change_members(&without(&FIRST, removed));
    lab.run_for(ELECTION_TIME);
    let leader = lab.check_one_leader();
    let before = lab.status(leader);
    lab.connect(removed);
    let reconnected = labsim::elapsed();
    for _ in 0..300 {
        lab.run_for(Duration::from_millis(10));
        if lab.status(leader) != before {
            let message = format!(
                "S{leader} was deposed within {} ms after S{removed} reconnected; S{removed} is not in {}",
                (labsim::elapsed() - reconnected).as_micros().div_ceil(1000),
                lab.configuration()
            );
            lab.end(Finding::quoting(Code::RemovedServerDisrupts, message));
        }
    }
    agree(lab, 2);
}

/// 2E. Shows that all servers can be replaced, and that servers learn the membership both from their own snapshots and
/// from the ones that they receive.
fn replace_all(lab: &Lab) {
    let make_snapshot = |servers| (0..=SNAPSHOT_EVERY).for_each(|_| agree(lab, servers));
    make_snapshot(3);
    lab.change_members(&[0, 1, 5]);
    lab.crash(5);
    lab.change_members(&SPARE);
    FIRST.into_iter().for_each(|server| lab.crash(server));
    make_snapshot(2);
    lab.restart(5);
    agree(lab, 3);
    for server in SPARE {
        lab.crash(server);
        agree(lab, 2);
        lab.restart(server);
    }
    lab.restart_all();
    agree(lab, 3);
}
