//! Packs a run's events into a columnar format for the HTML page. This format is one fifth the size of JSON lines.
//!
//! Event numbers and times are stored as deltas from the previous event. A cause is stored as a backward offset from
//! the event's own number, and strings are stored as indexes into a string table. Each kind of event has one column per
//! field. `scripts/data.js` decodes this format.

use std::collections::{BTreeMap, HashMap};
use std::io;

use labsim::record::{Event, Record, Value};
use serde::Serialize;

/// The framework's kinds of events that the page shows, or needs to reconstruct the servers' states.
const SHOWN: [&str; 43] = [
    "append",
    "applied",
    "apply",
    "boot",
    "call",
    "check",
    "clock",
    "commit",
    "crash",
    "cut",
    "deadline",
    "deliver",
    "duplicate",
    "fail",
    "heal",
    "installed",
    "members",
    "invoke",
    "link",
    "loss",
    "no_reply",
    "note",
    "order",
    "pause",
    "progress",
    "restart",
    "result",
    "resume",
    "return",
    "role",
    "saved",
    "send",
    "snapshot",
    "stall",
    "stall_end",
    "state",
    "sync",
    "term",
    "truncate",
    "values",
    "violation",
    "vote",
    "warning",
];
/// The framework's kinds of events that the page omits. A kind that is in neither list belongs to a lab.
const OMITTED: [&str; 15] = [
    "compact",
    "decision",
    "diversion",
    "flow",
    "group",
    "kill",
    "lock_wait",
    "preempt",
    "probe",
    "recovered",
    "recovery",
    "thread",
    "thread_end",
    "timer",
    "write",
];
/// The maximum number of events that the page shows in full, which is as many as a browser loads in a second. A longer
/// run shows its last events in full. Before those, the page keeps only the kinds in `ALWAYS_SHOWN`, a lab's own
/// events, and the events that the story cites. A run with named groups also keeps up to this many events outside the
/// groups.
const EVENTS_MAX: usize = 30_000;
const ALWAYS_SHOWN: [&str; 14] = [
    "boot", "clock", "crash", "cut", "heal", "link", "members", "pause", "restart", "resume", "role", "term", "vote",
    "warning",
];
/// The fields of the framework's events that are not written to the HTML page. `kind` is among them because a finding's
/// field of that name would clash with the kind of its event.
const LEFT_OUT: [&str; 19] = [
    "decided_at",
    "delay_us",
    "delays",
    "duplicate_hold",
    "hold",
    "waker",
    "woken_by",
    "stack",
    "provided",
    "kind",
    "place",
    "site",
    "section",
    "waker_section",
    "delivery",
    "threads",
    "cycle",
    "ending",
    "returned",
];
/// The field names that the page reserves, each with the name to use instead if a lab's own event has such a field.
const RENAMED: [(&str, &str); 9] = [
    ("at", "own_at"),
    ("causes", "own_causes"),
    ("groups", "own_groups"),
    ("isolated", "own_isolated"),
    ("kind", "own_kind"),
    ("labels", "own_labels"),
    ("node", "own_node"),
    ("number", "own_number"),
    ("thread", "own_thread"),
];

/// Returns true if a lab has recorded this event: it has a narration, or a kind that the framework does not have.
fn is_of_lab(event: &Event) -> bool {
    event.field("narration").is_some() || !(SHOWN.contains(&event.kind) || OMITTED.contains(&event.kind))
}

/// Returns true if the page includes this kind of event even when the story does not cite it.
fn is_shown(event: &Event) -> bool {
    SHOWN.contains(&event.kind) || is_of_lab(event)
}

/// Returns the name of an event's field on the page, or `None` if the page omits the field.
fn name_on_page<'a>(event: &Event, name: &'a str) -> Option<&'a str> {
    let renamed = RENAMED.iter().find(|(taken, _)| *taken == name);
    match renamed {
        Some((_, own)) if is_of_lab(event) => Some(own),
        _ if LEFT_OUT.contains(&name) && !is_of_lab(event) => None,
        _ => Some(name),
    }
}

