//! A cluster under test, and the functions that tests are written with.
//!
//! A [`Lab`] makes the servers, connects and disconnects them, crashes and restarts them. It checks
//! for leaders and for agreement as the course's tests do: by what a client could see. The watchers
//! (`watch`) check the promises inside the servers throughout the run.
//!
//! `tests/README.md` lists these functions, file by file.
//!
//! Its own random numbers come from a named stream of the seed. So a server that draws more or
//! fewer numbers does not change what the test does to it.
//!
//! Boundary: knows raft's public interface. Knows no particular test.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use labrpc::{Network, Traffic};
use labsim::links;
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::thread;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::{Bytes, Index, ServerId, Settings, StartError, Term};

use crate::check::ResourceUsage;
use crate::watch::{self, Applies, Coverage, FindingLog, Watchers};
use crate::{events, student};

use self::clients::Clients;
use self::decisions::Names;
use self::memory::Memory;
use self::observer::Observer;

mod agreement;
mod clients;
mod compaction;
mod deadlines;
mod decisions;
mod faults;
mod leaders;
mod members;
mod memory;
mod observer;
mod servers;
mod setup;
mod soft_limits;
mod verdicts;
mod waiting;

pub use self::agreement::Retry;
pub use self::clients::{Client, ClientHandle};
pub(crate) use self::deadlines::{BatchAllowance, for_declared_timeouts};
pub(crate) use self::decisions::{Timetable, listed};
pub use self::observer::{Events, Reports, ServerEvent, WeakLab};
pub use self::setup::{Service, Setup, Watching};
pub use self::soft_limits::advice;

/// The time limit of every test: virtual time, or real time on OS threads.
pub const TIME_LIMIT: Duration = Duration::from_secs(120);

/// A generous time for an election (RET in the course).
pub const ELECTION_TIME: Duration = Duration::from_millis(1000);

/// The latest start of a new thread, in microseconds: drawn for each run.
///
/// On a busy machine threads start late. If all start at once, a vote is won before the next
/// server's timer fires, and a Raft whose timeouts are all the same looks fine.
const THREAD_START_US: [u64; 5] = [0, 0, 200, 1000, 5000];

/// The latest start in the labs of the key-value service. A client calls again as soon as it has an
/// answer: with threads that start at once it would make thousands of calls a second, which is
/// impossible over a real network.
const KV_THREAD_START_US: [u64; 3] = [3000, 6000, 10000];

/// The file in which servers keep their snapshot; all other files have Raft's state.
const SNAPSHOT_FILE: &str = "snapshot";

/// The results that a run leaves to its caller, even if it failed.
#[derive(Clone, Debug, Default)]
pub struct RunArtifacts {
    /// The coverage goals that the run has reached.
    pub sights: Arc<Mutex<Coverage>>,
    /// The messages that its network has carried.
    pub traffic: Arc<Mutex<Traffic>>,
    /// Things worth a mention that are no failures.
    pub warnings: Arc<Mutex<Vec<String>>>,
    /// The faults of its servers, one per line.
    pub faults: Arc<Mutex<Vec<String>>>,
    /// How much it used of things that have a limit, by their names.
    pub spent: Arc<Mutex<BTreeMap<String, ResourceUsage>>>,
    /// When all of its servers were killed, if they were.
    pub killed: Arc<Mutex<Option<Duration>>>,
    /// The number of its servers.
    pub servers: Arc<OnceLock<usize>>,
    /// The run has left out a fault that the test may rely on.
    pub is_off_script: Arc<AtomicBool>,
    /// Its failure does not count: the test's expectation needs a fault that the run has left out.
    pub is_excused: Arc<AtomicBool>,
    /// The watchers of its servers.
    pub watchers: Arc<OnceLock<Arc<Mutex<Watchers>>>>,
}

/// A cluster of Raft servers, each on a node of its own. Clones refer to the same cluster, so that
/// several threads of a test can use it.
#[derive(Clone)]
pub struct Lab {
    shared: Arc<Shared>,
}

struct Shared {
    seed: u64,
    network: Network,
    /// Never locked during a call to a server.
    servers: Mutex<Vec<Server>>,
    /// How many of them are the first configuration.
    first_members: usize,
    settings: Settings,
    service: Service,
    only: Option<u64>,
    is_flexible: bool,
    names: Mutex<Names>,
    /// The key-value service answers reads without an entry in the log, if it can.
    reads_by_index: bool,
    clients: Clients,
    snapshot_receivers: compaction::Receivers,
    watchers: Arc<Mutex<Watchers>>,
    findings: FindingLog,
    applies: Mutex<Applies>,
    observer: Arc<Observer>,
    draws: Mutex<Stream>,
    memory: Memory,
    /// The number of streams that were handed out.
    streams: AtomicU64,
    /// The network loses nothing at first.
    is_reliable: bool,
    /// A server has crashed, or a link was changed.
    is_disturbed: AtomicBool,
    artifacts: RunArtifacts,
}

struct Server {
    node: Node,
    /// Gone while its node is down.
    raft: Option<Arc<dyn student::Server>>,
    /// The test has it connected. A link needs both its ends connected.
    connected: bool,
}

