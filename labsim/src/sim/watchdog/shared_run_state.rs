//! Defines `SharedRunState`, the state that a running simulation shares with the watchdog's thread.
//!
//! The run publishes its progress, and its signal handlers publish stack traces. The watchdog can ask the run to stop.
//! Either the run or the watchdog sends the outcome, whichever comes first.
//!
//! `failure_diagnosis.rs` and `cpu_limit.rs` decide whether a run has failed.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use super::cpu_limit::{CpuBudget, TooSlow};
use super::cpu_profile::OperationsBeforeWrites;
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::NodeId;
use crate::base::load::Load;
use crate::base::outcome::Outcome;
use crate::base::stack_traces::Stack;
use crate::sim::os::exit;
use crate::sim::os::signal_mailbox::{Mailbox, SignalKind, SignalReport};
use crate::sim::os::signals::OsThread;
use crate::sim::statics_lease;
use crate::world::World;

/// How long the watchdog waits for a stack trace after it has sent a run's OS thread the signal that asks for one.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_millis(500);

pub(in crate::sim) struct SharedRunState {
    id: u32,
    world: Arc<World>,
    /// The real time at which the run began.
    pub(super) began: Instant,
    pub(super) stall_limit: Duration,
    pub(super) memory_limit: u64,
    /// The run's operation count, which the run updates as it makes progress.
    pub(super) operations: AtomicU64,
    // The virtual time and the hash are only published by signal handlers and at the end of the run.
    pub(super) nanos: AtomicU64,
    pub(super) hash: AtomicU64,
    /// The run's virtual time, operation count and hash, saved at its end for the outcome. They are saved before the
    /// remaining threads are unwound, since that is not part of the run.
    pub(in crate::sim) last_position: OnceLock<(u64, u64, u64)>,
    /// Whether the run was abandoned and its outcome sent, so that it must not continue.
    over: AtomicBool,
    /// Whether the watchdog has asked the run to stop. A run receives at most one such request.
    is_stop_requested: AtomicBool,
    /// The pending stop request. The run removes it when handling it, or the watchdog does if the run fails to respond.
    stop_request: Mutex<Option<StopRequest>>,
    pub(in crate::sim) mailbox: Mailbox,
    /// Whether the outcome has been claimed. Whichever thread sets this flag sends the outcome.
    is_taken: AtomicBool,
    outcome_sender: OutcomeSender,
    /// The run's OS thread, which the watchdog may signal for a stack trace. It is `None` once the run has ended.
    thread: Mutex<Option<OsThread>>,
    /// Whether the run is blocked on another simulation: a nested one, or one that is using the statics. Meanwhile the
    /// watchdog does not consider it stalled.
    pub(in crate::sim) waits_for_another: AtomicBool,
    /// The total CPU time of the finished simulations nested in this run, and whether any was abandoned or fatal.
    nested: Mutex<NestedTotals>,
    pub(super) operations_before_writes: OperationsBeforeWrites,
    // Results of the watchdog's earlier checks.
    pub(super) progress: Mutex<Progress>,
    pub(super) budget: Mutex<CpuBudget>,
    /// The process's memory use in bytes at the watchdog's first check of this run, or 0 before that check. The run's
    /// memory limit applies to the growth from there.
    pub(super) memory_before: AtomicU64,
}

/// The totals over the finished simulations that a run has started inside itself. See `nested_simulations.rs`.
#[derive(Default)]
struct NestedTotals {
    cpu: Duration,
    /// Whether the OS thread of a nested simulation was abandoned.
    abandoned: bool,
    /// Whether a nested simulation had a fatal outcome, after which the process must end.
    fatal: bool,
}

/// The reason why the watchdog is asking a run to fail at its next operation.
pub(super) enum StopRequest {
    /// The run has exceeded its memory limit.
    OutOfMemory,
    /// The run must fail because it has used up its limit of CPU time. The closure builds the failure.
    TooSlow(TooSlow),
}

/// The channel on which a run's outcome is sent, together with what becomes of its OS thread.
pub(in crate::sim) type OutcomeSender = mpsc::SyncSender<(Fate, Outcome<()>)>;

/// What becomes of a run's OS thread after the run's outcome is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::sim) enum Fate {
    /// The run is over, and its OS thread exits normally.
    Ends,
    /// The run's OS thread cannot be stopped, and is left to sleep or spin for as long as the process lives.
    Abandoned,
    /// The run's OS thread cannot be stopped, and the process cannot safely continue either, so it must exit soon.
    Fatal,
}

