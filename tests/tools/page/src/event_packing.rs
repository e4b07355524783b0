//! Packs a run's events into a columnar format for the HTML page. This format is one fifth the size of JSON lines.
//!
//! Event numbers and times are stored as deltas from the previous event. A cause is stored as a backward offset from
//! the event's own number, and strings are stored as indexes into a string table. Each kind of event has one column per
//! field. The terms and digests of log entries are run-length encoded. `scripts/data.js` decodes this format.

use std::collections::{BTreeMap, HashMap};
use std::io;

use labsim::record::{Event, Record, Value};
use serde::Serialize;

use crate::Words;
use crate::commands::commands;
use crate::event_choice::{Chosen, causes, choose, is_of_lab};

/// The fields of the framework's events that are not written to the HTML page. `kind` is among them because a finding's
/// field of that name would clash with the kind of its event.
const LEFT_OUT: [&str; 23] = [
    "digest",
    "is_linked",
    "led_to",
    "decided_at",
    "delay_us",
    "delays",
    "duplicate_hold",
    "hold",
    "waker",
    "woken_by",
    "stack",
    "lacks_stack",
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

/// Returns the name of an event's field on the page, or `None` if the page omits the field.
fn name_on_page<'a>(event: &Event, name: &'a str) -> Option<&'a str> {
    let renamed = RENAMED.iter().find(|(taken, _)| *taken == name);
    match renamed {
        Some((_, own)) if is_of_lab(event) => Some(own),
        _ if LEFT_OUT.contains(&name) && !is_of_lab(event) => None,
        _ if name == "digests" && event.kind == "send" => None,
        _ => Some(name),
    }
}

/// A run in the compact form that is embedded in the HTML page as JSON.
#[derive(Serialize)]
pub(crate) struct Packed<'a> {
    header: serde_json::Value,
    strings: Vec<String>,
    /// The distinct digests of log entries, each with its command if the record shows it.
    digests: Vec<(u64, Option<String>)>,
    columns: Columns,
    fields: BTreeMap<&'a str, BTreeMap<&'a str, Column<'a>>>,
}

/// The data that all events have, stored as one array per field with an element for each event.
#[derive(Default, Serialize)]
struct Columns {
    number: Vec<u64>,
    at: Vec<u64>,
    kind: Vec<usize>,
    causes: Vec<Causes>,
    node: Vec<Option<u32>>,
    thread: Vec<Option<usize>>,
    /// The event's description. The page describes messages itself, from their fields.
    words: Vec<Option<usize>>,
    /// 1 for an event that the page only replays, and otherwise 0.
    hidden: Vec<u8>,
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
    Texts {
        texts: Vec<Option<usize>>,
    },
    Lists {
        lists: Vec<Option<Vec<usize>>>,
    },
    /// Lists of numbers, as pairs of a first number and a count. Within such a run, the numbers increase by `step`.
    Runs {
        step: u64,
        runs: Vec<Option<Vec<u64>>>,
    },
    Values(Vec<Option<&'a Value>>),
}

/// Stores each distinct string and digest once, so that events can refer to it by its index.
#[derive(Default)]
struct Tables {
    strings: Vec<String>,
    string_places: HashMap<String, usize>,
    digests: Vec<u64>,
    digest_places: HashMap<u64, u64>,
}

impl Tables {
    fn string(&mut self, text: &str) -> usize {
        if let Some(place) = self.string_places.get(text) {
            return *place;
        }
        self.string_places.insert(text.to_owned(), self.strings.len());
        self.strings.push(text.to_owned());
        self.strings.len() - 1
    }

    fn digest(&mut self, digest: u64) -> u64 {
        *self.digest_places.entry(digest).or_insert_with(|| {
            self.digests.push(digest);
            self.digests.len() as u64 - 1
        })
    }
}

pub(crate) fn pack<'a>(header: &impl Serialize, record: &'a Record, words: Words) -> io::Result<Packed<'a>> {
    let mut header = serde_json::to_value(header)?;
    if let Some(header) = header.as_object_mut() {
        header.remove("threads"); // The `thread` column holds each event's thread name instead.
    }
    let chosen = choose(&mut header, record);
    let mut tables = Tables::default();
    let mut columns = Columns::default();
    let (mut number, mut at) = (0, 0);
    for &Chosen { event, is_hidden } in &chosen {
        let now = event.at.as_micros() as u64;
        let causes = causes(record, event).filter(|_| !is_hidden);
        let causes: Vec<u64> = causes.map(|cause| event.number - cause.number).collect();
        let has_words = !is_hidden && (is_of_lab(event) || !matches!(event.kind, "send" | "deliver"));
        columns.number.push(event.number - number);
        columns.at.push(now - at);
        columns.kind.push(tables.string(event.kind));
        columns.causes.push(match causes[..] {
            [] => Causes::One(0),
            [cause] => Causes::One(cause),
            _ => Causes::Several(causes),
        });
        columns.node.push(event.node.map(|node| node.0));
        columns.thread.push(record.threads.get(event.thread as usize).map(|thread| tables.string(&thread.name)));
        columns.words.push(has_words.then(|| tables.string(&words(record, event))));
        columns.hidden.push(is_hidden.into());
        (number, at) = (event.number, now);
    }
    let mut kinds: BTreeMap<&str, Vec<Chosen<'_>>> = BTreeMap::new();
    chosen.iter().for_each(|chosen| kinds.entry(chosen.event.kind).or_default().push(*chosen));
    let fields = kinds.into_iter().map(|(kind, events)| (kind, table(record, &events, &mut tables))).collect();
    let mut commands = commands(record);
    let digests = tables.digests.iter().map(|digest| (*digest, commands.remove(digest))).collect();
    Ok(Packed { header, strings: tables.strings, digests, columns, fields })
}

