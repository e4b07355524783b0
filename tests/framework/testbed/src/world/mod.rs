//! Provides a test with simulated servers and clients for any program, and lets it inject faults and report failures.
//!
//! A [`Testbed`] consists of one network that connects any number of clients and server [`Group`]s.
//!
//! | file | contents |
//! |---|---|
//! | `group.rs` | a group of servers, and how they start and crash |
//! | `raft_group.rs` | how a test adds a Raft group |
//! | `network_faults.rs` | cuts, partitions and slow links |
//! | `node_handles.rs` | the handles that server and client programs use to access their nodes |
//! | `watchers.rs` | checks that run on every published value and message |
//! | `shrinker_hooks.rs` | the parts of a test that shrinking may omit |
//! | `assertions.rs` | assertions that fail a run |
//! | `run_log.rs` | the data collected for the test runner |
//!
//! A test draws its random numbers from a separate named stream, so its choices do not depend on how many random
//! numbers the servers draw.

mod assertions;
mod group;
mod network_faults;
mod node_handles;
mod raft_group;
mod run_log;
mod shrinker_hooks;
mod watchers;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use labrpc::Network;
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::time::Duration;
use parking_lot::Mutex;

use self::group::GroupState;
pub use self::group::{Group, Program, THREAD_START_US, WeakGroup};
pub use self::node_handles::{CHECK_INTERVAL, ClientHandle, Host};
pub use self::raft_group::GroupSetup;
pub use self::run_log::RunLog;
pub use self::watchers::check_calling_thread;
use crate::events;
use crate::finding_log::FindingLog;
use crate::topology::Topology;

/// The time limit of a test whose lab states no other limit. It is simulated time, or real time on OS threads.
pub const TIME_LIMIT: Duration = Duration::from_secs(120);

/// How thoroughly the watchers check the rules during a run: not at all, with spot checks of what servers have
/// saved, or with a disk check for each acknowledgement.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Watching {
    /// Nothing is checked. This level is the baseline for measuring the cost of the checks.
    Nothing,
    /// The default level: the watchers check every event of the servers. What a server has saved is only spot-checked,
    /// by starting a server from a copy of its disk now and then.
    #[default]
    Steps,
    /// The strictest level: the watchers check every event, and also that whatever a server acknowledges is on its
    /// disk. To do so, they start a server from a copy of the sender's disk for each acknowledgement, or for a sample
    /// of them once that has become too costly.
    Promises,
}

/// The network, the groups of servers and the clients of one run. Clones refer to the same run, so that several threads
/// of a test can use it.
#[derive(Clone)]
pub struct Testbed {
    state: Arc<TestbedState>,
    /// The name of the group that this handle belongs to. Failures reported through the handle name that group.
    scope: Option<String>,
}

struct TestbedState {
    seed: u64,
    network: Network,
    groups: Mutex<Vec<Arc<GroupState>>>,
    topology: Arc<Mutex<Topology>>,
    clients: Mutex<Vec<Node>>,
    watching: Watching,
    /// True if the test's checks stay valid whichever faults are removed to shrink a failing run.
    is_flexible: bool,
    decisions: Mutex<shrinker_hooks::DecisionCounts>,
    recorded_values: Arc<Mutex<watchers::RecordedValues>>,
    findings: FindingLog,
    draws: Mutex<Stream>,
    streams: AtomicU64,
    fault_rules: AtomicU64,
    is_reliable: bool,
    is_disturbed: AtomicBool,
    /// True once a step from a scenario file has triggered. Such a step may restart a server that the test has crashed.
    has_other_restarts: AtomicBool,
    time_limit: Mutex<Duration>,
    log: RunLog,
}

impl Testbed {
    /// Creates a testbed without nodes. Must be called inside a simulation.
    #[doc(hidden)]
    pub fn new(is_reliable: bool, is_flexible: bool, watching: Watching, log: RunLog) -> Self {
        let (network, topology) = (Network::new(), Arc::<Mutex<Topology>>::default());
        network.set_reliable(is_reliable);
        *log.traffic.lock() = network.traffic();
        if watching != Watching::Nothing {
            let topology = Arc::clone(&topology);
            network.observe(move |message| {
                // The Raft harness describes and checks the messages within its own groups.
                if !topology.lock().are_watched_peers(message.caller.id(), message.server.id()) {
                    events::describe_message(message);
                    check_calling_thread(message);
                }
            });
        }
        let seed = labsim::seed().expect("a testbed must be created inside a simulation");
        let state = TestbedState {
            seed,
            network,
            groups: Mutex::default(),
            topology,
            clients: Mutex::default(),
            watching,
            is_flexible,
            decisions: Mutex::default(),
            recorded_values: Arc::default(),
            findings: FindingLog::installed_or_copying_to(&log.warnings),
            draws: Mutex::new(Stream::new(seed, "harness", 0, 0)),
            streams: AtomicU64::new(0),
            fault_rules: AtomicU64::new(0),
            is_reliable,
            is_disturbed: AtomicBool::new(false),
            has_other_restarts: AtomicBool::new(false),
            time_limit: Mutex::new(TIME_LIMIT),
            log,
        };
        Self { state: Arc::new(state), scope: None }
    }