/// A run in the compact form that is embedded in the HTML page as JSON.
#[derive(Serialize)]
pub(crate) struct Packed<'a> {
    header: serde_json::Value,
    strings: Vec<&'a str>,
    columns: Columns,
    fields: BTreeMap<&'a str, BTreeMap<&'a str, Column<'a>>>,
}

/// The data that all events have (number, time, kind, causes, node, thread), stored as one array per field with an
/// element for each event.
#[derive(Default, Serialize)]
struct Columns {
    number: Vec<u64>,
    at: Vec<u64>,
    kind: Vec<usize>,
    causes: Vec<Causes>,
    node: Vec<Option<u32>>,
    thread: Vec<Option<usize>>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Causes {
    /// The event has at most one cause. The value is the event's number minus that of the event that caused it, or 0 if
    /// there is none.
    One(u64),
    Several(Vec<u64>),
}

/// An array with the value of one field for each event of one kind. If all values are strings or all are lists of
/// strings, it holds their indexes in the string table.
#[derive(Serialize)]
#[serde(untagged)]
enum Column<'a> {
    Texts { texts: Vec<Option<usize>> },
    Lists { lists: Vec<Option<Vec<usize>>> },
    Values(Vec<Option<&'a Value>>),
}

/// The page's string table, which stores each distinct string once, so that events can refer to it by its index.
#[derive(Default)]
struct Strings<'a> {
    all: Vec<&'a str>,
    places: HashMap<&'a str, usize>,
}

impl<'a> Strings<'a> {
    fn place(&mut self, text: &'a str) -> usize {
        *self.places.entry(text).or_insert_with(|| {
            self.all.push(text);
            self.all.len() - 1
        })
    }
}

pub(crate) fn pack<'a>(header: &impl Serialize, record: &'a Record) -> io::Result<Packed<'a>> {
    let mut header = serde_json::to_value(header)?;
    if let Some(header) = header.as_object_mut() {
        header.remove("threads"); // The `thread` column holds each event's thread name instead.
    }
    let mut strings = Strings::default();
    let mut columns = Columns::default();
    let (mut number, mut at) = (0, 0);
    let of_story = ["steps", "facts"].into_iter().filter_map(|name| header["story"][name].as_array()).flatten();
    let named: Vec<u64> =
        of_story.chain([&header["story"]["neighbour"]]).filter_map(|step| step["event"].as_u64()).collect();
    let is_wanted = |event: &&Event| is_shown(event) || named.contains(&event.number);
    let mut shown: Vec<&Event> = record.events.iter().filter(is_wanted).collect();
    if let Some(first) = first_whole(&shown, EVENTS_MAX) {
        header["whole_from_us"] = (first.at.as_micros() as u64).into();
        // The `state` events of all servers are consecutive, and the state is complete only after the last of them.
        let states = shown.iter().skip_while(|event| event.number < first.number);
        let last = states.take_while(|event| event.kind == "state").last().unwrap_or(&first);
        header["whole_from"] = last.number.into();
        let outside = outside_groups(record, &header, &shown);
        let outside = &outside[outside.len().saturating_sub(EVENTS_MAX)..];
        let is_kept = |event: &Event| {
            ALWAYS_SHOWN.contains(&event.kind)
                || named.contains(&event.number)
                || is_of_lab(event)
                || outside.binary_search(&event.number).is_ok()
        };
        shown.retain(|event| event.number >= first.number || is_kept(event));
    }
    for event in &shown {
        let now = event.at.as_micros() as u64;
        let causes: Vec<u64> = causes(record, event).map(|cause| event.number - cause.number).collect();
        columns.number.push(event.number - number);
        columns.at.push(now - at);
        columns.kind.push(strings.place(event.kind));
        columns.causes.push(match causes[..] {
            [] => Causes::One(0),
            [cause] => Causes::One(cause),
            _ => Causes::Several(causes),
        });
        columns.node.push(event.node.map(|node| node.0));
        columns.thread.push(record.threads.get(event.thread as usize).map(|thread| strings.place(&thread.name)));
        (number, at) = (event.number, now);
    }
    let mut kinds: BTreeMap<&str, Vec<&Event>> = BTreeMap::new();
    shown.iter().for_each(|event| kinds.entry(event.kind).or_default().push(event));
    let fields = kinds.into_iter().map(|(kind, events)| (kind, table(record, &events, &mut strings))).collect();
    Ok(Packed { header, strings: strings.all, columns, fields })
}

