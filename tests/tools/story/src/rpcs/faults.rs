//! Lists what the network did to one call, and the decisions that may have caused it, for `lab why --without`.
//!
//! The record does not link a fault to its decision. This module only narrows the decisions down to a few suspects. The
//! caller omits one at a time, and asks [`CallFault::occurs_in`] whether the fault is gone.

use std::time::Duration;

use labsim::TracedDecision;
use labsim::decision::Kind;
use labsim::record::Record;
use raft_interface::ServerId;

use super::stages::missing_call;
use super::{Rpc, Rpcs};
use crate::events::What::{Crash, Deliver, Diversion, Duplicate, Link, Loss, NoReply, Pause, Resume, Send};
use crate::events::descriptions::{millis, seconds};
use crate::events::{Event, LossCause, Trace};

/// The most decisions that are suspected of one fault. Each costs a run.
const SUSPECTS_MAX: usize = 6;
/// The longest time from the decision to cut or hold a link, or to crash or pause a server, until that happens.
const OUTAGE_LAG_MAX: Duration = Duration::from_millis(1);

/// What can happen to a call, in the order of importance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FaultKind {
    /// A message is dropped, or the call fails because of a cut link or a crash.
    Loss,
    /// The request arrives twice.
    Duplicate,
    /// A message is late.
    Delay,
}

/// One thing that has happened to a call.
pub struct CallFault<'a> {
    /// The kind of the fault.
    pub kind: FaultKind,
    /// The fault as a noun phrase, such as `the loss of the reply`.
    pub words: String,
    /// The decisions that may have caused it, the likeliest first.
    pub suspects: Vec<&'a TracedDecision>,
    effect: Effect,
}

/// The identity of a fault, by which it is recognized in another run.
#[derive(PartialEq)]
enum Effect {
    /// A layer of the network affects a message of a call. A delay has its length, and other faults have zero.
    OnMessage {
        call: u64,
        is_request: bool,
        kind: FaultKind,
        layer: String,
        delay: Duration,
    },
    Outage(Outage, Duration),
}

#[derive(Clone, Copy, PartialEq)]
enum Outage {
    Cut { from: ServerId, to: ServerId },
    Hold { from: ServerId, to: ServerId },
    Crash(ServerId),
    Pause(ServerId),
}

impl Outage {
    fn is_in(self, event: Event<'_>) -> bool {
        match (self, &event.what) {
            (Self::Cut { .. }, &Link { from, to, is_cut: true, .. }) => self == Self::Cut { from, to },
            (Self::Hold { .. }, &Link { from, to, is_held: Some(true), .. }) => self == Self::Hold { from, to },
            (Self::Crash(server), Crash) | (Self::Pause(server), Pause) => event.node == Some(server),
            _ => false,
        }
    }

    /// Returns the event that has begun this outage, if it lasts until `end`. A crash counts even after a restart.
    fn beginning<'a>(self, trace: &'a Trace<'a>, end: Event<'a>) -> Option<Event<'a>> {
        let (Self::Cut { from: sender, to: receiver } | Self::Hold { from: sender, to: receiver }) = self else {
            return trace.before(end).find(|event| self.is_in(event));
        };
        // Follow the link back through changes of its other settings. Cutting or healing it says nothing about a hold.
        let changes = trace.before(end).filter(is!(Link { from, to, .. } if (from, to) == (sender, receiver)));
        let is_silent =
            |event: &Event<'_>| matches!((self, &event.what), (Self::Hold { .. }, Link { is_held: None, .. }));
        changes.filter(|event| !is_silent(event)).take_while(|event| self.is_in(event)).last()
    }
}

impl CallFault<'_> {
    /// Returns true if the fault also happens in `record`, a run that is the same up to one of the suspects.
    pub fn occurs_in(&self, record: &Record) -> bool {
        let trace = Trace::new(record);
        match self.effect {
            Effect::Outage(outage, at) => {
                let mut near = trace.events.iter().filter(|event| event.at.abs_diff(at) <= OUTAGE_LAG_MAX);
                near.any(|event| outage.is_in(event))
            }
            Effect::OnMessage { call, .. } => {
                let rpcs = Rpcs::new(&trace);
                let faults = rpcs.by_number.get(&call).map(message_faults).unwrap_or_default();
                faults.iter().any(|(_, effect)| *effect == self.effect)
            }
        }
    }

    /// Returns true if the fault concerns only this call, which then has the same number in a run without it.
    pub fn is_of_one_call(&self) -> bool {
        matches!(self.effect, Effect::OnMessage { .. })
    }
}

