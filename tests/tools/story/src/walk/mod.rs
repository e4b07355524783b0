//! Walks backward through a run's events to find the step in the student's code where a failure originated.
//!
//! The walk starts from the [`Fact`] that a check found to be incorrect, such as a reply or a commit. For each kind of
//! fact, a function examines the step that produced it. If that step's input was already incorrect, the walk continues
//! from the input. If the input was correct, the step is the *origin*. If the recorded events are inconclusive, the
//! origin is unknown. Along the way, the walk adds the events that it visits to the story.
//!
//! | File | Purpose |
//! |---|---|
//! | `start.rs` | Determines the starting fact for a finding |
//! | `callers.rs` | Traces a result or request to the function that produced it |
//! | `replies.rs` | Traces a reply to its handler, or to the state from which it was computed |
//! | `service_state.rs` | Traces a service's state through log entries, snapshots and transfers between groups |
//! | `entries.rs` | Traces a log entry through a Raft group's requests and commits |
//! | `elections.rs` | Traces a vote or election result back through a Raft group's messages |
//! | `snapshots.rs` | Traces what Raft delivers to a service through InstallSnapshot requests and restarts |
//! | `saves.rs` | Traces missing persistent state to the save that should have included it |
//! | `sections.rs` | Finds the critical section responsible for an event |
//!
//! Boundary: The walk relies on events, digests and the fields of a finding. It never parses the text of a message.

mod callers;
mod elections;
mod entries;
mod replies;
mod saves;
mod sections;
mod service_state;
mod snapshots;
mod start;

use std::collections::BTreeMap;

use grading::check::{Class, Finding};
use grading::topology::{GroupLayout, Topology};
use labsim::node::NodeId;
use raft_interface::{Index, ServerId};

use self::service_state::ServiceState;
use crate::events::RaftEvent::End;
use crate::events::event_descriptions::{node, source_line};
use crate::events::{Trace, topology};
use crate::failed_run::Event;
use crate::sentences::sentence;
use crate::{Origin, Step, step};

/// The most hops of a walk. Each hop goes back in time, so only a damaged record reaches this limit.
const HOPS_MAX: usize = 200;

