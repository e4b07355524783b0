//! Extends a story with the crashes, restarts, stalls, snapshots and lost replies that the failure depends on.
//!
//! A story focuses on one rule and ignores the rest of the run. However, shrinking removes the faults that are
//! not needed to reproduce the failure, so every fault that remains in a shrunk run is relevant. Shrinking cannot
//! remove snapshots, so a snapshot is included only if a server restored its state from that snapshot, or if it is the
//! most recent snapshot of the server at fault.
//!
//! Raft retries its requests, so lost requests are included only for findings from labs that do not use Raft.
//!
//! If the run has not been shrunk, this module adds only the crashes, restarts and lost requests of servers that
//! already appear in the story. It also adds the messages that a scenario drops, delays or duplicates, provided that
//! there are only a few.
//!
//! `needed_stalls.rs` selects the stalls and pauses. They do not compete with other faults for room.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grading::check::{Code, Kind};
use labsim::shared_sort;
use raft_interface::{EntryId, ServerId};

use super::needed_stalls;
use crate::events::What::{Boot, Crash, Decision, End, Loss, Restart, Snapshot, Warning};
use crate::events::descriptions::joined;
use crate::events::{Body, Event, LossCause, Trace, TypedEvent};
use crate::facts::{Run, incoming_snapshot};
use crate::{Step, is_above_raft, step};

/// The maximum number of lines that are added to the story of a shrunk run.
const LINES_MAX: usize = 8;
/// The maximum number of lines that are added if the run is not shrunk, or if its story already explains a stall.
const LINES_MAX_UNSHRUNK: usize = 2;
/// The maximum number of events that are considered for these lines. A run that shrinks poorly has thousands.
const EVENTS_MAX: usize = 64;
/// Crashes or restarts of several machines within this time window share a line.
const MERGE_WINDOW: Duration = Duration::from_millis(5);

/// An event that may become a line of the story.
struct Fault<'a> {
    event: Event<'a>,
    weight: Weight,
    words: Words,
}

/// The importance of an event, in ascending order. If not all events fit, the least important are omitted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    /// Raft retries its requests, so its lost replies matter least, and only once the story has begun.
    ReplyOfRaft,
    OtherSnapshot,
    OtherFault,
    OwnSnapshot,
    OwnFault,
}

#[derive(PartialEq)]
enum Words {
    /// The singular and plural of a verb. The plural is used if several machines share a line.
    Verb(&'static str, &'static str),
    Sentence(String),
}

/// The events of a run up to the end of its story.
struct Faults<'a> {
    run: &'a Run<'a>,
    trace: &'a Trace<'a>,
    events: &'a [TypedEvent<'a>],
    /// The numbers of the events that the story already contains.
    told: BTreeSet<u64>,
    /// The servers that the finding or a step is about.
    own: BTreeSet<ServerId>,
}