/// Lists the faults of the call with this number: losses, then duplicates, holds, pauses, and then delays, the longest first.
///
/// # Errors
///
/// If the record has no such call.
pub fn faults_of_call<'a>(
    record: &Record,
    switches: &'a labsim::Trace,
    number: u64,
) -> Result<Vec<CallFault<'a>>, String> {
    let trace = Trace::new(record);
    let rpcs = Rpcs::new(&trace);
    let rpc = rpcs.by_number.get(&number).ok_or_else(|| missing_call(&rpcs, number))?;
    let outages = outage_behind(&trace, rpc).into_iter().chain(holds_of(&trace, rpc)).chain(pauses_of(&trace, rpc));
    let mut faults = Vec::from_iter(outages.map(|(event, outage)| {
        let link = |from, to| format!("the link from {} to {}", trace.name(from), trace.name(to));
        let (kind, words) = match outage {
            Outage::Cut { from, to } => (FaultKind::Loss, format!("the cut of {}", link(from, to))),
            Outage::Hold { from, to } => (FaultKind::Delay, format!("the hold of {}", link(from, to))),
            Outage::Crash(server) => (FaultKind::Loss, format!("the crash of {}", trace.name(server))),
            Outage::Pause(server) => (FaultKind::Delay, format!("the pause of {}", trace.name(server))),
        };
        let is_suspect = |it: &&TracedDecision| {
            it.decision.name.kind() == Kind::Fault
                && it.events < event.number
                && event.at.saturating_sub(it.decision.at) <= OUTAGE_LAG_MAX
        };
        CallFault {
            kind,
            words: format!("{words} at {}", seconds(event.at)),
            suspects: switches.decisions.iter().rev().filter(is_suspect).take(SUSPECTS_MAX).collect(),
            effect: Effect::Outage(outage, event.at),
        }
    }));
    for (event, effect) in message_faults(rpc) {
        let Effect::OnMessage { is_request, kind, delay, .. } = effect else { continue };
        let leg = if is_request { "request" } else { "reply" };
        let (words, decision) = match kind {
            FaultKind::Loss => (format!("the loss of the {leg}"), Kind::Loss),
            FaultKind::Duplicate => (format!("the duplicate of the {leg}"), Kind::Duplicate),
            FaultKind::Delay => (format!("the {leg}'s delay of {}", millis(delay)), Kind::Delay),
        };
        let about_message = decisions_about(&trace, switches, rpc, is_request, event);
        let of_kind = |kind| about_message.iter().rev().copied().filter(move |it| it.decision.name.kind() == kind);
        // A scenario's step is a decision of the kind `Fault`, and so is a drop at the message's arrival.
        let effects = trace
            .after(rpc.send)
            .filter(is!(Diversion { call, is_request: own, .. } if (call, own) == (number, is_request)));
        let effects = effects.chain((kind == FaultKind::Loss && event.is_at_arrival()).then_some(event));
        let steps = effects.filter_map(|effect| of_kind(Kind::Fault).find(|it| it.events < effect.number));
        let suspects = of_kind(decision).chain(steps).take(SUSPECTS_MAX).collect();
        faults.push(CallFault { kind, words, suspects, effect });
    }
    labsim::shared_sort::by_key(&mut faults, |fault| fault.kind);
    Ok(faults)
}

/// Lists what the layers of the network do to the messages of a call, each with the event that records it.
fn message_faults<'a>(rpc: &Rpc<'a>) -> Vec<(Event<'a>, Effect)> {
    let mut faults = Vec::new();
    for &event in &rpc.events {
        let (is_request, kind, explanations) = match event.what {
            Loss { is_request, why: LossCause::Dropped, .. } => {
                (is_request || event.is_corrupt_request(), FaultKind::Loss, Vec::from_iter(event.explanation()))
            }
            Duplicate { .. } => (true, FaultKind::Duplicate, Vec::from_iter(event.explanation())),
            Send(message) => (message.is_request, FaultKind::Delay, event.delays()),
            _ => continue,
        };
        for explanation in explanations {
            let Some(layer) = explanation.layer().map(str::to_owned) else { continue };
            let delay = if kind == FaultKind::Delay { explanation.delay } else { Duration::ZERO };
            let effect = Effect::OnMessage { call: rpc.request.call, is_request, kind, layer, delay };
            faults.push(((kind, std::cmp::Reverse(delay), faults.len()), event, effect));
        }
    }
    labsim::shared_sort::by_key(&mut faults, |(order, ..)| *order);
    faults.into_iter().map(|(_, event, effect)| (event, effect)).collect()
}

