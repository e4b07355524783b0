//! Writes the events of a test into the record of a run. The crate `story` reads these events.
//!
//! labsim and labrpc record what threads, machines and messages do. The testbed adds the field `says` to a message, which
//! is the message as `Debug` prints it, and these kinds of events:
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `group` | `name`, `first`, `servers`, `is_raft`: a [`GroupLayout`](crate::topology::GroupLayout) | the test adds a group |
//! | `values` | `names` and `values`, as lists of texts; `changes`, in words | a value has changed that a watcher of the test's own judges |
//! | `invoke`, `result` | `client`, `what`, `call`, `text` if `what` is shortened; `invoke`, `outcome`, `ending`, `returned` | a client of the service makes a call, the first one with number 0; the call has its answer. `outcome` is a text for people. For a key-value clerk, `ending` is `done`, `failed`, `unknown` or `value`, and `returned` is that value |
//! | `check` | `what` | the test has made a check, and found nothing wrong |
//! | `violation` | `rule`, `kind`, `message`, `moments_us`, `waited_since_us`, `sent_since_us`, `is_omission`, `code`, `class`; `finding`, which has all fields of the [`Finding`](crate::check::Finding) | a finding ends the run |
//! | `warning` | the fields of a `violation` | a warning is given for the first time |
//! | `remark` | `narration` | a test or a watcher calls [`narrate`] |
//!
//! A lab may record further kinds. It gives such an event the field `narration`, a sentence for the story of each finding
//! that cites the event's time, and `is_highlight` if the story of a green run shows it.
//!
//! Boundary: writes events, and only while a run is recorded. Judges nothing, and reads no record.

pub mod value_formatting;

use std::time::Duration;

use labrpc::ObservedMessage;
use labsim::node::NodeId;
use labsim::record::{self, Class, Field, Value};

use self::value_formatting::from_json;
use crate::check::{Finding, RuleId, Violation};
use crate::topology::GroupLayout;

/// The most characters that an event keeps of a message or a value.
const SAYS_CHARS_MAX: usize = 160;

/// Emits an event for a change of a server's state. It names the server, as a client's thread may be running its code.
pub fn shows(class: Class, kind: &'static str, node: NodeId, mut fields: Vec<Field>) {
    // The place where the critical section began that is ending now.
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

fn clipped(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(SAYS_CHARS_MAX) {
        text.truncate(end);
        text += " ..";
    }
    text
}

/// Records that the test adds a group of servers. The size of the group of its setup is in the record's header.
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
    // Without its first calls, a history cannot explain the last.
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

/// Records the violation that ends the run.
pub fn violation(violation: &Violation) {
    finding(&violation.into());
}

/// Records the finding that ends the run.
pub fn finding(finding: &Finding) {
    record::emit_as(Class::Milestone, "violation", || finding_fields(finding));
}

/// Records the first occurrence of a warning. The run goes on.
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

/// Records a sentence about what has just happened, such as `S0 hands out ticket 3`. Returns the time by which a finding
/// [cites](Finding::evidence) that sentence in its story. `text` is called only in a recorded run.
pub fn narrate(text: impl FnOnce() -> String) -> Duration {
    narrate_as("remark", text, Vec::new)
}

/// Records an event of a lab's own kind, with a sentence and further fields. Returns the time of the event. A story
/// shows the field `place` as a source line, and the story of a green run has the events with the field `is_highlight`.
/// If an event has the field `is_exit`, no story mentions a crash that follows that event directly.
pub fn narrate_as(kind: &'static str, text: impl FnOnce() -> String, fields: impl FnOnce() -> Vec<Field>) -> Duration {
    record::emit_as(Class::Milestone, kind, || [fields(), vec![("narration", text().into())]].concat());
    labsim::elapsed()
}