/// Converts `events`, which are all of one kind, to a table with one array of values for each field name. String values
/// are replaced by their indexes in `tables`.
fn table<'a>(record: &'a Record, events: &[Chosen<'a>], tables: &mut Tables) -> BTreeMap<&'a str, Column<'a>> {
    let mut table: BTreeMap<&str, Vec<Option<&Value>>> = BTreeMap::new();
    for (row, &Chosen { event, is_hidden }) in events.iter().enumerate() {
        // For a `deliver` event, store only the fields that differ from those of its `send` event.
        let sent = causes(record, event).next().filter(|cause| event.kind == "deliver" && cause.kind == "send");
        for (name, value) in &event.fields {
            let is_known = sent.is_some_and(|sent| sent.field(name) == Some(value));
            let Some(name) = name_on_page(event, name) else { continue };
            let is_unused = is_hidden && matches!(name, "labels" | "joins" | "before");
            if !is_known && !is_unused && *value != Value::Nothing {
                table.entry(name).or_insert_with(|| vec![None; events.len()])[row] = Some(value);
            }
        }
    }
    table.into_iter().map(|(name, values)| (name, column(name, values, tables))).collect()
}

fn column<'a>(name: &str, values: Vec<Option<&'a Value>>, tables: &mut Tables) -> Column<'a> {
    let numbers = |value: &'a Value| if let Value::Numbers(numbers) = value { Some(numbers) } else { None };
    if matches!(name, "terms" | "digests") && values.iter().flatten().all(|value| numbers(value).is_some()) {
        // Successive entries mostly have the same term, and successive places in the table of digests.
        let step = u64::from(name == "digests");
        let mut encode = |list: &Vec<u64>| match name {
            "digests" => runs(&Vec::from_iter(list.iter().map(|digest| tables.digest(*digest))), step),
            _ => runs(list, step),
        };
        let runs = values.into_iter().map(|value| value.and_then(numbers).map(&mut encode)).collect();
        return Column::Runs { step, runs };
    }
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
        let mut places = |list: Vec<&'a str>| list.into_iter().map(|text| tables.string(text)).collect();
        return Column::Lists {
            lists: values.into_iter().map(|value| value.and_then(list).map(&mut places)).collect(),
        };
    }
    if values.iter().flatten().any(|value| text(value).is_none()) {
        return Column::Values(values);
    }
    Column::Texts {
        texts: values.into_iter().map(|value| value.and_then(text).map(|text| tables.string(text))).collect(),
    }
}

/// Returns the first number and the length of each run in which the numbers increase by `step`.
fn runs(numbers: &[u64], step: u64) -> Vec<u64> {
    numbers.chunk_by(|one, next| one + step == *next).flat_map(|run| [run[0], run.len() as u64]).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn lists_of_terms_and_digests_become_runs() {
        assert_eq!(runs(&[1, 1, 1, 4, 4], 0), [1, 3, 4, 2]);
        assert_eq!(runs(&[0, 1, 2, 1, 3, 4], 1), [0, 3, 1, 1, 3, 2]);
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
        let packed =
            serde_json::to_value(pack(&serde_json::json!({}), &record, |_, _| String::new()).unwrap()).unwrap();
        assert_eq!(packed["columns"]["number"], serde_json::json!([1, 2, 1]));
        assert_eq!(packed["columns"]["causes"], serde_json::json!([0, 2, 1]));
        assert_eq!(packed["fields"]["ballot"], serde_json::json!({"own_number": [7], "place": [3]}));
        assert_eq!(packed["fields"]["sync"], serde_json::json!({}));
    }
}
