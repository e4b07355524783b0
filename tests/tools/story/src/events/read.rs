//! Reads a recorded run from the JSON lines that `ndjson.rs` writes. Earlier versions of the format are also supported.

use std::io::{self, BufRead, Read};
use std::time::Duration;

use grading::events::value_formatting::{from_json, intern};
use labsim::node::NodeId;
use labsim::record::{Event, Record, ThreadName};
use serde::Deserialize;
use serde_json::Value as Json;

use super::decode::rewriting::validated;
use super::decode::{TypedEvent, findings, from_micros};
use super::{VERSION, complete};
use grading::check::{Finding, Kind, RuleId, Violation};

const LINE_BYTES_MAX: u64 = 128 << 20;

/// A recorded run from a file.
#[derive(Debug)]
pub struct Recorded {
    /// The header of the file, which is its first line, as uninterpreted JSON.
    pub header: serde_json::Map<String, Json>,
    /// The file's events, up to the first line that is not a valid event.
    pub record: Record,
    /// Where and why reading stopped early, if the file is truncated or damaged.
    pub ends_at: Option<String>,
}

/// An event as it is parsed from a JSON line, before its kind and its field names are interned.
#[derive(Deserialize)]
struct Line {
    number: u64,
    at_us: f64,
    node: Option<u32>,
    #[serde(default)]
    thread: u32,
    kind: String,
    #[serde(default)]
    causes: Vec<u64>,
    #[serde(default)]
    fields: serde_json::Map<String, Json>,
}

/// Reads a recorded run.
///
/// # Errors
///
/// If the first line is not a header, or the format version is too new. A truncated or damaged file is not an error: it
/// is read up to the first invalid line.
pub fn read_ndjson(from: impl BufRead) -> Result<Recorded, String> {
    read_lines(numbered_lines(from))
}

/// Like [`read_ndjson`], but reads only the header.
pub fn read_ndjson_header(from: impl BufRead) -> Result<Recorded, String> {
    read_lines(numbered_lines(from).take(1))
}

/// Returns the non-empty lines of a file with their line numbers.
fn numbered_lines(from: impl BufRead) -> impl Iterator<Item = (io::Result<String>, u64)> {
    let mut from = labsim::text::reader(from);
    let lines = std::iter::from_fn(move || {
        let mut line = String::new();
        match from.by_ref().take(LINE_BYTES_MAX).read_line(&mut line) {
            Ok(0) => None,
            Ok(length) if length as u64 == LINE_BYTES_MAX => {
                Some(Err(io::Error::other(format!("the line is longer than {} MiB", LINE_BYTES_MAX >> 20))))
            }
            read => Some(read.map(|_| line)),
        }
    });
    lines.zip(1..).filter(|(line, _)| !line.as_ref().is_ok_and(|line| line.trim().is_empty()))
}

fn read_lines(mut lines: impl Iterator<Item = (io::Result<String>, u64)>) -> Result<Recorded, String> {
    let (first, number) = lines.next().unwrap_or((Ok(String::new()), 1));
    let first = first.map_err(|error| format!("line {number}: {error}"))?;
    let header: serde_json::Map<String, Json> = serde_json::from_str(&first).map_err(|error| {
        let error = format!(
            "line {number}: not an event file written by --ndjson: {error}; such a file must have no title, and its \
             lines must not be quoted or wrapped"
        );
        labsim::text::with_encoding_advice(error, &first)
    })?;
    if ["runs", "seeds", "hash"].iter().any(|key| header.contains_key(*key)) && !header.contains_key("rerun") {
        return Err(format!(
            "line {number}: this file contains the results of a sweep, not the events of a run; view it with `cargo lab \
             report`, or record a run with `cargo lab replay TEST --seed S --ndjson FILE`"
        ));
    }
    let version = header.get("version").and_then(Json::as_u64);
    let version =
        version.ok_or(format!("line {number}: not an event file written by --ndjson: it has no `version`"))?;
    if version > VERSION.into() {
        return Err(format!(
            "the file uses format version {version}, but this program supports only versions up to {VERSION}; use \
             the release that wrote it, or a later one"
        ));
    }
    let mut record = Record {
        threads: header.get("threads").and_then(Json::as_array).into_iter().flatten().map(thread).collect(),
        nodes: header.get("nodes").and_then(|nodes| Vec::deserialize(nodes).ok()).unwrap_or_default(),
        dropped: header.get("dropped").and_then(Json::as_u64).unwrap_or_default(),
        events: Vec::new(),
    };
    let servers = header.get("servers").and_then(Json::as_u64).unwrap_or_default();
    if servers > record.nodes.len() as u64 {
        return Err(format!("line 1: the header lists {servers} servers but only {} nodes", record.nodes.len()));
    }
    let mut ends_at = None;
    for (line, number) in lines {
        let last = record.events.last().map_or((0, Duration::ZERO), |event| (event.number, event.at));
        let event = line.map_err(|error| error.to_string()).and_then(|line| event(&line, last)).and_then(validated);
        match event {
            Ok(event) => record.events.push(event),
            Err(why) => {
                ends_at = Some(format!("line {number}: {why}"));
                break;
            }
        }
    }
    let last = record.events.last().map_or(0, |event| event.number);
    if let Some(all) = header.get("events").and_then(Json::as_u64).filter(|all| *all > last) {
        ends_at.get_or_insert(format!("event {}: the file ends there, but the run had {all} events", last + 1));
    }
    // Count the events that are missing from the file. If it is damaged, one of them comes after its last event, which
    // `Trace::complete_from` finds out from this count.
    let emitted = last.saturating_add(ends_at.is_some().into());
    record.dropped = record.dropped.max(emitted - record.events.len() as u64);
    complete(&mut record, servers as usize);
    Ok(Recorded { header, record, ends_at })
}