impl Lab {
    /// Makes the servers, starts them and connects them all. Must be called in a world.
    pub fn new(setup: &Setup, artifacts: RunArtifacts) -> Self {
        Self::with_first_members(setup.servers, setup, artifacts)
    }

    /// The same, where only the first servers are members (§6). The others wait until they are added.
    pub fn with_first_members(first_members: usize, setup: &Setup, artifacts: RunArtifacts) -> Self {
        let network = Network::new();
        network.set_reliable(setup.reliable);
        *artifacts.traffic.lock() = network.traffic();
        let seed = labsim::seed().expect("a lab is set up in a world");
        let mut weather = Stream::new(seed, "weather", 0, 0);
        let mut any_of = |choices: usize| usize::try_from(weather.below(choices as u64)).expect("a few choices");
        let is_recorded = matches!(setup.service, Service::Recorder { .. });
        let starts_us: &[u64] = if is_recorded { &THREAD_START_US } else { &KV_THREAD_START_US };
        let start_us = starts_us[any_of(starts_us.len())];
        let batch_entries = setup.batches[any_of(setup.batches.len())];
        let reads_by_index = !is_recorded && any_of(2) == 1;
        network.set_long_delays(is_recorded);
        let server = |id| {
            let node = Node::new(format!("S{id}"));
            node.set_start_delay(Duration::ZERO..Duration::from_micros(start_us));
            Server { node, raft: None, connected: true }
        };
        let servers: Vec<_> = (0..setup.servers).map(server).collect();
        let settings = Settings { batch_entries };
        let slack = labsim::is_simulated().then(|| Duration::from_micros(start_us));
        let findings = FindingLog::installed_or_copying_to(&artifacts.warnings);
        let watchers = Watchers::new(setup.servers, slack, settings, Arc::clone(&artifacts.sights));
        let watchers = watchers.of_group(&crate::topology::GroupLayout::unnamed(setup.servers), first_members);
        let watchers = if setup.volatile { watchers.without_disks() } else { watchers };
        let watchers = if setup.watching == Watching::Promises { watchers.thorough() } else { watchers };
        let observer = Arc::new(Observer::default());
        let (shown, shown_written) = (Arc::clone(&observer), Arc::clone(&observer));
        let watchers = Arc::new(Mutex::new(watchers));
        let _ = artifacts.watchers.set(Arc::clone(&watchers)); // A run has one lab.
        let _ = artifacts.servers.set(setup.servers);
        if setup.watching != Watching::Nothing {
            let servers = setup.servers as u32;
            network.observe(move |observed| {
                if observed.caller.id().0.max(observed.server.id().0) >= servers {
                    watch::record_and_check(observed, None);
                }
            });
            watch::install(
                &watchers,
                &network,
                move |wire| shown.show(&ServerEvent::Message(wire)),
                move |server, change| shown_written.show_written(server, change),
            );
        }
        let lab = Self {
            shared: Arc::new(Shared {
                seed,
                network,
                watchers,
                findings,
                observer,
                applies: Mutex::new(Applies::new(servers.len())),
                servers: Mutex::new(servers),
                first_members,
                settings,
                service: setup.service,
                only: setup.only,
                is_flexible: setup.fewest_servers.is_some(),
                names: Mutex::default(),
                reads_by_index,
                clients: Clients::default(),
                draws: Mutex::new(Stream::new(seed, "harness", 0, 0)),
                memory: Memory::default(),
                snapshot_receivers: Arc::default(),
                streams: AtomicU64::new(0),
                is_reliable: setup.reliable,
                is_disturbed: AtomicBool::new(false),
                artifacts,
            }),
        };
        if !is_recorded {
            lab.note_methods();
            lab.note_snapshots();
        }
        (0..setup.servers).for_each(|server| lab.start_server(server));
        lab
    }

    /// The number of servers, up or down.
    pub fn count(&self) -> usize {
        self.shared.servers.lock().len()
    }

    /// The network that connects them.
    pub fn network(&self) -> &Network {
        &self.shared.network
    }

    /// A random number below `n`, each equally likely.
    pub fn below(&self, n: u64) -> u64 {
        self.shared.draws.lock().below(n)
    }

    /// True with probability `p`.
    pub fn chance(&self, p: f64) -> bool {
        self.shared.draws.lock().chance(p)
    }

    /// A random server, each equally likely.
    pub fn any_server(&self) -> usize {
        usize::try_from(self.below(self.count() as u64)).expect("a few servers")
    }

    /// A random command: in practice a different one each time.
    pub fn any_command(&self) -> Bytes {
        let number = self.shared.draws.lock().next_u64();
        self.shared.memory.command(decimal(number))
    }

    /// A stream of random numbers for one thread of a test: if several threads shared one, each
    /// would disturb the others.
    pub fn stream(&self) -> Stream {
        Stream::new(self.shared.seed, "client", 0, self.shared.streams.fetch_add(1, Ordering::Relaxed))
    }

    /// Lets time pass.
    pub fn run_for(&self, duration: Duration) {
        thread::sleep(duration);
    }

