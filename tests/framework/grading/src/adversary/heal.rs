//! Implements the final recovery check of an adversary run, which repairs all faults and checks that the cluster
//! recovers promptly.
//!
//! A bare majority is tested first, in isolation. This reveals bugs that the full cluster would hide, such as a
//! miscounted quorum or a follower that never catches up. The full cluster is tested next. The two time limits are six
//! and four times the longest election timeout that the program declares. They are measured from when all faults were
//! repaired, never from a fault, and are extended while followers are catching up in full batches.
//!
//! If only elections are being tested, the bare majority must also keep its leader while calls to all other servers
//! hang. A leader that calls its peers sequentially is deposed in this situation.

use std::cell::Cell;
use std::collections::BTreeSet;

use labsim::shared_sort;
use labsim::time::Duration;
use raft_interface::{Bytes, Index, Term};

use super::allowed::Allowed;
use super::director::Director;
use crate::check::at;
use crate::events;
use crate::harness::{BatchAllowance, Lab, for_declared_timeouts};

/// How long a bare majority of the servers may take to elect a leader and commit a command, once all faults are
/// repaired. It is in milliseconds, and is scaled for a Raft that declares unusual election timeouts.
const CORE_LIMIT_MS: u64 = 3000;
/// How long the whole cluster may take to have a leader and commit a command in the final recovery check, in
/// milliseconds. This phase starts when the other servers are reconnected to the bare majority that recovered first.
const ALL_LIMIT_MS: u64 = 2000;
/// How long an undisturbed leader must stay leader in the final recovery check, in milliseconds.
const STAY_MS: u64 = 1000;
/// The longest start delay of a new thread once all faults are repaired, in microseconds.
const START_US_MAX: u64 = 200;
/// How long the recovery check waits for a commit before it offers the same leader another command, in milliseconds.
const ASK_AGAIN_MS: u64 = 300;
/// The round number of the final recovery check. It is larger than any scenario's number, so that their decisions have
/// distinct IDs during shrinking.
const HEAL_ROUND: u64 = 0xfe;

/// Records that fault injection is over and the final recovery check is starting.
pub(super) fn begin_recovery(lab: &Lab) {
    lab.begin_round(HEAL_ROUND);
    lab.note_fault(format!("{:.3}s heal test", labsim::elapsed().as_secs_f64()));
    lab.findings().note_recovery();
    events::begins_recovery();
}

/// Records that the recovery check has passed, for a test that injects more faults afterwards.
pub(super) fn end_recovery(lab: &Lab) {
    lab.findings().note_end_of_recovery();
    events::ends_recovery();
}

/// Repairs all faults, and fails the run unless first a bare majority and then all servers make progress.
pub(super) fn heal_test(director: &mut Director<'_>, allowed: Allowed) {
    repair_all(director);
    let lab = director.lab;
    if lab.has_spare_servers() {
        lab.change_members(&Vec::from_iter(0..lab.count()));
    }
    let core = leave_core(lab);
    let name = if core.len() < lab.count() { "a bare majority" } else { "the whole cluster" };
    progress(director, allowed, &core, CORE_LIMIT_MS, name);
    if !allowed.commands {
        stays(director, &core);
    }

    lab.heal();
    let all: Vec<usize> = (0..lab.count()).collect();
    progress(director, allowed, &all, ALL_LIMIT_MS, "the whole cluster");
}

/// Leaves a random bare majority connected, and cuts all other servers off. Returns the majority.
pub(super) fn leave_core(lab: &Lab) -> Vec<usize> {
    let mut core: Vec<usize> = (0..lab.count()).collect();
    while core.len() > lab.count() / 2 + 1 {
        let away = usize::try_from(lab.below(core.len() as u64)).expect("a few servers");
        core.remove(away);
    }
    shared_sort::by_key(&mut core, |server| *server);
    if !lab.keeps_fault(|| format!("all servers but {} are cut off", lab.listed(core.iter().copied()))) {
        return (0..lab.count()).collect();
    }
    for one in 0..lab.count() {
        for other in (0..one).filter(|other| !core.contains(&one) || !core.contains(other)) {
            lab.join(one, other, false);
        }
    }
    core
}

