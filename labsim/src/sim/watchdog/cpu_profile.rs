//! Summarizes the stack samples of a run that is out of CPU time: the most frequent line, and the share spent saving.
//!
//! A program usually encodes its state and then passes the bytes to its disk, so most of the cost of a save has no disk
//! method on the stack. A sample of encoding or copying therefore counts as saving if the run's next operation is a
//! disk write. That distinguishes it from encoding a message.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::base::stack_traces::Stack;
use crate::sim::os::signal_mailbox::SignalReport;

/// The operation counts at which a run was sampled and then wrote to a disk without another operation in between.
pub(super) type OperationsBeforeWrites = Arc<Mutex<Vec<u64>>>;

/// The resolved stack samples of one run.
pub(super) struct Profile {
    samples: Vec<Sample>,
}

pub(super) struct Sample {
    pub(super) report: SignalReport,
    pub(super) stack: Stack,
}

impl Sample {
    /// Returns true if both samples show the same line or, if neither has a line, the same thread.
    fn is_like(&self, other: &Self) -> bool {
        let place = self.stack.place();
        place == other.stack.place() && (place.is_some() || self.report.thread == other.report.thread)
    }
}

impl Profile {
    pub(super) fn of(reports: &[SignalReport]) -> Self {
        let resolve = |report: &SignalReport| {
            let stack = Stack::from_addresses(&report.addresses).without_provided_code();
            Sample { report: report.clone(), stack }
        };
        Self { samples: reports.iter().map(resolve).collect() }
    }

    fn like<'a>(&'a self, sample: &'a Sample) -> impl Iterator<Item = &'a Sample> {
        self.samples.iter().filter(|other| other.is_like(sample))
    }

    /// Returns the first sample of the program's most frequent line, or of the most frequent thread if no line is
    /// known.
    pub(super) fn most_frequent(&self) -> Option<&Sample> {
        self.samples.iter().rev().max_by_key(|sample| (sample.stack.place().is_some(), self.like(sample).count()))
    }

    /// Describes where `sample` was taken, and how many samples were taken there.
    pub(super) fn describe(&self, sample: &Sample) -> String {
        let count = self.like(sample).count();
        let thread = &sample.report.thread;
        let has_other_threads = self.like(sample).any(|other| other.report.thread != *thread);
        let others = if has_other_threads { " and others" } else { "" };
        let at = sample.stack.place().map_or(String::new(), |place| format!(" at {place}"));
        format!("{count} of {} samples show thread `{thread}`{others}{at}", self.samples.len())
    }

    /// Returns true if more than half of the samples show a disk write, or the preparation of its bytes.
    pub(super) fn is_mostly_saving(&self, operations_before_writes: &[u64]) -> bool {
        let is_saving = |Sample { report, stack }: &&Sample| {
            stack.is_writing_to_disk()
                || stack.is_encoding_or_copying() && operations_before_writes.contains(&report.operation)
        };
        2 * self.samples.iter().filter(is_saving).count() > self.samples.len()
    }
}
