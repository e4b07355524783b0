//! Explains failures that span several server groups, using events that include their own descriptions.
//!
//! A lab's watcher knows which events led to its finding. It describes each event in a `narration` field and refers to
//! the events by timestamp. A client call is identified by its start time, or by its return time if it was recorded by
//! the testbed's `Clients`.

use grading::check::{Code, Finding};
use labsim::record::{Event, Record};

use super::{Step, Story, headline, micros, rule_of, shortened, stepped};
use crate::events::call_results;

/// The most cited events that a story shows: the first two, and the last ones. A race of two controllers needs this many.
const CITED_MAX: usize = 8;
/// The number of characters after which the text of a call, or of its result, is cut.
const CALL_CHARS_MAX: usize = 44;

/// Returns the story of a finding that cites narrated events or calls, in a run that has narrated events.
pub(super) fn cited(record: &Record, finding: &Finding) -> Option<Story> {
    let is_of_one_group = finding.group.is_some() && finding.code != Code::Registered;
    if is_of_one_group || record.events.iter().all(|event| narrated(event).is_none()) {
        return None;
    }
    let events = record.events.iter().filter(|event| finding.moments.contains(&event.at));
    let mut steps = Vec::from_iter(events.filter_map(|event| narrated(event).or_else(|| call(record, event))));
    if steps.is_empty() {
        return None;
    }
    if let (Some(since), Some(end)) = (finding.waited_since, record.events.iter().rfind(|end| end.kind == "violation"))
    {
        let waited = end.at.saturating_sub(since).as_secs_f64();
        steps.push(stepped(end, format!("The test gives up after waiting {waited:.1} s")));
    }
    steps.sort_by_key(Step::event_number);
    steps.dedup();
    if steps.len() > CITED_MAX {
        steps.drain(2..steps.len() + 2 - CITED_MAX);
    }
    let since_us = finding.waited_since.and_then(micros);
    Some(Story { headline: headline(finding), rule: rule_of(finding), since_us, steps, ..Story::default() })
}

/// Returns the narrated events that belong into the story of a run without a failure.
pub(super) fn highlights(record: &Record) -> impl Iterator<Item = Step> {
    record.events.iter().filter(|event| event.field("is_highlight").is_some()).filter_map(narrated)
}

/// True if the event before the crash with this number says that a program has ended. Such a crash only ends its threads.
pub(super) fn is_exit(record: &Record, crash: u64) -> bool {
    let earlier = &record.events[..record.events.partition_point(|event| event.number < crash)];
    earlier.last().is_some_and(|event| event.field("is_exit").is_some())
}

fn narrated(event: &Event) -> Option<Step> {
    Some(stepped(event, event.text_of("narration")?))
}

/// Describes the call that begins or ends with the event `cited`, at its result if it has one.
fn call(record: &Record, cited: &Event) -> Option<Step> {
    let invoke = match call_results::reply_of_any_service(cited) {
        Some(_) => record.events.iter().find(|event| cited.number_of("invoke") == Some(event.number))?,
        None => cited,
    };
    let client = invoke.number_of("client").filter(|_| invoke.kind == "invoke")?;
    let what = shortened(invoke.text_of("what")?, CALL_CHARS_MAX);
    let is_result = |event: &&Event| event.kind == "result" && event.number_of("invoke") == Some(invoke.number);
    let Some(result) = record.events.iter().find(is_result) else {
        return Some(stepped(invoke, format!("C{client} calls {what}")));
    };
    let value = match call_results::reply_of_any_service(result) {
        Some(reply) => format!(" {}", shortened(reply, CALL_CHARS_MAX)),
        None => call_results::quoted_value(result).map_or_else(String::new, |value| format!(" {}", end_of(&value))),
    };
    let (seconds, millis) = (invoke.at.as_secs(), invoke.at.subsec_millis());
    Some(stepped(result, format!("C{client}'s {what}, called at {seconds}.{millis:03}, returns{value}")))
}

/// Returns the end of a long value, since the latest appends are there.
fn end_of(value: &str) -> String {
    match value.char_indices().nth_back(CALL_CHARS_MAX) {
        Some((start, _)) => format!("\"..{}", &value[start..]),
        None => value.to_owned(),
    }
}