/// Repairs all faults, and checks that lagging followers catch up although no new command arrives. The run fails unless
/// every server soon applies all that the leader has committed.
pub(super) fn catch_up_test(director: &mut Director<'_>) {
    repair_all(director);
    let lab = director.lab;
    let all: Vec<usize> = (0..lab.count()).collect();
    let begun = labsim::elapsed();
    let (limit, batches) = (limit(CORE_LIMIT_MS), BatchAllowance::begin(lab));
    let applied = |director: &Director<'_>| all.iter().map(|server| director.lab.applied(*server)).collect::<Vec<_>>();
    let has_leader = Cell::new(false);
    let has_caught_up = |director: &Director<'_>| {
        let statuses = statuses_of(director, &all);
        has_leader.set(one_leads(&statuses));
        // If a restarted Raft has not delivered its snapshot, warn about that instead of reporting a lagging server.
        if labsim::elapsed() > begun + limit / 2 {
            lab.restore_snapshots();
        }
        let [(leader, _)] = leaders(&statuses)[..] else { return None };
        let applied = applied(director);
        // Without a new command a leader cannot announce more than its commit index, even if it has applied more.
        let due = applied[leader].min(lab.shown_commit_index(leader).unwrap_or(Index::MAX));
        (has_leader.get() && applied.iter().all(|index| *index >= due)).then_some(())
    };
    let left = || (begun + limit + batches.gained(lab)).saturating_sub(labsim::elapsed());
    let mut caught_up = None;
    while caught_up.is_none() && !left().is_zero() {
        caught_up = director.wait(left().as_micros().div_ceil(1000).max(1) as u64, has_caught_up);
    }
    if caught_up.is_none() {
        let missing = if has_leader.get() {
            format!("with no new command, the services had applied only up to {:?}", applied(director))
        } else {
            "in the end the servers did not agree on a leader".to_owned()
        };
        let message = format!("{}, but {missing}", connected_wait("the whole cluster", &all, begun));
        lab.fail_waiting("NoProgress", begun, &all, &message)
    }
}

/// Repairs all faults, and makes disk syncs and thread starts fast from now on.
pub(super) fn repair_all(director: &mut Director<'_>) {
    director.repair();
    let lab = director.lab;
    for server in 0..lab.count() {
        lab.set_sync_delay(server, Duration::ZERO);
        lab.set_start_delay(server, Duration::from_micros(START_US_MAX));
    }
}

/// Checks that the servers in `group` get a stable leader: waits until one server has led them for [`STAY_MS`] without
/// any change of term or role. Fails the run on a timeout.
fn stays(director: &mut Director<'_>, group: &[usize]) {
    let lab = director.lab;
    let begun = labsim::elapsed();
    let (mut since, mut before, mut changes) = (begun, Vec::new(), 0);
    while labsim::elapsed() < begun + limit(CORE_LIMIT_MS) {
        let statuses = statuses_of(director, group);
        if statuses != before {
            let is_first_poll = before.is_empty();
            changes += usize::from(!is_first_poll);
            (since, before) = (labsim::elapsed(), statuses);
        } else if labsim::elapsed() >= since + limit(STAY_MS) && one_leads(&statuses) {
            return;
        }
        director.sleep(5);
    }
    let waited = connected_wait("a majority", group, begun);
    let mut message = format!("{waited}, but they never agreed on one leader for {} s", seconds(limit(STAY_MS)));
    if changes > 0 {
        message += &format!(" ({} of term or role seen)", counted(changes, "change"));
    }
    lab.fail_waiting("NoLeader", begun, group, &message)
}

/// A server's term and whether it claims to be the leader, or `None` if the server is down or paused.
type Status = Option<(Term, bool)>;

fn statuses_of(director: &Director<'_>, group: &[usize]) -> Vec<(usize, Status)> {
    group.iter().map(|server| (*server, director.lab.status(*server))).collect()
}

fn leaders(statuses: &[(usize, Status)]) -> Vec<(usize, Term)> {
    let leads =
        |(server, status): &(usize, Status)| status.filter(|(_, leads)| *leads).map(|(term, _)| (*server, term));
    statuses.iter().filter_map(leads).collect()
}

/// Returns whether these servers agree on one leader: all are up, all are in the same term, and exactly one claims to
/// lead.
fn one_leads(statuses: &[(usize, Status)]) -> bool {
    let is_in = |term: Term| statuses.iter().all(|(_, status)| status.is_some_and(|(other, _)| other == term));
    matches!(leaders(statuses)[..], [(_, term)] if is_in(term))
}

/// Returns the start of a sentence about a wait from `begun` until now, during which the servers in `group` were
/// connected. It does not say when they became connected, which may have been much earlier.
pub(super) fn connected_wait(name: &str, group: &[usize], begun: Duration) -> String {
    let names = Vec::from_iter(group.iter().map(|server| format!("S{server}"))).join(", ");
    let waited = seconds(labsim::elapsed() - begun);
    format!("the test waited {waited} s from {} with {name} ({names}) connected", at(begun))
}

