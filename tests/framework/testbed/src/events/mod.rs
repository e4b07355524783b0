//! Writes test events to the record of a run, for the `story` crate to read.
//!
//! labsim and labrpc record thread, machine and message events. The testbed adds a `says` field to each message event,
//! which contains the message's `Debug` output. It also records the following kinds of events:
//!
//! | kind | fields | recorded when |
//! |---|---|---|
//! | `group` | `name`, `first`, `servers`, `is_raft`: a [`GroupLayout`](crate::topology::GroupLayout) | the test adds a group |
//! | `values` | `names` and `values` (string lists), `changes` (a description) | a value that the test watches changes |
//! | `invoke` | `client`, `what`, `call` (numbered from 0), and `text` if `what` is abbreviated | a client makes a call |
//! | `result` | `invoke`, `outcome`, `ending`, `returned` | a call returns |
//! | `check` | `what` | one of the test's checks passes |
//! | `violation` | `rule`, `kind`, `message`, `moments_us`, `waited_since_us`, `sent_since_us`, `is_omission`, `code`, `class`; `finding`, which contains the whole [`Finding`](crate::check::Finding) | a finding ends the run |
//! | `warning` | the fields of a `violation` | a warning is reported for the first time |
//! | `remark` | `narration`, and `waker` as in a `flow` event | a test or a watcher calls [`narrate`] |
//!
//! In a `result` event, `outcome` is human-readable text. For a key-value clerk, `ending` is `done`, `failed`,
//! `unknown` or `value`. In the last case, `returned` holds the value.
//!
//! A lab may record its own kinds of events. Their `narration` field holds a sentence that appears in the story of any
//! finding that cites the event's time. If `is_highlight` is set, the event also appears in the story of a passing run.
//!
//! Boundary: this module only writes events, and only while a run is being recorded. It does not check rules or read
//! records.

pub mod value_formatting;

use std::time::Duration;

use labrpc::ObservedMessage;
use labsim::node::NodeId;
use labsim::record::{self, Class, Field, Value};

use self::value_formatting::from_json;
use crate::check::{Finding, RuleId};
use crate::topology::GroupLayout;

/// The maximum number of characters of a message or value that an event stores.
const SAYS_CHARS_MAX: usize = 160;

/// Records a change of a server's state. The event names the server, because the current thread may be another node's.
pub fn shows(class: Class, kind: &'static str, node: NodeId, mut fields: Vec<Field>) {
    // The source location at which the current critical section began.
    let place = labsim::sync::locks_held().last().map(|place| record::place(place)).into();
    fields.splice(..0, [("server", node.0.into()), ("place", place)]);
    record::emit_as(class, kind, || fields);
}

/// Adds a message's `Debug` text, shortened, to the event that was recorded for the message.
pub fn describe_message(observed: &ObservedMessage<'_>) {
    if observed.event != 0 {
        record::amend(observed.event, || vec![("says", clipped(format!("{:?}", observed.value)).into())]);
    }
}

/// Omits the middle of a long text. The start contains the IDs, and values built by appending differ at the end.
fn clipped(mut text: String) -> String {
    let head = text.char_indices().nth(SAYS_CHARS_MAX / 2);
    let tail = text.char_indices().nth_back(SAYS_CHARS_MAX / 2 - 1);
    if let (Some((head_end, _)), Some((tail_start, _))) = (head, tail)
        && head_end < tail_start
    {
        text.replace_range(head_end..tail_start, " .. ");
    }
    text
}

/// Records that the test has added a group. Skips the test's main group, whose size is already in the record's header.
pub(crate) fn group(layout: &GroupLayout) {
    if layout.is_of_setup() {
        return;
    }
    let size = [("first", layout.first.into()), ("servers", layout.servers.into()), ("is_raft", layout.is_raft.into())];
    record::emit_as(Class::Milestone, "group", || [&[("name", layout.name.clone().into())], &size[..]].concat());
}

/// Records a change in the custom values that a server publishes for a check that the test itself defines.
pub(crate) fn published(node: NodeId, all: &serde_json::Map<String, serde_json::Value>, changes: String) {
    let names = all.keys().map(|name| name.clone().into()).collect();
    let values = all.values().map(|value| clipped(value.to_string()).into()).collect();
    let fields =
        vec![("names", Value::List(names)), ("values", Value::List(values)), ("changes", clipped(changes).into())];
    shows(Class::Normal, "values", node, fields);
}

/// Records that a client calls the service, and returns the event's number.
pub fn invokes(client: u64, call: impl FnOnce() -> String) -> u64 {
    // Milestones survive a full event log. The early calls of a history are needed to explain the later ones.
    record::emit_as(Class::Milestone, "invoke", || vec![("client", client.into()), ("what", call().into())])
}

/// Records the result of the client call that began with the event `invoked`.
pub fn results(invoked: u64, outcome: impl FnOnce() -> String) {
    let event = record::emit_caused_by("result", &[invoked, record::last()], || {
        vec![("invoke", invoked.into()), ("outcome", outcome().into())]
    });
    record::set_class(event, Class::Milestone);
}

/// Records that a check of the test has passed.
pub fn checks(what: impl FnOnce() -> String) {
    record::emit("check", || vec![("what", what().into())]);
}

/// Records the finding that ends the run.
pub fn finding(finding: &Finding) {
    record::emit_as(Class::Milestone, "violation", || finding_fields(finding));
}

/// Records the first occurrence of a warning. The run continues.
pub fn warning(finding: &Finding) {
    record::emit_as(Class::Milestone, "warning", || finding_fields(finding));
}

fn finding_fields(finding: &Finding) -> Vec<Field> {
    vec![
        ("rule", finding.rule_id().map(RuleId::as_str).into()),
        ("kind", finding.kind.name().into()),
        ("message", finding.message().into()),
        ("moments_us", finding.moments.iter().copied().map(micros).collect::<Vec<Value>>().into()),
        ("waited_since_us", finding.waited_since.map(micros).into()),
        ("sent_since_us", finding.sent_since.map(micros).into()),
        ("is_omission", finding.is_omission.into()),
        ("code", finding.definition().name().into()),
        ("class", finding.class().name().into()),
        ("finding", serde_json::to_value(finding).map_or(Value::Nothing, from_json)),
    ]
}

/// Converts a time to an event value in microseconds.
pub fn micros(moment: Duration) -> Value {
    Value::Fraction(moment.as_nanos() as f64 / 1000.0)
}

/// Records a sentence about what has just happened, such as `S0 hands out ticket 3`. Returns the current time, which a
/// finding can [cite](Finding::evidence) to include the sentence in its story. `text` is called only in a recorded run.
pub fn narrate(text: impl FnOnce() -> String) -> Duration {
    narrate_as("remark", text, Vec::new)
}

/// Records a lab-specific event with a sentence and extra fields, and returns its time. Three fields are special:
/// `place` is shown as a source line, `is_highlight` includes the event in the story of a passing run, and `is_exit`
/// hides a crash that directly follows the event.
pub fn narrate_as(kind: &'static str, text: impl FnOnce() -> String, fields: impl FnOnce() -> Vec<Field>) -> Duration {
    record::emit_as(Class::Milestone, kind, || {
        let waker = record::sections().into_iter().filter(|(name, _)| *name == "waker");
        fields().into_iter().chain(waker).chain([("narration", text().into())]).collect()
    });
    labsim::elapsed()
}
