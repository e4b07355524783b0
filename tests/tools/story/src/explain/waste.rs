//! Explains a finding that a run used more of something than it needs, such as leaders, log entries or disk writes.

use grading::measurement_labels::{CALL_MS, DISK_BYTES, LEADERS, SNAPSHOTS};

use super::about;
use crate::Story;
use crate::events::What::{Snapshot, Write};
use crate::events::descriptions::span;
use crate::facts::Run;
use crate::walk::Subject;

/// Shows the last elections, snapshots or disk writes, depending on what the finding measured.
pub(super) fn story<'a>(run: &'a Run<'a>) -> Option<Story> {
    match run.finding.figure.as_deref()? {
        LEADERS => Some(run.story_of_last(run.wins())),
        CALL_MS => Some(run.story([])),
        SNAPSHOTS => Some(about(run, &[Subject::Snapshots])),
        DISK_BYTES => {
            let server = run.before.iter().rfind(is!(Write { .. }))?.node?;
            Some(run.story_of_last(run.events_of(server).filter(is!(Write { .. }))))
        }
        _ => None,
    }
}

/// Explains a failure in which a log grew past a disk or memory limit. It shows the log and the last snapshot of the
/// blamed server, or else of the server with the longest log.
pub(super) fn longest_log<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (longest, _) = run.cluster.states().max_by_key(|(_, state)| state.log.entries.len())?;
    let server = run.server().unwrap_or(longest);
    let state = run.now(server)?;
    let base = state.log.base.index;
    let applied = state.applied;
    let held = Some(base + 1..state.log.last().index + 1).filter(|held| !held.is_empty());
    let grown = held.map(|held| run.last_step(format!("{server}'s log now has {}", span(&held))));
    let steps = [run.described_last(server, is!(Snapshot(_))), grown, run.described_last(server, is!(Write { .. }))];
    let note = (base == 0 && applied > 0)
        .then(|| format!("{server} has applied {applied} entries, and its log still has all of them"));
    Some(Story { beside: note.into_iter().collect(), ..run.story(steps) })
}
