//! Explains violations of the membership change rules (§6) by showing a server's cluster configurations and what the
//! server did while they were in effect.

use super::{FailedRun, Story, step};
use crate::events::RaftEvent::{Boot, Deliver, Members, Snapshot, Term};
use crate::events::{Body, Message};
use grading::check::Rule;

/// How many of a server's configurations are shown.
const SHOWN: usize = 2;

pub(super) fn acted(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let changes = failed.events_of(server).rev().filter(|event| event.at < failed.end.at).filter(is!(Members { .. }));
    let mut steps: Vec<_> = changes.take(SHOWN).map(|event| failed.described(event)).collect();
    steps.push(failed.role(server, failed.end));
    steps.push(match failed.finding.rule? {
        Rule::Membership6 => failed.last(server, is!(Term { .. })).and_then(|term| failed.occasion(term)),
        Rule::Membership7 => {
            let last = failed
                .last(server, is!(Boot(_) | Snapshot(_) | Deliver(Message { body: Body::SnapshotRequest { .. }, .. })));
            last.map(|event| {
                failed.described(event).unwrap_or_else(|| step(event, format!("{server} restarts from disk")))
            })
        }
        _ if failed.finding.is_omission => None,
        _ => failed.occasion(failed.end),
    });
    Some(failed.story(steps))
}

/// Explains a miscounted majority by the server's configurations, if the cluster's membership has changed in the run.
pub(super) fn counted(failed: &FailedRun<'_>) -> Option<Story> {
    failed.before.iter().any(is!(Members { .. })).then(|| acted(failed))?
}
