//! The node of a worker or of the coordinator, as the files and the job see it. Faults happen here, on the thread of the
//! student's code that has reached their point.

use std::panic::Location;

use labsim::channel::Sender;
use labsim::node::Node;
use labsim::record::{self, Field};
use labsim::time::Duration;
use labsim::{sync, thread};

use crate::faults::{Fault, Point};
use crate::ledger::{Ledger, SharedLedger, WorkerState};

/// The time after which a crashed worker is replaced.
pub(crate) const REPLACEMENT_DELAY: Duration = Duration::from_secs(1);
/// No crash and no pause begins after this time, so that a run ends within its limit.
pub(crate) const FAULTS_END: Duration = Duration::from_secs(240);

/// The time of a file operation, of each half of an append, and of the start of a call of map or reduce.
const OPERATION_TIME: Duration = Duration::from_millis(1);

/// A line of the student's code.
pub(crate) type Place = &'static Location<'static>;

/// Implements `Files` and `Job` for one node.
pub(crate) struct Machine {
    pub(crate) ledger: SharedLedger,
    pub(crate) node: Node,
    /// The number of the worker, or `None` for the coordinator, which has no faults.
    pub(crate) worker: Option<usize>,
    /// For the coordinator, a channel that makes the test call `done` at once.
    pub(crate) poll_now: Option<Sender<()>>,
}

impl Machine {
    /// Records what this machine does, as a sentence without its subject. Returns the time of the event.
    pub(crate) fn narrate(
        &self,
        ledger: &mut Ledger,
        kind: &'static str,
        action: &str,
        place: Place,
        fields: impl FnOnce() -> Vec<Field>,
    ) -> Duration {
        let fields = || [fields(), vec![("place", record::place(place))]].concat();
        let at = testbed::narrate_as(kind, || format!("{} {action}", self.node.name()), fields);
        if let Some(worker) = self.worker {
            ledger.workers[worker].active_at = Some(at);
        }
        at
    }

    /// Crashes or pauses the worker if a fault waits for a point of one of these kinds. `position` describes the point.
    pub(crate) fn pass(&self, kinds: &[Point], position: impl FnOnce() -> String) {
        let Some(worker) = self.worker else { return };
        let mut ledger = self.ledger.lock();
        let Some(fault) = ledger.take_due_fault(worker, kinds) else { return };
        let position = position();
        let Some(fault) = fault.kept(worker, &position) else { return };
        let now = labsim::elapsed();
        match fault.pause {
            Some(pause) => {
                ledger.note_fault(worker, true, || format!("The test pauses W{worker} {position}"));
                ledger.workers[worker].state = WorkerState::Paused { until: now + pause.length, pause };
                drop(ledger);
                self.node.pause();
            }
            None => {
                ledger.note_fault(worker, false, || format!("The test kills W{worker} {position}"));
                ledger.workers[worker].state = WorkerState::Down { until: now + REPLACEMENT_DELAY };
                drop(ledger);
                self.node.crash();
            }
        }
    }
}

impl Ledger {
    fn take_due_fault(&mut self, worker: usize, kinds: &[Point]) -> Option<Fault> {
        let worker = &mut self.workers[worker];
        // On OS threads, a second thread of a stopped worker may still come here.
        if !matches!(worker.state, WorkerState::Running) || labsim::elapsed() >= FAULTS_END {
            return None;
        }
        let task = worker.task;
        worker.own_fault.take_if(|fault| fault.is_due(kinds, task)).or_else(|| {
            let index = self.scenario.faults.iter_mut().position(|fault| fault.is_due(kinds, task))?;
            Some(self.scenario.faults.remove(index))
        })
    }
}

/// Lets the time of an operation pass, which also gives its event a time of its own. The caller may hold a lock.
pub(crate) fn take_time() {
    record::quietly(|| sync::brief_wait(|| thread::sleep(OPERATION_TIME)));
}

/// Returns the fields of the event with which a program ends. The crash that then ends its threads is no fault.
pub(crate) fn exit_fields() -> Vec<Field> {
    vec![("is_exit", true.into()), ("is_highlight", true.into())]
}

/// Ends a run of one of the first steps, whose goal the calling worker has reached. The rest of its code is not written yet.
pub(crate) fn cut_short(ledger: &SharedLedger, worker: Node) {
    ledger.lock().is_cut_short = true;
    worker.crash();
}
