//! Records everything that the test observes during a run: the files, the calls to map and reduce, and the
//! state of each worker.
//!
//! The simulator does not manage the ledger's mutex, so a thread must not block, crash or end the run while holding it.
//! Fields named `at` hold the timestamp of a recorded event, which findings use to refer to that event.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labsim::node::Node;
use labsim::time::Duration;
use parking_lot::Mutex;

use crate::faults::{Fault, Function, Pause, Wake};
use crate::file_table::{FileTable, Origin};
use crate::scenario::Scenario;

/// The maximum number of cited events that a failure report shows. If a finding cites more, the report omits some of
/// them regardless of their importance.
const STORY_LINES: usize = 8;

pub(crate) type SharedLedger = Arc<Mutex<Ledger>>;

pub(crate) struct Ledger {
    /// The scenario being run. Faults are removed from it as they occur.
    pub(crate) scenario: Scenario,
    pub(crate) files: FileTable,
    pub(crate) workers: Vec<Worker>,
    /// The calls to map, indexed by the unique value that each call emits for all of its keys.
    pub(crate) map_calls: BTreeMap<String, MapCall>,
    /// The inputs for which a call to map has returned.
    pub(crate) mapped: BTreeSet<usize>,
    /// The calls to reduce, indexed by their return values.
    pub(crate) reduce_calls: BTreeMap<String, ReduceCall>,
    /// The functions that have been executed by two tasks concurrently.
    pub(crate) overlapped: BTreeSet<Function>,
    /// All worker crashes, pauses, wake-ups and errors so far.
    pub(crate) incidents: Vec<Incident>,
    /// The time of the last crash, pause, wake-up or lost message.
    pub(crate) last_fault: Option<Duration>,
    pub(crate) errors: Vec<WorkerError>,
    /// When `done` first returned true, or a worker first returned `Ok`.
    pub(crate) finished_at: Option<Duration>,
    pub(crate) done_at: Option<Duration>,
    /// True once an early handout step has reached its goal, which ends the run before the job is done.
    pub(crate) is_cut_short: bool,
}

/// A worker node and the state of its current worker. A replacement worker reuses the same node.
pub(crate) struct Worker {
    pub(crate) node: Node,
    pub(crate) state: WorkerState,
    /// A pending fault that applies only to this worker.
    pub(crate) own_fault: Option<Fault>,
    /// The function that the worker called most recently.
    pub(crate) task: Function,
    /// The input that the worker last passed to map, or `None` if its latest call was not to map.
    pub(crate) input: Option<usize>,
    /// True while the worker is executing map or reduce.
    pub(crate) is_computing: bool,
    /// True if the worker has received an RPC reply since its last file operation.
    pub(crate) has_new_reply: bool,
    /// The worker's latest series of reads.
    pub(crate) reads: Vec<Read>,
    /// True if the worker has not called map or reduce since its last read.
    pub(crate) is_reading: bool,
    /// True if a reduce call since the worker's last read has already been delayed by its task's running time.
    pub(crate) has_spent_task_time: bool,
    /// When the worker last performed a file operation or called map or reduce.
    pub(crate) active_at: Option<Duration>,
}

pub(crate) enum WorkerState {
    /// No worker is running on the node. A new one starts at the time `until`.
    Down {
        until: Duration,
    },
    Running,
    Paused {
        until: Duration,
        pause: Pause,
    },
    /// The worker has returned `Ok`, or has crashed and will not be replaced.
    Gone,
}

/// A worker crash, pause, wake-up or error. Failure reports include these events as context if there is room.
pub(crate) struct Incident {
    pub(crate) at: Duration,
    /// True if a file operation has the same timestamp, in which case citing the incident adds two lines to the report.
    pub(crate) follows_operation: bool,
    /// True for a pause or a wake-up. A report cites these first, because it always shows crashes anyway.
    pub(crate) is_pause_or_wake: bool,
}