fn counted(count: usize, noun: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

fn limit(usual_ms: u64) -> Duration {
    Duration::from_millis(for_declared_timeouts(usual_ms))
}

/// Converts a duration to seconds, rounded down to a tenth.
fn seconds(duration: Duration) -> f64 {
    (duration.as_millis() / 100) as f64 / 10.0
}

/// A command that a leader accepted during the final recovery check.
struct Offer {
    server: usize,
    term: Term,
    index: Index,
    command: Bytes,
    at: Duration,
}

/// Checks that the servers in `group` make progress: submits commands to their leader until all of them have applied
/// one. If the lab part has no commands, it only waits until they have one leader. After `limit_ms` it fails the run,
/// with a message that calls the group `name`.
fn progress(director: &mut Director<'_>, allowed: Allowed, group: &[usize], limit_ms: u64, name: &str) {
    let lab = director.lab;
    let mut offers: Vec<Offer> = Vec::new();
    let mut led = BTreeSet::new();
    let begun = labsim::elapsed();
    let batches = BatchAllowance::begin(lab);
    while labsim::elapsed() < begun + limit(limit_ms) + batches.gained(lab) {
        let statuses = statuses_of(director, group);
        let leaders = leaders(&statuses);
        led.extend(leaders.iter().copied());
        if !allowed.commands {
            if one_leads(&statuses) {
                return;
            }
            director.sleep(5);
            continue;
        }

        for (server, term) in leaders {
            let again = Duration::from_millis(ASK_AGAIN_MS);
            let is_asked =
                |offer: &Offer| (offer.server, offer.term) == (server, term) && offer.at + again > labsim::elapsed();
            if !offers.iter().any(is_asked) {
                let command = director.next_command();
                if let Some((index, term)) = lab.start(server, command.clone()) {
                    offers.push(Offer { server, term, index, command, at: labsim::elapsed() });
                }
            }
        }
        let is_done = |offer: &Offer| {
            group.iter().all(|server| lab.applied(*server) >= offer.index) && lab.is_agreed(offer.index, &offer.command)
        };
        if offers.iter().any(is_done) {
            return;
        }
        director.sleep(5);
    }

    let lacks_leader = led.is_empty() || !allowed.commands;
    let rule = if lacks_leader { "NoLeader" } else { "NoProgress" };
    let missing = match offers.len() {
        _ if lacks_leader => "they did not agree on a leader".to_owned(),
        0 => "`start` accepted no command".to_owned(),
        count => format!("no new command was applied on all of them, out of {count} accepted"),
    };
    let waited = connected_wait(name, group, begun);
    let message = format!("{waited}, but {missing} ({} seen)", counted(led.len(), "leader"));
    lab.fail_waiting(rule, begun, group, &message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::stub_server::StubServer;

    const COMMANDS: Allowed = Allowed { commands: true, crashes: false, snapshots: false };

    fn waits_for_stable_leader(lab: &Lab) {
        lab.run_for(Duration::from_millis(730));
        stays(&mut Director::new(lab), &[0, 1]);
    }

    fn waits_for_commit(lab: &Lab) {
        lab.run_for(Duration::from_millis(730));
        progress(&mut Director::new(lab), COMMANDS, &[0, 1], CORE_LIMIT_MS, "a majority");
    }

    #[test]
    fn the_start_of_a_wait_is_not_reported_as_a_reconnection() {
        for test in [waits_for_stable_leader, waits_for_commit] {
            let message = StubServer::IDLE.failure_of(test);
            assert!(message.starts_with("the test waited 3 s from 0.73"), "{message}");
        }
    }

    #[test]
    fn the_first_poll_is_not_a_change() {
        let message = StubServer::IDLE.failure_of(waits_for_stable_leader);
        assert!(!message.contains("change"), "{message}");

        let changes_once = StubServer { status: |ms| (Term::from(ms > 2000), false), ..StubServer::IDLE };
        let message = changes_once.failure_of(waits_for_stable_leader);
        assert!(message.contains("(1 change of term or role seen)"), "{message}");
    }

    #[test]
    fn a_leader_that_rejects_commands_is_not_reported_as_missing() {
        let message = StubServer { status: |_| (0, true), ..StubServer::IDLE }.failure_of(waits_for_commit);
        assert!(message.contains("`start` accepted no command (1 leader seen)"), "{message}");
    }

    #[test]
    fn followers_are_not_blamed_if_there_is_no_leader_to_catch_up_with() {
        let message = StubServer::IDLE.failure_of(|lab| catch_up_test(&mut Director::new(lab)));
        assert!(message.contains("the servers did not agree on a leader"), "{message}");
    }
}