/// Something that is known to be wrong, with the event that shows it.
#[derive(Clone, Copy)]
enum Fact<'a> {
    /// What a function returned to the test, although its own inputs were right.
    Result(Event<'a>),
    /// The reply that ended the call that begins in this event.
    Answer(Event<'a>),
    /// The call that begins in this event and never returns.
    StuckCall(Event<'a>),
    /// The file that is last changed in this event.
    File(Event<'a>),
    Request(Event<'a>),
    Reply(Event<'a>),
    ServiceState(ServiceState<'a>),
    /// One of two different commands that were applied at the same index.
    Commands([Event<'a>; 2]),
    /// The belief of the event's server that an index is committed.
    Commit(Event<'a>, Index),
    /// The belief of a server that it is the leader of the finding's term.
    Leadership(ServerId),
    /// The position of a message on Raft's apply channel.
    Delivery(Event<'a>),
    /// The data of the snapshot that is delivered or sent in this event.
    Snapshot(Event<'a>),
    /// The contents of a disk, according to this `probe` event.
    Disk(Event<'a>),
    /// The state of a server right after this restart.
    Restart(Event<'a>),
    /// The state that a server publishes in this event.
    View(Event<'a>),
}

/// The result of looking at the step behind a fact.
enum Hop<'a> {
    /// The step's input was already wrong.
    Back(Fact<'a>),
    Stop(Origin),
    /// The step is the one that the finding already points to.
    AsReported,
}

/// What a walk has found.
#[derive(Default)]
pub(crate) struct Explanation {
    /// `None` if the finding's own location is the best one.
    pub(crate) origin: Option<Origin>,
    pub(crate) steps: Vec<Step>,
    pub(crate) notes: Vec<String>,
    pub(crate) hint: Option<String>,
}

pub(crate) struct Walk<'a> {
    trace: &'a Trace<'a>,
    topology: Topology,
    finding: &'a Finding,
    /// The event in which the check noticed the failure.
    end: Event<'a>,
    /// The files that the course provides, or `None` for a record without `flow` events.
    provided: Option<Vec<&'a str>>,
    /// The events in which the students' services receive each index, in order.
    receipts: BTreeMap<Index, Vec<Event<'a>>>,
    found: Explanation,
}

impl<'a> Walk<'a> {
    /// Follows `finding` to its origin. `servers` is the number of servers that the test starts with.
    pub(crate) fn run(trace: &'a Trace<'a>, servers: usize, finding: &'a Finding) -> Explanation {
        let mut ends = trace.events.iter().filter(is!(End));
        let Some(end) = ends.clone().next().or(trace.events.last()) else { return Explanation::default() };
        let provided = ends.find(|end| end.raw.field("provided").is_some()).map(|end| end.texts("provided"));
        let topology = topology(trace.record, servers);
        let mut receipts = BTreeMap::<_, Vec<_>>::new();
        for (index, receipt) in trace.events.iter().filter_map(|event| Some((event.received_index()?, event))) {
            receipts.entry(index).or_default().push(receipt);
        }
        let mut walk = Self { trace, topology, finding, end, provided, receipts, found: Explanation::default() };
        Explanation { origin: walk.find_origin(), ..walk.found }
    }

    fn find_origin(&mut self) -> Option<Origin> {
        let is_safety = self.finding.class() == Class::Safety;
        let mut hop = self.start();
        for _ in 0..HOPS_MAX {
            hop = match hop {
                Some(Hop::Back(_)) if self.provided.is_none() || self.trace.record.dropped > 0 => {
                    return is_safety.then(|| Origin::unknown("the record of this run is incomplete"));
                }
                Some(Hop::Back(fact)) => self.hop_from(fact),
                Some(Hop::Stop(origin)) if origin.place.as_deref().is_none_or(|place| self.is_own(place)) => {
                    return Some(origin);
                }
                Some(Hop::AsReported) if self.finding.place.as_deref().is_some_and(|place| self.is_own(place)) => {
                    return None;
                }
                _ => break,
            };
        }
        is_safety.then(|| Origin::unknown("check the code that handles the events in the story"))
    }

    fn hop_from(&mut self, fact: Fact<'a>) -> Option<Hop<'a>> {
        match fact {
            Fact::Result(result) => self.behind_result(result),
            Fact::Answer(invoke) => self.behind_answer(invoke),
            Fact::StuckCall(invoke) => self.behind_stuck_call(invoke),
            Fact::File(change) => self.behind_file(change),
            Fact::Request(send) => self.behind_request(send),
            Fact::Reply(send) => self.behind_reply(send),
            Fact::ServiceState(state) => self.behind_service_state(state),
            Fact::Commands(applies) => self.behind_commands(applies),
            Fact::Commit(shown, index) => self.behind_commit(shown, index),
            Fact::Leadership(server) => self.behind_leadership(server),
            Fact::Delivery(delivery) => self.behind_delivery(delivery),
            Fact::Snapshot(shown) => self.behind_snapshot(shown),
            Fact::Disk(probe) => self.behind_disk(probe),
            Fact::Restart(restart) => self.behind_restart(restart),
            Fact::View(change) => self.behind_view(change),
        }
    }

    /// Returns true if the student wrote the line at `place`. The locations of libraries are absolute paths.
    fn is_own(&self, place: &str) -> bool {
        let file = place.split(':').next().unwrap_or_default();
        let is_provided = self.provided.as_ref().is_some_and(|provided| provided.contains(&file));
        file.ends_with(".rs") && !file.starts_with('/') && !file.starts_with("library/") && !is_provided
    }

    /// Stops at the location of `event`, unless that is not the student's code.
    fn blame(&self, event: Event<'_>, label: impl Into<String>) -> Option<Hop<'a>> {
        self.blame_line(event, event.place()?, label)
    }

    fn blame_line(&self, event: Event<'_>, place: &str, label: impl Into<String>) -> Option<Hop<'a>> {
        let origin = Origin { place: Some(place.to_owned()), label: label.into(), event: Some(event.number) };
        self.is_own(place).then_some(Hop::Stop(origin))
    }

    /// Adds a line to the story. `words` follow the name of the event's node.
    fn tell(&mut self, event: Event<'_>, words: impl AsRef<str>) {
        let line = step(event, format!("{}{}", self.name(event), words.as_ref()));
        let place = event.place().or(event.raw.text_of("site")).filter(|place| self.is_own(place));
        self.found.steps.push(Step { place: place.map(source_line), ..line });
    }

    /// Adds the usual sentence for a message, a crash or a restart to the story.
    fn describe(&mut self, event: Event<'_>) {
        self.found.steps.extend(sentence(self.trace.record, event).map(|text| step(event, text)));
    }

    fn name(&self, event: Event<'_>) -> String {
        node(self.trace.record, event.raw)
    }

    /// Returns the group of the server on which `event` happened, or `None` for a client's event.
    fn group_of(&self, event: Event<'_>) -> Option<&GroupLayout> {
        Some(self.topology.locate(NodeId(event.node?.0))?.0)
    }

    /// Converts a server's number in the finding's group to the number of its node.
    fn node_of(&self, server: Option<u32>) -> Option<ServerId> {
        let group = self.topology.groups.iter().find(|group| group.name == self.finding.group);
        Some(ServerId(group.map_or(0, |group| group.first).checked_add(server?)?))
    }

    /// Returns the events of `server` before the failure, the latest first.
    fn latest(&self, server: ServerId) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.trace.before(self.end).filter(move |event| event.node == Some(server))
    }
}

/// Stops without a location.
fn unknown<'a>(advice: &str) -> Option<Hop<'a>> {
    Some(Hop::Stop(Origin::unknown(advice)))
}

fn back(fact: Fact<'_>) -> Option<Hop<'_>> {
    Some(Hop::Back(fact))
}
