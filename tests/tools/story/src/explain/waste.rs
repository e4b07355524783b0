//! Explains a finding that a run used more of something than it needs, such as leaders, snapshots or disk writes.

use grading::measurement_labels;

use super::{STEPS_MAX, about, calls};
use crate::Story;
use crate::events::What::Write;
use crate::facts::Run;
use crate::walk::Subject;

/// Shows the last events of the wasteful kind, or the slowest client call.
pub(super) fn story<'a>(run: &'a Run<'a>) -> Option<Story> {
    match run.finding.figure.as_deref()? {
        measurement_labels::LEADERS => {
            let won = run.before.iter().rev().filter(|event| event.won_term().is_some());
            Some(run.story(won.take(STEPS_MAX - 1).map(|event| run.described(event))))
        }
        measurement_labels::CALL_MS => calls::slowest(run),
        measurement_labels::SNAPSHOTS => Some(about(run, &[Subject::Snapshots])),
        measurement_labels::DISK_BYTES => {
            let writes =
                run.events_of(run.before.iter().rfind(is!(Write { .. }))?.node?).rev().filter(is!(Write { .. }));
            Some(run.story(writes.take(STEPS_MAX - 1).map(|write| run.described(write))))
        }
        _ => None,
    }
}
