//! Adds the event fields that depend on later events and can therefore be computed only after the run has finished.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::record::{Field, Record, Value};

use crate::events::decode::rewriting::add_fields;
use crate::events::{ClusterState, GroupRecord, Trace, TypedEvent, What, node_of};

/// The time within which changes to several network links count as one change.
const TOGETHER: Duration = Duration::from_micros(200);

/// Adds derived fields to the events of a finished run: the resulting partition (`groups`), the effect of a timer
/// (`led_to`), what the test did to a message (`diverted`, `diverted_by`), and which server answered a client with which log entry
/// (`answered_by`, `entry`). Existing fields are kept. A `pause` that is part of a crash gets the kind `freeze`.
pub fn complete(record: &mut Record, servers: usize) {
    mark_freezes(record);
    let trace = Trace::new(record);
    let partitions = GroupRecord::all(record, servers).iter().flat_map(partitions).collect();
    let fields =
        [partitions, timers(&trace), diversions(&trace), answers(&trace), super::service_flow::fields(&trace)].concat();
    add_fields(record, fields);
}

/// Changes the kind of each `pause` to `freeze` if the same server crashes immediately afterwards. A scenario cannot
/// crash a server inside a critical section, so it pauses the server there and crashes it from another thread. Reports
/// should show this as a single fault.
fn mark_freezes(record: &mut Record) {
    for at in 0..record.events.len() {
        let (pause, later) = (&record.events[at], &record.events[at + 1..]);
        let mut soon = later.iter().take_while(|event| event.at <= pause.at + TOGETHER);
        if pause.kind == "pause" && soon.any(|event| event.kind == "crash" && node_of(event) == node_of(pause)) {
            record.events[at].kind = "freeze";
        }
    }
}

/// A change to the network. One change, such as a partition, may consist of many link events.
pub(crate) struct LinkChange<'a> {
    /// The last of the link events that make up this change.
    pub(crate) event: &'a TypedEvent<'a>,
    pub(crate) before: ClusterState,
    pub(crate) after: ClusterState,
}

/// Returns the changes of the links between servers in order, with nearly simultaneous events merged into one.
pub(crate) fn link_changes<'a>(events: &'a [TypedEvent<'a>], servers: usize) -> Vec<LinkChange<'a>> {
    let is_link = |event: &&TypedEvent<'_>| matches!(event.what, What::Link { from, to, .. } if (from.max(to).0 as usize) < servers);
    let links: Vec<_> = events.iter().filter(is_link).collect();
    let mut cluster = ClusterState::new(servers);
    let change = |together: &[&'a TypedEvent<'a>]| {
        let before = cluster.clone();
        together.iter().for_each(|event| cluster.step(event));
        Some(LinkChange { event: together.last()?, before, after: cluster.clone() })
    };
    links.chunk_by(|one, next| next.at < one.at + TOGETHER).filter_map(change).collect()
}

/// Computes the network's partition after each link event that changes it. Returns the event's number with a `groups`
/// field, which lists the sets of servers that reach each other.
fn partitions(group: &GroupRecord<'_>) -> Vec<(u64, Field)> {
    let field = |change: LinkChange<'_>| {
        let now = Some(change.after.groups()).filter(|now| *now != change.before.groups())?;
        Some((change.event.number, ("groups", Value::List(now.iter().map(|side| group.nodes(side).into()).collect()))))
    };
    let links = group.record.events.iter().filter(|event| matches!(event.kind, "cut" | "heal" | "link"));
    let links = Vec::from_iter(links.map(TypedEvent::decode));
    link_changes(&links, group.servers()).into_iter().filter_map(field).collect()
}

/// Finds what each timer caused when it fired. Returns the timer event's number with a `led_to` field, which has the
/// number of the first message or change of state that followed from it.
fn timers(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    use What::{Append, Applied, Commit, Role, Send, Term, Timer};
    let mut led_to: BTreeMap<u64, Option<u64>> = BTreeMap::new();
    for event in &trace.events {
        match event.what {
            Timer { .. } => drop(led_to.insert(event.number, None)),
            Send(_) | Term { .. } | Role { .. } | Append { .. } | Commit { .. } | Applied { .. } => {
                if let Some(first) = trace.trigger(event).and_then(|cause| led_to.get_mut(&cause.number)) {
                    first.get_or_insert(event.number);
                }
            }
            _ => {}
        }
    }
    led_to.into_iter().map(|(timer, effect)| (timer, ("led_to", effect.into()))).collect()
}

/// Returns the fields `diverted` and `diverted_by` for the `send` event of each message that a scenario or a step has
/// dropped, delayed or duplicated.
fn diversions(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let mut fates: BTreeMap<u64, (&str, Vec<&str>)> = BTreeMap::new();
    for event in &trace.events {
        let What::Diversion { call, is_request, fate, by } = event.what else { continue };
        let mut sends = trace.of_call(call).filter(is!(What::Send(message) if message.is_request == is_request));
        if let Some(sent) = sends.rfind(|sent| sent.number < event.number) {
            fates.entry(sent.number).or_insert((by, Vec::new())).1.push(fate);
        }
    }
    let fields = |(sent, (by, fates)): (u64, (&str, Vec<&str>))| {
        [(sent, ("diverted", fates.join(" and ").into())), (sent, ("diverted_by", by.to_owned().into()))]
    };
    fates.into_iter().flat_map(fields).collect()
}

/// Returns the `answered_by` and `entry` fields for each client result: the server that replied, and the entry that it
/// appended.
fn answers(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let appended = BTreeMap::from_iter(trace.events.iter().filter_map(|append| {
        let What::Append { from, .. } = append.what else { return None };
        Some((trace.trigger(append)?.number, from))
    }));
    let answer = |result: &TypedEvent<'_>| {
        let What::Result { invoke, .. } = result.what else { return None };
        let arrival = trace.trigger(result).filter(|cause| cause.number > invoke)?;
        let reply = arrival.arrived().filter(|message| !message.is_request)?;
        let request = reply.delivery.or_else(|| trace.cause(arrival)?.sent()?.delivery);
        let entry = request.and_then(|request| appended.get(&request).copied());
        Some([("answered_by", reply.from.0.into()), ("entry", entry.into())].map(|field| (result.number, field)))
    };
    trace.events.iter().filter_map(answer).flatten().collect()
}
