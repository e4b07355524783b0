//! Simulates one store with a given scenario and seed.
//!
//! Before measurement begins, the servers are given time to elect a leader, and each client writes once to
//! find that leader. When the measurement window ends, each client finishes its current write, so that
//! starved writes are counted too.

use std::ops::Range;
use std::sync::Arc;

use kvraft::KvServer;
use labrpc::Network;
use labsim::node::Node;
use labsim::sync::Barrier;
use labsim::time::Duration;
use labsim::{Config, disk, links, thread};
use parking_lot::Mutex;

use crate::protocol::{Protocol, Writer};

const SERVERS: usize = 3;
const LINK_DELAY: Range<Duration> = Duration::from_micros(950)..Duration::from_micros(1050);
const SYNC_TIME: Range<Duration> = Duration::from_micros(1950)..Duration::from_micros(2050);
const ELECTION_TIME: Duration = Duration::from_secs(2);
/// The period during which clients start new writes. If the scenario includes a crash, it occurs halfway through.
const WINDOW: Duration = Duration::from_secs(1);
/// Enough time for the slowest server to handle the last request of a write.
const SETTLING_TIME: Duration = Duration::from_millis(20);

#[derive(Clone, Copy)]
pub(crate) struct Scenario {
    pub(crate) clients: usize,
    pub(crate) shares_key: bool,
    pub(crate) crash: Option<Victim>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Victim {
    Leader,
    Follower,
}

/// The measurements from one run.
#[derive(Default)]
pub(crate) struct Sample {
    /// The start and end time of each write, in order of completion. Each client writes at least once.
    pub(crate) writes: Vec<Range<Duration>>,
    /// The number of requests and replies sent by all nodes, including Raft's heartbeats.
    pub(crate) messages: u64,
    pub(crate) syncs: u64,
    pub(crate) failed_puts: u64,
    /// The server that was considered the leader halfway through the measurement.
    pub(crate) leader: usize,
}

/// Simulates one run. If no server claims to be the leader, the server `leader` is treated as the leader.
pub(crate) fn run(protocol: Protocol, scenario: Scenario, seed: u64, leader: usize) -> Result<Sample, String> {
    // Blocking while holding a lock is only a warning in the lab tests, so it must not abort the experiment either.
    let config = Config { rules: Config::lenient(seed).rules, stuck_after: Duration::MAX, ..Config::seed(seed) };
    let outcome = labsim::simulate(config, move || play(protocol, scenario, leader));
    outcome.result.map_err(|failure| failure.message)
}

fn play(protocol: Protocol, scenario: Scenario, leader: usize) -> Sample {
    let cluster = Cluster::new(scenario.clients);
    let rafts = cluster.start_servers(protocol);
    thread::sleep(ELECTION_TIME);

    // Each client performs one warm-up write, then waits for the others so that they all start together.
    let sample = Arc::<Mutex<Sample>>::default();
    let barrier = Arc::new(Barrier::new(scenario.clients + 1));
    let mut writers = Vec::new();
    for (id, node) in (0..).zip(cluster.clients.clone()) {
        let ends = cluster.ends_of(node);
        let barrier = Arc::clone(&barrier);
        let sample = Arc::clone(&sample);
        let key = if scenario.shares_key { "shared".to_owned() } else { format!("key {id}") };
        writers.push(node.spawn("writer", move || {
            let mut writer = protocol.writer(id, ends, node.disk());
            writer.write(&key, &format!("{id}"));
            barrier.wait();
            thread::sleep(2 * SETTLING_TIME);
            run_writer(&mut writer, id, &key, &sample);
        }));
    }

    // Let the warm-up traffic finish before counting messages and syncs.
    barrier.wait();
    thread::sleep(SETTLING_TIME);
    count_costs(&cluster.network, &sample);

    thread::sleep(SETTLING_TIME + WINDOW / 2);
    let leader = rafts.iter().position(|server| server.raft().status().1).unwrap_or(leader);
    match scenario.crash {
        Some(Victim::Leader) => cluster.servers[leader].crash(),
        Some(Victim::Follower) => cluster.servers[(leader + 1) % SERVERS].crash(),
        None => {}
    }
    writers.into_iter().for_each(|writer| writer.join().expect("a panic ends the run"));
    thread::sleep(SETTLING_TIME);
    Sample { leader, ..std::mem::take(&mut sample.lock()) }
}

fn run_writer(writer: &mut Writer, id: u64, key: &str, sample: &Mutex<Sample>) {
    let end = labsim::elapsed() + WINDOW;
    for number in (0_u64..).take_while(|_| labsim::elapsed() < end) {
        let start = labsim::elapsed();
        let failed_puts = writer.write(key, &format!("{id}-{number}"));
        let mut sample = sample.lock();
        sample.failed_puts += failed_puts;
        sample.writes.push(start..labsim::elapsed());
    }
}

/// Counts all messages and syncs from now on.
fn count_costs(network: &Network, sample: &Arc<Mutex<Sample>>) {
    let for_messages = Arc::clone(sample);
    network.observe(move |message| for_messages.lock().messages += u64::from(message.is_leaving()));
    let for_syncs = Arc::clone(sample);
    disk::observe(move |written| for_syncs.lock().syncs += u64::from(written.change == disk::Change::Synced));
}

/// The machines of a run, which are the same for both protocols.
struct Cluster {
    network: Network,
    servers: Vec<Node>,
    clients: Vec<Node>,
}

impl Cluster {
    fn new(clients: usize) -> Self {
        let network = Network::new();
        network.set_long_delays(false);
        let servers = Vec::from_iter((0..SERVERS).map(|number| Node::new(format!("S{number}"))));
        let clients = Vec::from_iter((0..clients).map(|number| Node::new(format!("C{number}"))));
        for node in servers.iter().chain(&clients) {
            node.disk().set_sync_delay(SYNC_TIME);
            for server in servers.iter().filter(|server| *server != node) {
                links::change(*node, *server, |link| link.delay = LINK_DELAY);
                links::change(*server, *node, |link| link.delay = LINK_DELAY);
            }
        }
        Self { network, servers, clients }
    }

    fn ends_of(&self, node: Node) -> Vec<labrpc::ClientEnd> {
        self.servers.iter().map(|server| self.network.end(node, *server)).collect()
    }

    /// Starts all servers, and returns them if they run Raft.
    fn start_servers(&self, protocol: Protocol) -> Vec<Arc<KvServer>> {
        let mut rafts = Vec::new();
        for (number, node) in (0..).zip(self.servers.clone()) {
            let peers = self.ends_of(node);
            let started = node.spawn("start", move || protocol.start_server(number, peers, node.disk()));
            let (service, raft) = started.join().expect("a panic ends the run");
            self.network.serve(node, service);
            rafts.extend(raft);
        }
        rafts
    }
}