fn thread(thread: &Json) -> ThreadName {
    let name = thread.get("name").and_then(Json::as_str).unwrap_or_default().to_owned();
    let node = thread.get("node").and_then(Json::as_u64).and_then(|node| u32::try_from(node).ok());
    ThreadName { name: name.into(), node: node.map(NodeId) }
}

fn event(line: &str, (last, last_at): (u64, Duration)) -> Result<Event, String> {
    let Line { number, at_us, node, thread, kind, causes, fields } =
        serde_json::from_str(line).map_err(|error| format!("invalid event: {error}"))?;
    if number <= last {
        return Err(format!("event {number} comes after event {last}"));
    }
    if let Some(cause) = causes.iter().find(|cause| **cause >= number) {
        return Err(format!("event {number} lists event {cause} as a cause, but a cause must come earlier"));
    }
    let at = from_micros(at_us).ok_or_else(|| format!("at_us is {at_us}, which is not a valid time"))?;
    if at < last_at {
        return Err(format!("event {number} has an earlier time than event {last}"));
    }
    let fields = fields.into_iter().map(|(name, value)| (intern(name), from_json(value))).collect();
    Ok(Event { number, at, node: node.map(NodeId), thread, kind: intern(kind), causes, fields })
}

impl Recorded {
    /// The number of servers.
    pub fn servers(&self) -> usize {
        let servers = self.header.get("servers").and_then(Json::as_u64).unwrap_or_default();
        usize::try_from(servers).unwrap_or_default()
    }

    /// Returns the finding that failed the recorded run, or `None` if it did not fail. If the file does not store the
    /// whole finding, it is rebuilt from the header.
    pub fn finding(&self) -> Option<Finding> {
        let rebuilt = self.finding_of_header()?;
        let message = rebuilt.quoted.clone()?;
        // An earlier release may have worded the same finding differently.
        let is_same = |(finding, text): &(Finding, &str)| *text == message || finding.message() == message;
        Some(findings(&self.record, "violation").find(is_same).map_or(rebuilt, |(finding, _)| finding))
    }

    /// The warnings of the run, in order.
    pub fn warnings(&self) -> Vec<Finding> {
        findings(&self.record, "warning").map(|(finding, _)| finding).collect()
    }

    /// Rebuilds the finding that ended the run from its kind, rule, message and evidence.
    fn finding_of_header(&self) -> Option<Finding> {
        let text = |name: &str| self.header.get(name).and_then(Json::as_str);
        let kind = Kind::ALL.into_iter().find(|kind| Some(kind.name()) == text("kind"))?;
        let evidence: Vec<u64> =
            self.header.get("evidence").and_then(|numbers| Vec::deserialize(numbers).ok()).unwrap_or_default();
        let violation = self.record.events.iter().rfind(|event| event.kind == "violation");
        let timing = violation.map(|event| TypedEvent::decode(event).timing());
        let (waited_since, sent_since, is_omission) = timing.unwrap_or_default();
        Some(Finding::from(Violation {
            waited_since,
            sent_since,
            is_omission,
            rule: text("rule").and_then(|rule| RuleId::find(rule).map(RuleId::as_str)),
            moments: evidence.iter().filter_map(|number| Some(self.record.event(*number)?.at)).collect(),
            ..Violation::unnamed(kind, text("message").unwrap_or_default())
        }))
    }
}
