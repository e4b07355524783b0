//! Explains failures in which a log grows past a limit.

use crate::events::What::{Append, Snapshot, Write};
use crate::events::descriptions::span;
use crate::facts::Run;
use crate::{Story, step};

/// Explains a failure in which a log grew past a disk or memory limit. It shows the log and the last snapshot of the
/// blamed server, or else of the server with the longest log.
pub(super) fn longest_log<'a>(run: &'a Run<'a>) -> Option<Story> {
    let (longest, _) = run.cluster.states().max_by_key(|(_, state)| state.log.entries.len())?;
    let server = run.server().unwrap_or(longest);
    let state = run.now(server)?;
    let base = state.log.base.index;
    let applied = state.applied;
    let held = Some(base + 1..state.log.last().index + 1).filter(|held| !held.is_empty());
    let grown = run
        .last(server, is!(Append { .. }))
        .zip(held)
        .map(|(append, held)| step(append, format!("{server}'s log now has {}", span(&held))));
    let steps = [run.described_last(server, is!(Snapshot(_))), grown, run.described_last(server, is!(Write { .. }))];
    let note =
        (base == 0 && applied > 0).then(|| format!("{server} has applied {applied} entries without taking a snapshot"));
    Some(Story { beside: note.into_iter().collect(), ..run.story(steps) })
}
