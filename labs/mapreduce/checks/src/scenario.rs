//! Describes one run: its job, workers and faults, and any requirement in addition to correct output.

use labsim::time::Duration;

use crate::faults::Fault;
use crate::workload::Workload;

/// The milestone that a run must reach to pass. The first handout steps stop early, because the student's
/// implementation is still incomplete.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Goal {
    /// A worker has received a reply from the coordinator.
    Reply,
    /// A worker has called map.
    MapCall,
    /// `done` has returned true.
    Done,
    /// The job is done, and all workers have returned.
    Exit,
}

/// An additional rule that is checked only in the scenarios that ask for it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requirement {
    Parallel,
    NoNeedlessWork,
    /// The workers must return `Ok` when the job is done. The graded tests also accept an error.
    CleanExit,
}

pub(crate) struct Scenario {
    pub(crate) workload: Workload,
    /// The time at which each worker starts.
    pub(crate) starts: Vec<Duration>,
    pub(crate) faults: Vec<Fault>,
    /// The probability of losing each request or reply.
    pub(crate) loss: f64,
    pub(crate) requirement: Option<Requirement>,
    pub(crate) goal: Goal,
}

impl Scenario {
    /// Creates a fault-free scenario in which all workers start immediately and the job runs to completion.
    pub(crate) fn new(workload: Workload, workers: usize) -> Self {
        let starts = vec![Duration::ZERO; workers];
        Self { workload, starts, faults: Vec::new(), loss: 0.0, requirement: None, goal: Goal::Exit }
    }
}
