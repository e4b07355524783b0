//! Writes a recorded run as newline-delimited JSON.
//!
//! The first line is a header, and each subsequent line is an event in labsim's format. Readers should check the
//! header's `version` field, which is incremented whenever a field is removed or its meaning changes.

use std::borrow::Cow;
use std::io::{self, Write};

use labsim::record::{Event, Record, ThreadName};
use serde::Serialize;

use super::cause_chains::is_evidence;
use grading::check::{Finding, RuleId};

/// The version of the JSON format of recorded runs.
///
/// | Version | Fields |
/// |---|---|
/// | 1 | All fields except those in the next row |
/// | 2 | `story` in the header; `term` and `vote` of a `saved` event; `saved_term` and `saved_vote` in `state`; `digest` of a command in `call` and `apply` |
///
/// A file of either version may lack the following: the locks and threads in `lock_wait` and `fail`, all fields of a
/// `violation` after `moments_us`, the `warning` events, `first_members`, the `stage`, `old` and `new` of `members`,
/// the `flow`, `probe` and `compact` events, `provided` and `stack` in `fail`, and what [`complete`](super::complete())
/// adds. Only a run whose test adds groups has `groups` in its header, and `group` events.
pub const VERSION: u32 = 2;

/// The header of a recorded run.
#[derive(Clone, Default, Debug, Serialize)]
pub struct Header {
    /// The version of the file format, which is [`VERSION`].
    pub version: u32,
    /// The fingerprint of the build that recorded the run. In another build, the same seed produces a different run.
    pub fingerprint: String,
    /// The name of the test that was run.
    pub test: &'static str,
    /// The part of a lab that the test belongs to, such as `2b`.
    pub part: &'static str,
    /// The seed as a decimal string, because JavaScript would round a 64-bit number.
    pub seed: String,
    /// The command that repeats the run.
    pub rerun: String,
    /// The text of the run's `.run` file, or `None` if the seed alone determines the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// The number of servers that the test starts with. They have the lowest node numbers. If the test adds further
    /// groups of servers, the file's first line also has a field `groups`, with the
    /// [layout](grading::topology::GroupLayout) of each.
    pub servers: usize,
    /// The name of each thread, by its number in the events.
    pub threads: Vec<ThreadName>,
    /// The name of each node, by its number.
    pub nodes: Vec<String>,
    /// The network conditions and the faults that the test has planned, one per line.
    pub faults: Vec<String>,
    /// Virtual time at the end, in microseconds.
    pub end_us: u64,
    /// The verdict of the run, which is `pass`, `fail` or `unknown`.
    pub verdict: &'static str,
    /// The kind of failure.
    pub kind: Option<&'static str>,
    /// The id of the rule that the run broke, such as `Leaders.4`.
    pub rule: Option<&'static str>,
    /// The message of the finding.
    pub message: Option<String>,
    /// The numbers of the events that are evidence for the failure.
    pub evidence: Vec<u64>,
    /// The number of events.
    pub events: u64,
    /// The number of events that the recorder dropped because the run was long. They are not in the file.
    pub dropped: u64,
    /// The total number of operations that all threads performed.
    pub steps: u64,
    /// The number of RPCs that were sent.
    pub rpcs: u64,
    /// Bytes that crossed the network.
    pub bytes: u64,
    /// A hash over every operation in the run, in hexadecimal.
    pub hash: String,
    /// The short explanation of the run, as a serialized [`Story`](crate::Story).
    pub story: serde_json::Value,
}

impl Header {
    /// Fills in the header from a finished run. The names of threads and nodes and the event counts come from `record`.
    /// The verdict and the evidence come from `broken`, the finding that failed the run, if any.
    pub fn take(&mut self, record: &Record, broken: Option<&Finding>) {
        self.threads.clone_from(&record.threads);
        self.nodes.clone_from(&record.nodes);
        self.events = record.events.last().map_or(0, |event| event.number);
        self.dropped = record.dropped;
        self.verdict = if broken.is_some() { "fail" } else { "pass" };
        self.kind = broken.map(|broken| broken.kind.name());
        self.rule = broken.and_then(Finding::rule_id).map(RuleId::as_str);
        self.message = broken.map(Finding::message);
        let is_meant = |event: &&Event| broken.is_some_and(|finding| is_evidence(event, finding));
        self.evidence = record.events.iter().filter(is_meant).map(|event| event.number).collect();
    }
}

/// Writes a recorded run as JSON lines: one for the `header`, which is or extends a [`Header`], and one for each event.
/// The header's [`evidence`](Header::evidence) is added to the causes of the `violation` event.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub fn write_ndjson(header: &impl Serialize, evidence: &[u64], record: &Record, to: &mut dyn Write) -> io::Result<()> {
    serde_json::to_writer(&mut *to, header)?;
    to.write_all(b"\n")?;
    for event in &record.events {
        let mut event = Cow::Borrowed(event);
        if event.kind == "violation" {
            // The `violation` event ends the run, and lists its evidence among its causes.
            let Event { number, causes, .. } = event.to_mut();
            causes.extend(evidence.iter().filter(|cause| **cause < *number));
            causes.sort_unstable();
            causes.dedup();
        }
        serde_json::to_writer(&mut *to, &event)?;
        to.write_all(b"\n")?;
    }
    to.flush()
}
