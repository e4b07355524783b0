//! The client workloads that most tests use. The clients race to update a few keys while faults are injected.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use grading::harness::TermHistory;
use labsim::decision::Kind;
use labsim::rand::Stream;
use labsim::time::Duration;
use testbed::{ClientHandle, Fault, FaultRule, Leg, Testbed};

use super::client::{Client, RecordedClerk};
use super::cluster::Cluster;
use crate::adversary::Workload;
use crate::servers::{MS, SECOND, outage};

const ROUNDS: u32 = 3;
/// The number of network partitions per round, if partitions are enabled.
const PARTITIONS: u32 = 2;
/// Multiplied by the number of clients, this gives the maximum pause between a client's turns. More frequent calls
/// would slow down the run without finding more bugs.
const PAUSE_PER_CLIENT: Duration = Duration::from_millis(60);

/// A test in which clients repeatedly put a key at its latest version and then read it.
#[derive(Clone, Copy)]
pub(super) struct Race {
    pub(super) servers: usize,
    pub(super) clients: u32,
    pub(super) keys: u64,
    pub(super) max_raft_state: Option<usize>,
    /// True if the servers are split into two random groups several times in each round.
    pub(super) has_partitions: bool,
    /// True if all servers crash at the end of each round, while calls are in progress.
    pub(super) has_crashes: bool,
}

impl Race {
    pub(super) fn run(self, testbed: &Testbed) {
        let cluster = Cluster::start(testbed, self.servers, self.max_raft_state);
        let clients = Vec::from_iter((0..self.clients).map(|_| cluster.client()));
        for round in cluster.rounds(ROUNDS) {
            let is_over = Arc::new(AtomicBool::new(false));
            let racers = Vec::from_iter(clients.iter().map(|client| {
                let is_over = Arc::clone(&is_over);
                client.start(cluster.any_server(), move |clerk| self.race(clerk, round.into(), &is_over))
            }));
            if self.has_partitions {
                cluster.run_for(SECOND / 2);
                split_repeatedly(&cluster);
            } else {
                cluster.run_for(SECOND);
            }

            // Stop starting new turns. Calls in progress must still finish once the faults are repaired.
            is_over.store(true, Ordering::Relaxed);
            if self.has_crashes {
                outage(&cluster);
            }
            cluster.heal();
            racers.into_iter().for_each(|racer| cluster.finish(racer));
            read_all(&cluster, &clients[0]);
        }
        cluster.run_for(SECOND);
        cluster.check_sizes();
    }

    fn race(self, clerk: &mut RecordedClerk, round: u64, is_over: &AtomicBool) {
        /// An upper bound on a client's turns per round, used to give each turn a unique number.
        const TURNS_MAX: u64 = 10_000;

        if !clerk.calls.takes_part() {
            return;
        }
        let client = clerk.calls.number();
        let mut draws = Stream::new(labsim::seed().unwrap_or_default(), "racer", client, round);
        for turn in (round * TURNS_MAX..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            let key = format!("k{}", draws.below(self.keys));
            let pause = draws.between(MS..PAUSE_PER_CLIENT * self.clients);
            if clerk.calls.keeps_call(turn, &format!("puts and gets {key}")) {
                clerk.update(&key, &format!("C{client}'s value {turn}"));
                clerk.get(&key);
            }
            labsim::thread::sleep(pause);
        }
    }
}

fn split_repeatedly(cluster: &Cluster) {
    for _ in 0..PARTITIONS {
        let side = Vec::from_iter((0..cluster.count()).filter(|_| cluster.chance(0.5)));
        cluster.split(&side);
        cluster.run_for(SECOND + MS * cluster.below(200) as u32);
    }
}

/// Reads every key that has been used, then checks the history. The reads expose puts that were lost, or that took
/// effect despite reporting failure.
pub(super) fn read_all(cluster: &Cluster, client: &Client) {
    let keys = Vec::from_iter(cluster.versions.lock().keys().cloned());
    client.run(0, move |clerk| keys.iter().for_each(|key| _ = clerk.get(key)));
}

