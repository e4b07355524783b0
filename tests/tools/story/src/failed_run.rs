//! Provides helpers that search a failed run's events and turn them into the steps of an explanation.

use raft_interface::{EntryId, Index, RoleName, ServerId};

use super::persistence_failures::restart_words;
use super::sentences::{entry, sentence};
use super::{Fact, Field, Step, Story, at_most, headline, step};
use crate::events::RaftEvent::{Boot, Call, Crash, Deliver, End, Restart, Role, Term, Timer, Warning};
use crate::events::event_descriptions::{node, thread};
use crate::events::{ClusterState, Message, ServerState, Trace, TypedEvent};
use grading::check::Finding;
use grading::topology::GroupLayout;

/// The length limit, in characters, for each of the two contradictory facts that a story takes from its finding. If one
/// is longer, the story shows neither.
const FACT_CHARS_MAX: usize = 100;

/// A reference to one decoded event in the record of a failed run.
pub(super) type Event<'a> = &'a TypedEvent<'a>;

/// The recorded events and the state of one server group, up to a finding.
pub(super) struct FailedRun<'a> {
    pub(super) trace: &'a Trace<'a>,
    pub(super) group: &'a GroupLayout,
    pub(super) servers: usize,
    pub(super) finding: &'a Finding,
    /// The events before the finding.
    pub(super) before: &'a [TypedEvent<'a>],
    /// The event at which the finding was reported.
    pub(super) end: Event<'a>,
    /// The state of the servers at the time of the finding.
    pub(super) cluster: ClusterState,
}

