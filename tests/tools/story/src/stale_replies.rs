//! Explains failures in which a server has acted on a stale reply from an earlier term.

use super::failed_run::fact;
use super::{FailedRun, Field, Story, step};
use crate::events::Message;

/// Builds the explanation of a failure in which a server counted a reply to a request from an earlier term.
pub(super) fn stale(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let now = if failed.has_views() { failed.now(server)?.term } else { failed.finding.term? };
    // A wrong match index may be noticed only after further replies.
    let is_meant = |reply: &Message<'_>| !reply.is_request && failed.peer().is_none_or(|peer| reply.from == peer);
    let (arrival, asked, request) = failed.events_of(server).rev().find_map(|arrival| {
        let asked = failed.request_of(arrival.arrived().filter(|reply| is_meant(reply) && !reply.is_rejection())?)?;
        Some((arrival, asked, asked.sent().filter(|request| (1..now).contains(&request.term))?))
    })?;
    let (peer, then) = (request.to, request.term);
    let counts = if failed.end.at.saturating_sub(arrival.at).as_millis() > 50 { "has counted" } else { "counts" };
    let steps = [
        Some(step(asked, format!("{server} calls {} on {peer} in term {then}", request.method))),
        failed.end_of_office(server, asked, &format!("steps down from term {then}")),
        failed.role(server, arrival).filter(|role| role.event > asked.number),
        Some(step(arrival, format!("{peer}'s reply arrives"))),
    ];
    Some(Story {
        headline: format!("{server} counts a reply from term {then} in term {now}"),
        facts: vec![
            fact(asked, Field::Role, format!("asked in term {then}")),
            fact(arrival, Field::Role, format!("counted in term {now}")),
        ],
        ..failed.story_until(steps, failed.last_step(format!("{server} {counts} it in term {now}")))
    })
}
