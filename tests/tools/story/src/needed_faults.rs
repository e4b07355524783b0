//! Extends a story with the crashes, restarts, stalls, snapshots and lost replies that the failure depends on.
//!
//! Each explainer focuses on one rule and ignores the rest of the run. However, shrinking removes the faults that are
//! not needed to reproduce the failure, so every fault that remains in a shrunk run is relevant. Shrinking cannot
//! remove snapshots, so a snapshot is included only if a server restored its state from that snapshot, or if it is the
//! most recent snapshot of the server at fault.
//!
//! Raft retries its requests, so lost requests are included only for findings from labs that do not use Raft.
//!
//! If the run has not been shrunk, this module adds only the crashes, restarts and lost requests of servers that
//! already appear in the story. It also adds the messages that a scenario drops, delays or duplicates, provided that
//! there are only a few.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grading::check::{Code, Finding, Kind};
use grading::topology::Topology;
use labsim::node::NodeId;
use labsim::record::Record;
use raft_interface::{EntryId, ServerId};

use super::failed_run::Event;
use super::narrated_events::is_exit;
use super::persistence_failures::{crash_words, restart_words};
use super::sentences::diverted;
use super::{Step, is_above_raft, stalled_threads, step};
use crate::events::RaftEvent::{Boot, Crash, Deliver, End, Loss, Restart, Send, Snapshot, Warning};
use crate::events::event_descriptions::machine;
use crate::events::typed::server_id;
use crate::events::{Body, Message, Trace, TypedEvent, topology};

/// The most lines that are added to the story of a shrunk run.
const LINES_MAX: usize = 8;
/// The most lines that are added to the story of another run.
const LINES_MAX_UNSHRUNK: usize = 2;
/// The most events that are considered for these lines. A run that could hardly be shrunk has thousands.
const EVENTS_MAX: usize = 64;
/// The time within which the crashes or the restarts of several machines share a line.
const MERGE_WINDOW: Duration = Duration::from_millis(5);

/// An event that may become a line of the story.
struct Fault<'a> {
    event: Event<'a>,
    weight: Weight,
    words: Words,
}

/// How much a story needs an event. If there is no room for all events, the lightest go first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    /// Raft repeats its requests, so its lost replies matter least.
    ReplyOfRaft,
    OtherSnapshot,
    OtherFault,
    OwnSnapshot,
    OwnFault,
}

#[derive(PartialEq)]
enum Words {
    /// A verb for one machine and for several, which share a line if they do the same in a row.
    Verb(&'static str, &'static str),
    Sentence(String),
}

/// The events of a run up to the end of its story.
struct Run<'a> {
    record: &'a Record,
    events: &'a [TypedEvent<'a>],
    /// The events that the story has already.
    told: BTreeSet<u64>,
    /// The node that the finding blames.
    blamed: Option<ServerId>,
    /// The nodes that the finding or a step is about.
    own: BTreeSet<ServerId>,
}

