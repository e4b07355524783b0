//! Tests lab part 4B: a controller fails, and another controller completes its change. The tests come from MIT's lab
//! 5B.

use std::sync::Arc;

use grading::suites::{LabTest, test};
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::time::Duration;
use parking_lot::Mutex;
use shard_config::{FIRST_GROUP, GroupId};
use testbed::check::{Code, Finding};

use crate::driver::{Driver, LOOP_PAUSE, play, toggled};
use crate::{PART_4B, RELIABLE};

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_4B, "join_leave_4b", RELIABLE, |lab| play(lab, None, join_leave))
        .shows("a change waits for a group that is down"),
    test(PART_4B, "recover_controller_4b", RELIABLE, |lab| play(lab, None, recover_controller))
        .shows("a new controller completes a disconnected controller's change"),
];

/// What happens to a controller after another controller has taken over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Predecessor {
    StaysAway,
    Returns,
}

/// A join must wait for the shards' source group, and a leave must wait for their destination group (JoinLeave).
fn join_leave(store: &mut Driver) {
    store.fill();
    let second = store.add_group();
    change_while_down(store, second, FIRST_GROUP);
    change_while_down(store, FIRST_GROUP, second);
    store.take_down(FIRST_GROUP);
    store.check();
}

/// Lets `group` join or leave while the group `down` is down. The change must finish only after `down` restarts.
fn change_while_down(store: &Driver, group: GroupId, down: GroupId) {
    let next = toggled(&store.query(), group);
    store.take_down(down);
    let change = store.begin_change(next.clone());
    store.run_for(Duration::from_secs(2));
    if change.is_done() {
        let text =
            format!("configuration {} became current although g{down} was down throughout the change", next.number);
        store.end(Finding::quoting(Code::PublishedEarly, text));
    }
    store.bring_up(down);
    store.finish(change);
}

/// Five controllers fail one after the other (RecoverCtrler).
fn recover_controller(store: &mut Driver) {
    store.fill();
    store.rounds(5).for_each(|_| take_over(store, Predecessor::StaysAway));
}

/// Runs a controller that repeatedly adds and removes a new group. The controller gets stuck when the first group goes
/// down, and is then disconnected. Another controller completes its change, and the new group is removed.
pub(crate) fn take_over(store: &Driver, predecessor: Predecessor) {
    let (group, first, is_over) = (store.add_group(), store.add_controller(), Arc::new(AtomicBool::new(false)));
    let last_proposal = Arc::new(Mutex::new(None));
    let (proposal, is_told) = (Arc::clone(&last_proposal), Arc::clone(&is_over));
    let changes = first.start(move |controller| {
        loop {
            let next = toggled(&controller.query(), group);
            if is_told.load(Ordering::Relaxed) {
                return;
            }
            *proposal.lock() = Some((next.clone(), labsim::elapsed()));
            controller.change_to(&next);
            labsim::thread::sleep(LOOP_PAUSE);
        }
    });
    store.run_for(Duration::from_millis(1000 + store.below(400)));
    store.take_down(FIRST_GROUP);
    store.run_for(Duration::from_secs(1));
    store.cut_off(first.node());
    is_over.store(true, Ordering::Relaxed);
    store.run_for(Duration::from_millis(if predecessor == Predecessor::Returns { 1000 } else { 200 }));
    store.bring_up(FIRST_GROUP);

    // A change must be recovered only if its controller had already sent a request to a group.
    let proposal = last_proposal.lock().clone();
    let has_begun = |since| store.with_watcher(|watcher| watcher.has_called_a_group(&first.node().name(), since));
    let interrupted = proposal.clone().filter(|(_, since)| has_begun(*since));
    store.finish(store.add_controller().start(move |controller| match interrupted {
        Some((next, _)) => controller.recover_to(&next),
        None => _ = controller.recover(),
    }));
    // Use up the number of the last proposed configuration, so that the first controller cannot add a group that has
    // been shut down.
    let last_number = proposal.map_or(0, |(next, _)| next.number);
    let mut current = store.query();
    while current.groups.contains_key(&group) || current.number < last_number {
        current = toggled(&current, group);
        store.change_to(current.clone());
    }
    store.take_down(group);

    match predecessor {
        Predecessor::StaysAway => first.node().crash(),
        Predecessor::Returns => {
            store.reconnect(first.node());
            store.finish(changes);
        }
    }
    store.check();
}
