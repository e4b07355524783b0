//! Locates a finding in the record of its run, and reconstructs the state of the servers there.

use std::ops::Deref;

use grading::check::Finding;
use grading::topology::GroupLayout;
use plumbing::place::Place;
use raft_interface::ServerId;

use super::Model;
use crate::events::What::{Boot, Crash, Duplicate, End, Flow, NoReply, Other, Restart, Role, Waits, Warning};
use crate::events::{ClusterState, Event, ServerState, TypedEvent};

/// The [`Model`] of a run, up to a finding.
///
/// Questions about Raft's state concern the first group of `topology`. To ask them about another group, create the run
/// from its [`GroupRecord`](crate::events::GroupRecord).
pub(crate) struct Run<'a> {
    pub(crate) model: &'a Model<'a>,
    pub(crate) group: GroupLayout,
    pub(crate) finding: &'a Finding,
    /// The events before the finding.
    pub(crate) before: &'a [TypedEvent<'a>],
    /// The event at which the finding was reported.
    pub(crate) end: Event<'a>,
    /// The state of the servers at the time of the finding.
    pub(crate) cluster: ClusterState,
    /// The files that the course provides, or `None` for a record without `flow` events.
    provided: Option<Vec<&'a str>>,
}

impl<'a> Deref for Run<'a> {
    type Target = Model<'a>;

    fn deref(&self) -> &Model<'a> {
        self.model
    }
}

