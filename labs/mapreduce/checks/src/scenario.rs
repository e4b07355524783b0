//! Describes one run: its job, its workers, its faults, and what it demands beyond right outputs.

use labsim::time::Duration;

use crate::faults::Fault;
use crate::workload::Workload;

/// The event with which a run has passed. The first steps of the handout end early, since their programs are unfinished.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Goal {
    /// A worker has a reply from the coordinator.
    Reply,
    /// A worker has called map.
    MapCall,
    /// `done` has returned true.
    Done,
    /// The job is done, and all workers have returned.
    Exit,
}

/// A rule that only one test checks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Demand {
    Parallel,
    NoNeedlessWork,
    /// The workers return `Ok` after the job. The graded tests also accept an error.
    CleanExit,
}

/// The description of one run.
pub(crate) struct Scenario {
    pub(crate) workload: Workload,
    /// The time at which each worker starts.
    pub(crate) starts: Vec<Duration>,
    pub(crate) faults: Vec<Fault>,
    /// The probability that a request is lost, and that a reply is lost.
    pub(crate) loss: f64,
    pub(crate) demand: Option<Demand>,
    pub(crate) goal: Goal,
}

impl Scenario {
    /// Describes a whole job without faults, whose workers all start at once.
    pub(crate) fn new(workload: Workload, workers: usize) -> Self {
        let starts = vec![Duration::ZERO; workers];
        Self { workload, starts, faults: Vec::new(), loss: 0.0, demand: None, goal: Goal::Exit }
    }
}