impl<'a> FailedRun<'a> {
    /// Prepares a run for explanation: finds the event at which `finding` was raised, and replays the earlier events to
    /// get the servers' state there. Returns `None` if no event was recorded.
    pub(super) fn new(trace: &'a Trace<'a>, group: &'a GroupLayout, finding: &'a Finding) -> Option<Self> {
        let (events, servers) = (&trace.events, group.servers as usize);
        let is_its_warning = |event: Event<'_>| {
            let is_same = |other: Finding| (other.at, other.signature()) == (finding.at, finding.signature());
            matches!(event.what, Warning) && event.structure("finding").is_some_and(is_same)
        };
        let at = events.iter().position(is_its_warning).or_else(|| events.iter().rposition(is!(End)));
        let at = at.or(events.len().checked_sub(1))?;
        let (before, end) = (&events[..at], &events[at]);
        Some(Self { trace, group, servers, finding, before, end, cluster: folded(servers, before) })
    }

    /// Returns the server to blame for the finding: the one that it names, or else the one whose thread was running. If
    /// the finding is that something did not happen, the running thread only noticed that, and is not blamed.
    pub(super) fn server(&self) -> Option<ServerId> {
        let running = self.end.node.filter(|_| !self.finding.is_omission);
        self.finding.node.map(ServerId).or(running).filter(|node| self.cluster.is_server(*node))
    }

    /// Returns true if any server has published a view.
    pub(super) fn has_views(&self) -> bool {
        self.before.iter().any(is!(Boot(_) | Role { .. }))
    }

    /// The other server that the finding is about.
    pub(super) fn peer(&self) -> Option<ServerId> {
        self.finding.peer.map(ServerId)
    }

    /// The events of a server before the finding.
    pub(super) fn events_of(&self, server: ServerId) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.before.iter().filter(move |event| event.node == Some(server))
    }

    /// Returns the last event of `server` before the finding that matches the predicate `is_it`.
    pub(super) fn last(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Event<'a>> {
        self.last_dyn(server, &is_it)
    }

    /// Implements [`last`](Self::last) without generics, so that the search is not compiled again for each caller.
    fn last_dyn(&self, server: ServerId, is_it: &dyn Fn(Event<'a>) -> bool) -> Option<Event<'a>> {
        self.events_of(server).rfind(|event| is_it(event))
    }

    /// Returns the last event of `server` before the event `until` that matches the predicate `is_it`.
    pub(super) fn last_before(
        &self,
        server: ServerId,
        until: Event<'_>,
        is_it: impl Fn(Event<'a>) -> bool,
    ) -> Option<Event<'a>> {
        self.last(server, |event| event.number < until.number && is_it(event))
    }

    /// Returns the last event of `server` that matches the predicate `is_it`, provided that it happened at the same
    /// instant as the finding. An older event gives `None`.
    pub(super) fn just(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Event<'a>> {
        self.last(server, is_it).filter(|event| event.at == self.end.at)
    }

    /// Returns the event in which `server` last received a message that matches the predicate `is_it`.
    pub(super) fn last_arrival(&self, server: ServerId, is_it: impl Fn(Message<'a>) -> bool) -> Option<Event<'a>> {
        self.last(server, |event| event.arrived().is_some_and(&is_it))
    }

    /// Returns the event in which the request that belongs to `reply` was sent.
    pub(super) fn request_of(&self, reply: Message<'_>) -> Option<Event<'a>> {
        self.last(reply.to, |event| event.sent().is_some_and(|sent| sent.is_request && sent.call == reply.call))
    }

    /// The reply with which a server has answered a request that reached it.
    pub(super) fn reply_to(&self, arrival: Event<'_>) -> Option<Message<'a>> {
        let later = self.before.get(self.before.partition_point(|event| event.number <= arrival.number)..)?;
        later.iter().filter_map(TypedEvent::sent).find(|reply| reply.delivery == Some(arrival.number))
    }

    /// Replays the events from the start while the predicate `is_before` holds, and returns the resulting cluster
    /// state.
    pub(super) fn cluster_after(&self, is_before: impl Fn(&TypedEvent<'_>) -> bool) -> ClusterState {
        folded(self.servers, &self.before[..self.before.partition_point(is_before)])
    }

    /// The state of a server right after an event.
    pub(super) fn state_after(&self, server: ServerId, event: Event<'_>) -> Option<ServerState> {
        self.cluster_after(|other| other.number <= event.number).server(server).cloned()
    }

    /// Returns the state that a server had just before the event `change` altered it. All other changes of the same
    /// critical section are left out too.
    pub(super) fn state_before(&self, change: Event<'_>) -> Option<ServerState> {
        self.cluster_after(|other| other.at < change.at).server(change.node?).cloned()
    }

    /// The state of a server when it last crashed.
    pub(super) fn state_at_crash(&self, server: ServerId) -> Option<ServerState> {
        let crash = self.last(server, is!(Crash))?;
        self.cluster_after(|other| other.number < crash.number).server(server).cloned()
    }

    /// The state of a server at the finding. None if it is down.
    pub(super) fn now(&self, server: ServerId) -> Option<&ServerState> {
        self.cluster.server(server)
    }

    /// Returns a story line for the first time after the event `since` that `server` stepped down or crashed. The line
    /// is the server's name followed by the text `gives_up`, or by "crashes".
    pub(super) fn end_of_office(&self, server: ServerId, since: Event<'_>, gives_up: &str) -> Option<Step> {
        let mut later = self.events_of(server).filter(|event| event.number > since.number);
        let end = later
            .find(|event| matches!(event.what, Crash | Role { role: RoleName::Follower | RoleName::Candidate, .. }))?;
        Some(step(end, format!("{server} {}", if matches!(end.what, Crash) { "crashes" } else { gives_up })))
    }

    /// Describes a change of state or a message as a step of the explanation.
    pub(super) fn described(&self, event: Event<'_>) -> Option<Step> {
        Some(step(event, sentence(self.trace.record, event)?))
    }

    /// Describes the last event of `server` that matches the predicate `is_it`, as a step of the explanation.
    pub(super) fn described_last(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Step> {
        self.described(self.last(server, is_it)?)
    }

    /// Creates the final step of the explanation, with this text, at the event of the finding.
    pub(super) fn last_step(&self, text: String) -> Step {
        Step { place: None, ..step(self.end, text) }
    }

    /// Returns an explanation step that says how `server` got the role and the term that it had just before the event
    /// `until`.
    pub(super) fn role(&self, server: ServerId, until: Event<'_>) -> Option<Step> {
        let event = self
            .last(server, |event| matches!(event.what, Role { .. } | Term { .. } | Boot(_)) && event.at < until.at)?;
        let ServerState { role, term, .. } = self.state_after(server, event).filter(|state| state.term > 0)?;
        let does = match (role, &event.what) {
            (_, Boot(_)) => "starts in",
            (RoleName::Leader, Role { .. }) => "becomes the leader of",
            (RoleName::Leader, _) => "remains leader in",
            (RoleName::Candidate, _) => "becomes a candidate in",
            (RoleName::Follower, _) => "is a follower in",
        };
        Some(step(event, format!("{server} {does} term {term}")))
    }

    /// Returns an explanation step for the last time that `server` appended an entry at `index`, before the event
    /// `before`, or has read it from its disk.
    pub(super) fn stored(&self, server: ServerId, index: Index, before: Event<'_>) -> Option<Step> {
        let brought = |event: Event<'_>| match &event.what {
            Boot(whole) => whole.state.log.at(index),
            _ => event.appended(index),
        };
        let source = self.last_before(server, before, |event| brought(event).is_some())?;
        let id = entry(EntryId { index, term: brought(source)?.term });
        let text = match self.restart_shown_by(source) {
            Some(_) => format!("{server} restarts and loads {id} from disk"),
            None => format!("{server} adds {id} to its log"),
        };
        Some(step(source, text))
    }

    /// Returns the first view after a restart, if `event` is that view or belongs to its critical section.
    pub(super) fn restart_shown_by(&self, event: Event<'_>) -> Option<Event<'a>> {
        let server = event.node.or(self.server())?;
        let boot = self.last(server, |boot| matches!(boot.what, Boot(_)) && boot.number <= event.number)?;
        let is_restart = || self.last_before(server, boot, is!(Restart)).is_some();
        (boot.at == event.at && is_restart()).then_some(boot)
    }

    /// Returns an explanation step for the message, timer or client command that triggered `event`. What a server
    /// shows first after a restart has come from its disk, whatever has made it take its lock.
    pub(super) fn occasion(&self, event: Event<'_>) -> Option<Step> {
        if let Some(boot) = self.restart_shown_by(event) {
            return Some(step(boot, format!("{} {}", boot.node?, restart_words(boot)?)));
        }
        let cause = self.trace.origin(event)?;
        match cause.what {
            Deliver(_) => self.described(cause),
            Call { server, .. } => Some(step(cause, format!("A client submits a command to {server}"))),
            Timer { waited } => {
                let (name, node) = (thread(self.trace.record, cause.raw), node(self.trace.record, cause.raw));
                Some(step(cause, format!("Thread `{name}` of {node} times out after {} ms", waited.as_millis())))
            }
            _ => None,
        }
    }

    /// Builds the story of the failure from the lines in `steps`, and skips those that are `None`. It adds a last line
    /// that states the finding, and the finding's two contradictory facts if it has them.
    pub(super) fn story(&self, steps: impl IntoIterator<Item = Option<Step>>) -> Story {
        self.story_until(steps, self.finding_step())
    }

    /// Returns the step that states the finding.
    fn finding_step(&self) -> Step {
        let gives_up =
            |since| format!("The test gives up after waiting {:.1} s", self.end.at.saturating_sub(since).as_secs_f64());
        self.last_step(self.finding.waited_since.map_or_else(|| headline(self.finding), gives_up))
    }

    /// Builds the story of the failure from the lines in `steps`, with `last` as its last line. It adds the finding's
    /// two contradictory facts if it has them.
    pub(super) fn story_until(&self, steps: impl IntoIterator<Item = Option<Step>>, last: Step) -> Story {
        self.story_until_dyn(&mut steps.into_iter(), last)
    }

    /// Implements [`story_until`](Self::story_until) without generics, so that it is compiled only once.
    fn story_until_dyn(&self, steps: &mut dyn Iterator<Item = Option<Step>>, last: Step) -> Story {
        let texts =
            self.finding.facts().filter(|texts| texts.iter().all(|text| text.chars().count() <= FACT_CHARS_MAX));
        let facts = texts.map_or_else(Vec::new, |texts| self.facts(Field::Message, texts));
        Story { steps: at_most(steps.flatten().chain([last]).collect()), facts, ..Story::default() }
    }

    /// Turns `texts` into the two contradictory facts that a story shows. Both are attached to the part `field` of the
    /// blamed server's state, at the event of the finding.
    pub(super) fn facts(&self, field: Field, texts: [String; 2]) -> Vec<Fact> {
        let server = self.server().map_or(0, |server| server.0.into());
        texts.map(|text| Fact { event: self.end.number, server, field, index: None, text }).into()
    }
}

fn folded(servers: usize, events: &[TypedEvent<'_>]) -> ClusterState {
    let mut cluster = ClusterState::new(servers);
    events.iter().for_each(|event| cluster.step(event));
    cluster
}

/// Creates a fact for a failure's explanation, about one `field` of the state of the server at which `event` happened.
pub(super) fn fact(event: Event<'_>, field: Field, text: String) -> Fact {
    Fact { event: event.number, server: event.node.map_or(0, |node| node.0.into()), field, index: None, text }
}

/// Creates a fact for a failure's explanation, about the log entry that `server` has, or lacks, at `index`.
pub(super) fn entry_fact(event: Event<'_>, server: ServerId, index: Index, text: String) -> Fact {
    Fact { event: event.number, server: server.0.into(), field: Field::Entry, index: Some(index), text }
}

/// Ties the last fact of an explanation to the log entry at `index`, so that the HTML page can highlight that entry.
pub(super) fn about_entry(mut story: Story, index: Option<Index>) -> Story {
    if let (Some(fact), Some(_)) = (story.facts.last_mut(), index) {
        (fact.field, fact.index) = (Field::Entry, index);
    }
    story
}