/// Returns the cut or the crash that makes a call fail, and its event.
fn outage_behind<'a>(trace: &'a Trace<'a>, rpc: &Rpc<'a>) -> Option<(Event<'a>, Outage)> {
    let (caller, server) = (rpc.request.from, rpc.request.to);
    let (failure, why) = rpc.events.iter().find_map(|event| match event.what {
        Loss { why, .. } | NoReply { why, .. } if matches!(why, LossCause::Cut | LossCause::Crashed) => {
            Some((event, why))
        }
        _ => None,
    })?;
    let outages = match why {
        LossCause::Cut => vec![Outage::Cut { from: caller, to: server }, Outage::Cut { from: server, to: caller }],
        _ if failure.explanation().is_some_and(|it| it.is_by_caller()) => vec![Outage::Crash(caller)],
        _ => vec![Outage::Crash(server)],
    };
    outages.into_iter().find_map(|outage| Some((outage.beginning(trace, failure)?, outage)))
}

/// Returns the holds in which the messages of a call wait, and their events.
fn holds_of<'a>(trace: &'a Trace<'a>, rpc: &Rpc<'a>) -> Vec<(Event<'a>, Outage)> {
    let hold_of = |send: &Event<'a>| {
        let (message, _) = send.sent().zip(send.hold())?;
        let outage = Outage::Hold { from: message.from, to: message.to };
        // The hold may begin while the message is under way.
        let later = || trace.after(send).find(|event| outage.is_in(event));
        Some((outage.beginning(trace, send).or_else(later)?, outage))
    };
    rpc.events.iter().filter_map(hold_of).collect()
}

/// Returns the pauses of a call's caller and server that end while the call is under way, and their events.
fn pauses_of<'a>(trace: &'a Trace<'a>, rpc: &Rpc<'a>) -> Vec<(Event<'a>, Outage)> {
    let end = rpc.events.last().map_or(0, |last| last.number);
    let during = trace.after(rpc.send).take_while(|event| event.number < end);
    let pause_of = |resumption: Event<'a>| {
        let server = resumption.node.filter(|node| [rpc.request.from, rpc.request.to].contains(node))?;
        Some((Outage::Pause(server).beginning(trace, resumption)?, Outage::Pause(server)))
    };
    during.filter(is!(Resume)).filter_map(pause_of).collect()
}

/// Returns the decisions that the threads of a call take while its request or its reply is under way. `fault` is the
/// event that records what happens to that message.
fn decisions_about<'a, 't>(
    trace: &'t Trace<'t>,
    switches: &'a labsim::Trace,
    rpc: &Rpc<'t>,
    is_request: bool,
    fault: Event<'t>,
) -> Vec<&'a TracedDecision> {
    let of_leg = |event: &&Event<'t>| event.sent().is_some_and(|message| message.is_request == is_request);
    let Some(send) = rpc.events.iter().filter(of_leg).rfind(|send| send.number <= fault.number) else {
        return Vec::new();
    };
    let arrival = rpc.events.iter().filter(is!(Deliver(_))).find(|arrival| arrival.is_caused_by(send));
    let end = if fault.number > send.number && !matches!(fault.what, Duplicate { .. }) {
        fault.number
    } else {
        arrival.map_or(u64::MAX, |arrival| arrival.number)
    };
    // A thread is busy with the message until it sends another one.
    let threads = Vec::from_iter([*send, rpc.send, fault].map(|own| {
        let next_send = trace.of_thread(own.thread, send.number + 1..end).find(is!(Send(_)));
        let thread = switches.switch(switches.switch_before(own.number)).map(|turn| turn.thread);
        (thread, next_send.map_or(end, |next| next.number))
    }));
    let is_about_it = |it: &&TracedDecision| {
        let thread = switches.switch(it.switch).map(|turn| turn.thread);
        threads.iter().any(|(own, end)| *own == thread && (send.number..*end).contains(&it.events))
    };
    switches.decisions.iter().filter(is_about_it).collect()
}