/// Inserts into `steps`, the explanation of `finding`, the faults that it lacks. `servers` is the number of servers that
/// the test starts with. `is_traced` means that the steps already show the path of the wrong value.
pub(super) fn add(steps: &mut Vec<Step>, trace: &Trace<'_>, servers: usize, finding: &Finding, is_traced: bool) {
    let record = trace.record;
    let Some(run) = Run::new(trace, steps, servers, finding) else { return };
    let is_shrunk = record.events.iter().any(|event| event.kind == "decision");
    let topology = topology(record, servers);
    let has_raft = topology.groups.iter().any(|group| group.is_raft);
    let mut faults = run.crashes_and_restarts();
    if finding.code == Code::Registered && !has_raft {
        faults.extend(run.lost_requests());
    }
    if is_shrunk {
        faults.extend(run.snapshots().into_iter().chain(run.lost_replies()).chain(run.stalls()));
    } else {
        let since = if steps.len() > 1 { steps[0].event } else { 0 };
        // A thread of the test may fail inside of any server. A wait has its own list of faults.
        let is_of_any = run.own.is_empty() && finding.waited_since.is_none();
        faults.retain(|fault| fault.event.number > since && (fault.weight == Weight::OwnFault || is_of_any));
    }
    let diversions = run.diversions();
    if is_shrunk || diversions.len() <= LINES_MAX_UNSHRUNK {
        faults.extend(diversions);
    }
    faults.retain(|fault| !run.told.contains(&fault.event.number));
    faults.sort_by_key(|fault| (fault.weight, fault.event.number));

    let room = if is_shrunk { LINES_MAX } else { LINES_MAX_UNSHRUNK };
    if is_above_raft(finding) && (has_raft || finding.code != Code::Registered) {
        run.keep_those_of_the_service(&mut faults, finding, &topology, is_traced);
    }
    let fits = |first: &usize| run.lines(&faults[*first..]).len() <= room;
    let first = (faults.len().saturating_sub(EVENTS_MAX)..faults.len()).find(fits).unwrap_or(faults.len());
    let mut lines = run.lines(&faults[first..]);
    if let Some(earliest) = faults[..first].iter().min_by_key(|fault| fault.event.number).filter(|_| is_shrunk) {
        let text = format!("{first} more crashes, restarts, snapshots and lost replies start here (see the run page)");
        lines.push(Step { place: None, ..step(earliest.event, text) });
    }
    for line in lines {
        let is_later = |other: &Step| (other.at, other.event) > (line.at, line.event);
        steps.insert(steps.iter().position(is_later).unwrap_or(steps.len() - 1), line);
    }
}

impl<'a> Run<'a> {
    fn new(trace: &'a Trace<'a>, steps: &[Step], servers: usize, finding: &Finding) -> Option<Self> {
        let told: Vec<Event<'a>> = steps.iter().filter_map(|step| trace.event(step.event)).collect();
        let acts = || told.iter().filter(|event| !matches!(event.what, End | Warning));
        // A history is judged long after its wrong answer.
        let answered = acts().map(|event| event.number).max().filter(|_| finding.kind == Kind::NotLinearizable);
        let end = answered.or(steps.iter().map(|step| step.event).max())?;
        let topology = topology(trace.record, servers);
        let first = finding.group.as_deref().and_then(|name| topology.find(name)).map_or(0, |group| group.first);
        let node = |server: Option<u32>| Some(ServerId(first.checked_add(server?)?));
        let is_server = |node: &ServerId| topology.locate(NodeId(node.0)).is_some();
        let actors = acts().filter_map(|event| event.node).filter(is_server);
        Some(Self {
            record: trace.record,
            events: &trace.events[..trace.events.partition_point(|event| event.number <= end)],
            told: steps.iter().map(|step| step.event).collect(),
            blamed: node(finding.node),
            own: [finding.node, finding.peer].into_iter().filter_map(node).chain(actors).collect(),
        })
    }

