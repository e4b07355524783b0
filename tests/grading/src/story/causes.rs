//! Any other failure: its evidence, and back along the causes.
//!
//! Boundary: as `mod.rs`.

use std::collections::BTreeMap;

use labsim::record::Event;

use super::sentences::{self, sentence};
use super::{Fact, Failed, Field, STEPS_MAX, Step, Story, headline, step, without_times};
use crate::events::node_of;
use crate::events::why::{chain, is_evidence};

/// The longest half of a message that is shown as a fact.
const FACT_CHARS_MAX: usize = 75;
/// How many steps may be evidence.
const EVIDENCE_SHOWN: usize = 3;

/// The evidence and what caused it, as far as it changed a server.
pub(super) fn along_causes(failed: &Failed<'_>) -> Story {
    let Failed { record, before, broken, end, .. } = *failed;
    let mut chosen: BTreeMap<u64, Step> = BTreeMap::new();
    let evidence: Vec<&Event> = before.iter().filter(|event| is_evidence(event, broken)).collect();
    // If something was not done, the thread that noticed it is not to blame.
    let from_end = end.causes.last().filter(|_| !broken.is_omission);
    let back = chain(record, from_end.or(evidence.last().map(|event| &event.number)).copied());
    let own = |event: &&Event| event.number < end.number;
    // A vote or a role that comes with a new term says it too.
    let is_said = |event: &Event| {
        let next = record.event(event.number + 1).filter(|next| matches!(next.kind, "role" | "vote"));
        event.kind == "term" && next.is_some_and(|next| node_of(next) == node_of(event))
    };
    // One moment may have several events; the last of them says most.
    for event in evidence.iter().rev().copied().take(EVIDENCE_SHOWN).chain(back.filter(own)) {
        if chosen.len() >= STEPS_MAX - 1 {
            break;
        }
        // A message that has arrived was sent.
        let has_arrived = |step: &u64| {
            let arrival = record.event(*step).filter(|other| other.kind == "deliver" && event.kind == "send");
            arrival.is_some_and(|arrival| arrival.number_of("call") == event.number_of("call"))
        };
        if is_said(event) || chosen.keys().any(has_arrived) {
            continue;
        }
        let text = sentence(event).or_else(|| sentences::evidence(event).filter(|_| is_evidence(event, broken)));
        if let Some(text) = text.filter(|text| chosen.values().all(|step| step.text != *text)) {
            chosen.insert(event.number, step(event, text));
        }
    }
    let mut steps: Vec<Step> = chosen.into_values().collect();
    steps.push(failed.last_step(headline(broken)));
    Story { facts: contradiction(failed), steps, ..Story::default() }
}

/// The two halves of the message, if it has two: messages say what is so, and then what must be so.
pub(super) fn contradiction(failed: &Failed<'_>) -> Vec<Fact> {
    let line = failed.broken.message.lines().next().unwrap_or_default();
    let Some((one, other)) = ["; ", ", and ", ", where ", ", after "].iter().find_map(|it| line.split_once(it)) else {
        return Vec::new();
    };
    let server = failed.server().unwrap_or_default();
    let half = |text: &str| without_times(text.split(" (").next().unwrap_or(text));
    let texts = [half(one), half(other)];
    if texts.iter().any(|text| text.chars().count() > FACT_CHARS_MAX) {
        return Vec::new();
    }
    texts.map(|text| Fact { event: failed.end.number, server, field: Field::Message, index: None, text }).into()
}
