//! Explains a failure that no specific explainer handles, by tracing back the events that caused it.

use super::failed_run::Event;
use super::{FailedRun, STEPS_MAX, Step, Story};
use crate::events::cause_chains::{chain, is_evidence};
use crate::events::{Body, RaftEvent};

/// The most events that an explanation shows from a finding's evidence (the events that the finding cites).
const EVIDENCE_SHOWN: usize = 3;

/// Builds a generic explanation from the events that the finding cites, and the notable events that caused them.
pub(super) fn along_causes(failed: &FailedRun<'_>) -> Story {
    let FailedRun { trace, before, finding, end, .. } = *failed;
    let evidence: Vec<Event<'_>> = before.iter().filter(|event| is_evidence(event.raw, finding)).collect();
    // If something was not done, the thread that noticed it is not to blame.
    let last = end.raw.causes.last().filter(|_| !finding.is_omission).or(evidence.last().map(|event| &event.number));
    let causes = chain(trace.record, last.copied()).filter_map(|event| trace.event(event.number));
    let causes = causes.filter(|event| event.number < end.number && is_notable(event));
    // A vote or a role that comes with a new term says the term too.
    let is_described_next = |event: Event<'_>| {
        let next = trace.event(event.number + 1).filter(|next| next.node == event.node);
        let says_term = next.is_some_and(is!(RaftEvent::Role { .. } | RaftEvent::Vote { .. }));
        says_term && matches!(event.what, RaftEvent::Term { .. })
    };
    let mut steps: Vec<Step> = Vec::new();
    // One moment may have several events; the last of them says most.
    for event in
        evidence.iter().rev().copied().take(EVIDENCE_SHOWN).chain(causes).filter(|event| !is_described_next(event))
    {
        // A message leaves and arrives in the same words.
        let step = failed.described(event).filter(|new| steps.iter().all(|step| step.text != new.text));
        steps.extend(step);
        if steps.len() == STEPS_MAX - 1 {
            break;
        }
    }
    failed.story(steps.into_iter().map(Some))
}

/// True if an event is worth showing in a chain of causes. Replies, heartbeats, non-Raft messages and applies are not.
fn is_notable(event: Event<'_>) -> bool {
    match event.sent().or(event.arrived()) {
        Some(message) => {
            message.is_request && !matches!(message.body, Body::AppendRequest { terms: [], .. } | Body::Other(_))
        }
        None => !matches!(event.what, RaftEvent::Apply { .. }),
    }
}
