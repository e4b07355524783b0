//! Traces a wrong entry, or a lack of progress, to a request that contains a command at the wrong index.
//!
//! A follower cannot detect this bug, so it is noticed only later.

use std::collections::BTreeMap;

use grading::check::{Class, Code, Finding};
use raft_interface::Index;

use super::Origin;
use super::failed_run::Event;
use crate::events::RaftEvent::{Append, Boot, Call};
use crate::events::Trace;
use crate::events::event_descriptions::{machine, seconds};

/// Returns where the first such request was built, if it can explain `finding`.
pub(super) fn origin(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    first(trace, finding).map(|(send, _)| Origin::of_request(send))
}

/// Describes the first such request, if it can explain `finding`.
pub(super) fn describe(trace: &Trace<'_>, finding: &Finding) -> Option<String> {
    let (send, index) = first(trace, finding)?;
    let request = send.sent()?;
    let [leader, peer] = [request.from, request.to].map(|node| machine(trace.record, node));
    Some(format!(
        "at {}s, {leader} sent entry {index} to {peer} as entry {}; `entries` must begin right after `prev`",
        seconds(send.at),
        request.indexes().start
    ))
}

/// Returns the first request that begins with a misplaced command, and the index at which `start` appended that command.
fn first<'a>(trace: &'a Trace<'a>, finding: &Finding) -> Option<(Event<'a>, Index)> {
    let is_about_an_entry = finding.class() == Class::Safety && finding.index.is_some();
    if trace.record.dropped > 0 || !(is_about_an_entry || finding.code == Code::NoProgress) {
        return None;
    }
    let submitted = submitted_commands(trace);
    let mut earlier = trace.events.iter().take_while(|event| event.at <= finding.at);
    let (send, index) = earlier.find_map(|send| {
        let sent_as = send.sent()?.indexes().start;
        let calls = submitted.get(&send.raw.number_of("digest")?)?;
        let index = (*calls.range(..send.number).next_back()?.1)?;
        let is_misplaced = calls.values().all(|index| index.is_some_and(|index| index != sent_as));
        let is_relevant = finding.index.is_none_or(|wrong| index.min(sent_as) <= wrong);
        (is_misplaced && is_relevant).then_some((send, index))
    })?;
    has_appended_it(trace, send, index).then_some((send, index))
}

/// Returns true if the sender itself appended `index` in `start` and has not restarted since. Otherwise, the entry may
/// already have been misplaced in its log.
fn has_appended_it(trace: &Trace<'_>, send: Event<'_>, index: Index) -> bool {
    let mut earlier = trace.events.iter().rev().filter(|event| event.node == send.node && event.number < send.number);
    let source = earlier.find(|event| matches!(event.what, Boot(_)) || event.appended(index).is_some());
    source.and_then(|source| trace.origin(source)).is_some_and(is!(Call { .. }))
}

/// Maps each command's digest to its calls of `start` that were not rejected, by event number. A call maps to the index at
/// which it appended the command, or `None` if no view shows that.
fn submitted_commands(trace: &Trace<'_>) -> BTreeMap<u64, BTreeMap<u64, Option<Index>>> {
    let mut commands = BTreeMap::<_, BTreeMap<_, _>>::new();
    let mut open_calls = BTreeMap::new();
    for event in &trace.events {
        if let Call { digest: Some(digest), .. } = event.what {
            commands.entry(digest).or_default().insert(event.number, None);
            open_calls.insert(event.raw.thread, (digest, event.number));
        }
        let Some(&(digest, call)) = open_calls.get(&event.raw.thread) else { continue };
        let calls = commands.entry(digest).or_default();
        if let Append { from, .. } = event.what {
            calls.insert(call, Some(from));
        } else if event.raw.kind == "return" {
            open_calls.remove(&event.raw.thread);
            match event.raw.number_of("index") {
                None => _ = calls.remove(&call),
                // The view and the return value disagree, so the request may be the one that is right.
                index if calls[&call] != index => _ = calls.insert(call, None),
                _ => {}
            }
        }
    }
    commands
}
