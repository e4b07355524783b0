//! Decides which servers and clients a test can expect to make progress.

use std::collections::BTreeSet;

use grading::check::Code;
use raft_interface::ServerId;

use super::Run;
use crate::events::Event;
use crate::events::What::{Crash, Kill, Pause, Restart, Resume};

/// The nodes that a test waits for at the end of a run.
pub(crate) struct Awaited {
    /// The servers that cannot make progress, because they are down, killed, paused or cut off from a majority.
    excused: BTreeSet<ServerId>,
    /// The servers that the finding says the test was waiting for, if it names any.
    named: Vec<ServerId>,
}

impl Awaited {
    /// `isolated` lists the servers that cannot reach a majority.
    pub(crate) fn of(run: &Run<'_>, isolated: impl Iterator<Item = ServerId>) -> Self {
        let mut excused = BTreeSet::new();
        for event in run.before {
            match event.what {
                Crash | Kill | Pause => excused.extend(event.node),
                Restart | Resume => excused.retain(|node| Some(*node) != event.node),
                _ => {}
            }
        }
        // The finding's own server is never excused. Any server may happen to run at the time limit.
        let own = run.server().filter(|_| run.finding.code != Code::TimeLimit);
        excused.extend(isolated.filter(|server| Some(*server) != own));
        Self { excused, named: run.finding.awaited.iter().filter_map(|server| run.node_of(Some(*server))).collect() }
    }

    pub(crate) fn can_progress(&self, node: ServerId) -> bool {
        !self.excused.contains(&node)
    }

    /// Returns true if the test's wait cannot end before `server` has made progress.
    pub(crate) fn contains(&self, server: ServerId) -> bool {
        self.can_progress(server) && (self.named.is_empty() || self.named.contains(&server))
    }

    /// Returns true if the node of `event` should be making progress.
    pub(crate) fn is_expected(&self, event: Event<'_>) -> bool {
        event.node.is_none_or(|node| self.can_progress(node))
    }
}
