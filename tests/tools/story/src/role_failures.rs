//! Explains failures in which a server enters, stays in or acts in a role when Raft's rules do not allow it.

use raft_interface::RoleName;

use super::failed_run::{Event, about_entry, fact};
use super::{FailedRun, Field, Relation, Story, step};
use crate::events::Body;
use crate::events::RaftEvent::{Role, Send, Term};

/// Explains a failure by showing the last change of a server's role or term, the state before it, and its trigger.
pub(super) fn changed(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = failed.last(server, is!(Role { .. } | Term { .. }))?;
    Some(failed.story([failed.role(server, change), failed.occasion(change), failed.role(server, failed.end)]))
}

/// Explains a failure in which a leader adopts a higher term and does not step down.
pub(super) fn kept(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = failed.last(server, is!(Role { .. } | Term { .. })).filter(is!(Term { .. }))?;
    let term = failed.now(server).filter(|state| state.role == RoleName::Leader)?.term;
    let winner = failed.before.iter().find(|event| event.won_term() == Some(term));
    let story = failed.story([
        failed.role(server, change),
        winner.and_then(|winner| failed.described(winner)),
        failed.occasion(change),
        Some(step(change, format!("{server} adopts term {term} but remains leader"))),
    ]);
    let Some(winner) = winner else { return Some(story) };
    let leads = |event: Event<'_>| Some(fact(event, Field::Role, format!("{} leads term {term}", event.node?)));
    Some(Story { facts: vec![leads(winner)?, leads(change)?], relation: Relation::Same, ..story })
}

/// Explains a failure in which a message does not fit the role, the term or the log of its sender.
pub(super) fn wrong_request(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let sent = failed.just(server, is!(Send(_)))?;
    // Only a finding about the log has an index.
    let index = match sent.sent()?.body {
        Body::VoteRequest { .. } => failed.finding.index.and(failed.now(server)).map(|state| state.log.last().index),
        _ => failed.finding.index,
    };
    let cause = index.map_or_else(|| failed.occasion(sent), |index| failed.stored(server, index, sent));
    Some(about_entry(failed.story([failed.role(server, sent), cause, failed.described(sent)]), index))
}
