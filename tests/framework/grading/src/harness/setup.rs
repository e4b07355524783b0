//! Defines `Setup`, which describes the Raft group that a test runs on: the servers, the network and the service.

use labsim::decision::{self, Kind, Name};
use raft_interface::Index;

use testbed::{Watching, decision_ids};

/// The description of the cluster that a test runs on, or of one Raft group in it.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The number of servers.
    pub servers: usize,
    /// Whether the network is reliable at first.
    pub reliable: bool,
    /// The service on each server, on top of Raft.
    pub service: Service,
    /// The choices for the maximum number of entries in one AppendEntries. Each run draws one of them.
    pub batches: &'static [usize],
    /// A function that derives the setup from the run's seed, for a test whose setup varies with the seed.
    pub drawn: Option<fn(u64) -> Setup>,
    /// True if no server crashes in the test, so that nothing has to be saved on disk.
    pub volatile: bool,
    /// How thoroughly the rules are checked during the run.
    pub watching: Watching,
    /// The number of the one scenario that a fault-injecting test is restricted to. `None` runs them all.
    pub only: Option<u64>,
    /// The fewest servers that may remain when a failing run is shrunk. Only a [flexible](Self::flexible) test sets
    /// it.
    pub fewest_servers: Option<usize>,
}

impl Setup {
    /// The setup for a test that adds its own servers to a reliable network. Shrinking may omit any of its faults.
    pub const TESTBED: Self = Self::empty().flexible(0);

    /// The setup [`TESTBED`](Self::TESTBED) on the course's unreliable network, which loses and delays some messages.
    pub const UNRELIABLE_TESTBED: Self = Self::unreliable(0).flexible(0);

    /// Like [`TESTBED`](Self::TESTBED), for a test that chooses its faults based on the seed. Grading runs such a test
    /// with as many seeds as an adversary test.
    pub const ADVERSARY_TESTBED: Self = Self { drawn: Some(|_| Self::TESTBED), ..Self::TESTBED };

    /// A setup with this number of servers and a network that loses nothing.
    pub const fn reliable(servers: usize) -> Self {
        let service = Service::Recorder { snapshot_every: None };
        Self {
            servers,
            reliable: true,
            service,
            batches: &[10, 1000],
            drawn: None,
            volatile: false,
            watching: Watching::Steps,
            only: None,
            fewest_servers: None,
        }
    }

    /// Returns a setup with no servers and a reliable network, for a test that adds its own groups to the testbed.
    pub const fn empty() -> Self {
        Self::reliable(0)
    }

    /// A setup with this number of servers and the course's unreliable network.
    pub const fn unreliable(servers: usize) -> Self {
        Self { reliable: false, ..Self::reliable(servers) }
    }

    /// Marks the test as free of crashes, so that servers need not save their state on disk.
    pub const fn volatile(self) -> Self {
        Self { volatile: true, ..self }
    }

    /// Selects the key-value service, which takes a snapshot when its log reaches `max_raft_state` bytes.
    pub const fn key_value(self, max_raft_state: Option<usize>) -> Self {
        Self { service: Service::KeyValue { max_raft_state }, ..self }
    }

    /// Selects a recording service that takes a snapshot whenever `index + 1` is a multiple of `every`.
    pub const fn snapshot_every(self, every: Index) -> Self {
        Self { service: Service::Recorder { snapshot_every: Some(every) }, ..self }
    }

    /// Lets the shrinker simplify a failing run of this test by leaving out any faults, and by reducing the cluster to
    /// as few as `fewest_servers` servers. Use it only if the test's checks stay valid under such changes.
    pub const fn flexible(self, fewest_servers: usize) -> Self {
        Self { fewest_servers: Some(fewest_servers), ..self }
    }

    /// Returns this setup without the servers that were removed to shrink a failing run. They are removed in pairs.
    pub(crate) fn kept(&self) -> Self {
        self.kept_in_group(0)
    }

    /// Returns this setup with only those servers that shrinking has kept in a failing run. `group` is the number of
    /// the Raft group: 0 for the test's main group, and 1 or more for added groups.
    pub(super) fn kept_in_group(&self, group: u64) -> Self {
        let fewest = self.fewest_servers.unwrap_or(self.servers).min(self.servers);
        let mut servers = fewest;
        while servers < self.servers {
            let more = self.servers.min(servers + 2);
            if !decision::keeps(Name(Kind::Size, group * decision_ids::GROUPS, more as u64), || {
                format!("there are {more} servers, not {servers}")
            }) {
                break;
            }
            servers = more;
        }
        Self { servers, ..*self }
    }

    /// Returns the setup that a run with this seed uses.
    pub fn under(&self, seed: u64) -> Self {
        self.drawn.map_or(*self, |draw| Self { only: self.only, ..draw(seed) })
    }
}

/// The service that runs on top of Raft on each server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// A service that records the commands that it receives, and compares them with those that the others received.
    Recorder {
        /// If set, the service takes a snapshot whenever `index + 1` is a multiple of this number.
        snapshot_every: Option<Index>,
    },
    /// The key-value service.
    KeyValue {
        /// The log size in bytes at which the service takes a snapshot. `None` turns snapshots off.
        max_raft_state: Option<usize>,
    },
}

/// The settings that the harness passes to the programs under test. They are drawn from the seed, unless a script has
/// stored its own in the simulation's environment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProgramSettings {
    /// The most entries in one AppendEntries.
    pub(crate) batch_entries: usize,
    /// True if the key-value service may answer a get without a log entry.
    pub(crate) reads_by_index: bool,
    /// The most sessions that the key-value service keeps, or `None` for the service's default.
    pub(crate) sessions_max: Option<usize>,
    /// True if the size of the log and the number of snapshots are checked. Unusual limits turn these checks off.
    pub(crate) limits_log_size: bool,
    /// True if the test's recording service takes its snapshots at different indexes on each server.
    pub(crate) staggers_snapshots: bool,
}