/// The watchdog's measurements for detecting that a run has stalled: the run's operation count, CPU time and memory
/// when it was last seen to advance, and the time and page faults since.
#[derive(Default)]
pub(super) struct Progress {
    /// The run's operation count, or `None` before the watchdog's first check.
    pub(super) operations: Option<u64>,
    /// The CPU time that the run's OS thread had used when the watchdog last saw progress.
    pub(super) cpu: Duration,
    /// How long the run's OS thread has slept since its last operation.
    pub(super) slept: Duration,
    /// How long the run's OS thread has computed or slept since its last operation. Time spent waiting for a processor,
    /// or with the process stopped, does not count.
    pub(super) stalled_for: Duration,
    /// How long the watchdog has been asking for a stack trace without getting a usable one.
    pub(super) unanswered_for: Duration,
    pub(super) page_faults: u64,
    /// The page faults of the run's OS thread since the watchdog's last check.
    pub(super) new_page_faults: u64,
    /// How many page faults the run's OS thread has caused since its last operation. Many of them show that a stalled
    /// run keeps allocating.
    pub(super) stalled_page_faults: u64,
    /// The bytes of memory that the process used when the watchdog last saw the run make progress.
    pub(super) memory: u64,
}

/// The runs in progress, which the watchdog checks.
pub(super) static RUNS: Mutex<Vec<Arc<SharedRunState>>> = Mutex::new(Vec::new());
pub(super) static RUN_BEGAN: Condvar = Condvar::new();

impl SharedRunState {
    /// Registers a run on the calling OS thread with the watchdog. The run's outcome will be sent to `outcome_sender`.
    pub(in crate::sim) fn begin(
        id: u32,
        config: &Config,
        world: Arc<World>,
        thread: OsThread,
        outcome_sender: OutcomeSender,
    ) -> Arc<Self> {
        let run = Arc::new(Self {
            id,
            world,
            began: Instant::now(),
            last_position: OnceLock::new(),
            stall_limit: config.stall_limit,
            memory_limit: config.memory_limit,
            operations: AtomicU64::default(),
            nanos: AtomicU64::default(),
            hash: AtomicU64::default(),
            over: AtomicBool::default(),
            is_stop_requested: AtomicBool::default(),
            stop_request: Mutex::default(),
            mailbox: Mailbox::new(),
            is_taken: AtomicBool::default(),
            outcome_sender,
            thread: Mutex::new(Some(thread)),
            waits_for_another: AtomicBool::default(),
            nested: Mutex::default(),
            operations_before_writes: Arc::default(),
            progress: Mutex::default(),
            budget: Mutex::new(CpuBudget::within(config.cpu_limit)),
            memory_before: AtomicU64::default(),
        });
        let mut runs = RUNS.lock();
        runs.push(Arc::clone(&run));
        if runs.len() == 1 {
            RUN_BEGAN.notify_one();
        }
        drop(runs);
        run
    }

    /// Unregisters the finished run, so that the watchdog no longer checks or signals its OS thread.
    pub(in crate::sim) fn end(&self) {
        RUNS.lock().retain(|run| !std::ptr::eq(&**run, self));
        *self.thread.lock() = None;
    }

    /// Builds the run's final outcome. Both the run and the watchdog may call this, and the second caller gets `None`.
    /// `fate` specifies what happens to the run's OS thread: unless it is `Ends`, the run must not continue. `failure`
    /// is reported only if the run has not failed before.
    pub(in crate::sim) fn take_outcome(&self, fate: Fate, failure: Option<Failure>) -> Option<Outcome<()>> {
        if self.is_taken.swap(true, Ordering::SeqCst) {
            return None;
        }
        statics_lease::release(self.id);
        self.world.ignores_panics.fetch_and(fate != Fate::Fatal, Ordering::Relaxed);
        self.over.store(fate != Fate::Ends, Ordering::Relaxed);
        if let Some(failure) = failure {
            self.world.fail(failure); // An earlier failure, such as the panic behind an abort, takes precedence.
        }
        let nested = self.nested.lock();
        let [nanos, operations, hash] =
            [&self.nanos, &self.operations, &self.hash].map(|number| number.load(Ordering::Relaxed));
        let (nanos, operations, hash) = self.last_position.get().copied().unwrap_or((nanos, operations, hash));
        let outcome = Outcome {
            elapsed: Duration::from_nanos(nanos),
            steps: operations,
            hash,
            abandoned: fate != Fate::Ends || nested.abandoned,
            fatal: fate == Fate::Fatal || nested.fatal,
            ..self.world.outcome()
        };
        drop(nested);
        if fate == Fate::Fatal {
            exit::start_countdown(outcome.result.as_ref().err());
        }
        Some(outcome)
    }

