//! Tests lab part 4A: moving shards, with only one controller active at a time.
//!
//! The first fourteen tests come from MIT's lab 5A, and the last five from MIT's 2021 lab 4. Each test's doc comment
//! ends with its original name.

use std::sync::Arc;

use grading::harness::Lab;
use grading::suites::{LabTest, test};
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::time::Duration;
use shard_config::{FIRST_GROUP, GroupId, shard_of};

use crate::actors::Controller;
use crate::cluster::Cluster;
use crate::disk_usage::{DiskUsage, Files};
use crate::driver::{Driver, KEYS, LOOP_PAUSE, initialized, key, key_of_each_shard, play, toggled};
use crate::workload::Workload;
use crate::{PART_4A, RELIABLE, UNRELIABLE};

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_4A, "init_query_4a", RELIABLE, init_query).shows("the first configuration is stored and read back"),
    test(PART_4A, "static_one_group_4a", RELIABLE, |lab| play(lab, None, static_one_group))
        .shows("one group serves all shards, even after a leader change"),
    test(PART_4A, "join_basic_4a", RELIABLE, |lab| play(lab, None, join_basic))
        .shows("a group joins, and each group serves only its own shards"),
    test(PART_4A, "delete_basic_4a", RELIABLE, |lab| play(lab, Some(10_000), delete_basic))
        .shows("a group's snapshot omits the shards that have moved away"),
    test(PART_4A, "join_leave_basic_4a", RELIABLE, |lab| play(lab, None, join_leave_basic))
        .shows("a group leaves and rejoins"),
    test(PART_4A, "many_join_leave_reliable_4a", RELIABLE, |lab| play(lab, None, many_join_leave))
        .shows("eight groups join and leave"),
    test(PART_4A, "many_join_leave_unreliable_4a", UNRELIABLE, |lab| play(lab, None, many_join_leave))
        .shows("eight groups join and leave on an unreliable network"),
    test(PART_4A, "shutdown_4a", RELIABLE, |lab| play(lab, None, shutdown)).shows("all groups restart from their logs"),
    test(PART_4A, "progress_shutdown_4a", RELIABLE, |lab| play(lab, None, progress_shutdown))
        .shows("groups serve their shards while other groups are down"),
    test(PART_4A, "progress_join_4a", RELIABLE, |lab| play(lab, None, progress_join))
        .shows("shards that do not move stay available during a change"),
    test(PART_4A, "one_concurrent_clerk_reliable_4a", RELIABLE, |lab| play(lab, None, concurrent_clerks::<1>))
        .shows("one client runs while eight groups join and leave"),
    test(PART_4A, "many_concurrent_clerks_reliable_4a", RELIABLE, |lab| play(lab, None, concurrent_clerks::<10>))
        .shows("ten clients run while eight groups join and leave"),
    test(PART_4A, "one_concurrent_clerk_unreliable_4a", UNRELIABLE, |lab| play(lab, None, concurrent_clerks::<1>))
        .shows("one client runs while groups join and leave on an unreliable network"),
    test(PART_4A, "many_concurrent_clerks_unreliable_4a", UNRELIABLE, |lab| play(lab, None, concurrent_clerks::<10>))
        .shows("ten clients run while groups join and leave on an unreliable network"),
    test(PART_4A, "snapshot_kv_4a", RELIABLE, |lab| play(lab, Some(1000), snapshot_kv))
        .shows("shards move, and all groups restart from their snapshots"),
    test(PART_4A, "miss_change_4a", RELIABLE, |lab| play(lab, Some(1000), miss_change))
        .shows("servers that missed shard moves catch up"),
    test(PART_4A, "concurrent_3_4a", RELIABLE, |lab| play(lab, Some(300), concurrent_3))
        .shows("all groups restart during changes while clients are running"),
    test(PART_4A, "unreliable_3_4a", UNRELIABLE, |lab| play(lab, Some(100), unreliable_3))
        .shows("clients run during changes, with snapshots and an unreliable network"),
    test(PART_4A, "deletion_4a", RELIABLE, |lab| play(lab, Some(1), deletion))
        .shows("no disk keeps a shard that has moved away"),
];

const SECOND: Duration = Duration::from_secs(1);
/// The size of a value in the tests that measure disk usage.
const LARGE_BYTES: usize = 1000;

/// Another controller reads the configuration that the first controller has stored (InitQuery).
pub(crate) fn init_query(lab: &Lab) {
    let cluster = Cluster::new(lab, None);
    initialized(&cluster);
    cluster.finish(cluster.add_controller().start(Controller::query));
}