/// Returns the first event of the final part of a long run, which the page shows in full; earlier events are thinned
/// out. Returns `None` if `shown` has at most `events_max` events. It prefers a point at which all servers' states were
/// recorded.
fn first_whole<'a>(shown: &[&'a Event], events_max: usize) -> Option<&'a Event> {
    let wanted = shown.len().checked_sub(events_max).filter(|wanted| *wanted > 0)?;
    let is_first = |at: usize| shown[at].kind == "state" && shown[at - 1].kind != "state";
    let first = (wanted..shown.len()).find(|at| is_first(*at)).unwrap_or(wanted);
    Some(shown[first])
}

/// Returns the numbers of the events that the page draws while all named groups are collapsed: client calls, and the
/// messages that enter or leave a group. The list is empty for a run without named groups.
fn outside_groups(record: &Record, header: &serde_json::Value, shown: &[&Event]) -> Vec<u64> {
    if !header["groups"].as_array().is_some_and(|groups| groups.iter().any(|group| group["name"].is_string())) {
        return Vec::new();
    }
    // A server is called `GROUP/S0`, or `S0` in the group without a name.
    let group_of = |event: &Event, end| {
        let name = record.nodes.get(event.number_of(end)? as usize)?;
        name.rsplit_once('S').map(|(group, _)| group)
    };
    let is_outside = |event: &&&Event| match event.kind {
        "send" | "deliver" | "loss" | "duplicate" | "no_reply" => group_of(event, "from") != group_of(event, "to"),
        kind => matches!(kind, "invoke" | "result"),
    };
    shown.iter().filter(is_outside).map(|event| event.number).collect()
}

/// Returns the earlier events that the page shows as the causes of `event`. A cause of a kind that the page omits is
/// replaced by the nearest shown event in its own chain of causes. That chain ends at a timer, because what a thread
/// did before it slept does not count as a cause.
fn causes<'a>(record: &'a Record, event: &'a Event) -> impl Iterator<Item = &'a Event> {
    let shown = |cause: &u64| {
        let mut cause = record.event(*cause)?;
        while !is_shown(cause) {
            cause = record.event(*cause.causes.last().filter(|_| cause.kind != "timer")?)?;
        }
        Some(cause)
    };
    event.causes.iter().filter_map(shown)
}

/// Converts `events`, which are all of one kind, to a table with one array of values for each field name. String values
/// are replaced by their indexes in `strings`.
fn table<'a>(record: &'a Record, events: &[&'a Event], strings: &mut Strings<'a>) -> BTreeMap<&'a str, Column<'a>> {
    let mut table: BTreeMap<&str, Vec<Option<&Value>>> = BTreeMap::new();
    for (row, event) in events.iter().enumerate() {
        // For a `deliver` event, store only the fields that differ from those of its `send` event.
        let sent = causes(record, event).next().filter(|cause| event.kind == "deliver" && cause.kind == "send");
        for (name, value) in &event.fields {
            let is_known = sent.is_some_and(|sent| sent.field(name) == Some(value));
            let Some(name) = name_on_page(event, name) else { continue };
            if !is_known && *value != Value::Nothing {
                table.entry(name).or_insert_with(|| vec![None; events.len()])[row] = Some(value);
            }
        }
    }
    table.into_iter().map(|(name, values)| (name, column(values, strings))).collect()
}

