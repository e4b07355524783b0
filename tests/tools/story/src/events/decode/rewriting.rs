//! Validates the events of a file, renumbers their nodes, and adds derived fields to them.

use labsim::record::{Event, Field, Record, Value};

use super::fields::{node_of, numbers};

/// Validates an event that was read from a file, and returns it unchanged. It fails if a list that the event needs is
/// missing, or if parallel lists, such as the terms and the digests of entries, differ in length.
pub(in crate::events) fn validated(event: Event) -> Result<Event, String> {
    let count = |name| numbers(&event, name).len();
    let has_log = count("terms") == count("digests");
    let has_peers = count("peers") == count("next") && count("peers") == count("matched");
    let is_whole = match event.kind {
        "append" => has_log && count("terms") > 0 && event.number_of("from").is_some(),
        "boot" | "state" | "progress" => has_log && has_peers,
        "order" => matches!(event.field("calls"), Some(Value::Numbers(_))),
        _ => true,
    };
    if is_whole { Ok(event) } else { Err(format!("this `{}` event is missing a field", event.kind)) }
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

/// Returns the nodes that an event concerns: both ends of a message or a link, or else the node that it is about.
pub(in crate::events) fn nodes(event: &Event) -> [Option<u64>; 2] {
    if has_ends(event.kind) {
        ["from", "to"].map(|end| event.number_of(end))
    } else {
        [event.number_of("server").or(node_of(event)), None]
    }
}

/// Replaces each node number in the fields of `event`.
pub(in crate::events) fn renumber_fields(event: &mut Event, renumber: &impl Fn(u64) -> u64) {
    let has_ends = has_ends(event.kind);
    event.fields.iter_mut().for_each(|(name, value)| renumber_field(name, value, has_ends, renumber));
}

/// True if events of this kind concern a message or a link, so that their fields `from` and `to` are node numbers.
fn has_ends(kind: &str) -> bool {
    matches!(kind, "send" | "deliver" | "loss" | "duplicate" | "no_reply" | "cut" | "heal" | "link")
}

fn renumber_field(name: &str, value: &mut Value, has_ends: bool, renumber: &impl Fn(u64) -> u64) {
    match (name, value) {
        ("server" | "target" | "holder_node" | "answered_by" | "node", Value::Number(node)) => *node = renumber(*node),
        ("from" | "to", Value::Number(node)) if has_ends => *node = renumber(*node),
        ("threads" | "cycle", Value::List(threads)) => {
            for thread in threads {
                let Value::Fields(fields) = thread else { continue };
                fields.iter_mut().for_each(|(name, value)| renumber_field(name, value, false, renumber));
            }
        }
        _ => {}
    }
}