/// Inserts the relevant faults into `steps`, the story of a run. `is_traced` means that the steps already trace the
/// incorrect value. `has_clues` means that they explain a stall, in which case fewer lines are added.
pub(crate) fn add<'a>(steps: &mut Vec<Step>, whole: &'a Run<'a>, is_traced: bool, has_clues: bool) {
    let Some(run) = Faults::new(whole, steps) else { return };
    let finding = whole.finding;
    let is_shrunk = whole.trace.events.iter().any(is!(Decision));
    let has_raft = whole.topology.groups.iter().any(|group| group.is_raft);
    let mut faults = run.crashes_and_restarts();
    if finding.code == Code::Registered && !has_raft {
        faults.extend(run.lost_requests());
    }
    let since = if steps.len() > 1 { steps[0].event } else { 0 };
    if is_shrunk {
        faults.extend(run.snapshots().into_iter().chain(run.lost_replies()));
        faults.retain(|fault| fault.weight != Weight::ReplyOfRaft || fault.event.number > since);
    } else {
        // If the story names no server, faults on any server count. Timeouts already list their faults separately.
        let is_of_any = run.own.is_empty() && finding.waited_since.is_none();
        faults.retain(|fault| fault.event.number > since && (fault.weight == Weight::OwnFault || is_of_any));
    }
    let diversions = run.described(TypedEvent::is_diverted_by_scenario);
    if is_shrunk || diversions.len() <= LINES_MAX_UNSHRUNK {
        faults.extend(diversions);
    }
    faults.retain(|fault| !run.told.contains(&fault.event.number));
    shared_sort::by_key(&mut faults, |fault| (fault.weight, fault.event.number));

    faults.retain(|fault| !has_clues || fault.weight == Weight::OwnFault);
    let room = if is_shrunk && !has_clues { LINES_MAX } else { LINES_MAX_UNSHRUNK };
    if is_above_raft(finding) && (has_raft || finding.code != Code::Registered) {
        run.keep_those_of_the_service(&mut faults, is_traced);
    }
    let fits = |first: &usize| run.lines(&faults[*first..]).len() <= room;
    let first = (faults.len().saturating_sub(EVENTS_MAX)..faults.len()).find(fits).unwrap_or(faults.len());
    let mut lines = run.lines(&faults[first..]);
    let earliest = faults[..first].iter().min_by_key(|fault| fault.event.number);
    if let Some(earliest) = earliest.filter(|_| is_shrunk && !has_clues) {
        let text = format!("{first} more faults or snapshots start here");
        lines.push(Step { place: None, ..step(earliest.event, text) });
    }
    lines.extend(run.stall_lines(steps, is_shrunk));
    for line in lines {
        let is_later = |other: &Step| (other.at, other.event) > (line.at, line.event);
        steps.insert(steps.iter().position(is_later).unwrap_or(steps.len() - 1), line);
    }
}

impl<'a> Faults<'a> {
    fn new(run: &'a Run<'a>, steps: &[Step]) -> Option<Self> {
        let trace = run.trace;
        let told = steps.iter().filter_map(|step| trace.event(step.event));
        let acts = told.filter(|event| !matches!(event.what, End | Warning));
        // Linearizability is checked long after the incorrect reply, so ignore the faults that follow that reply.
        let answered =
            acts.clone().map(|event| event.number).max().filter(|_| run.finding.kind == Kind::NotLinearizable);
        let end = answered.or(steps.iter().map(|step| step.event).max())?;
        // A line about a client's request is also about its server.
        let nodes = acts.flat_map(|event| [event.node, event.sent().filter(|it| !it.is_of_raft()).map(|it| it.to)]);
        let actors = nodes.flatten().filter(|node| run.group_with(*node).is_some());
        let events = &trace.events[..trace.events.partition_point(|event| event.number <= end)];
        let own = run.finding.node.and(run.server()).into_iter().chain(run.peer()).chain(actors).collect();
        Some(Self { run, trace, events, told: steps.iter().map(|step| step.event).collect(), own })
    }

    /// Removes the faults that only affect Raft: its lost replies, and the snapshots of other servers. If many faults
    /// remain because the run shrank poorly, or if `is_traced` is true, keeps only those that affect the story's own
    /// servers and callers after its first event.
    fn keep_those_of_the_service(&self, faults: &mut Vec<Fault<'a>>, is_traced: bool) {
        let finding = self.run.finding;
        let receiver = |fault: &Fault<'_>| if let Loss { to, .. } = fault.event.what { Some(to) } else { None };
        let is_to_a_server = |fault: &Fault<'_>| receiver(fault).is_some_and(|to| self.run.group_with(to).is_some());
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

    /// Returns each crash and restart. Those of the story's own servers also describe unsynced and restored state.
    fn crashes_and_restarts(&self) -> Vec<Fault<'a>> {
        let describe = |event: Event<'a>| {
            let (detailed, verb) = match event.what {
                Crash if self.trace.is_exit(event) => return None,
                Crash if self.trace.unsynced_files(event).is_empty() => (None, Words::Verb("crashes", "crash")),
                Crash => (Some(event), Words::Verb("crashes", "crash")),
                Restart => {
                    let boot = self.trace.on_node_after(event).find(is!(Boot(_) | Crash)).filter(is!(Boot(_)));
                    if boot.is_some_and(|boot| self.told.contains(&boot.number)) {
                        return None;
                    }
                    (boot, Words::Verb("restarts", "restart"))
                }
                _ => return None,
            };
            let details = detailed.filter(|_| self.is_own(event)).and_then(|event| self.trace.sentence(event));
            Some(self.fault(event, details.map_or(verb, Words::Sentence)))
        };
        let mut faults: Vec<_> = self.events.iter().filter_map(describe).collect();

