//! Adds the event fields that depend on later events and can therefore be computed only after the run has finished.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::record::{Field, Record, Value};

use super::{ClusterState, GroupRecord, RaftEvent, Trace, TypedEvent, node_of};

/// The time within which changes to several network links count as one change.
const TOGETHER: Duration = Duration::from_micros(200);

/// Adds derived fields to the events of a finished run: the resulting partition (`groups`), the effect of a timer
/// (`led_to`), what a scenario did to a message (`diverted`), and who answered a client with which log entry
/// (`answered_by`, `entry`). They depend on later events.
/// Fields that are already there stay. A `pause` that only begins a crash gets the kind `freeze`.
pub fn complete(record: &mut Record, servers: usize) {
    mark_freezes(record);
    let trace = Trace::new(record);
    let partitions = GroupRecord::all(record, servers).iter().flat_map(partitions).collect();
    let fields =
        [partitions, timers(&trace), diversions(&trace), answers(&trace), super::service_flow::fields(&trace)].concat();
    add_fields(record, fields);
}

/// Gives the kind `freeze` to each pause that is immediately followed by a crash of the same server. A scenario cannot
/// crash a server inside a critical section, so it pauses the server there, and another thread crashes it. That is one
/// fault, not two.
fn mark_freezes(record: &mut Record) {
    for at in 0..record.events.len() {
        let (pause, later) = (&record.events[at], &record.events[at + 1..]);
        let mut soon = later.iter().take_while(|event| event.at <= pause.at + TOGETHER);
        if pause.kind == "pause" && soon.any(|event| event.kind == "crash" && node_of(event) == node_of(pause)) {
            record.events[at].kind = "freeze";
        }
    }
}

/// Adds each of `fields` to the event whose number it is paired with, unless that event already has the field.
pub(crate) fn add_fields(record: &mut Record, fields: Vec<(u64, Field)>) {
    for (number, (name, value)) in fields {
        let at = record.events.partition_point(|event| event.number < number);
        if record.events[at].field(name).is_none() {
            record.events[at].fields.push((name, value));
        }
    }
}

/// A change of the network. A partition changes many links, each with an event of its own.
pub(crate) struct LinkChange<'a> {
    /// The last of the link events that make up this change.
    pub(crate) event: &'a TypedEvent<'a>,
    /// The state of the links before the change.
    pub(crate) before: ClusterState,
    pub(crate) after: ClusterState,
}

/// Returns the changes of the links between servers in order, with nearly simultaneous events merged into one.
pub(crate) fn link_changes<'a>(events: &'a [TypedEvent<'a>], servers: usize) -> Vec<LinkChange<'a>> {
    let is_link = |event: &&TypedEvent<'_>| matches!(event.what, RaftEvent::Link { from, to, .. } if (from.max(to).0 as usize) < servers);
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
    link_changes(&Trace::new(&group.record).events, group.servers()).into_iter().filter_map(field).collect()
}

/// Finds what each timer caused when it fired. Returns the timer event's number with a `led_to` field, which has the
/// number of the first message or change of state that followed from it.
fn timers(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    use RaftEvent::{Append, Applied, Commit, Role, Send, Term, Timer};
    let mut led_to: BTreeMap<u64, Option<u64>> = BTreeMap::new();
    for event in &trace.events {
        match event.what {
            Timer { .. } => drop(led_to.insert(event.number, None)),
            Send(_) | Term { .. } | Role { .. } | Append { .. } | Commit { .. } | Applied { .. } => {
                if let Some(first) = trace.origin(event).and_then(|cause| led_to.get_mut(&cause.number)) {
                    first.get_or_insert(event.number);
                }
            }
            _ => {}
        }
    }
    led_to.into_iter().map(|(timer, effect)| (timer, ("led_to", effect.into()))).collect()
}

/// Returns a `diverted` field for the `send` event of each message that a scenario has dropped, delayed or duplicated.
fn diversions(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let mut fates: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
    for (at, diversion) in trace.events.iter().enumerate().filter(|(_, event)| event.raw.kind == "diversion") {
        let is_same = |event: &&TypedEvent<'_>| {
            event.raw.kind == "send"
                && ["call", "leg"].iter().all(|name| event.raw.field(name) == diversion.raw.field(name))
        };
        if let Some(sent) = trace.events[..at].iter().rfind(is_same) {
            fates.entry(sent.number).or_default().extend(diversion.raw.text_of("fate"));
        }
    }
    fates.into_iter().map(|(sent, fates)| (sent, ("diverted", fates.join(" and ").into()))).collect()
}

/// Returns the `answered_by` and `entry` fields for each client result: the server that replied, and the entry that it
/// appended.
fn answers(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let appended = trace.appends_by_origin(&trace.events);
    let answer = |result: &TypedEvent<'_>| {
        let RaftEvent::Result { invoke } = result.what else { return None };
        let arrival = trace.origin(result).filter(|cause| cause.number > invoke)?;
        let reply = arrival.arrived().filter(|message| !message.is_request)?;
        let entry = reply
            .delivery
            .or_else(|| trace.event(*arrival.raw.causes.last()?)?.sent()?.delivery)
            .and_then(|request| appended.get(&request)?.raw.number_of("from"));
        Some([("answered_by", reply.from.0.into()), ("entry", entry.into())].map(|field| (result.number, field)))
    };
    trace.events.iter().filter_map(answer).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::testing::Written;

    fn completed(mut record: Record, name: &str) -> Vec<(u64, Value)> {
        complete(&mut record, 3);
        let once = record.clone();
        complete(&mut record, 3);
        assert_eq!(record, once, "a file that has the fields gets no more");
        record.events.iter().filter_map(|event| Some((event.number, event.field(name)?.clone()))).collect()
    }

    #[test]
    fn the_last_link_of_a_partition_has_the_groups() {
        let mut written = Written::default();
        for (kind, from, to) in [("cut", 0_u64, 1_u64), ("cut", 0, 2), ("cut", 7, 1), ("cut", 1, 0), ("heal", 0, 2)] {
            written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
        }
        written.0[0].at = written.0[1].at;
        let groups = |all: [&[u64]; 2]| Value::List(all.map(|group| group.to_vec().into()).into());
        assert_eq!(completed(written.record(), "groups"), [(2, groups([&[0], &[1, 2]])), (5, groups([&[0, 2], &[1]]))]);
    }

    #[test]
    fn a_timer_names_its_first_effect() {
        let mut written = Written::default();
        let idle = written.add(0, "timer", 0, &[]);
        let expired = written.add(0, "timer", idle, &[]);
        let term = written.add(0, "term", expired, &[]);
        written.add(0, "role", term, &[]);
        assert_eq!(completed(written.record(), "led_to"), [(idle, Value::Nothing), (expired, term.into())]);
    }

    #[test]
    fn a_result_names_its_server_and_entry() {
        let mut written = Written::default();
        let invoke = written.add(5, "invoke", 0, &[]);
        let request = written.message("deliver", (5, 2), ("Put", "request", 1), invoke, &[]);
        written.appends(2, request, 8, &[1]);
        let reply = written.message("deliver", (2, 5), ("Put", "reply", 1), 0, &[("delivery", request.into())]);
        let result = written.add(5, "result", reply, &[("invoke", invoke.into())]);
        // The clerk answers the next call by itself.
        let next = written.add(5, "invoke", result, &[]);
        written.add(5, "result", next, &[("invoke", next.into())]);
        let record = written.record();
        assert_eq!(completed(record.clone(), "answered_by"), [(result, Value::Number(2))]);
        assert_eq!(completed(record, "entry"), [(result, Value::Number(8))]);
    }
}
