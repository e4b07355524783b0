//! Explains failures that involve an incorrect term or index, including panics in a server whose indexes are
//! inconsistent.

use raft_interface::{Index, PeerProgress, ServerId};

use super::failed_run::{Event, fact};
use super::fallback_explainer::along_causes;
use super::{FailedRun, Field, STEPS_MAX, Step, Story, step};
use crate::events::RaftEvent::{Applied, Boot, Commit, Progress, Snapshot, Term};
use crate::events::event_descriptions::{seconds, span};
use crate::events::{Body, ServerState};
use grading::check::{Code, Kind};

/// Explains a leader's wrong match index for a peer. It shows the replies that changed it, or its value in an earlier
/// term.
pub(super) fn match_index(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, peer) = (failed.server()?, failed.peer()?);
    let mut steps = changes(failed, server, peer, "match index", |progress| progress.matched);
    let election = failed.last(server, |event| event.won_term().is_some());
    if let Some(election) = election.filter(|election| steps.last().is_none_or(|last| last.event < election.number)) {
        steps.drain(..steps.len().saturating_sub(1));
        steps.extend(failed.described(election));
    }
    if failed.finding.code == Code::UnstoredSnapshotCounted {
        steps.drain(..steps.len().saturating_sub(1));
        let arrival = failed.last_arrival(peer, |request| {
            request.from == server && matches!(request.body, Body::SnapshotRequest { .. })
        });
        steps.extend(arrival.and_then(|arrival| failed.described(arrival)));
        steps.extend(
            failed.described_last(peer, |event| event.sent().is_some_and(|sent| sent.body == Body::SnapshotReply)),
        );
    }
    Some(failed.story(steps.into_iter().map(Some)))
}

/// Explains a failure in which a server's term, or one of its indexes, has decreased.
pub(super) fn gone_back(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, finding) = (failed.server()?, failed.finding);
    let (name, was, is) = (finding.figure.as_ref()?, finding.expected?, finding.actual?);
    let sets_it = |event: Event<'_>| match finding.code {
        Code::TermFalls => matches!(event.what, Term { .. }),
        Code::CommitIndexFalls => matches!(event.what, Commit { .. }),
        Code::AppliedIndexFalls => matches!(event.what, Applied { .. }),
        _ => matches!(event.what, Snapshot(_)),
    };
    let fall = failed.just(server, sets_it)?;
    let rise = failed.last_before(server, fall, |event| sets_it(event) || matches!(event.what, Boot(_)))?;
    let before = format!("{server}'s {name} is {was}");
    let mut occasion = failed.occasion(fall);
    let offered = failed.trace.origin(fall).and_then(|cause| cause.arrived()).and_then(|request| {
        match (finding.code, request.body) {
            (Code::TermFalls, Body::AppendRequest { .. }) => Some(request.term),
            (Code::CommitIndexFalls, Body::AppendRequest { commit, .. }) => Some(commit),
            _ => None,
        }
    });
    if let Some((step, offered)) = occasion.as_mut().zip(offered) {
        step.text += &format!(", with {name} {offered}");
    }
    let facts =
        vec![fact(rise, Field::Message, before.clone()), fact(fall, Field::Message, format!("later it is {is}"))];
    Some(Story { facts, ..failed.story([Some(step(rise, before)), occasion]) })
}

/// Explains a panic by what is inconsistent in the server's state, and by the changes that led there.
pub(super) fn impossible(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server().filter(|_| failed.finding.kind == Kind::Panic)?;
    let Some(state) = failed.now(server) else {
        let base = failed.state_at_crash(server).map(|state| state.log.base.index).filter(|base| *base > 0)?;
        let line = format!(
            "{server} has published no view since it restarted; its snapshot contained {}",
            span(&(1..base + 1))
        );
        return Some(Story { beside: vec![line], ..along_causes(failed) });
    };
    let mut beside = oddities(server, state);
    let Some(PeerProgress { server: peer, next, matched }) =
        state.progress.iter().find(|peer| peer.next <= peer.matched)
    else {
        return Some(Story { beside, ..along_causes(failed) });
    };
    beside.push(match next {
        0 => format!("{server}'s next index for {peer} is 0, but log indexes start at 1"),
        _ => format!("{server}'s next index for {peer} is {next}, but {peer} has confirmed entry {matched}"),
    });
    let steps = changes(failed, server, *peer, "next index", |progress| progress.next);
    Some(Story { beside, ..failed.story(steps.into_iter().map(Some)) })
}

fn oddities(server: ServerId, state: &ServerState) -> Vec<String> {
    let (base, last, commit) = (state.log.base.index, state.log.last().index, state.commit);
    let mut odd = Vec::new();
    if base > 0 {
        let rest = if last > base { span(&(base + 1..last + 1)) } else { "no entries".to_owned() };
        odd.push(format!("{server} has {} in its snapshot and {rest} in its log", span(&(1..base + 1))));
    }
    if commit < base {
        odd.push(format!("its commit index is {commit}, but everything in a snapshot is committed"));
    }
    if commit > last {
        odd.push(format!("its commit index is {commit}, but its log ends at index {last}"));
    }
    odd
}

/// Returns story lines for the last changes of the next index or the match index that the leader `server` keeps for
/// `peer`, each with the reply that caused it. `index` reads the wanted index, and `name` is what the lines call it.
fn changes(
    failed: &FailedRun<'_>,
    server: ServerId,
    peer: ServerId,
    name: &str,
    index: fn(&PeerProgress) -> Index,
) -> Vec<Step> {
    let shown = failed.events_of(server).filter_map(|event| {
        let Progress(all) = &event.what else { return None };
        Some((event, all.iter().find(|progress| progress.server == peer).map(index)))
    });
    let shown: Vec<_> = shown.collect();
    let change = |pair: &[(Event<'_>, Option<Index>)]| {
        let (before, event, now) = (pair[0].1?, pair[1].0, pair[1].1?);
        let text =
            || format!("{server}'s {name} for {peer}: {before} -> {now}{}", reply(failed, event).unwrap_or_default());
        (before != now).then(|| step(event, text()))
    };
    let mut steps: Vec<Step> = shown.windows(2).rev().filter_map(change).take(STEPS_MAX - 1).collect();
    steps.reverse();
    steps
}

/// Describes the reply that caused an event, and its request, as a clause that begins with `, by its`.
fn reply(failed: &FailedRun<'_>, event: Event<'_>) -> Option<String> {
    let reply = failed.trace.origin(event)?.arrived().filter(|message| !message.is_request)?;
    let asked = failed.request_of(reply)?;
    let (request, sent) = (asked.sent()?, seconds(asked.at));
    Some(match request.body {
        Body::AppendRequest { prev, .. } if reply.is_rejection() => {
            format!(", after the request sent at {sent} with prev {} is rejected", prev.index)
        }
        Body::AppendRequest { .. } => {
            format!(", after the request sent at {sent} (up to entry {}) is accepted", request.indexes().end - 1)
        }
        _ => format!(", after the reply to the {} sent at {sent}", request.method),
    })
}
