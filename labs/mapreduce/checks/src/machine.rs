//! The per-node context behind the `Files` and `Job` implementations. Faults are injected here, on whichever student
//! thread reaches the point that triggers them.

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
/// No crashes or pauses are injected after this time, so that the run can finish within its time limit.
pub(crate) const FAULTS_END: Duration = Duration::from_secs(240);

/// How long it takes to perform a file operation, to write half of an append, or to start a call to map or reduce.
const OPERATION_TIME: Duration = Duration::from_millis(1);

/// A line of the student's code.
pub(crate) type Place = &'static Location<'static>;

/// Implements `Files` and `Job` for one node.
pub(crate) struct Machine {
    pub(crate) ledger: SharedLedger,
    pub(crate) node: Node,
    /// The worker's index, or `None` for the coordinator, which is never crashed or paused by a fault.
    pub(crate) worker: Option<usize>,
    /// A channel that makes the test call `done` immediately. It is set only for the coordinator.
    pub(crate) poll_now: Option<Sender<()>>,
}

impl Machine {
    /// Records an event and returns its time. The event's text is the node's name followed by `action`.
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

    /// Crashes or pauses the worker if reaching a point of one of these `kinds` triggers a pending fault. `position`
    /// describes the point for reports.
    pub(crate) fn reach_point(&self, kinds: &[Point], position: impl FnOnce() -> String) {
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
    /// Removes and returns the fault triggered at this point, if any. The worker's own follow-up fault takes priority.
    fn take_due_fault(&mut self, worker: usize, kinds: &[Point]) -> Option<Fault> {
        let worker = &mut self.workers[worker];
        // On OS threads, another thread of a crashed or paused worker may still reach this code.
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

/// Sleeps for the duration of one operation, which also gives the operation's event a distinct timestamp. The caller
/// may hold a lock.
pub(crate) fn take_time() {
    record::quietly(|| sync::brief_wait(|| thread::sleep(OPERATION_TIME)));
}

/// Returns the fields that mark an event as a program exit, so that the crash that then terminates the program's
/// threads is not treated as a fault.
pub(crate) fn exit_fields() -> Vec<Field> {
    vec![("is_exit", true.into()), ("is_highlight", true.into())]
}

/// Ends the run once the calling worker has reached the goal of an early handout step. The worker must not continue,
/// because the student has not implemented the rest of it yet.
pub(crate) fn cut_short(ledger: &SharedLedger, worker: Node) {
    ledger.lock().is_cut_short = true;
    worker.crash();
}
