//! Builds the model of a run, once for each record. The other files of this module add its questions.

use std::collections::BTreeMap;

use grading::topology::{GroupLayout, Topology};
use labsim::node::NodeId;
use raft_interface::{Index, ServerId};

use super::calls::Calls;
use super::logs::Logs;
use super::majorities::Memberships;
use super::services;
use crate::events::{Event, Trace};
use crate::grouped;

/// What a record proves about its servers and clients, whether or not the run has failed.
pub(crate) struct Model<'a> {
    pub(crate) trace: &'a Trace<'a>,
    pub(crate) topology: Topology,
    pub(crate) logs: Logs<'a>,
    pub(crate) calls: Calls<'a>,
    pub(super) memberships: Memberships<'a>,
    /// The events in which a server first shows that it has won an election, in order.
    pub(super) wins: Vec<Event<'a>>,
    /// The events in which the students' services receive each index, in order.
    pub(super) receipts: BTreeMap<Index, Vec<Event<'a>>>,
    /// The events in which `start` returns each index, in order.
    pub(super) accepted_commands: BTreeMap<Index, Vec<Event<'a>>>,
}

impl<'a> Model<'a> {
    pub(crate) fn new(trace: &'a Trace<'a>, topology: Topology) -> Self {
        let events = trace.events.iter();
        let logs = Logs::new(trace);
        services::link(trace, &logs);
        let with_index = |end| trace.start_ending_in(end).map(|(_, _, entry)| (entry.index, end));
        Self {
            trace,
            logs,
            calls: Calls::new(trace),
            memberships: Memberships::new(trace, &topology),
            topology,
            wins: events.clone().filter(|event| event.won_term().is_some()).collect(),
            receipts: grouped(events.clone().filter_map(|event| Some((event.received_index()?, event)))),
            accepted_commands: grouped(events.filter_map(with_index)),
        }
    }

    /// Returns the group of the server on which `event` happened, or `None` for a client's event.
    pub(crate) fn group_of(&self, event: Event<'_>) -> Option<&GroupLayout> {
        self.group_with(event.node?)
    }

    pub(crate) fn group_with(&self, server: ServerId) -> Option<&GroupLayout> {
        Some(self.topology.locate(NodeId(server.0))?.0)
    }

    /// Returns the wins in `group` whose events have a number below `end`, in order.
    pub(crate) fn wins_in(&self, group: &GroupLayout, end: u64) -> impl DoubleEndedIterator<Item = Event<'a>> {
        self.wins.iter().copied().filter(move |win| win.number < end && self.group_of(win) == Some(group))
    }
}
