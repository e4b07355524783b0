//! Finds where a service has its state from: the restarts of its server, and the snapshots that the server has installed.
//!
//! A server that has its state from a snapshot has not applied the entries in that snapshot. So a wrong answer after a
//! restore points to what the snapshot lacks.

use raft_interface::{Index, ServerId};

use super::failed_run::Event;
use crate::events::RaftEvent::{Append, Applied, Boot, Restart, Snapshot, State};
use crate::events::{Body, Trace};

/// An event in which a server's service begins anew, from a snapshot or from nothing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Restore<'a> {
    pub(super) event: Event<'a>,
    pub(super) server: ServerId,
    /// The last index in the snapshot, or 0 for a restart without a snapshot.
    pub(super) index: Index,
    /// The leader that has sent the snapshot, or `None` for a restart.
    pub(super) sender: Option<ServerId>,
}

impl Restore<'_> {
    /// Says what the server does, as the words after its name. `name` gives the name of another server.
    pub(super) fn words(&self, name: impl Fn(ServerId) -> String) -> String {
        match (self.sender, self.index) {
            (None, 0) => "restarts without a snapshot and must reapply its whole log".to_owned(),
            // The record does not show whether the service has used the snapshot.
            (None, index) => format!("restarts; its service must restore a snapshot that ends with entry {index}"),
            (Some(sender), index) => {
                format!("gives its running service {}'s snapshot, which ends with entry {index}", name(sender))
            }
        }
    }
}

/// Returns the restores of `server` before the event with the number `before`, in their order.
pub(super) fn restores<'a>(trace: &'a Trace<'a>, server: ServerId, before: u64) -> Vec<Restore<'a>> {
    let (mut all, mut applied, mut has_restarted, mut sender) = (Vec::new(), 0, false, None);
    for event in
        trace.events.iter().take_while(|event| event.number < before).filter(|event| event.node == Some(server))
    {
        match &event.what {
            Restart => has_restarted = true,
            Boot(whole) => {
                applied = whole.state.log.base.index;
                all.extend(has_restarted.then_some(Restore { event, server, index: applied, sender: None }));
            }
            State(whole) => applied = applied.max(whole.state.applied),
            Applied { index, .. } => applied = applied.max(*index),
            // A snapshot that goes beyond what the server has applied is not its own.
            Snapshot(base) if base.index > applied && sender.is_some() => {
                applied = base.index;
                all.push(Restore { event, server, index: base.index, sender });
            }
            _ => {
                let request = event.arrived().filter(|request| matches!(request.body, Body::SnapshotRequest { .. }));
                sender = request.map(|request| request.from).or(sender);
            }
        }
    }
    all
}

/// Returns the index of the log entry that the request which arrived in the event `arrival` has caused, if there is one.
pub(super) fn entry_of(trace: &Trace<'_>, arrival: u64) -> Option<Index> {
    let server = trace.event(arrival)?.node;
    let mut later = trace.events.iter().filter(|event| event.number > arrival && event.node == server);
    later.find_map(|event| match event.what {
        Append { from, .. } if trace.origin(event)?.number == arrival => Some(from),
        _ => None,
    })
}
