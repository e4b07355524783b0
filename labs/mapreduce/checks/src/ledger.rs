//! Keeps all that a run has seen: the files, the calls of map and reduce, and the state of each worker.
//!
//! The ledger's lock is not labsim's, so no thread may wait, crash or end the run while it holds that lock. A field that
//! is named `at` has the time of a narrated event, by which a finding cites that event.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labsim::node::Node;
use labsim::time::Duration;
use parking_lot::Mutex;

use crate::faults::{Fault, Function, Pause, Wake};
use crate::file_table::{FileTable, Origin};
use crate::scenario::Scenario;

/// The number of cited events that a story shows. Of more events it leaves some out, whatever they mean.
const STORY_LINES: usize = 8;

pub(crate) type SharedLedger = Arc<Mutex<Ledger>>;

pub(crate) struct Ledger {
    /// The scenario, with the faults that have not happened yet.
    pub(crate) scenario: Scenario,
    pub(crate) files: FileTable,
    pub(crate) workers: Vec<Worker>,
    /// The calls of map, by the value that each call has given to all of its keys.
    pub(crate) map_calls: BTreeMap<String, MapCall>,
    /// The inputs for which a call of map has returned.
    pub(crate) mapped: BTreeSet<usize>,
    /// The calls of reduce, by their results.
    pub(crate) reduce_calls: BTreeMap<String, ReduceCall>,
    /// The functions that two tasks have been inside of at once.
    pub(crate) overlapped: BTreeSet<Function>,
    /// The crashes, pauses, wake-ups and errors of workers so far.
    pub(crate) incidents: Vec<Incident>,
    /// The time of the last crash, pause, wake-up or lost message.
    pub(crate) last_fault: Option<Duration>,
    /// The errors that workers have returned.
    pub(crate) errors: Vec<WorkerError>,
    /// When `done` first returned true, or a worker first returned `Ok`.
    pub(crate) finished_at: Option<Duration>,
    pub(crate) done_at: Option<Duration>,
    /// True once the goal of one of the first steps is reached.
    pub(crate) is_cut_short: bool,
}

/// The node on which one worker after the other runs.
pub(crate) struct Worker {
    pub(crate) node: Node,
    pub(crate) state: WorkerState,
    /// A fault that waits for this worker alone.
    pub(crate) own_fault: Option<Fault>,
    /// The function that the worker has called last.
    pub(crate) task: Function,
    /// The input that the worker has mapped last.
    pub(crate) input: Option<usize>,
    /// True while the worker is inside that function.
    pub(crate) is_computing: bool,
    /// True if the worker has got a reply since its last file operation.
    pub(crate) has_new_reply: bool,
    /// The worker's latest series of reads.
    pub(crate) reads: Vec<Read>,
    /// True if the worker has called no function since its last read.
    pub(crate) is_reading: bool,
    /// True if a call of reduce has taken the time of a whole task since the worker's last read.
    pub(crate) has_spent_task_time: bool,
    /// The worker's last file operation, or its last call of a function.
    pub(crate) active_at: Option<Duration>,
}

pub(crate) enum WorkerState {
    /// The node has no worker, and gets a new worker at this time.
    Down {
        until: Duration,
    },
    Running,
    Paused {
        until: Duration,
        pause: Pause,
    },
    /// The worker has returned `Ok`, or has crashed and is not replaced.
    Gone,
}

/// An event that a story shows if it has room.
pub(crate) struct Incident {
    pub(crate) at: Duration,
    /// True if a file operation has the same time, and so takes a second line.
    pub(crate) follows_operation: bool,
    /// True for a pause or a wake-up. These come first, since a story shows the bare crashes anyway.
    pub(crate) is_of_pause: bool,
}

/// One read of a file.
#[derive(Clone)]
pub(crate) struct Read {
    /// The input whose map task has written the file.
    pub(crate) input: Option<usize>,
    pub(crate) damage: Option<Origin>,
    pub(crate) is_missing: bool,
    /// True if the name has had a file, which was removed or renamed.
    pub(crate) was_removed: bool,
    /// The last changes of the file, and then the read itself.
    pub(crate) evidence: Vec<Duration>,
}

pub(crate) struct MapCall {
    pub(crate) input: usize,
    pub(crate) at: Duration,
}

pub(crate) struct ReduceCall {
    pub(crate) worker: usize,
    pub(crate) key: String,
    pub(crate) at: Duration,
    /// The calls of map whose values this call has got, each as its input and its time.
    pub(crate) sources: BTreeSet<(usize, Duration)>,
    pub(crate) flaw: Option<Flaw>,
}