    pub(in crate::sim) fn send(&self, fate: Fate, outcome: Outcome<()>) {
        // Sending only fails if the caller of `simulate` is gone, which means that the process is exiting.
        let _ = self.outcome_sender.send((fate, outcome));
    }

    #[inline]
    pub(in crate::sim) fn set_operations(&self, operations: u64) {
        self.operations.store(operations, Ordering::Relaxed);
    }

    pub(super) fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    #[inline]
    pub(in crate::sim) fn has_stop_request(&self) -> bool {
        self.over.load(Ordering::Relaxed) | self.is_stop_requested.load(Ordering::Relaxed)
    }

    /// Asks the run to fail at its next operation. Returns false if it has already been asked.
    pub(super) fn request_stop(&self, stop_request: StopRequest) -> bool {
        let mut slot = self.stop_request.lock();
        if self.is_stop_requested.load(Ordering::Relaxed) {
            return false;
        }
        *slot = Some(stop_request);
        self.is_stop_requested.store(true, Ordering::Relaxed);
        true
    }

    /// Removes and returns the pending stop request. The run calls this to handle the request, and the watchdog calls
    /// it if the run does not respond.
    pub(super) fn take_stop_request(&self) -> Option<StopRequest> {
        self.stop_request.lock().take()
    }

    /// Adds a finished nested simulation to this run's totals: its CPU time, and whether it was abandoned or fatal.
    pub(in crate::sim) fn add_nested_run(&self, other: &Outcome<()>) {
        let mut nested = self.nested.lock();
        nested.cpu += other.cpu;
        nested.abandoned |= other.abandoned;
        nested.fatal |= other.fatal;
    }

    /// Returns the CPU time used by the finished simulations that this run has started.
    pub(in crate::sim) fn nested_cpu(&self) -> Duration {
        self.nested.lock().cpu
    }

    pub(super) fn thread_id(&self) -> Option<i32> {
        self.thread.lock().as_ref().map(|thread| thread.id)
    }

    /// Sends a signal to the run's OS thread, whose handler then stores the thread's stack trace in the mailbox
    /// `self.mailbox`.
    pub(super) fn request_sample(&self) {
        if let Some(thread) = &*self.thread.lock() {
            thread.request_sample();
        }
    }

    /// Asks the run's OS thread for a stack trace and waits for it, or returns an unread one. Returns `None` on a
    /// timeout.
    pub(super) fn sample_and_wait(&self) -> Option<SignalReport> {
        const MOMENT: Duration = Duration::from_millis(1);
        self.request_sample();
        let mut load = Load::of_this_process();
        let mut waited = Duration::ZERO;
        while waited < ANSWER_WITHIN {
            if let Some(report) = self.mailbox.take() {
                return Some(report);
            }
            std::thread::sleep(MOMENT);
            waited += load.wait(MOMENT);
        }
        None
    }

    /// Builds the `Failure` for a problem that the watchdog has found. The thread's name and node come from `report`,
    /// which a signal handler has recorded, and the source location comes from `stack`.
    pub(super) fn failure(
        &self,
        kind: FailureKind,
        message: String,
        report: Option<&SignalReport>,
        stack: Option<&Stack>,
    ) -> Failure {
        let at = Duration::from_nanos(self.nanos.load(Ordering::Relaxed));
        let node = report.and_then(|report| report.node);
        Failure {
            node: node.map(|node| self.world.name_if_free(NodeId(node))),
            place: stack.and_then(|stack| stack.place().map(str::to_owned)),
            backtrace: stack.map(Stack::render).filter(|text| !text.is_empty()),
            ..Failure::new(kind, message, at, name_of(report))
        }
    }
}

pub(super) fn name_of(report: Option<&SignalReport>) -> &str {
    report.map(|report| &*report.thread).filter(|name| !name.is_empty()).unwrap_or("unknown")
}

/// Returns true if a signal handler recorded `report` for a fatal signal, from which the thread never returns. Returns
/// false if the watchdog had only asked for a stack trace.
pub(super) fn is_fatal(report: &SignalReport) -> bool {
    report.kind != SignalKind::Sampled
}
