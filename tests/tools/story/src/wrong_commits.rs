//! Explains failures in which a leader commits an entry before it is safe to do so.

use std::collections::BTreeSet;

use super::failed_run::{about_entry, entry_fact, fact};
use super::{FailedRun, Field, STEPS_MAX, Story, step};
use crate::events::RaftEvent::Commit;
use grading::model::quorum::by_majority;

/// Explains the failure of Figure 8, in which a leader commits an entry of an older term by counting its replicas.
pub(super) fn committed_too_early(failed: &FailedRun<'_>) -> Option<Story> {
    let leader = failed.server()?;
    let (commit, state) = (failed.last(leader, is!(Commit { .. }))?, failed.now(leader)?);
    let (index, term) = (state.commit, state.term);
    let entry = state.log.at(index).filter(|entry| entry.term < term)?;
    let won = failed.last(leader, |event| event.won_term() == Some(term))?;
    let mut steps = Vec::new();
    // The leader of the entry's term has received it from a client.
    if let Some(received) = failed.before.iter().find(|event| event.appended(index) == Some(entry)) {
        let first = received.node?;
        steps.push(Some(step(received, format!("{first} receives entry {index} in term {}", entry.term))));
        steps.push(
            failed.end_of_office(first, received, "is no longer the leader").filter(|end| end.event < won.number),
        );
    }
    let has = failed.state_after(leader, won).is_some_and(|then| then.log.at(index) == Some(entry));
    let with = if has { format!(" with entry {index} in its log") } else { String::new() };
    steps.push(Some(step(won, format!("{leader} becomes the leader of term {term}{with}"))));
    steps.push(failed.trace.origin(commit).and_then(|arrival| {
        let peer = arrival.arrived().filter(|reply| !reply.is_request && !reply.is_rejection())?.from;
        let has_matched = |server| state.progress.iter().any(|other| other.server == server && other.matched >= index);
        let has_it = |server| server == leader || server == peer || has_matched(server);
        let is_enough = by_majority(&failed.cluster.configuration(leader), has_it);
        let enough = if is_enough { ", so a majority now has it" } else { "" };
        Some(step(arrival, format!("{peer} confirms entry {index}{enough}")))
    }));
    let last = step(commit, format!("{leader} commits entry {index}, though it is from term {}", entry.term));
    Some(Story {
        headline: format!("{leader} leads term {term} and commits an entry from term {}", entry.term),
        facts: vec![
            fact(won, Field::Role, format!("{leader} leads term {term}")),
            entry_fact(commit, leader, index, format!("entry {index} is from term {}", entry.term)),
        ],
        ..failed.story_until(steps, last)
    })
}

/// Explains a wrong commit. It shows how the leader got the entry, and what made it commit.
pub(super) fn committed(failed: &FailedRun<'_>) -> Option<Story> {
    let leader = failed.server()?;
    let commit = failed.just(leader, is!(Commit { .. })).unwrap_or(failed.end);
    let index = failed.finding.index.unwrap_or(failed.now(leader)?.commit);
    let steps = [failed.role(leader, commit), failed.stored(leader, index, commit), failed.occasion(commit)];
    let story = match failed.now(leader).filter(|state| failed.has_views() && state.commit < index) {
        // The check has found the index in a request.
        Some(state) => {
            let text = format!("{leader} sends commit index {index}, although its view shows {}", state.commit);
            failed.story_until(steps, failed.last_step(text))
        }
        None => failed.story(steps),
    };
    Some(about_entry(story, Some(index)))
}

/// Explains a wrong or missing commit from messages: the last leader, and the last entries that reached each server.
pub(super) fn last_deliveries(failed: &FailedRun<'_>) -> Option<Story> {
    let mut receivers = BTreeSet::new();
    let deliveries = failed.before.iter().rev().filter(|event| {
        event.arrived().is_some_and(|request| !request.indexes().is_empty() && receivers.insert(request.to))
    });
    let leader = failed.before.iter().rfind(|event| event.won_term().is_some());
    Some(failed.story(deliveries.take(STEPS_MAX - 2).chain(leader).map(|event| failed.described(event))))
}
