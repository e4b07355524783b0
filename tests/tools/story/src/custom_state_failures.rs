//! Explains failures that involve non-Raft state, which a test's custom watcher records as name-value pairs.

use raft_interface::ServerId;

use super::failed_run::Event;
use super::{FailedRun, STEPS_MAX, Story};
use crate::events::RaftEvent::{Crash, Restart, Values};
use grading::check::Code;

/// Explains a failure in state outside Raft, which a test's own watcher records as named values. It shows the last
/// change of those values on a server, the event that triggered it, earlier changes, and the last crash.
pub(super) fn changes(failed: &FailedRun<'_>) -> Option<Story> {
    let is_of_own_watcher = failed.finding.code == Code::TestFindsViolation && failed.finding.figure.is_some();
    if failed.group.is_raft && !is_of_own_watcher {
        return None;
    }
    let changes = || failed.before.iter().rev().filter(is!(Values { .. }));
    let last = changes().find(|event| failed.server().is_none_or(|server| event.node == Some(server)))?;
    let is_own = |event: &Event<'_>| event.node == last.node && event.number < last.number;
    let crashes = || failed.before.iter().rev().filter(is!(Crash));
    let earlier = [
        crashes().find(is_own).or_else(|| crashes().next()),
        changes().find(is_own),
        changes().find(|event| event.node != last.node),
    ];
    let steps = [failed.described(last), failed.occasion(last)]
        .into_iter()
        .chain(earlier.map(|event| failed.described(event?)));
    Some(failed.story(steps.flatten().take(STEPS_MAX - 1).map(Some)))
}

/// Formats the values that a test's own watcher last recorded for `server`, as `name value, name value`. Returns `None`
/// if it has recorded none since the server started.
pub(super) fn of_server(failed: &FailedRun<'_>, server: ServerId) -> Option<String> {
    let Values { names, values, .. } = &failed.last(server, is!(Values { .. } | Crash | Restart))?.what else {
        return None;
    };
    Some(names.iter().zip(values).map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", "))
}
