//! Traces a finding about log entries to a critical section that changed the log's length without publishing the change.
//!
//! From then on, the checks work with a wrong copy of that log. An off-by-one error in compaction is the usual cause.

use grading::check::{Class, Finding};

use super::Origin;
use super::failed_run::Event;
use crate::events::Trace;
use crate::events::event_descriptions::{machine, seconds};

/// Returns the location of the first mismatch, if it can explain `finding`.
pub(super) fn origin(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    Origin::at(first(trace, finding)?, "place", "the log has an unexpected length after this critical section")
}

/// Describes the first mismatch, if it can explain `finding`.
pub(super) fn describe(trace: &Trace<'_>, finding: &Finding) -> Option<String> {
    let event = first(trace, finding)?;
    Some(format!(
        "at {}s, {}'s `View` said that its log ended at index {}, but `base` and `changed` implied index {}. Fix that \
         first, because the entries in this report are derived from those fields",
        seconds(event.at),
        machine(trace.record, event.node?),
        event.raw.number_of("last")?,
        event.raw.number_of("expected")?
    ))
}

fn first<'a>(trace: &'a Trace<'a>, finding: &Finding) -> Option<Event<'a>> {
    finding.index.filter(|_| finding.class() == Class::Safety)?;
    trace.events.iter().find(|event| event.raw.kind == "log_mismatch" && event.at <= finding.at)
}
