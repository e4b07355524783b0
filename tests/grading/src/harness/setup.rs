//! The cluster that a test asks for.
//!
//! `mod.rs` builds a lab of it.

use labsim::decision::{self, Kind, Name};
use raft_interface::Index;

/// The setup of a test.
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
    /// The fewest servers of a smaller run, if the test is [flexible](Self::flexible).
    pub fewest_servers: Option<usize>,
}

impl Setup {
    /// This number of servers, and a network that loses nothing.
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

    /// This number of servers, and the course's unreliable network.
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
        let fewest = self.fewest_servers.unwrap_or(self.servers).min(self.servers);
        let mut servers = fewest;
        while servers < self.servers {
            let more = self.servers.min(servers + 2);
            if !decision::keeps(Name(Kind::Size, 0, more as u64), || format!("there are {more} servers, not {servers}"))
            {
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

/// How closely a run is watched.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Watching {
    /// Not at all, to measure the cost of watching.
    Nothing,
    /// Every step; now and then a server is started from a copy of a disk.
    #[default]
    Steps,
    /// Every step; a server is started from a copy of a disk for every promise.
    Promises,
}

/// The service on each server, on top of Raft.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// It records the commands that it receives, and compares them with those that the others received.
    Recorder {
        /// It makes a snapshot at every index for which `index + 1` is a multiple of this.
        snapshot_every: Option<Index>,
    },
    /// The key-value service.
    KeyValue {
        /// It makes a snapshot when the log has this number of bytes. None: never.
        max_raft_state: Option<usize>,
    },
}