    /// Cuts all links of a server, in both directions.
    pub fn disconnect(&self, server: usize) {
        if self.keeps_fault(|| format!("S{server} is cut off")) {
            self.set_connected(server, false);
        }
    }

    /// Connects a server with every other one that is connected.
    pub fn connect(&self, server: usize) {
        self.set_connected(server, true);
    }

    /// Connects all servers.
    pub fn connect_all(&self) {
        (0..self.count()).for_each(|server| self.connect(server));
    }

    fn set_connected(&self, server: usize, connected: bool) {
        self.disturb();
        let nodes: Vec<_> = {
            let mut servers = self.shared.servers.lock();
            servers[server].connected = connected;
            servers.iter().map(|server| (server.node, server.connected)).collect()
        };
        let (node, _) = nodes[server];
        for (peer, peer_connected) in nodes {
            if peer != node {
                let up = connected && peer_connected;
                links::change(node, peer, |link| link.up = up);
                links::change(peer, node, |link| link.up = up);
            }
        }
    }

    /// True unless the test has cut it off.
    pub fn is_connected(&self, server: usize) -> bool {
        self.shared.servers.lock()[server].connected
    }

    fn node(&self, server: usize) -> Node {
        self.shared.servers.lock()[server].node
    }

    fn raft(&self, server: usize) -> Option<Arc<dyn student::Server>> {
        self.shared.servers.lock()[server].raft.clone()
    }

    /// Calls a server on the current thread, which acts for the server's node meanwhile. None if it is down, or crashes meanwhile.
    fn ask<T>(&self, server: usize, question: impl FnOnce(&dyn student::Server) -> T) -> Option<T> {
        let raft = self.raft(server)?;
        self.node(server).visit(move || question(&*raft)).ok()
    }

    /// The term of a server that is up, and whether it claims to lead.
    pub fn status(&self, server: usize) -> Option<(Term, bool)> {
        self.ask(server, |raft| raft.status())
    }

    /// Offers a command to one server. Returns the index and term that the command will have if it is
    /// ever committed; None if the server is down or does not lead.
    pub fn start(&self, server: usize, command: impl Into<Bytes>) -> Option<(Index, Term)> {
        if !self.is_up(server) {
            return None;
        }
        let command = command.into();
        self.shared.watchers.lock().offers(&command);
        let call = events::calls(server, &command);
        let taken = match self.ask(server, |raft| raft.start(command)) {
            Some(Ok(id)) => {
                self.shared.applies.lock().offer(id.index);
                self.shared.observer.show(&ServerEvent::Takes { server });
                Some((id.index, id.term))
            }
            Some(Err(StartError::NotLeader | StartError::Killed)) | None => None,
        };
        events::returns(call, taken);
        taken
    }

    /// The size in bytes of Raft's state on the disk of a server that is up, without the snapshot.
    pub fn state_bytes(&self, server: usize) -> usize {
        let files = self.node(server).disk().files();
        files.iter().filter(|(name, _)| name != SNAPSHOT_FILE).map(|(_, bytes)| bytes).sum()
    }

    /// The size in bytes of the snapshot on the disk of a server.
    pub fn snapshot_bytes(&self, server: usize) -> usize {
        let files = self.node(server).disk().files();
        files.iter().filter(|(name, _)| name == SNAPSHOT_FILE).map(|(_, bytes)| bytes).sum()
    }

    /// The service on each server.
    pub fn service(&self) -> Service {
        self.shared.service
    }

    /// The one scenario that an adversary is to play; None if it is to play all.
    pub fn only(&self) -> Option<u64> {
        self.shared.only
    }

    /// The number of requests that servers have begun to handle, each server's counted from its
    /// last start, all added up.
    pub fn requests(&self) -> u64 {
        (0..self.count()).map(|server| self.shared.network.requests_to(self.node(server))).sum()
    }

    /// A line for each server, as the test sees it.
    pub fn describe(&self) -> String {
        let line = |id: usize| {
            let cut = if self.is_connected(id) { "" } else { ", disconnected" };
            let applied = self.shared.applies.lock().last(ServerId(id as u32));
            match self.status(id) {
                Some((term, true)) => format!("  S{id}: leads term {term}, applied {applied}{cut}"),
                Some((term, false)) => format!("  S{id}: in term {term}, applied {applied}{cut}"),
                None => format!("  S{id}: down{cut}"),
            }
        };
        (0..self.count()).map(line).collect::<Vec<_>>().join("\n")
    }

    /// Records something worth a mention that is no failure.
    pub fn warn(&self, message: impl Into<String>) {
        self.shared.artifacts.warnings.lock().push(message.into());
    }

    /// Records a fault of the servers: a report shows the last of these.
    pub fn note_fault(&self, line: impl Into<String>) {
        self.shared.artifacts.faults.lock().push(line.into());
    }
}

/// A number as a command: its decimal digits, so that a report can show it.
pub fn command(number: u64) -> Bytes {
    decimal(number).into()
}

fn decimal(number: u64) -> Vec<u8> {
    number.to_string().into_bytes()
}
