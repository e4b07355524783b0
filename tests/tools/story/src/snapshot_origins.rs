//! Follows a wrong snapshot from the service that received it back to the send or save that first contained it.
//!
//! The server that notices a wrong snapshot is seldom at fault. A leader has sent it, and may have got it from another leader.

use raft_interface::{Index, ServerId};

use super::failed_run::Event;
use super::persistence_failures::{crash_words, last_syncs, until_restart};
use super::{FailedRun, Origin, Story, headline, step};
use crate::events::RaftEvent::{Boot, Crash, Deliver, Snapshot, Sync};
use crate::events::{Body, Message};

/// Explains a wrong snapshot by the request or the restart at which it first appeared.
pub(super) fn trace_back(failed: &FailedRun<'_>) -> Option<Story> {
    let index = failed.finding.index?;
    let mut holder = failed.server()?;
    let mut source = failed.last(holder, |event| sets_base(event, index) || sender(event, index).is_some())?;
    let mut arrivals = Vec::new();
    while !matches!(source.what, Boot(_)) {
        let arrival = if source.arrived().is_some() { source } else { failed.trace.origin(source)? };
        holder = sender(arrival, index)?;
        let call = arrival.arrived()?.call;
        let sent = failed.last_before(holder, arrival, |event| event.sent().is_some_and(|sent| sent.call == call))?;
        let made = failed.last_before(holder, sent, |event| sets_base(event, index));
        arrivals.push(arrival);
        if let Some(story) = mixed_request(failed, made, sent, &arrivals) {
            return Some(story);
        }
        source = made?;
    }

    // Later restarts only read again what an interrupted save has left.
    let made =
        failed.last_before(holder, source, is!(Snapshot(base) if base.index == index)).map_or(0, |made| made.number);
    let boots = failed.events_of(holder).filter(|event| made < event.number && event.number <= source.number);
    let with_its_crash = |boot| Some((failed.last_before(holder, boot, is!(Crash))?, boot));
    let mut restarts = boots.filter(|event| sets_base(event, index)).filter_map(with_its_crash);
    let interrupted = restarts.rfind(|(crash, _)| interrupts_a_save(failed, holder, crash));
    let (crash, boot) = interrupted.or_else(|| with_its_crash(source))?;

    let sync = interrupted.and_then(|_| failed.last_before(holder, crash, is!(Sync { .. })));
    let origin =
        sync.and_then(|sync| Origin::at(sync, "place", "after this sync, the snapshot and its index disagree"));
    failed.origin.set(origin.or_else(|| Some(Origin::unknown("check the code that saves and restores snapshots"))));

    let mut steps = until_restart(failed, last_syncs(failed, None, crash), crash, boot)?;
    steps.extend(arrivals.iter().rev().filter_map(|arrival| failed.described(arrival)));
    steps.push(failed.last_step(headline(failed.finding)));
    let advice = match interrupted {
        Some(_) => " after a crash in the middle of a save. A snapshot and its matching log must be saved atomically",
        None => "; check what it saves and how `Raft::new` restores it",
    };
    let hint = format!("{holder} read this snapshot from its disk{advice}");
    Some(Story { steps, hint: Some(hint), ..failed.story([]) })
}

/// Explains the request `sent`, if its data belongs to a snapshot of its sender with a different index. `source` is the
/// event at which the sender got a snapshot with the request's index, if it ever had one. `arrivals` are the deliveries of
/// that request and of its later copies.
fn mixed_request(
    failed: &FailedRun<'_>,
    source: Option<Event<'_>>,
    sent: Event<'_>,
    arrivals: &[Event<'_>],
) -> Option<Story> {
    let leader = sent.node?;
    let index = failed.finding.index?;
    let data_index = failed.finding.actual.filter(|actual| *actual > index || source.is_none())?;
    let since = source.map_or(0, |source| source.number);
    let newer = failed.last_before(leader, sent, |event| event.number > since && sets_base(event, data_index))?;
    let text = format!("{leader} sends snapshot data up to entry {data_index} but labels it with index {index}");
    failed.origin.set(Origin::at(sent, "site", "the snapshot's data and index first disagree in this request"));
    let steps = source.into_iter().chain([newer]).chain(arrivals.iter().copied()).map(|event| failed.described(event));
    let hint = match source {
        Some(_) => "read a snapshot's index, term and data in one critical section",
        None => "send the index and term of the snapshot's last entry",
    };
    Some(Story { hint: Some(hint.to_owned()), ..failed.story(steps.chain([Some(step(sent, text))])) })
}

/// Returns true if a server's snapshot ends at `index` from this event on.
fn sets_base(event: Event<'_>, index: Index) -> bool {
    match &event.what {
        Boot(whole) => whole.state.log.base.index == index,
        Snapshot(base) => base.index == index,
        _ => false,
    }
}

/// Returns the leader whose snapshot up to `index` arrives in this event.
fn sender(event: Event<'_>, index: Index) -> Option<ServerId> {
    match event.what {
        Deliver(Message { from, body: Body::SnapshotRequest { last }, .. }) if last.index == index => Some(from),
        _ => None,
    }
}

/// Returns true if a server crashes with writes that are not synced, or at the very moment of a sync.
fn interrupts_a_save(failed: &FailedRun<'_>, server: ServerId, crash: Event<'_>) -> bool {
    let earlier = failed.events_of(server).filter(|event| event.number < crash.number);
    crash_words(earlier).is_some()
        || failed.last_before(server, crash, is!(Sync { .. })).is_some_and(|sync| sync.at == crash.at)
}