    /// Leaves out what only Raft notices: its lost replies, and the snapshots of other servers. If many faults remain, the
    /// run could hardly be shrunk, and does not need them all. Then only the story's own servers and callers count, from its
    /// first call or step on. The same holds if the story already shows the path of the wrong value.
    fn keep_those_of_the_service(
        &self,
        faults: &mut Vec<Fault<'a>>,
        finding: &Finding,
        topology: &Topology,
        is_traced: bool,
    ) {
        let receiver = |fault: &Fault<'_>| {
            fault.event.raw.number_of("to").filter(|_| matches!(fault.event.what, Loss { .. })).map(server_id)
        };
        let is_to_a_server =
            |fault: &Fault<'_>| receiver(fault).is_some_and(|to| topology.locate(NodeId(to.0)).is_some());
        faults.retain(|fault| fault.weight != Weight::OtherSnapshot && !is_to_a_server(fault));
        if faults.len() <= LINES_MAX && !is_traced {
            return;
        }
        let is_cited = |event: &Event<'_>| self.told.contains(&event.number) || finding.moments.contains(&event.at);
        let cited = Vec::from_iter(self.events.iter().filter(is_cited));
        let begun = cited.first().map_or(0, |first| first.number);
        faults.retain(|fault| {
            let is_of_a_caller = |to| cited.iter().any(|event| event.node == Some(to));
            fault.event.number > begun && receiver(fault).map_or(fault.weight == Weight::OwnFault, is_of_a_caller)
        });
    }

    fn is_own(&self, event: Event<'_>) -> bool {
        event.node.is_some_and(|node| self.own.contains(&node))
    }

    fn fault(&self, event: Event<'a>, words: Words) -> Fault<'a> {
        let weight = match (matches!(event.what, Snapshot(_)), self.is_own(event)) {
            (true, false) => Weight::OtherSnapshot,
            (false, false) => Weight::OtherFault,
            (true, true) => Weight::OwnSnapshot,
            (false, true) => Weight::OwnFault,
        };
        Fault { event, weight, words }
    }

    /// Returns each crash and restart. For the story's own servers, it says what was lost and what was read again.
    fn crashes_and_restarts(&self) -> Vec<Fault<'a>> {
        let describe = |(at, event): (usize, Event<'a>)| {
            let name = machine(self.record, event.node.filter(|_| matches!(event.what, Crash | Restart))?);
            if matches!(event.what, Crash) && is_exit(self.record, event.number) {
                return None;
            }
            let is_its = |other: &Event<'_>| other.node == event.node;
            let (details, verb) = if matches!(event.what, Crash) {
                (crash_words(self.events[..at].iter().filter(is_its)), Words::Verb("crashes", "crash"))
            } else {
                let boot = self.events[at..].iter().filter(is_its).find(is!(Boot(_) | Crash)).filter(is!(Boot(_)));
                if boot.is_some_and(|boot| self.told.contains(&boot.number)) {
                    return None;
                }
                (boot.and_then(restart_words), Words::Verb("restarts", "restart"))
            };
            let details = details.filter(|_| self.is_own(event));
            Some(self.fault(event, details.map_or(verb, |details| Words::Sentence(format!("{name} {details}")))))
        };
        self.events.iter().enumerate().filter_map(describe).collect()
    }

    /// Returns the messages that a scenario drops, delays or duplicates, each at the event that sends it.
    fn diversions(&self) -> Vec<Fault<'a>> {
        let describe = |event: Event<'a>| Some(self.fault(event, Words::Sentence(diverted(self.record, event)?)));
        self.events.iter().filter_map(describe).collect()
    }

    /// Returns the stalls on the story's own servers.
    fn stalls(&self) -> Vec<Fault<'a>> {
        let sentences = stalled_threads::sentences(self.record, self.events).into_iter();
        sentences
            .filter(|(event, _)| self.is_own(event))
            .map(|(event, text)| self.fault(event, Words::Sentence(text)))
            .collect()
    }

    /// Returns the snapshots that were installed, sent or read from a disk, and the last one of the server at fault.
    fn snapshots(&self) -> Vec<Fault<'a>> {
        let mut made: BTreeMap<(ServerId, EntryId), Event<'a>> = BTreeMap::new();
        let mut senders: BTreeMap<(ServerId, EntryId), ServerId> = BTreeMap::new();
        let mut needed: BTreeSet<(ServerId, EntryId)> = BTreeSet::new();
        for event in self.events {
            let Some(node) = event.node else { continue };
            match &event.what {
                Deliver(Message { from, body: Body::SnapshotRequest { last }, .. })
                    if !made.contains_key(&(node, *last)) =>
                {
                    senders.insert((node, *last), *from);
                }
                Snapshot(base) => {
                    made.insert((node, *base), event);
                    if let Some(sender) = senders.get(&(node, *base)) {
                        needed.extend([(node, *base), (*sender, *base)]);
                    }
                }
                Boot(whole) => _ = needed.insert((node, whole.state.log.base)),
                _ => {}
            }
        }
        let of_blamed = made.iter().filter(|((node, _), _)| Some(*node) == self.blamed);
        needed.extend(of_blamed.max_by_key(|(_, event)| event.number).map(|(snapshot, _)| *snapshot));
        let describe = |snapshot @ (node, base): (ServerId, EntryId)| {
            let does = match senders.get(&snapshot) {
                Some(sender) => format!("installs {}'s snapshot", machine(self.record, *sender)),
                None => "takes a snapshot".to_owned(),
            };
            let text = format!("{} {does} up to entry {}", machine(self.record, node), base.index);
            Some(self.fault(made.get(&snapshot)?, Words::Sentence(text)))
        };
        needed.into_iter().filter_map(describe).collect()
    }

    /// Returns the replies that the network has lost. A reply of a service also counts if a cut link, a crash or a
    /// timeout has kept it from its caller, which then does not know whether its call was executed.
    fn lost_replies(&self) -> Vec<Fault<'a>> {
        let mut replies: BTreeMap<u64, Message<'a>> = BTreeMap::new();
        let describe = |event: Event<'a>| match event.what {
            // A reply that a scenario drops is listed among the diversions.
            Send(reply) if !reply.is_request && event.raw.field("diverted").is_none() => {
                replies.insert(reply.call, reply).and(None)
            }
            Loss { call, is_request: false } => {
                let reply = replies.get(&call)?;
                let fate = match (event.raw.text_of("why")?, reply.body) {
                    ("lost", _) => "is lost",
                    ("cut", Body::Other(_)) => "is lost on a cut link",
                    ("crashed", Body::Other(_)) => "is lost in a crash",
                    ("late", Body::Other(_)) => "arrives after the caller has given up",
                    _ => return None,
                };
                let [from, to] = [reply.from, reply.to].map(|node| machine(self.record, node));
                let words = Words::Sentence(format!("{from}'s {} reply to {to} {fate}", reply.method));
                let weight = match reply.body {
                    Body::Other(_) if self.own.contains(&reply.from) || self.own.contains(&reply.to) => {
                        Weight::OwnFault
                    }
                    Body::Other(_) => Weight::OtherFault,
                    _ => Weight::ReplyOfRaft,
                };
                Some(Fault { event, weight, words })
            }
            _ => None,
        };
        self.events.iter().filter_map(describe).collect()
    }

    /// Returns the requests that the network has lost, each at the event that sends it.
    fn lost_requests(&self) -> Vec<Fault<'a>> {
        let mut requests: BTreeMap<u64, (Event<'a>, Message<'a>)> = BTreeMap::new();
        let describe = |event: Event<'a>| match event.what {
            Send(request) if request.is_request => requests.insert(request.call, (event, request)).and(None),
            Loss { call, is_request: true } => {
                let (sent, request) = requests.get(&call)?;
                let fate = match event.raw.text_of("why")? {
                    "lost" => "is lost",
                    "cut" => "is lost on a cut link",
                    _ => return None,
                };
                let [from, to] = [request.from, request.to].map(|node| machine(self.record, node));
                Some(self.fault(sent, Words::Sentence(format!("The {} from {from} to {to} {fate}", request.method))))
            }
            _ => None,
        };
        self.events.iter().filter_map(describe).collect()
    }

    /// Turns `faults` into steps. Faults with the same words share a step, unless a step of the story comes between
    /// them.
    fn lines(&self, faults: &[Fault<'_>]) -> Vec<Step> {
        let mut faults = Vec::from_iter(faults);
        faults.sort_by_key(|fault| fault.event.number);
        let is_joined = |one: &&Fault<'_>, next: &&Fault<'_>| {
            let is_simultaneous = one.event.node != next.event.node && next.event.at < one.event.at + MERGE_WINDOW;
            one.words == next.words
                && (is_simultaneous || matches!(one.words, Words::Sentence(_)))
                && self.told.range(one.event.number..next.event.number).next().is_none()
        };
        let line = |same: &[&Fault<'_>]| {
            let names = Vec::from_iter(same.iter().filter_map(|fault| Some(machine(self.record, fault.event.node?))));
            let text = match (&same[0].words, &names[..]) {
                (Words::Verb(_, many), [others @ .., last]) if !others.is_empty() => {
                    format!("{} and {last} {many}", others.join(", "))
                }
                (Words::Verb(one, _), _) => format!("{} {one}", names.concat()),
                (Words::Sentence(text), _) if same.len() > 1 => format!("{text}, {} times", same.len()),
                (Words::Sentence(text), _) => text.clone(),
            };
            step(same[0].event, text)
        };
        faults.chunk_by(is_joined).map(line).collect()
    }
}
