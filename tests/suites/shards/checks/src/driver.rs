//! High-level actions for the tests: adding and removing groups, and writing and checking keys through one client.
//!
//! That client uses the same clerk throughout a test, so the clerk's cached configuration is out of date after each
//! change.

use std::collections::BTreeMap;
use std::ops::Deref;

use grading::harness::{Client, Lab};
use labsim::time::Duration;
use shard_config::{FIRST_GROUP, GroupId, SHARD_COUNT, ShardConfig, shard_of};
use testbed::check::{Code, Finding};

use crate::actors::Controller;
use crate::cluster::Cluster;
use crate::watch::Watcher;
use testbed::{Actor, ClientHandle};

/// The number of keys that [`Driver::fill`] writes. Together they cover every shard.
pub(crate) const KEYS: usize = 60;
/// The pause after each of several joins or leaves.
const CHANGE_PAUSE: Duration = Duration::from_millis(200);
/// How long a controller pauses between changes in a loop. A change in a shrunk run may take no time at all, so without
/// the pause, simulated time might never advance.
pub(crate) const LOOP_PAUSE: Duration = Duration::from_millis(20);

/// The handle through which a test's main thread controls a running store.
pub(crate) struct Driver {
    cluster: Cluster,
    pub(crate) client: Actor<Client>,
    pub(crate) controller: Actor<Controller>,
    /// The keys that only `client` writes, with their values.
    pub(crate) values: BTreeMap<String, String>,
    /// The number of values that `client` has written. Each value includes its sequence number, so no two are equal.
    writes: usize,
}

impl Deref for Driver {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

/// Starts a store whose first group owns all shards, runs `script` on it, and checks the history of its clients.
pub(crate) fn play(lab: &Lab, max_raft_state: Option<usize>, script: impl FnOnce(&mut Driver)) {
    let cluster = Cluster::new(lab, max_raft_state);
    let controller = initialized(&cluster);
    cluster.add_group();
    let mut driver = Driver { client: cluster.add_client(), controller, cluster, values: BTreeMap::new(), writes: 0 };
    script(&mut driver);
    driver.judge_history();
    driver.with_watcher(Watcher::test_ends);
    if max_raft_state.is_none() {
        driver.check_logs();
    }
}

/// Adds a controller, waits until it has stored the first configuration, and returns it.
pub(crate) fn initialized(cluster: &Cluster) -> Actor<Controller> {
    let controller = cluster.add_controller();
    cluster
        .finish(controller.start(|controller| controller.init(&ShardConfig::first(Cluster::addresses(FIRST_GROUP)))));
    controller
}

pub(crate) fn key(number: usize) -> String {
    format!("k{number}")
}

/// Returns a key in each shard, in the order of the shards. They are among the keys that [`Driver::fill`] writes.
pub(crate) fn key_of_each_shard() -> [String; SHARD_COUNT] {
    std::array::from_fn(|shard| (0..KEYS).map(key).find(|key| shard_of(key) == shard).expect("each shard has a key"))
}

/// Returns the next configuration, in which `group` leaves if it is a member of `current`, and joins otherwise.
pub(crate) fn toggled(current: &ShardConfig, group: GroupId) -> ShardConfig {
    match current.groups.contains_key(&group) {
        true => current.next().leave(group),
        false => current.next().join(group, Cluster::addresses(group)),
    }
}

impl Driver {
    pub(crate) fn query(&self) -> ShardConfig {
        self.finish(self.controller.start(Controller::query))
    }

    /// Starts the change to `next` on a new controller. No other controller may be active.
    pub(crate) fn begin_change(&self, next: ShardConfig) -> ClientHandle<()> {
        self.controller.start(move |controller| {
            controller.renew();
            controller.change_alone(&next);
        })
    }

    pub(crate) fn change_to(&self, next: ShardConfig) {
        self.finish(self.begin_change(next));
    }

    pub(crate) fn join(&self, group: GroupId) {
        self.change_to(self.query().next().join(group, Cluster::addresses(group)));
    }

    pub(crate) fn leave(&self, group: GroupId) {
        self.change_to(self.query().next().leave(group));
    }

    /// Starts `count` new groups, and adds them to the configuration one at a time.
    pub(crate) fn join_new(&self, count: usize) -> Vec<GroupId> {
        let join = |_| {
            let group = self.add_group();
            self.join(group);
            self.run_for(CHANGE_PAUSE);
            group
        };
        (0..count).map(join).collect()
    }