/// The data survives a crash of the group's leader (StaticOneShardGroup).
pub(crate) fn static_one_group(store: &mut Driver) {
    store.fill();
    store.check();
    let group = store.raft_of(FIRST_GROUP);
    group.crash(group.check_one_leader());
    store.check();
}

/// After a join, the keys are divided between the two groups (JoinBasic).
fn join_basic(store: &mut Driver) {
    store.fill();
    let second = store.join_new(1)[0];
    for group in [FIRST_GROUP, second] {
        store.probe(group);
        store.check();
    }
}

/// The two groups' snapshots together are not much larger than the first group's snapshot before the join
/// (DeleteBasic).
fn delete_basic(store: &mut Driver) {
    // Write enough data that each group takes a fresh snapshot before the measurement, no matter how compact its
    // commands are.
    let use_all_keys = |store: &mut Driver| {
        store.check();
        store.put_all((0..KEYS).map(key), LARGE_BYTES);
        store.check();
    };
    store.put_all((0..KEYS).map(key), LARGE_BYTES);
    use_all_keys(store);
    let before = DiskUsage::measure(store, Files::OneSnapshotOfEachGroup);
    store.join_new(1);
    use_all_keys(store);
    before.check_moved_shards_are_gone(store);
    store.check_logs();
}

/// The first group gives all its shards away, and later takes half of them back. Then the requests from all moves are
/// replayed (JoinLeaveBasic).
fn join_leave_basic(store: &mut Driver) {
    store.fill();
    let second = store.join_new(1)[0];
    store.probe(FIRST_GROUP);
    store.check();

    store.leave(FIRST_GROUP);
    store.take_down(FIRST_GROUP);
    store.append_all();

    store.bring_up(FIRST_GROUP);
    store.join(FIRST_GROUP);
    store.append_all();
    store.echo_steps(|_| true);
    store.check();
    store.probe(second);
}

/// The keys spread over nine groups, and return to the first group (ManyJoinLeaveReliable, ManyJoinLeaveUnreliable).
fn many_join_leave(store: &mut Driver) {
    store.fill();
    let groups = store.join_new(8);
    store.probe(groups[0]);
    store.check();
    store.leave_and_remove(&groups);
    store.check();
}

/// Groups recover their shards from their logs after a restart (Shutdown).
fn shutdown(store: &mut Driver) {
    store.fill();
    let groups = store.join_new(2);
    store.probe(groups[0]);
    store.check();
    store.restart_groups();
    store.check();
}

/// A group keeps serving its shards while other groups are down (ProgressShutdown).
fn progress_shutdown(store: &mut Driver) {
    store.fill();
    let down = store.join_new(4)[..2].to_vec();
    let config = store.query();
    down.iter().for_each(|group| store.take_down(*group));
    store.finish(store.begin_check(&store.add_client(), |key| !down.contains(&config.owners[shard_of(key)])));
}

/// Groups keep serving their other shards at normal speed while they send or receive shards (ProgressJoin).
fn progress_join(store: &mut Driver) {
    const GETS: usize = 100;
    const ALLOWED: Duration = Duration::from_secs(8);

    store.fill();
    store.join_new(4);
    let (extra, before) = (store.add_group(), store.query());
    let (joined, is_over) = (toggled(&before, extra), Arc::new(AtomicBool::new(false)));
    let stays = |key: &str| before.owners[shard_of(key)] == joined.owners[shard_of(key)];

    // The change cannot finish while the new group is down, so a shard stays frozen.
    store.take_down(extra);
    let change = store.begin_change(joined.clone());
    store.run_for(SECOND);
    store.finish(store.begin_check(&store.client, stays));
    store.bring_up(extra);
    store.finish(change);

    let (mut next, mut other, is_told) = (before.clone(), joined.clone(), Arc::clone(&is_over));
    let changes = store.controller.start(move |controller| {
        while !is_told.load(Ordering::Relaxed) {
            next.number = controller.query().number + 1;
            controller.change_alone(&next);
            std::mem::swap(&mut next, &mut other);
            labsim::thread::sleep(LOOP_PAUSE);
        }
    });
    let keys = Vec::from_iter(key_of_each_shard().into_iter().filter(|key| stays(key)));
    let reads = store.client.start(move |client| {
        let (begun, mut keys) = (labsim::elapsed(), keys.iter().cycle());
        keys.by_ref().take(GETS).for_each(|key| _ = client.get(key));
        let took = labsim::elapsed() - begun;
        // A fast implementation finishes those gets after only a few changes, so keep reading for a while.
        for key in keys.take_while(|_| labsim::elapsed() < begun + 4 * SECOND) {
            client.get(key);
            labsim::thread::sleep(LOOP_PAUSE);
        }
        took
    });
    let took_ms = store.finish(reads).as_millis() as u64;
    store.economy(took_ms, ALLOWED.as_millis() as u64, "ms for 100 gets on unmoved shards during changes");
    is_over.store(true, Ordering::Relaxed);
    store.finish(changes);
    store.check();
}

