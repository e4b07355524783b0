//! Decides which servers and clients a test can expect to make progress.

use std::collections::BTreeSet;

use raft_interface::ServerId;

use super::Run;
use crate::events::Event;
use crate::events::What::{Crash, Kill, Pause, Resume};

/// The nodes that a test waits for at the end of a run.
pub(crate) struct Awaited {
    /// The servers that cannot make progress, because they are killed, paused or cut off from a majority.
    excused: BTreeSet<ServerId>,
}

impl Awaited {
    /// `isolated` lists the servers that cannot reach a majority.
    pub(crate) fn of(run: &Run<'_>, isolated: impl Iterator<Item = ServerId>) -> Self {
        let mut excused = BTreeSet::new();
        for event in run.before {
            match event.what {
                Kill | Pause => excused.extend(event.node),
                Resume | Crash => excused.retain(|node| Some(*node) != event.node),
                _ => {}
            }
        }
        excused.extend(isolated.filter(|server| Some(*server) != run.server()));
        Self { excused }
    }

    pub(crate) fn can_progress(&self, node: ServerId) -> bool {
        !self.excused.contains(&node)
    }

    /// Returns true if the node of `event` should be making progress.
    pub(crate) fn is_expected(&self, event: Event<'_>) -> bool {
        event.node.is_none_or(|node| self.can_progress(node))
    }
}
