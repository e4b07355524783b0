//! Limits the work that goes into recording and explaining a failed run for its report.
//!
//! Recording a run takes about four times as long as the run itself, and explaining it takes as long again. A run that
//! would overflow a full record therefore gets a smaller one, which holds the run's end and the start of any stall. The
//! budget counts operations and RPCs, so a report is the same on every machine. The worker's time limit still applies.
//!
//! `lab replay` always uses the full record, because the user has asked for the events.

use grading::harness::Stats;
use serde::{Deserialize, Serialize};

/// The most events in a full record. About two thirds of them are `flow` events.
const FULL_EVENTS: usize = 800_000;
const ABRIDGED_EVENTS: usize = 100_000;
/// The maximum number of operations in all the recorded reruns for one report.
const OPERATIONS_MAX: u64 = 10_000_000;
/// The fewest events that an RPC causes in practice.
const EVENTS_PER_CALL: u64 = 20;

/// Estimates how many events a run causes at least. Two in three operations cause one.
pub(crate) fn fewest_events(run: &Stats) -> u64 {
    (run.steps / 3 * 2).max(run.rpcs * EVENTS_PER_CALL)
}

/// How much of a run is recorded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum RecordSize {
    #[default]
    Full,
    Abridged,
}

impl RecordSize {
    /// Returns the size of the record for the report of a run, or `None` if the run is too long to be recorded at all.
    pub(crate) fn for_report(run: &Stats) -> Option<Self> {
        let size = if fewest_events(run) <= FULL_EVENTS as u64 { Self::Full } else { Self::Abridged };
        (run.steps <= OPERATIONS_MAX).then_some(size)
    }

    pub(super) fn events(self) -> usize {
        match self {
            Self::Full => FULL_EVENTS,
            Self::Abridged => ABRIDGED_EVENTS,
        }
    }

    /// Returns true if a run that has been recorded once may be recorded again.
    pub(super) fn allows_repetition(self, run: &Stats) -> bool {
        self == Self::Full || run.steps * 2 <= OPERATIONS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longer_runs_get_a_smaller_record_then_a_single_recording_and_then_none() {
        let budget = |steps, rpcs| {
            let run = Stats { steps, rpcs, ..Stats::default() };
            RecordSize::for_report(&run).map(|size| (size, size.allows_repetition(&run)))
        };
        assert_eq!(budget(1_000_000, 20_000), Some((RecordSize::Full, true)));
        assert_eq!(budget(1_000_000, 80_000), Some((RecordSize::Abridged, true)));
        assert_eq!(budget(6_000_000, 0), Some((RecordSize::Abridged, false)));
        assert_eq!(budget(11_000_000, 0), None);
    }
}
