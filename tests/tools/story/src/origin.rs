//! Finds the source line at which a failure began, if that is not where a check noticed it.
//!
//! The origin is the first event at which a value is known to be wrong. Several tracers look for it in turn, starting
//! with the one that has the strongest evidence.

use grading::check::{Class, Code, Finding};
use labsim::record::Record;
use serde::{Deserialize, Serialize};

use super::failed_run::{Event, FailedRun};
use super::{
    answer_origins, blocked_calls, blocked_locks, explainers, log_mismatches, misplaced_entries, mistyped_calls,
    narrated_events,
};
use crate::events::RaftEvent::{Crash, End, Sync, Write};
use crate::events::{GroupRecord, Trace};

/// The main location of a report. It replaces the location of the finding, which becomes secondary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Origin {
    /// The location as `file:line:column`, or `None` if it is unknown.
    pub place: Option<String>,
    /// What has happened there, or where to look if the location is unknown.
    pub label: String,
    /// The number of the event that has this location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
}

/// Looks for one kind of origin.
type Tracer<'a> = &'a dyn Fn(&Trace<'_>, &Finding) -> Option<Origin>;

impl Origin {
    /// Traces `finding` back through the record of its run. Returns `None` if its own location is the best one.
    pub fn of(record: &Record, servers: usize, finding: &Finding) -> Option<Self> {
        let trace = Trace::new(record);
        let tracers: &[Tracer<'_>] = match finding.class() {
            Class::Safety => &[
                &log_mismatches::origin,
                &from_check,
                &misplaced_entries::origin,
                &|trace, finding| from_story(trace, servers, finding),
                &last_request,
                &without_location,
            ],
            _ => &[
                &unknown_method,
                &from_check,
                &mistyped_calls::origin,
                &blocked_locks::origin,
                &misplaced_entries::origin,
            ],
        };
        tracers.iter().find_map(|tracer| tracer(&trace, finding))
    }

    /// Returns the critical section in which the request in `send` was probably built.
    pub(super) fn of_request(send: Event<'_>) -> Self {
        let label = "the last critical section before the request is sent";
        let origin = Self::at(send, "section", label).or_else(|| Self::at(send, "waker_section", label));
        origin.unwrap_or_else(|| Self::unknown("check the code that builds this request"))
    }

    /// Returns the location in the given field of an event.
    pub(super) fn at(event: Event<'_>, field: &str, label: impl Into<String>) -> Option<Self> {
        let place = event.raw.text_of(field)?.to_owned();
        Some(Self { place: Some(place), label: label.into(), event: Some(event.number) })
    }

    pub(super) fn unknown(advice: &str) -> Self {
        Self { place: None, label: format!("unknown; {advice}"), event: None }
    }
}

fn unknown_method(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    let refusal = blocked_calls::unknown_method(trace, finding).filter(|_| finding.thread.is_none())?;
    Origin::at(refusal, "place", "the server has no method with this name")
}

fn without_location(_: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    finding.place.is_none().then(|| Origin::unknown("check the code that handles the events in the story"))
}

/// Returns the origin that the check itself has named.
fn from_check(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    let blame = finding.blame.as_ref()?;
    match (blame.at, &blame.place) {
        (Some(at), _) => {
            let mut cited =
                trace.events.iter().filter(|event| event.at == at && event.raw.field("narration").is_some());
            cited.find_map(|event| Origin::at(event, "place", &blame.label))
        }
        (None, Some(place)) => Some(Origin { place: Some(place.clone()), label: blame.label.clone(), event: None }),
        (None, None) => Some(Origin::unknown(&blame.label)),
    }
}

/// Traces the events that the check cites, or else the ones that an explainer selects.
fn from_story(trace: &Trace<'_>, servers: usize, finding: &Finding) -> Option<Origin> {
    match narrated_events::cited(trace.record, finding) {
        Some(_) => reply_before_sync(trace, finding).or_else(|| answer_origins::across_groups(trace, finding)),
        None => from_explainer(trace.record, servers, finding),
    }
}

fn from_explainer(record: &Record, servers: usize, finding: &Finding) -> Option<Origin> {
    let group = GroupRecord::of_finding(record, servers, finding);
    let trace = Trace::new(&group.record);
    let failed = FailedRun::new(&trace, &group.layout, finding)?;
    if matches!(finding.code, Code::TwoLeaders | Code::TooFewVotes | Code::StaleVotesCounted) && !failed.has_views() {
        return Some(Origin::unknown("check the code that makes a server the leader, or publish a `View`"));
    }
    if finding.code == Code::CommitUnjustified && !failed.has_views() {
        return Some(Origin::unknown("check the code that advances the commit index, or publish a `View`"));
    }
    explainers::explain(&failed);
    failed.origin.take().or_else(|| {
        // Any critical section may be the first one to show what a server has read from its disk.
        let boot = failed.restart_shown_by(failed.end)?;
        let place = finding.place.as_deref()?;
        // The check may already have traced the state to a save.
        let mut saves = failed.before.iter().filter(is!(Write { .. } | Sync { .. }));
        let is_traced = saves.any(|save| save.raw.text_of("place") == Some(place));
        let is_marked = boot.raw.thread == failed.end.raw.thread && !is_traced;
        is_marked.then(|| Origin::unknown("check the code that saves and restores the state"))
    })
}

/// Finds a cited reply whose handler has written to the disk, and whose server has crashed before it synced that write.
fn reply_before_sync(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    trace.events.iter().filter(|event| finding.moments.contains(&event.at)).find_map(|reply| {
        let arrival = reply.sent()?.delivery?;
        let mut later = trace.events.iter().filter(|event| event.node == reply.node && event.number > arrival);
        let write = later.find(|event| matches!(event.what, Write { .. }) && event.raw.thread == reply.raw.thread)?;
        later.find(is!(Sync { .. } | Crash)).filter(is!(Crash)).filter(|_| write.number < reply.number)?;
        Origin::at(write, "place", "the reply is sent before this write is synced, and a crash undoes the write")
    })
}

/// Traces a wrong request whose thread has taken no lock. The finding only knows where that thread was spawned.
fn last_request(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    finding.thread.as_ref()?;
    let end = trace.events.iter().find(is!(End))?;
    let mut own =
        trace.events.iter().rev().filter(|event| event.raw.thread == end.raw.thread && event.number < end.number);
    let send = own.find(|event| event.raw.field("narration").is_none())?;
    (send.sent()?.is_request && send.raw.field("section").is_none()).then(|| Origin::of_request(send))
}