/// How the arguments of a call of reduce differ from those in a sequential run.
pub(crate) struct Flaw {
    pub(crate) message: String,
    pub(crate) origin: Origin,
    pub(crate) evidence: Vec<Duration>,
}

pub(crate) struct WorkerError {
    pub(crate) text: String,
    pub(crate) at: Duration,
    /// True if the worker's last operation has read the file of a map task, or has missed a file.
    pub(crate) follows_read: bool,
    /// If the worker has just missed a file: an input for which no call of map had returned by then.
    pub(crate) unmapped: Option<usize>,
    pub(crate) evidence: Vec<Duration>,
}

impl Ledger {
    /// Creates a ledger whose files are the inputs, and which has no workers yet.
    pub(crate) fn new(scenario: Scenario) -> Self {
        let mut files = FileTable::default();
        for input in &scenario.workload.inputs {
            let inode = files.open(&input.name);
            files.files[inode].bytes = input.contents().into_bytes();
        }
        Self {
            scenario,
            files,
            workers: Vec::new(),
            map_calls: BTreeMap::new(),
            mapped: BTreeSet::new(),
            reduce_calls: BTreeMap::new(),
            overlapped: BTreeSet::new(),
            incidents: Vec::new(),
            last_fault: None,
            errors: Vec::new(),
            finished_at: None,
            done_at: None,
            is_cut_short: false,
        }
    }

    /// Records a crash, a pause or a wake-up.
    pub(crate) fn note_fault(&mut self, worker: usize, is_of_pause: bool, text: impl FnOnce() -> String) {
        let worker = &self.workers[worker];
        let fields = || vec![("server", worker.node.id().into()), ("is_highlight", true.into())];
        let at = testbed::narrate_as("fault_of_worker", text, fields);
        self.incidents.push(Incident { at, follows_operation: worker.active_at == Some(at), is_of_pause });
        self.last_fault = Some(at);
    }

    /// Ends the pauses that wait for `wake`. Returns true if there was such a pause.
    pub(crate) fn end_pauses(&mut self, wake: Wake) -> bool {
        let mut has_ended = false;
        for worker in &mut self.workers {
            if let WorkerState::Paused { until, pause } = &mut worker.state
                && pause.wake == Some(wake)
            {
                *until = Duration::ZERO;
                has_ended = true;
            }
        }
        has_ended
    }

    /// Returns the times of the calls of map for one input.
    pub(crate) fn maps_of(&self, input: usize) -> impl Iterator<Item = Duration> {
        self.map_calls.values().filter(move |call| call.input == input).map(|call| call.at)
    }

    /// Returns the latest call of reduce for a key.
    pub(crate) fn last_reduce_of(&self, key: &str) -> Option<&ReduceCall> {
        self.reduce_calls.values().filter(|call| call.key == key).max_by_key(|call| call.at)
    }

    /// Adds to the events that prove a finding as many of the incidents before their end as the story has room for.
    pub(crate) fn with_incidents(&self, proof: impl IntoIterator<Item = Duration>) -> BTreeSet<Duration> {
        let mut cited = BTreeSet::from_iter(proof);
        let end = cited.last().copied().unwrap_or(Duration::MAX);
        let earlier = self.incidents.iter().rev().filter(|incident| incident.at <= end);
        let (shown, mut others): (Vec<&Incident>, Vec<_>) = earlier.partition(|incident| cited.contains(&incident.at));
        let mut lines = cited.len() + shown.len();
        others.sort_by_key(|incident| !incident.is_of_pause);
        for incident in others {
            lines += 1 + usize::from(incident.follows_operation);
            cited.extend((lines <= STORY_LINES).then_some(incident.at));
        }
        cited
    }
}

impl Worker {
    pub(crate) fn new(node: Node, state: WorkerState) -> Self {
        Self {
            node,
            state,
            own_fault: None,
            task: Function::Map,
            input: None,
            is_computing: false,
            has_new_reply: false,
            reads: Vec::new(),
            is_reading: false,
            has_spent_task_time: false,
            active_at: None,
        }
    }

    pub(crate) fn is_in_function(&self) -> bool {
        self.is_alive() && self.is_computing
    }

    /// True if the worker runs or is paused.
    pub(crate) fn is_alive(&self) -> bool {
        matches!(self.state, WorkerState::Running | WorkerState::Paused { .. })
    }
}
