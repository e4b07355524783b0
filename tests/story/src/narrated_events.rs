//! Tells a failure that spans several groups, from events that carry their own sentences.
//!
//! A watcher above the groups, such as that of the sharded store, knows which of its events have led to a finding. It
//! gives each event a `narration`, and cites the events by their times. A client's call is cited by its start.

use grading::check::Finding;
use labsim::record::{Event, Record};

use super::{Step, Story, at_most, headline, micros, rule_of, shortened, stepped};

/// The number of characters after which the text of a call, or of its result, is cut.
const CALL_CHARS_MAX: usize = 44;

/// Returns the story of a finding that cites narrated events or calls, in a run that has narrated events.
pub(super) fn cited(record: &Record, finding: &Finding) -> Option<Story> {
    if finding.group.is_some() || record.events.iter().all(|event| narrated(event).is_none()) {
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
        steps.push(stepped(end, format!("The test gives up, having waited for {waited:.1} s")));
    }
    let (headline, rule, since_us) = (headline(finding), rule_of(finding), finding.waited_since.and_then(micros));
    Some(Story { headline, rule, since_us, steps: at_most(steps), ..Story::default() })
}

/// Returns the narrated events that belong into the story of a run without a failure.
pub(super) fn highlights(record: &Record) -> impl Iterator<Item = Step> {
    record.events.iter().filter(|event| event.field("is_highlight").is_some()).filter_map(narrated)
}

fn narrated(event: &Event) -> Option<Step> {
    Some(stepped(event, event.text_of("narration")?))
}

/// Describes the call that begins with the event `invoke`, at its result if it has one.
fn call(record: &Record, invoke: &Event) -> Option<Step> {
    let client = invoke.number_of("client").filter(|_| invoke.kind == "invoke")?;
    let what = shortened(invoke.text_of("what")?, CALL_CHARS_MAX);
    let is_result = |event: &&Event| event.kind == "result" && event.number_of("invoke") == Some(invoke.number);
    let Some(result) = record.events.iter().find(is_result) else {
        return Some(stepped(invoke, format!("C{client} calls {what}")));
    };
    let outcome = result.text_of("outcome").unwrap_or_default();
    let value = outcome.strip_prefix("Value(Some(").and_then(|value| value.strip_suffix("))"));
    let value = value.map_or_else(String::new, |value| format!(" {}", end_of(value)));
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
