//! Provides a server with scripted answers, for the unit tests of failure messages.

use std::sync::Arc;

use labsim::{Config, simulate};
use raft_interface::{Bytes, EntryId, Index, StartError, Term};

use super::{Lab, RunArtifacts, Setup};
use crate::check::Finding;
use crate::student::Server;

/// A server whose answers depend only on the simulated time, which its functions receive in milliseconds.
pub(crate) struct StubServer {
    pub(crate) status: fn(u128) -> (Term, bool),
    /// Returns the index of a new command, or `None` to reject it.
    pub(crate) start: fn(u128) -> Option<Index>,
}

impl StubServer {
    pub(crate) const IDLE: Self = Self { status: |_| (0, false), start: |_| None };

    /// Runs `test` on a cluster with this stub as S0 and two idle servers, and returns the failure message.
    pub(crate) fn failure_of(self, test: fn(&Lab)) -> String {
        let outcome = simulate(Config::seed(1), move || {
            let lab = Lab::new(&Setup::reliable(3), RunArtifacts::default());
            lab.shared.servers.lock()[0] = Some(Arc::new(self));
            test(&lab);
        });
        Finding::from_failure(&outcome.result.expect_err("the test fails")).message()
    }
}

impl Server for StubServer {
    fn service(&self) -> labrpc::Service {
        labrpc::Service::new()
    }

    fn status(&self) -> (Term, bool) {
        (self.status)(labsim::elapsed().as_millis())
    }

    fn start(&self, _: Bytes) -> Result<EntryId, StartError> {
        let index = (self.start)(labsim::elapsed().as_millis()).ok_or(StartError::NotLeader)?;
        Ok(EntryId { term: self.status().0, index })
    }

    fn snapshot(&self, _: Index, _: Bytes) {}

    fn kill(&self) {}
}