        // Give simultaneous crashes the same weight. Listing only some of them would understate an outage.
        let is_together = |one: &Fault<'_>, next: &Fault<'_>| {
            one.words == next.words && next.event.at.saturating_sub(one.event.at) <= MERGE_WINDOW
        };
        for together in faults.chunk_by_mut(is_together) {
            let weight = together.iter().map(|fault| fault.weight).max().unwrap_or(Weight::OtherFault);
            together.iter_mut().for_each(|fault| fault.weight = weight);
        }
        faults
    }

    /// Returns the lines about the stalls and pauses that the story in `steps` needs.
    fn stall_lines(&self, steps: &[Step], is_shrunk: bool) -> Vec<Step> {
        let selection = needed_stalls::select(self.run, self.events, steps, is_shrunk);
        let is_new = |event: Event<'_>| selection.shown.contains(&event.number) && !self.told.contains(&event.number);
        let mut lines = self.lines(&self.described(is_new));
        if let Some(earliest) = selection.omitted.iter().min_by_key(|start| start.number) {
            let text = format!("{} more stalls or pauses start here", selection.omitted.len());
            lines.push(Step { place: None, ..step(earliest, text) });
        }
        lines
    }

    /// Returns the events that satisfy `is_it`, each with its default sentence.
    fn described(&self, is_it: impl Fn(Event<'a>) -> bool) -> Vec<Fault<'a>> {
        let events = self.events.iter().filter(|event| is_it(event));
        events.filter_map(|event| Some(self.fault(event, Words::Sentence(self.trace.sentence(event)?)))).collect()
    }

    /// Returns the snapshots that were installed, sent or read from a disk, and the last one of the server at fault.
    fn snapshots(&self) -> Vec<Fault<'a>> {
        let sender = |change: Event<'_>, base: EntryId| {
            let request = self.trace.trigger(change).filter(|it| incoming_snapshot(it) == Some(base.index))?;
            Some(request.arrived()?.from)
        };
        let mut made: BTreeMap<(ServerId, EntryId), Event<'a>> = BTreeMap::new();
        let mut needed: BTreeSet<(ServerId, EntryId)> = BTreeSet::new();
        for event in self.events {
            let Some(node) = event.node else { continue };
            match &event.what {
                Snapshot(base) => {
                    made.insert((node, *base), event);
                    needed.extend(sender(event, *base).into_iter().flat_map(|sender| [(node, *base), (sender, *base)]));
                }
                Boot(whole) => _ = needed.insert((node, whole.state.log.base)),
                _ => {}
            }
        }
        let of_blamed =
            made.iter().filter(|((node, _), _)| Some(*node) == self.run.finding.node.and(self.run.server()));
        needed.extend(of_blamed.max_by_key(|(_, event)| event.number).map(|(snapshot, _)| *snapshot));
        let describe = |snapshot @ (node, base): (ServerId, EntryId)| {
            let change = made.get(&snapshot)?;
            let does = match sender(change, base) {
                Some(sender) => format!("installs {}'s snapshot", self.trace.name(sender)),
                None => "now has a snapshot".to_owned(),
            };
            let text = format!("{} {does} up to entry {}", self.trace.name(node), base.index);
            Some(self.fault(change, Words::Sentence(text)))
        };
        needed.into_iter().filter_map(describe).collect()
    }

    /// Returns the replies that the network dropped. A service's reply is also included if it was lost for any other
    /// reason, because its caller then cannot know whether the call was executed.
    fn lost_replies(&self) -> Vec<Fault<'a>> {
        let describe = |event: Event<'a>| {
            let Loss { call, is_request: false, why, .. } = event.what else { return None };
            let mut messages = self.trace.of_call(call).filter(|it| it.number < event.number);
            // Skip replies that are described elsewhere: in the line of their request, or as a scenario's diversion.
            let mut told = messages.clone().filter(|it| self.told.contains(&it.number));
            if told.any(|it| it.sent_request().is_some_and(|request| !request.is_of_raft())) {
                return None;
            }
            let send = messages.rfind(|it| it.sent().is_some_and(|sent| !sent.is_request))?;
            let reply = send.sent().filter(|_| send.diverted_by().is_none())?;
            let fate = match why {
                LossCause::Dropped => "is lost",
                _ if reply.is_of_raft() => return None,
                LossCause::Cut => "is lost on a cut link",
                LossCause::Crashed => "is lost in a crash",
                // The caller has taken the reply to another copy of its request, so it misses nothing.
                LossCause::Unawaited if self.run.answer_to(reply).is_some() => return None,
                LossCause::Unawaited => "finds no thread waiting for it",
            };
            let [from, to] = [reply.from, reply.to].map(|node| self.trace.name(node));
            let weight = match reply.body {
                Body::Other(_) if self.own.contains(&reply.from) || self.own.contains(&reply.to) => Weight::OwnFault,
                Body::Other(_) => Weight::OtherFault,
                _ => Weight::ReplyOfRaft,
            };
            let words = Words::Sentence(format!("{from}'s {} reply to {to} {fate}", reply.method));
            Some(Fault { event, weight, words })
        };
        self.events.iter().filter_map(describe).collect()
    }

    /// Returns the requests that the network has lost, each at the event that sends it.
    fn lost_requests(&self) -> Vec<Fault<'a>> {
        let describe = |event: Event<'a>| {
            let Loss { call, is_request: true, why: why @ (LossCause::Dropped | LossCause::Cut), .. } = event.what
            else {
                return None;
            };
            // The request is not lost if a duplicate of it arrived.
            let mut messages = self.trace.of_call(call);
            let send = messages.next().filter(|_| messages.all(|it| it.arrived().is_none()))?;
            let request = send.sent()?;
            let [from, to] = [request.from, request.to].map(|node| self.trace.name(node));
            let link = if why == LossCause::Cut { " on a cut link" } else { "" };
            Some(self.fault(send, Words::Sentence(format!("The {} from {from} to {to} is lost{link}", request.method))))
        };
        self.events.iter().filter_map(describe).collect()
    }

    /// Turns `faults` into steps. Faults with the same words share a step, unless a step of the story comes between
    /// them.
    fn lines(&self, faults: &[Fault<'_>]) -> Vec<Step> {
        let mut faults = Vec::from_iter(faults);
        shared_sort::by_key(&mut faults, |fault| fault.event.number);
        let is_joined = |one: &&Fault<'_>, next: &&Fault<'_>| {
            let is_simultaneous = one.event.node != next.event.node && next.event.at < one.event.at + MERGE_WINDOW;
            one.words == next.words
                && (is_simultaneous || matches!(one.words, Words::Sentence(_)))
                && self.told.range(one.event.number..next.event.number).next().is_none()
        };
        let line = |same: &[&Fault<'_>]| {
            let names = Vec::from_iter(same.iter().filter_map(|fault| Some(self.trace.name(fault.event.node?))));
            let text = match &same[0].words {
                Words::Verb(one, many) => format!("{} {}", joined(&names), if names.len() > 1 { many } else { one }),
                Words::Sentence(text) if same.len() > 1 => format!("{text}, {} times", same.len()),
                Words::Sentence(text) => text.clone(),
            };
            // A service's thread may stall inside Raft, and then the line that calls Raft matters.
            let line = step(same[0].event, text);
            let is_of_service = same[0].event.is_in_raft() && is_above_raft(self.run.finding);
            let mut callers = same[0].event.stack().into_iter().filter(|_| is_of_service);
            let caller = callers.rfind(|place| !place.starts_with("raft/") && self.run.is_own(place));
            Step { place: caller.map(str::to_owned).or(line.place), ..line }
        };
        faults.chunk_by(is_joined).map(line).collect()
    }
}
