//! Completes a record with what the test did to the network and the machines, which shows only in later events.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::record::{Field, Record, Value};

use crate::events::decode::rewriting::add_fields;
use crate::events::{ClusterState, GroupRecord, TypedEvent, What, node_of};

/// The time within which changes to several network links count as one change.
const TOGETHER: Duration = Duration::from_micros(200);

/// Adds the resulting partition (`groups`) to changes of links, and what the test did to a message (`diverted` and
/// `diverted_by`) to its `send` event. A `pause` that is part of a crash gets the kind `freeze`.
pub fn add_faults(record: &mut Record, servers: usize) {
    mark_freezes(record);
    let partitions = GroupRecord::all(record, servers).iter().flat_map(partitions).collect();
    add_fields(record, [partitions, diversions(record)].concat());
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

/// Returns the fields `diverted` and `diverted_by` for the `send` event of each message that a scenario or a step has
/// dropped, delayed or duplicated.
fn diversions(record: &Record) -> Vec<(u64, Field)> {
    let mut fates: BTreeMap<u64, (&str, Vec<&str>)> = BTreeMap::new();
    let mut sends = BTreeMap::new();
    for event in record.events.iter().filter(|event| matches!(event.kind, "send" | "diversion")) {
        match TypedEvent::decode(event).what {
            What::Send(message) => _ = sends.insert((message.call, message.is_request), event.number),
            What::Diversion { call, is_request, fate, by } => {
                let Some(sent) = sends.get(&(call, is_request)) else { continue };
                fates.entry(*sent).or_insert((by, Vec::new())).1.push(fate);
            }
            _ => {}
        }
    }
    let fields = |(sent, (by, fates)): (u64, (&str, Vec<&str>))| {
        [(sent, ("diverted", fates.join(" and ").into())), (sent, ("diverted_by", by.to_owned().into()))]
    };
    fates.into_iter().flat_map(fields).collect()
}