#[derive(Clone)]
pub(crate) struct Read {
    /// The input of the map task that wrote the file.
    pub(crate) input: Option<usize>,
    pub(crate) damage: Option<Origin>,
    pub(crate) is_missing: bool,
    /// True if a file with this name was previously removed or renamed.
    pub(crate) was_removed: bool,
    /// The times of the latest changes to the file, followed by the time of the read itself.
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
    /// The map calls that produced this call's values, as `(input, time)` pairs.
    pub(crate) sources: BTreeSet<(usize, Duration)>,
    pub(crate) flaw: Option<Flaw>,
}

/// Describes how the arguments to a reduce call differ from those in a sequential run.
#[derive(Clone)]
pub(crate) struct Flaw {
    pub(crate) message: String,
    pub(crate) origin: Origin,
    pub(crate) guess: Option<&'static str>,
    pub(crate) evidence: Vec<Duration>,
}

pub(crate) struct WorkerError {
    pub(crate) text: String,
    pub(crate) at: Duration,
    /// True if the worker's last operation read an intermediate file or tried to read a missing file.
    pub(crate) follows_read: bool,
    /// An input that had not been mapped yet. This is set only if the worker had just tried to read a missing file.
    pub(crate) unmapped: Option<usize>,
    pub(crate) evidence: Vec<Duration>,
}

impl Ledger {
    /// Creates a ledger that contains the input files and no workers.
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
    pub(crate) fn note_fault(&mut self, worker: usize, is_pause_or_wake: bool, text: impl FnOnce() -> String) {
        let worker = &self.workers[worker];
        let fields = || vec![("server", worker.node.id().into()), ("is_highlight", true.into())];
        let at = testbed::narrate_as("fault_of_worker", text, fields);
        self.incidents.push(Incident { at, follows_operation: worker.active_at == Some(at), is_pause_or_wake });
        self.last_fault = Some(at);
    }

    /// Ends all pauses that are waiting for the event `wake`. Returns true if there were any.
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

    pub(crate) fn maps_of(&self, input: usize) -> impl Iterator<Item = Duration> {
        self.map_calls.values().filter(move |call| call.input == input).map(|call| call.at)
    }

    pub(crate) fn last_reduce_of(&self, key: &str) -> Option<&ReduceCall> {
        self.reduce_calls.values().filter(|call| call.key == key).max_by_key(|call| call.at)
    }

    /// Returns the events in `proof`, plus as many incidents as fit in a failure report. Incidents after the last event
    /// in `proof` are ignored.
    pub(crate) fn with_incidents(&self, proof: impl IntoIterator<Item = Duration>) -> BTreeSet<Duration> {
        let mut cited = BTreeSet::from_iter(proof);
        let end = cited.last().copied().unwrap_or(Duration::MAX);
        let earlier = self.incidents.iter().rev().filter(|incident| incident.at <= end);
        let (shown, mut others): (Vec<&Incident>, Vec<_>) = earlier.partition(|incident| cited.contains(&incident.at));
        let mut lines = cited.len() + shown.len();
        others.sort_by_key(|incident| !incident.is_pause_or_wake);
        for incident in others {
            lines += 1 + usize::from(incident.follows_operation);
            if lines <= STORY_LINES {
                cited.insert(incident.at);
            }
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

    pub(crate) fn is_alive(&self) -> bool {
        matches!(self.state, WorkerState::Running | WorkerState::Paused { .. })
    }
}

#[cfg(test)]
impl Ledger {
    /// Creates the ledger of a job with one reduce task, after map has returned the value `map#0` for each of `keys`.
    pub(crate) fn after_map(keys: &[&'static str]) -> Self {
        use crate::workload::{Input, Workload};

        let input = Input { name: "in-0".to_owned(), keys: keys.to_vec(), map_time: Duration::ZERO };
        let workload = Workload { inputs: vec![input], reduces: 1, reduce_times: Vec::new(), value_suffix: "" };
        let mut ledger = Self::new(Scenario::new(workload, 1));
        ledger.map_calls.insert("map#0".to_owned(), MapCall { input: 0, at: Duration::ZERO });
        ledger.mapped.insert(0);
        ledger
    }
}