/// Creates `key` while all servers restart, and duplicates every request. If a follower rejects a request and then
/// becomes the leader, the duplicate often reaches that server before the clerk's next attempt does.
pub(super) fn put_during_election(cluster: &Cluster, client: &Client, key: String) {
    cluster.restart_all();
    cluster.set_faults([FaultRule::on(Leg::Request).then(Fault::Duplicate(50 * MS..300 * MS))]);
    // Check the history only after `read_all`, whose gets reveal whether a rejected put took effect.
    cluster.finish(client.start(0, move |clerk| clerk.put(&key, "one", 0)));
    cluster.set_faults([]);
    cluster.run_for(SECOND / 2);
    read_all(cluster, client);
}

pub(super) struct AdversaryCalls {
    cluster: Cluster,
    /// The clients that start calls, each with the task that it is running.
    racers: Vec<(Client, Option<ClientHandle<()>>)>,
    /// The client whose calls the adversary waits for.
    steady: Client,
    keys: u64,
    calls_made: u64,
}

impl AdversaryCalls {
    pub(super) fn new(cluster: &Cluster) -> Self {
        const RACERS: usize = 4;

        let mut faults = Vec::new();
        if cluster.chance(0.6) {
            faults.push(FaultRule::on(Leg::Request).chance(0.5).then(Fault::Duplicate(50 * MS..800 * MS)));
        }
        if cluster.chance(0.4) {
            faults.push(FaultRule::on(Leg::Reply).chance(0.15).then(Fault::Lose));
        }
        cluster.set_faults(faults);
        let steady = cluster.client();
        let racers = Vec::from_iter((0..RACERS).map(|_| (cluster.client(), None)));
        Self { cluster: cluster.clone(), racers, steady, keys: 1 + cluster.below(4), calls_made: 0 }
    }

    fn idle_racer(&mut self) -> Option<&mut (Client, Option<ClientHandle<()>>)> {
        self.racers.iter_mut().find(|(_, task)| task.as_ref().is_none_or(ClientHandle::is_done))
    }

    /// Generates a random get or put and returns it as a task. Returns `None` if shrinking has removed the call.
    fn draw_call(&mut self) -> Option<impl FnOnce(&mut RecordedClerk) + Send + use<>> {
        let (description, call) = self.draw_required_call();
        self.cluster.keeps(Kind::Operation, 0, || description.clone()).then_some(call)
    }

    /// Generates a random get or put that shrinking cannot remove, and returns its description and its task.
    fn draw_required_call(&mut self) -> (String, impl FnOnce(&mut RecordedClerk) + Send + use<>) {
        self.calls_made += 1;
        let key = format!("k{}", self.cluster.below(self.keys));
        let value = match self.cluster.below(10) {
            0..3 => None,
            3 => Some("a value that several puts write".to_owned()),
            _ => Some(format!("the value of call {}", self.calls_made)),
        };
        let action = if value.is_some() { "puts" } else { "gets" };
        let description = format!("a client {action} {key}");
        (description, move |clerk: &mut RecordedClerk| match value {
            Some(value) => clerk.write(&key, &value),
            None => _ = clerk.get(&key),
        })
    }
}

impl Workload for AdversaryCalls {
    fn start_calls(&mut self, server: usize, count: u64) {
        for _ in 0..count {
            let Some(call) = self.draw_call() else { continue };
            if let Some((client, task)) = self.idle_racer() {
                *task = Some(client.start(server, call));
            }
        }
    }

    fn complete_calls(&mut self, count: u64) {
        let calls = Vec::from_iter((0..count).filter_map(|_| self.draw_call()));
        let connected = self.cluster.connected();
        self.steady.reach(&connected).run(connected[0], |clerk| calls.into_iter().for_each(|call| call(clerk)));
    }

    fn act_out(&mut self, history: &TermHistory) {
        let cluster = self.cluster.clone();
        cluster.act_out(history, &mut |cue| {
            let (_, call) = self.draw_required_call();
            if self.idle_racer().is_none() {
                self.racers.push((cluster.client(), None));
            }
            let (client, task) = self.idle_racer().expect("a client was added if none was idle");
            cue.direct(client.node());
            *task = Some(client.start(cue.server(), call));
        });
    }

    fn submitting_thread(&self) -> Option<&'static str> {
        let methods = Vec::from_iter(self.cluster.traffic.lock().methods.iter().copied());
        methods.get(self.cluster.below(methods.len().max(1) as u64) as usize).copied()
    }

    fn settle(&mut self) {
        self.cluster.connect_clients();
        for (_, task) in &mut self.racers {
            task.take().into_iter().for_each(|task| self.cluster.finish(task));
        }
        read_all(&self.cluster, &self.steady);
    }
}
