//! Runs a lab's own service on the student's Raft, with all of Raft's watchers.
//!
//! This crate is compiled without the student's code, so it cannot name the type `raft::Raft`. The macro
//! [`server_on_raft!`](crate::server_on_raft) expands in the lab's crate, which can.

use std::sync::Arc;

use raft_interface::{Bytes, EntryId, Index, StartError, Term};
use testbed::{Host, Testbed};

use super::{RaftGroup, Service, Setup};
use crate::student::{Server, Start};

impl RaftGroup {
    /// Adds a Raft group that runs a lab's own service, and starts its servers.
    ///
    /// `constructor` runs on a server's node whenever the server starts or restarts. It creates the Raft peer and the
    /// service, and returns them through [`server_on_raft!`](crate::server_on_raft). `setup` gives the number of
    /// servers, and [`Setup::key_value`] gives the limit for [`check_sizes`](Self::check_sizes).
    ///
    /// The servers are named `name/S0`, `name/S1` and so on. If `name` is empty, they are `S0`, `S1` and so on.
    ///
    /// # Panics
    ///
    /// Panics if `setup` lacks `key_value`, if the name is invalid or in use, or if the name is empty and the test
    /// already has servers.
    pub fn with_service(
        testbed: &Testbed,
        name: &str,
        setup: &Setup,
        constructor: impl Fn(&Host, Start) -> Arc<dyn Server> + Send + Sync + 'static,
    ) -> RaftGroup {
        std::assert_matches!(setup.service, Service::KeyValue { .. }, "group `{name}` needs `Setup::key_value`");
        assert!(!name.is_empty() || testbed.next_group() == 0, "only the first group of a test can be unnamed");
        let name = Some(name).filter(|name| !name.is_empty());
        let setup = setup.kept_in_group(testbed.next_group() + 1);
        Self::build(testbed, name, setup.servers, &setup, Some(Arc::new(constructor))).started()
    }
}

/// Adapts a server to the tests, for the constructor of [`RaftGroup::with_service`].
///
/// The server needs two methods: `raft` returns its Raft peer, and `service` returns all of its RPC methods, including
/// Raft's. The calling crate must depend on the crate `raft`.
#[macro_export]
macro_rules! server_on_raft {
    ($server:expr) => {
        $crate::harness::AdaptedServer {
            server: $server,
            service: |server| server.service(),
            status: |server| server.raft().status(),
            start: |server, command| match server.raft().start(command) {
                Ok(id) => Ok($crate::raft_interface::EntryId { term: id.term, index: id.index }),
                Err(::raft::StartError::NotLeader) => Err($crate::raft_interface::StartError::NotLeader),
                Err(::raft::StartError::Killed) => Err($crate::raft_interface::StartError::Killed),
            },
            snapshot: |server, index, data| server.raft().snapshot(index, data),
            kill: |server| server.raft().kill(),
        }
        .into_server()
    };
}

/// A server, with the functions through which the tests call it. Only `server_on_raft!` creates this type.
#[doc(hidden)]
pub struct AdaptedServer<S> {
    pub server: S,
    pub service: fn(&S) -> labrpc::Service,
    pub status: fn(&S) -> (Term, bool),
    pub start: fn(&S, Bytes) -> Result<EntryId, StartError>,
    pub snapshot: fn(&S, Index, Bytes),
    pub kill: fn(&S),
}

impl<S: Send + Sync + 'static> AdaptedServer<S> {
    pub fn into_server(self) -> Arc<dyn Server> {
        Arc::new(self)
    }
}

impl<S: Send + Sync> Server for AdaptedServer<S> {
    fn service(&self) -> labrpc::Service {
        (self.service)(&self.server)
    }

    fn status(&self) -> (Term, bool) {
        (self.status)(&self.server)
    }

    fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        (self.start)(&self.server, command)
    }

    fn snapshot(&self, index: Index, data: Bytes) {
        (self.snapshot)(&self.server, index, data);
    }

    fn kill(&self) {
        (self.kill)(&self.server);
    }
}
