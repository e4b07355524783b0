//! A common interface to both stores, for starting a server and writing a key.

use std::sync::Arc;

use kvraft::KvServer;
use labrpc::{ClientEnd, Service};
use labsim::disk::Disk;
use paxos_interface::{KeyValue, Version};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Protocol {
    Paxos,
    Raft,
}

/// A client that repeatedly writes one key.
pub(crate) enum Writer {
    /// A Paxos clerk and the latest version of the key that it has seen.
    Paxos(Box<paxos::Clerk>, Version),
    Raft(Box<kvraft::Clerk>),
}

impl Protocol {
    /// The part whose tests check this store.
    pub(crate) fn part(self) -> &'static str {
        match self {
            Self::Paxos => "px",
            Self::Raft => "3a",
        }
    }

    /// Starts a server on the calling thread's node and returns its RPC service. For Raft, also returns the server, so
    /// that the caller can check whether it is the leader.
    pub(crate) fn start_server(
        self,
        number: u32,
        peers: Vec<ClientEnd>,
        disk: Disk,
    ) -> (Service, Option<Arc<KvServer>>) {
        match self {
            Self::Paxos => (paxos::Acceptor::new(disk).service(), None),
            Self::Raft => {
                let server = KvServer::new(peers, raft::ServerId(number), disk, kvraft::Settings::default());
                (server.service(), Some(server))
            }
        }
    }

    pub(crate) fn writer(self, id: u64, servers: Vec<ClientEnd>, disk: Disk) -> Writer {
        match self {
            Self::Paxos => Writer::Paxos(Box::new(paxos::Clerk::new(id, servers, disk)), 0),
            Self::Raft => Writer::Raft(Box::new(kvraft::Clerk::new(servers))),
        }
    }
}

impl Writer {
    /// Stores `value`, which must be unique to this write. Returns the number of puts that were rejected or had an
    /// unknown outcome, each of which requires an extra get. Raft's puts are unconditional, so they are never rejected.
    pub(crate) fn write(&mut self, key: &str, value: &str) -> u64 {
        match self {
            Self::Raft(clerk) => {
                clerk.put(key, value).expect("a clerk without a time-out never gives up");
                0
            }
            Self::Paxos(clerk, version) => {
                let mut failed_puts = 0;
                while clerk.put(key, value, *version).is_err() {
                    failed_puts += 1;
                    let state = clerk.get(key);
                    *version = state.as_ref().map_or(0, |found| found.version);
                    if state.is_some_and(|found| found.value == value) {
                        return failed_puts;
                    }
                }
                *version += 1;
                failed_puts
            }
        }
    }
}