/// Clients use all shards while the shards move (OneConcurrentClerk and ManyConcurrentClerk, Reliable and Unreliable).
fn concurrent_clerks<const CLIENTS: usize>(store: &mut Driver) {
    let workload = Workload::on_all_shards(store, CLIENTS);
    let groups = store.join_new(8);
    store.leave_and_remove(&groups);
    workload.stop(store);
}

/// Starts two more groups, and writes 30 values of the given size. Returns all three groups.
fn three_groups(store: &mut Driver, bytes: usize) -> [GroupId; 3] {
    store.put_all((0..30).map(key), bytes);
    [FIRST_GROUP, store.add_group(), store.add_group()]
}

/// Snapshots preserve both the moved shards and the configuration numbers that fence off outdated requests (Snapshot).
fn snapshot_kv(store: &mut Driver) {
    let [first, second, third] = three_groups(store, 20);
    store.join(second);
    store.join(third);
    store.leave(first);
    store.append_all();

    store.leave(second);
    store.join(first);
    store.append_all();
    store.run_for(SECOND);
    store.check();
    store.check_logs();

    store.restart_groups();
    store.append_all();
    store.echo_steps(|_| true);
    store.check();
}

/// One server of each group is down during changes, and is needed for a majority afterward (MissChange).
fn miss_change(store: &mut Driver) {
    let [first, second, third] = three_groups(store, 20);
    let crash = |store: &Driver, server| store.rafts().iter().for_each(|group| group.crash(server));
    let restart = |store: &Driver, server| store.rafts().iter().for_each(|group| group.restart(server));
    store.join(second);
    crash(store, 0);
    store.join(third);
    store.leave(second);
    store.leave(first);
    store.append_all();
    store.join(second);
    store.append_all();

    restart(store, 0);
    store.run_for(2 * SECOND);
    crash(store, 1);
    store.join(first);
    store.leave(third);
    store.append_all();

    restart(store, 1);
    store.run_for(SECOND);
    crash(store, 2);
    store.check();
    store.check_logs();
}

/// For twelve seconds two groups join and leave, and all groups restart at random points during those changes. Some
/// replies are lost, so that writes are retried across restarts (Concurrent3).
fn concurrent_3(store: &mut Driver) {
    let others = [store.add_group(), store.add_group()];
    store.faults().lose_write_replies(0.3);
    let workload = Workload::on_all_shards(store, 10);
    let up_to_900_ms = || store.run_for(Duration::from_millis(store.below(900)));
    let end = labsim::elapsed() + 12 * SECOND;
    while labsim::elapsed() < end {
        let next = others.iter().fold(store.query(), |config, group| {
            let mut next = toggled(&config, *group);
            next.number = config.number;
            next
        });
        let change = store.begin_change(next.next());
        up_to_900_ms();
        store.restart_groups();
        store.finish(change);
        up_to_900_ms();
    }
    workload.stop(store);
}

/// Ten clients keep running during six configuration changes (Unreliable3).
fn unreliable_3(store: &mut Driver) {
    let [first, second, third] = [FIRST_GROUP, store.add_group(), store.add_group()];
    let workload = Workload::on_all_shards(store, 10);
    for group in [second, third, first, second, second, first] {
        store.run_for(SECOND / 2);
        store.change_to(toggled(&store.query(), group));
    }
    store.run_for(SECOND);
    workload.stop(store);
}

/// After many moves, the nine servers use little more disk space in total than they did before (Challenge1Delete).
fn deletion(store: &mut Driver) {
    let [first, second, third] = three_groups(store, LARGE_BYTES);
    store.check();
    store.run_for(2 * SECOND);
    let before = DiskUsage::measure(store, Files::All);
    for group in [second, first, third, second, first, third].repeat(2).into_iter().chain([second, third]) {
        store.change_to(toggled(&store.query(), group));
    }
    store.check();
    store.run_for(2 * SECOND);
    before.check_moved_shards_are_gone(store);
}
