//! The Raft group that a test asks for.

use labsim::decision::{self, Kind, Name};
use raft_interface::Index;

use crate::testbed::Watching;

/// The owner of the decisions about the size of the first added group, above the owners of any client.
const GROUP_OWNERS: u64 = 0x1000_0000;

/// The setup of a test, or of one Raft group in it.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The number of servers.
    pub servers: usize,
    /// Whether the network is reliable at first.
    pub reliable: bool,
    /// The service on each server, on top of Raft.
    pub service: Service,
    /// The most entries in an AppendEntries: one of these numbers, drawn for each run.
    pub batches: &'static [usize],
    /// The setup under a given seed, if the seed decides more than random numbers.
    pub drawn: Option<fn(u64) -> Setup>,
    /// No server crashes, and nothing need be on a disk.
    pub volatile: bool,
    /// How closely the run is watched.
    pub watching: Watching,
    /// If given, the only scenario that an adversary plays.
    pub only: Option<u64>,
    /// The fewest servers of a shrunk run, if the test is [flexible](Self::flexible).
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

    /// No servers, and a network that loses nothing: for a test that adds groups of its own to the testbed.
    pub const fn empty() -> Self {
        Self::reliable(0)
    }

    /// A setup with this number of servers and the course's unreliable network.
    pub const fn unreliable(servers: usize) -> Self {
        Self { reliable: false, ..Self::reliable(servers) }
    }

    /// This setup without crashes: what a server promises need not be on its disk.
    pub const fn volatile(self) -> Self {
        Self { volatile: true, ..self }
    }

    /// This setup with the key-value service, which makes a snapshot when the log has this number of
    /// bytes.
    pub const fn key_value(self, max_raft_state: Option<usize>) -> Self {
        Self { service: Service::KeyValue { max_raft_state }, ..self }
    }

    /// This setup with a service that makes a snapshot at every index for which `index + 1` is a
    /// multiple of `every`.
    pub const fn snapshot_every(self, every: Index) -> Self {
        Self { service: Service::Recorder { snapshot_every: Some(every) }, ..self }
    }

    /// This setup for a test whose verdicts hold whichever of its faults are left out, and with as few servers as this.
    pub const fn flexible(self, fewest_servers: usize) -> Self {
        Self { fewest_servers: Some(fewest_servers), ..self }
    }

    /// This setup with the servers that the calling thread's run keeps. They go two at a time.
    pub(crate) fn kept(&self) -> Self {
        self.kept_in_group(0)
    }

    /// This setup with the servers that the run keeps of a group. The groups that a test adds count from 1.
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

    /// The setup under this seed.
    pub fn under(&self, seed: u64) -> Self {
        self.drawn.map_or(*self, |draw| Self { only: self.only, ..draw(seed) })
    }
}

/// The service on each server, on top of Raft.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// A service that records the commands that it receives, and compares them with those that the others received.
    Recorder {
        /// The service makes a snapshot at every index for which `index + 1` is a multiple of this.
        snapshot_every: Option<Index>,
    },
    /// The key-value service.
    KeyValue {
        /// The service makes a snapshot when the log has this number of bytes. None: never.
        max_raft_state: Option<usize>,
    },
}
