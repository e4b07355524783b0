//! Explains failures in which a snapshot is wrong, is not delivered to the service, or is never taken.

use super::persistence_failures::on_disk;
use super::{FailedRun, STEPS_MAX, Story, step};
use crate::events::RaftEvent::{Append, Apply, Boot, Crash, Deliver, Installed, Restart, Snapshot, Write};
use crate::events::event_descriptions::span;
use crate::events::{Body, Message};

/// Explains a failure by showing the server's last snapshot events, crashes and restarts. If the finding names no
/// server, it uses the one with the latest snapshot.
pub(super) fn history(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server().or_else(|| failed.before.iter().rfind(is!(Snapshot(_)))?.node)?;
    let events = failed.events_of(server).rev().filter(is!(Snapshot(_)
        | Installed { .. }
        | Crash
        | Restart
        | Deliver(Message { body: Body::SnapshotRequest { .. }, .. })));
    Some(failed.story(events.take(STEPS_MAX - 1).map(|event| failed.described(event))))
        .filter(|story| story.steps.len() > 1)
}

/// Explains why a service did not get its snapshot after a restart. It shows the snapshot, and what the service
/// received instead.
pub(super) fn not_delivered(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let boot = failed.last(server, is!(Boot(_)))?;
    let base = failed.state_after(server, boot)?.log.base.index;
    let first = failed.events_of(server).filter(|event| event.number > boot.number).find(is!(Apply { .. }));
    Some(failed.story([
        failed.last_before(server, boot, is!(Snapshot(_))).and_then(|snapshot| failed.described(snapshot)),
        failed.described_last(server, is!(Crash)),
        Some(step(boot, format!("{server} restarts from disk with a snapshot up to entry {base}"))),
        first.and_then(|first| failed.described(first)),
    ]))
}

/// Explains a failure in which a log grew past a disk or memory limit. It shows the log and the last snapshot of the
/// blamed server, or else of the server with the longest log.
pub(super) fn longest_log(failed: &FailedRun<'_>) -> Option<Story> {
    let (longest, _) = failed.cluster.states().max_by_key(|(_, state)| state.log.entries.len())?;
    let server = failed.server().unwrap_or(longest);
    let state = failed.now(server)?;
    let (base, applied) = (state.log.base.index, state.applied);
    let held = Some(base + 1..state.log.last().index + 1).filter(|held| !held.is_empty());
    let grown = failed.last(server, is!(Append { .. })).zip(held).map(|(append, held)| {
        step(append, format!("{server} has {} in its log and applies up to entry {applied}", span(&held)))
    });
    let steps = [
        failed.described_last(server, is!(Snapshot(_))),
        grown,
        failed.last(server, is!(Write { .. })).and_then(on_disk),
    ];
    let hint = format!("{server} has applied {applied} entries without taking a snapshot, so its log keeps growing");
    Some(Story { hint: (base == 0 && applied > 0).then_some(hint), ..failed.story(steps) })
}
