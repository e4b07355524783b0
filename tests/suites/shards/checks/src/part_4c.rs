//! Tests lab part 4C: several controllers run concurrently. Every test except the first comes from MIT's lab 5C.

use grading::suites::{LabTest, test};
use labsim::time::Duration;

use crate::actors::Controller;
use crate::driver::{Driver, LOOP_PAUSE, play, toggled};
use crate::part_4b::{Predecessor, take_over};
use crate::workload::Workload;
use crate::{PART_4C, RELIABLE, UNRELIABLE};

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_4C, "numbers_out_of_turn_4c", RELIABLE, |lab| play(lab, None, numbers_out_of_turn))
        .shows("a configuration is ignored if its number is taken or too high"),
    test(PART_4C, "concurrent_reliable_4c", RELIABLE, |lab| play(lab, None, concurrent))
        .shows("four controllers race for each change"),
    test(PART_4C, "concurrent_unreliable_4c", UNRELIABLE, |lab| play(lab, None, concurrent))
        .shows("four controllers race on an unreliable network"),
    test(PART_4C, "partition_controller_join_4c", RELIABLE, |lab| play(lab, None, partition_controller_join))
        .shows("a controller reconnects to find its change already completed"),
    test(PART_4C, "partition_recovery_reliable_no_clerk_4c", RELIABLE, |lab| play(lab, None, no_clerk::<5>))
        .shows("old controllers reconnect after a takeover"),
    test(PART_4C, "partition_recovery_unreliable_no_clerk_4c", UNRELIABLE, |lab| play(lab, None, no_clerk::<3>))
        .shows("old controllers reconnect after a takeover on an unreliable network"),
    test(PART_4C, "partition_recovery_reliable_clerks_4c", RELIABLE, |lab| play(lab, None, clerks::<5>))
        .shows("clients run during controller takeovers"),
    test(PART_4C, "partition_recovery_unreliable_clerks_4c", UNRELIABLE, |lab| play(lab, None, clerks::<3>))
        .shows("clients run during controller takeovers on an unreliable network"),
];

const SECOND: Duration = Duration::from_secs(1);

/// A single controller is given configurations whose numbers are already taken or too high. A valid change must still
/// succeed afterward. MIT's lab has no equivalent test.
fn numbers_out_of_turn(store: &mut Driver) {
    store.fill();
    let [rejected, joining] = [(); 2].map(|()| store.add_group());
    for _ in 0..2 {
        let current = store.query();
        for number in [current.number, current.number + 2] {
            let mut wrong = toggled(&current, rejected);
            wrong.number = number;
            store.finish(store.controller.start(move |controller| controller.change_to(&wrong)));
        }
        store.change_to(toggled(&current, joining));
        store.check();
    }
}

/// Each controller repeatedly tries to add or remove its own group (ConcurrentReliable,
/// AcquireLockConcurrentUnreliable).
fn concurrent(store: &mut Driver) {
    store.fill();
    let groups = [(); 4].map(|()| store.add_group());
    let workload = Workload::on_all_shards(store, 2);
    let end = labsim::elapsed() + 4 * SECOND;
    let rivals = groups.map(|group| {
        store.add_controller().start(move |controller| {
            while labsim::elapsed() < end {
                controller.renew();
                controller.recover();
                let next = toggled(&controller.query(), group);
                controller.change_to(&next);
                labsim::thread::sleep(LOOP_PAUSE);
            }
        })
    });
    rivals.into_iter().for_each(|rival| store.finish(rival));

    // Every controller that won a claim has returned, so no change is left to recover.
    let members = store.query().groups;
    store.leave_and_remove(&Vec::from_iter(groups.into_iter().filter(|group| members.contains_key(group))));
    workload.stop(store);
    store.check();
}

/// A join hangs because its group is down, and its controller is cut off (PartitionControllerJoin).
fn partition_controller_join(store: &mut Driver) {
    store.fill();
    let (group, first) = (store.add_group(), store.add_controller());
    let joined = toggled(&store.query(), group);
    store.take_down(group);
    let proposal = joined.clone();
    let join = first.start(move |controller: &mut Controller| controller.change_to(&proposal));
    store.run_for(SECOND);
    store.cut_off(first.node());
    store.run_for(SECOND);

    store.bring_up(group);
    store.finish(store.add_controller().start(move |controller| controller.recover_to(&joined)));
    store.append_all();

    store.reconnect(first.node());
    store.finish(join);
    store.run_for(SECOND);
    store.check();
}

/// Controllers are cut off, and reconnect after the group that they were adding or removing has been shut down
/// (PartitionRecoveryReliableNoClerk, and Unreliable).
fn no_clerk<const TAKE_OVERS: u32>(store: &mut Driver) {
    store.fill();
    store.rounds(TAKE_OVERS).for_each(|_| take_over(store, Predecessor::Returns));
}

/// Five clients use all shards during the controller takeovers (PartitionRecoveryReliableClerks, and Unreliable).
fn clerks<const TAKE_OVERS: u32>(store: &mut Driver) {
    let workload = Workload::on_all_shards(store, 5);
    store.rounds(TAKE_OVERS).for_each(|_| take_over(store, Predecessor::Returns));
    workload.stop(store);
}