    /// Lets groups leave one by one, and shuts each group down after it has left.
    pub(crate) fn leave_and_remove(&self, groups: &[GroupId]) {
        for group in groups {
            self.leave(*group);
            self.take_down(*group);
            self.run_for(CHANGE_PAUSE);
        }
    }

    /// Writes [`KEYS`] short values.
    pub(crate) fn fill(&mut self) {
        self.put_all((0..KEYS).map(key), 20);
    }

    /// Puts a new value of at least `bytes` bytes into each key.
    pub(crate) fn put_all(&mut self, keys: impl IntoIterator<Item = String>, bytes: usize) {
        let puts = Vec::from_iter(keys.into_iter().map(|key| (key, format!("{:-<bytes$}", self.new_value()))));
        self.values.extend(puts.clone());
        self.finish(self.client.start(move |client| puts.iter().for_each(|(key, value)| client.put(key, value))));
    }

    /// Appends a new value to each key that the driver has written.
    pub(crate) fn append_all(&mut self) {
        let keys = Vec::from_iter(self.values.keys().cloned());
        let task = self.begin_appends(keys);
        self.finish(task);
    }

    /// Starts a task in which the driver's client appends a new value to each of these keys.
    pub(crate) fn begin_appends(&mut self, keys: impl IntoIterator<Item = String>) -> ClientHandle<()> {
        let appends = Vec::from_iter(keys.into_iter().map(|key| (key, self.new_value())));
        appends.iter().for_each(|(key, value)| self.values.entry(key.clone()).or_default().push_str(value));
        self.client.start(move |client| appends.iter().for_each(|(key, value)| client.append(key, value)))
    }

    fn new_value(&mut self) -> String {
        self.writes += 1;
        format!("(v{})", self.writes)
    }

    /// Reads each key that the driver has written, and fails the run if a value is not the expected one.
    pub(crate) fn check(&self) {
        self.finish(self.begin_check(&self.client, |_| true));
    }

    /// Starts a task in which `client` checks the keys that satisfy `is_wanted`.
    pub(crate) fn begin_check(&self, client: &Actor<Client>, is_wanted: impl Fn(&str) -> bool) -> ClientHandle<()> {
        let (mut values, cluster) = (self.values.clone(), self.cluster.clone());
        values.retain(|key, _| is_wanted(key));
        client.start(move |client| {
            for (key, value) in values {
                if client.get(&key) != value {
                    cluster.judge_history();
                    cluster
                        .end(Finding::quoting(Code::HarnessFault, format!("another client unexpectedly wrote {key}")));
                }
            }
        })
    }

    /// Shuts a group down, and reads each shard with a new client. Reads of other groups' shards must succeed, while
    /// reads of this group's shards must block until it restarts.
    pub(crate) fn probe(&self, group: GroupId) {
        let config = self.query();
        self.take_down(group);
        let read =
            |(key, owner): (String, GroupId)| (owner, self.begin_check(&self.add_client(), |other| other == key));
        let reads = key_of_each_shard().into_iter().zip(config.owners).map(read);
        let (waiting, served): (Vec<_>, Vec<_>) = reads.partition(|(owner, _)| *owner == group);
        served.into_iter().for_each(|(_, read)| self.finish(read));
        self.run_for(Duration::from_secs(1));
        if let Some((_, read)) = waiting.iter().find(|(_, read)| read.is_done()) {
            let text = format!(
                "{} read a shard owned by g{group} while all of that group's servers were down",
                read.node().name()
            );
            self.end(Finding::quoting(Code::ForeignShardServed, text));
        }
        self.bring_up(group);
        waiting.into_iter().for_each(|(_, read)| self.finish(read));
    }

    pub(crate) fn restart_groups(&self) {
        let groups = self.rafts();
        groups.iter().for_each(|group| group.crash_all());
        groups.iter().for_each(|group| group.restart_missing());
    }

    /// Fails the run if a log is too long, or if a server took a snapshot while snapshots were disabled.
    pub(crate) fn check_logs(&self) {
        self.rafts().iter().for_each(|group| group.check_sizes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_thirty_keys_are_in_all_shards() {
        let keys = Vec::from_iter((0..30).map(key));
        assert_eq!(Vec::from_iter(key_of_each_shard().into_iter().filter(|key| !keys.contains(key))), [""; 0]);
    }
}
