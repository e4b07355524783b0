//! Stalls a call to `start` after an unlock until its leader has been deposed. This round follows the recovery check.
//!
//! If `start` checks the role in one critical section and appends in another, it then appends as a follower. Random
//! faults almost never depose a leader between the two sections. The round works without a view.

use std::sync::Arc;

use labsim::thread;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::director::{Director, LEADER_LIMIT_MS, NEXT_LIMIT_MS};
use crate::check::{Code, Finding};
use crate::harness::{START_THREAD, for_declared_timeouts, server_id};

/// The scenario name of this round, which is numbered after the scenarios of the recipe.
pub(crate) const LATE_START: &str = "late start";
/// An upper bound on the stall. The round normally ends the stall much earlier.
const STALL_MAX: Duration = Duration::from_secs(30);
/// How long the round waits for `start` to return, or for entries to be replicated, in milliseconds.
const SETTLE_MS: u64 = 120;

/// Returns `None` if a wait times out.
pub(super) fn play(director: &mut Director<'_>) -> Option<()> {
    let lab = director.lab;
    lab.note_fault(format!(
        "{:.3}s a call of `start` stalls while its leader is deposed",
        labsim::elapsed().as_secs_f64()
    ));
    let old = director.leader_after(0, LEADER_LIMIT_MS)?;
    let (last_index, term) = lab.start(old.server, director.next_command())?;
    director.isolate(old.server);

    // Sometimes skip the first unlock, which may belong to a lock that guards only the `killed` flag.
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

    // Without a view, only the return value of `start` shows whether and where it appended an entry.
    let (index, entry_term) = director.wait(SETTLE_MS, |_| *result.lock())?;
    let is_after_successor = entry_term == term && index > last_index + 1;
    if is_after_successor || entry_term == new.term {
        let finding = Finding::of(Code::EntryNotOfLeader, server_id(old.server), labsim::elapsed());
        let finding = finding.index(index).actual(entry_term).term(new.term);
        lab.report(finding.detail(", although it was no longer the leader; `start` returned that entry"));
    }
    // Submit one more command, so that the watchers notice if the logs have diverged.
    director.offer(new.server, 1, None);
    director.sleep(2 * SETTLE_MS);
    Some(())
}
