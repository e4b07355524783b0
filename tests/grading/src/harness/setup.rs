//! Defines `Setup`, which describes the Raft group that a test runs on: the servers, the network and the service.

use labsim::decision::{self, Kind, Name};
use raft_interface::Index;

use crate::testbed::Watching;

/// The gap between the ids that tag each group's server count for the shrinker, which minimises a failing run. It is
/// above all clients' ids.
const GROUP_OWNERS: u64 = 0x1000_0000;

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
    /// The number of the one fault script that a fault-injecting test is restricted to. `None` runs them all.
    pub only: Option<u64>,
    /// The fewest servers that may remain when a failing run is minimised. Only a [flexible](Self::flexible) test sets
    /// it.
    pub fewest_servers: Option<usize>,
}

impl Setup {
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

    /// Allows a failing run to be minimised by dropping any of its faults, and servers down to `fewest_servers`. The
    /// test's checks must stay valid then.
    pub const fn flexible(self, fewest_servers: usize) -> Self {
        Self { fewest_servers: Some(fewest_servers), ..self }
    }

    /// Returns this setup without the servers that were removed to minimise a failing run. They are removed in pairs.
    pub(crate) fn kept(&self) -> Self {
        self.kept_in_group(0)
    }

    /// Returns the setup of group number `group`, without the servers that were removed to minimise a failing run.
    /// Added groups are numbered from 1.
    pub(super) fn kept_in_group(&self, group: u64) -> Self {
        let fewest = self.fewest_servers.unwrap_or(self.servers).min(self.servers);
        let mut servers = fewest;
        while servers < self.servers {
            let more = self.servers.min(servers + 2);
            if !decision::keeps(Name(Kind::Size, group * GROUP_OWNERS, more as u64), || {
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