    /// The network that connects all servers and clients.
    pub fn network(&self) -> &Network {
        &self.state.network
    }

    /// A random number below `n`, each equally likely.
    pub fn below(&self, n: u64) -> u64 {
        self.state.draws.lock().below(n)
    }

    /// True with probability `p`.
    pub fn chance(&self, p: f64) -> bool {
        self.state.draws.lock().chance(p)
    }

    #[doc(hidden)]
    pub fn any_number(&self) -> u64 {
        self.state.draws.lock().next_u64()
    }

    /// Returns a new random stream for one thread of a test, so that threads do not disturb each other's numbers.
    pub fn stream(&self) -> Stream {
        Stream::new(self.state.seed, "client", 0, self.state.streams.fetch_add(1, Ordering::Relaxed))
    }

    /// Sleeps on the calling thread for `duration`, while the servers keep running.
    pub fn run_for(&self, duration: Duration) {
        labsim::thread::sleep(duration);
    }

    /// Records a remark that is printed but has no penalty. For a warning with a code, see [`report`](Self::report).
    pub fn warn(&self, message: impl Into<String>) {
        self.log().warnings.lock().push(message.into());
    }

    /// Records the description of an injected fault. A failure report shows the last few of them.
    pub fn note_fault(&self, line: impl Into<String>) {
        self.log().faults.lock().push(line.into());
    }

    #[doc(hidden)]
    pub fn log(&self) -> &RunLog {
        &self.state.log
    }

    #[doc(hidden)]
    pub fn findings(&self) -> &FindingLog {
        &self.state.findings
    }

    #[doc(hidden)]
    pub fn watching(&self) -> Watching {
        self.state.watching
    }

    /// Returns true if the network started out reliable.
    #[doc(hidden)]
    pub fn is_reliable(&self) -> bool {
        self.state.is_reliable
    }

    /// True once a server has crashed, or a link was changed.
    #[doc(hidden)]
    pub fn is_disturbed(&self) -> bool {
        self.state.is_disturbed.load(Ordering::Relaxed)
    }

    /// Makes `restart` do nothing if another thread has already restarted the server.
    #[doc(hidden)]
    pub fn allow_other_restarts(&self) {
        self.state.has_other_restarts.store(true, Ordering::Relaxed);
    }

    /// Tells the testbed when the simulator will end the run.
    #[doc(hidden)]
    pub fn set_time_limit(&self, limit: Duration) {
        *self.state.time_limit.lock() = limit;
    }

    /// Allocates the number of a new fault rule, starting from 1.
    pub(crate) fn next_fault_rule(&self) -> u64 {
        self.state.fault_rules.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns the number of the client that runs on `node`.
    pub fn client_number(&self, node: Node) -> Option<usize> {
        // Nodes are numbered in the order of their creation, so the list is sorted.
        self.state.clients.lock().binary_search(&node).ok()
    }

    #[doc(hidden)]
    pub fn disturb(&self) {
        self.state.is_disturbed.store(true, Ordering::Relaxed);
    }

    /// Returns a weak reference to the testbed, for use in data that the testbed itself owns.
    #[doc(hidden)]
    pub fn weak(&self) -> WeakTestbed {
        WeakTestbed(Arc::downgrade(&self.state))
    }
}

/// A weak reference to a `Testbed`, which does not keep it alive.
#[derive(Clone)]
pub struct WeakTestbed(Weak<TestbedState>);

impl WeakTestbed {
    /// Upgrades the weak reference to the testbed. Returns `None` once the run is over.
    #[doc(hidden)]
    pub fn get(&self) -> Option<Testbed> {
        Some(Testbed { state: self.0.upgrade()?, scope: None })
    }
}
