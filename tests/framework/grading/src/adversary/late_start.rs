//! Holds a call of `start` at one of its unlocks until its server has been deposed, after the adversary's other scenarios.
//!
//! A `start` that checks the role in one critical section and appends in another then appends as a follower. Random
//! faults hardly ever depose a leader between two such sections. This round uses only `status`, so it needs no view.

use std::sync::Arc;

use labsim::thread;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::director::{Director, LAST_SCENARIO, LEADER_LIMIT_MS, NEXT_LIMIT_MS};
use super::heal::end_recovery;
use crate::check::{Code, Finding};
use crate::harness::{START_THREAD, for_declared_timeouts, server_id};

/// The name of this round among a test's scenarios. Its number follows those of the recipe.
pub(crate) const LATE_START: &str = "late start";
/// The round ends the stall itself, long before this limit.
const STALL_MAX: Duration = Duration::from_secs(30);
/// The time that a server gets to receive entries, or to finish a call.
const SETTLE_MS: u64 = 120;

/// Plays the round, which has this `number`, on a cluster that has recovered.
pub(super) fn play_late_start(director: &mut Director<'_>, number: u64) {
    let lab = director.lab;
    if lab.only().is_none_or(|only| only == number)
        && labsim::elapsed() <= LAST_SCENARIO
        && lab.plays(number, || format!("the test plays scenario {number}, {LATE_START}"))
    {
        end_recovery(lab);
        lab.note_fault(format!(
            "{:.3}s a call of `start` stalls while its leader is deposed",
            labsim::elapsed().as_secs_f64()
        ));
        // A wait that times out only ends the round.
        let _ = play(director);
        director.repair();
    }
}

fn play(director: &mut Director<'_>) -> Option<()> {
    let lab = director.lab;
    let old = director.leader_after(0, LEADER_LIMIT_MS)?;
    let (last_index, term) = lab.start(old.server, director.next_command())?;
    director.isolate(old.server);

    // The first unlock may be of a lock that guards only the flag `killed`.
    lab.stall_thread(old.server, START_THREAD, u64::from(lab.chance(0.3)), STALL_MAX);
    let result = Arc::new(Mutex::new(None));
    let (caller, command, returned) = (lab.clone(), director.next_command(), Arc::clone(&result));
    thread::spawn_off_node(START_THREAD, move || {
        let accepted = caller.start(old.server, command);
        *returned.lock() = accepted;
    });

    // The successor replaces the old leader's last entry with several of its own.
    let new = director.leader_after(term, NEXT_LIMIT_MS)?;
    director.offer(new.server, 3, None);
    director.bring_back(old.server);
    let has_caught_up = |director: &Director<'_>| (director.lab.applied(old.server) > last_index).then_some(());
    director.wait(for_declared_timeouts(NEXT_LIMIT_MS), has_caught_up)?;
    lab.end_thread_stalls(old.server);

    // Without a view, only the result shows where the entry has gone.
    let (index, entry_term) = director.wait(SETTLE_MS, |_| *result.lock())?;
    let is_after_successor = entry_term == term && index > last_index + 1;
    if is_after_successor || entry_term == new.term {
        let finding = Finding::of(Code::EntryNotOfLeader, server_id(old.server), labsim::elapsed());
        let finding = finding.index(index).actual(entry_term).term(new.term);
        lab.report(finding.detail(", although it was no longer the leader; `start` returned that entry"));
    }
    // Another command shows whether the servers now disagree.
    director.offer(new.server, 1, None);
    director.sleep(2 * SETTLE_MS);
    Some(())
}