fn column<'a>(values: Vec<Option<&'a Value>>, strings: &mut Strings<'a>) -> Column<'a> {
    let text = |value: &'a Value| match value {
        Value::Text(text) => Some(&**text),
        Value::Shared(text) => Some(&**text),
        _ => None,
    };
    let list = |value: &'a Value| match value {
        Value::List(items) => items.iter().map(text).collect::<Option<Vec<_>>>(),
        _ => None,
    };
    if values.iter().flatten().all(|value| list(value).is_some()) {
        let mut places = |list: Vec<&'a str>| list.into_iter().map(|text| strings.place(text)).collect();
        return Column::Lists {
            lists: values.into_iter().map(|value| value.and_then(list).map(&mut places)).collect(),
        };
    }
    if values.iter().flatten().any(|value| text(value).is_none()) {
        return Column::Values(values);
    }
    Column::Texts {
        texts: values.into_iter().map(|value| value.and_then(text).map(|text| strings.place(text))).collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_long_run_is_whole_from_a_recorded_state_on() {
        let event = |number: u64, kind: &'static str| Event {
            number,
            at: Duration::from_micros(number),
            node: None,
            thread: 0,
            kind,
            causes: Vec::new(),
            fields: Vec::new(),
        };
        let of = |length: u64| -> Vec<Event> {
            let kind = |number: u64| ["role", "state", "state", "send", "append"][(number % 5) as usize];
            (1..=length).map(|number| event(number, kind(number))).collect()
        };
        let events = of(20);
        let shown: Vec<&Event> = events.iter().collect();
        assert_eq!(first_whole(&shown, 20), None);
        assert_eq!(first_whole(&shown, 12).map(|event| event.number), Some(11), "the first state after event 8");

        let record = Record { events: of(EVENTS_MAX as u64 * 2), ..Record::default() };
        let header = serde_json::json!({"story": {"steps": [{"event": 3}]}});
        let packed = pack(&header, &record).expect("it can be written");
        assert_eq!(packed.columns.number[..4], [3, 2, 5, 5], "a step, and the roles");
        assert!(packed.columns.number.len() > EVENTS_MAX && packed.header["whole_from_us"].as_u64() > Some(0));
    }

    #[test]
    fn a_long_run_keeps_the_early_events_outside_its_named_groups() {
        let event = |number: u64| {
            let (kind, fields) = match number {
                2 => ("send", vec![("from", 2_u64.into()), ("to", 0_u64.into())]),
                4 => ("ballot", vec![("narration", "g1/S0 answers".into())]),
                5 => ("invoke", Vec::new()),
                _ => ("send", vec![("from", 0_u64.into()), ("to", 1_u64.into())]),
            };
            Event { number, at: Duration::ZERO, node: None, thread: 0, kind, causes: Vec::new(), fields }
        };
        let (events, nodes) = ((1..=EVENTS_MAX as u64 + 9).map(event).collect(), ["g1/S0", "g1/S1", "C0"]);
        let record = Record { events, nodes: nodes.map(str::to_owned).into(), ..Record::default() };
        let gaps = |header| pack(&header, &record).expect("it can be written").columns.number;
        assert_eq!(gaps(serde_json::json!({"groups": [{"name": "g1"}]}))[..4], [2, 2, 1, 5]);
        assert_eq!(gaps(serde_json::json!({}))[..2], [4, 6]);
    }

    #[test]
    fn the_events_of_a_lab_keep_their_fields() {
        let event = |number: u64, kind, fields| Event {
            number,
            at: Duration::ZERO,
            node: None,
            thread: 0,
            kind,
            causes: vec![number - 1],
            fields,
        };
        let events = vec![
            event(1, "ballot", vec![("number", 7_u64.into()), ("place", 3_u64.into())]),
            event(2, "write", vec![("file", "log".into())]),
            event(3, "write", vec![("narration", "W0 writes out-1".into())]),
            event(4, "sync", vec![("place", "disk.rs".into())]),
        ];
        let record = Record { events, ..Record::default() };
        let packed = serde_json::to_value(pack(&serde_json::json!({}), &record).unwrap()).unwrap();
        assert_eq!(packed["columns"]["number"], serde_json::json!([1, 2, 1]));
        assert_eq!(packed["columns"]["causes"], serde_json::json!([0, 2, 1]));
        assert_eq!(packed["fields"]["ballot"], serde_json::json!({"own_number": [7], "place": [3]}));
        assert_eq!(packed["fields"]["sync"], serde_json::json!({}));
    }
}