impl<'a> Run<'a> {
    /// Finds the event at which `finding` was raised. Returns `None` if no event was recorded.
    pub(crate) fn new(model: &'a Model<'a>, finding: &'a Finding) -> Option<Self> {
        let events = &model.trace.events;
        let is_its_warning = |event: Event<'_>| {
            let is_same = |other: Finding| (other.at, other.signature()) == (finding.at, finding.signature());
            matches!(event.what, Warning) && event.finding().is_some_and(is_same)
        };
        let position = events.iter().position(is_its_warning).or_else(|| events.iter().rposition(is!(End)));
        let position = position.or(events.len().checked_sub(1))?;
        let group = model.topology.groups.first().cloned().unwrap_or_else(|| GroupLayout::unnamed(0));
        let (before, end) = (&events[..position], &events[position]);
        let provided = events.iter().filter(is!(End)).find_map(TypedEvent::provided_files);
        Some(Self { model, cluster: folded(&group, before), group, finding, before, end, provided })
    }

    /// Creates the `Run` for a record that has no finding. `end` is a placeholder finding. Such a record does not list
    /// the provided files, so the list is treated as empty.
    pub(crate) fn passed(model: &'a Model<'a>, end: &'a Finding) -> Option<Self> {
        Some(Self { provided: Some(Vec::new()), ..Self::new(model, end)? })
    }

    /// Returns true if the record has every event that is needed to follow a value through the student's code.
    pub(crate) fn is_traceable(&self) -> bool {
        self.provided.is_some() && self.trace.is_complete()
    }

    /// Returns true if the student wrote the line at `place`.
    pub(crate) fn is_own(&self, place: &str) -> bool {
        let place = Place::parse(place);
        let is_provided = self.provided.as_ref().is_some_and(|provided| provided.contains(&place.file));
        place.file.ends_with(".rs") && place.is_in_workspace() && !is_provided
    }

    /// Returns the location of `event`, if the student wrote that line.
    pub(crate) fn own_place(&self, event: Event<'a>) -> Option<&'a str> {
        event.place().or(event.site()).filter(|place| self.is_own(place))
    }

    /// Returns the server that the finding names, or else the server whose thread was running. The fallback is not used
    /// if the finding is that something did not happen, because the running thread then merely detected the failure.
    pub(crate) fn server(&self) -> Option<ServerId> {
        let running = self.end.node.filter(|_| !self.finding.is_omission);
        self.node_of(self.finding.node).or(running).filter(|node| self.group_with(*node).is_some())
    }

    /// Returns the other server that the finding is about.
    pub(crate) fn peer(&self) -> Option<ServerId> {
        self.node_of(self.finding.peer)
    }

    /// Converts a server's number in the finding's group to the number of its node.
    pub(super) fn node_of(&self, server: Option<u32>) -> Option<ServerId> {
        let group = self.topology.groups.iter().find(|group| group.name == self.finding.group);
        Some(ServerId(group.map_or(0, |group| group.first).checked_add(server?)?))
    }

    /// Returns the elections that are won before the finding, in order.
    pub(crate) fn wins(&self) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.model.wins[..self.wins.partition_point(|win| win.number < self.end.number)].iter().copied()
    }

    /// Returns the win with the highest term in the group of `server`, before the finding.
    pub(crate) fn latest_win(&self, server: ServerId) -> Option<Event<'a>> {
        self.wins_in(self.group_with(server)?, self.end.number).max_by_key(|win| win.won_term())
    }

    pub(crate) fn has_views(&self) -> bool {
        self.before.iter().any(is!(Boot(_) | Role { .. }))
    }

    /// Returns the event that the check was examining when it reported the finding.
    pub(crate) fn noticed(&self) -> Option<Event<'a>> {
        let mut own = self.trace.in_thread_before(self.end).take_while(|event| event.at == self.end.at);
        own.find(|event| {
            !matches!(event.what, Flow(_) | Waits(_) | Duplicate { .. } | NoReply { .. } | Other | Warning | End)
        })
        .filter(|_| !self.finding.is_omission)
    }

    /// Returns the events at the times that the finding cites.
    pub(crate) fn cited(&self) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        let moments = &self.finding.moments;
        self.before.iter().chain([self.end]).filter(move |event| moments.contains(&event.at))
    }

    /// Returns the events of a server before the finding, in order.
    pub(crate) fn events_of(&self, server: ServerId) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.trace.on_node_until(Some(server), self.end.number)
    }

    /// Returns the last event of `server` before the finding that satisfies `is_it`.
    pub(crate) fn last(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Event<'a>> {
        self.last_dyn(server, &is_it)
    }

    /// Implements [`last`](Self::last) without generics, so that the search is not compiled again for each caller.
    fn last_dyn(&self, server: ServerId, is_it: &dyn Fn(Event<'a>) -> bool) -> Option<Event<'a>> {
        self.events_of(server).rfind(|event| is_it(event))
    }

    /// Returns the cluster's state after the events for which `is_before` holds.
    pub(crate) fn cluster_after(&self, is_before: impl Fn(&TypedEvent<'_>) -> bool) -> ClusterState {
        folded(&self.group, &self.before[..self.before.partition_point(is_before)])
    }

    /// Like [`cluster_after`](Self::cluster_after), for one server. Returns `None` if it is down or has no view.
    pub(crate) fn state_after(&self, server: ServerId, is_before: impl Fn(Event<'_>) -> bool) -> Option<ServerState> {
        self.cluster_after(|event| is_before(event)).server(server).cloned()
    }

    /// Returns the state of a server at the finding, or `None` if it is down or has no view.
    pub(crate) fn now(&self, server: ServerId) -> Option<&ServerState> {
        self.cluster.server(server)
    }

    /// If `event` happens at the same time as its server's first view after a restart, returns that `boot` event.
    pub(crate) fn restart_shown_by(&self, event: Event<'_>) -> Option<Event<'a>> {
        let server = event.node.or(self.server())?;
        let boot = self.last(server, |boot| matches!(boot.what, Boot(_)) && boot.number <= event.number)?;
        (boot.at == event.at && self.trace.on_node_before(boot).any(is!(Restart))).then_some(boot)
    }

    /// Returns the input that led to `event`: the request that it answers, or else its recorded trigger. For the first
    /// state that a server publishes after a restart, the input is the `boot` event, because that state came from disk.
    pub(crate) fn input_of(&self, event: Event<'a>) -> Option<Event<'a>> {
        let trigger = || self.trace.trigger(event).filter(|trigger| !matches!(trigger.what, Crash | Restart));
        self.restart_shown_by(event).or(self.trace.request_for(event)).or_else(trigger)
    }
}

fn folded(group: &GroupLayout, events: &[TypedEvent<'_>]) -> ClusterState {
    let mut cluster = ClusterState::new(group.servers as usize);
    events.iter().for_each(|event| cluster.step(event));
    cluster
}
