//! One run, as other OS threads see it.
//!
//! The run publishes how far it is; its signal handlers publish where it is. The
//! watchdog gives it orders. Both can send its outcome, and the first one does.
//!
//! The verdicts are in `verdict.rs` and `slow.rs`.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::slow::{Spending, TooSlow};
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::NodeId;
use crate::base::load::Load;
use crate::base::outcome::Outcome;
use crate::base::stack::Stack;
use crate::sim::signals::OsThread;
use crate::sim::trap::{Catch, Caught, Trap};
use crate::sim::{exit, lease};
use crate::world::World;

/// How long the watchdog waits for a thread to answer where it is.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_millis(500);

pub(in crate::sim) struct Pulse {
    id: u32,
    world: Arc<World>,
    pub(super) stall_limit: Duration,
    pub(super) memory_limit: u64,
    /// Published by the run at each step.
    pub(super) steps: AtomicU64,
    // Published by its signal handlers and at its end, when it is known exactly.
    pub(super) nanos: AtomicU64,
    pub(super) hash: AtomicU64,
    /// Time, steps and hash before its threads were unwound.
    pub(in crate::sim) last_position: OnceLock<(u64, u64, u64)>,
    /// The outcome has been sent; the run must not go on.
    over: AtomicBool,
    /// The run has got its only order.
    has_order: AtomicBool,
    /// The run's order, until it is taken out to be carried out.
    order: Mutex<Option<Order>>,
    pub(in crate::sim) trap: Trap,
    /// The thread that sets this sends the outcome.
    is_taken: AtomicBool,
    ended: Ended,
    /// The run's OS thread, as long as it may be asked.
    thread: Mutex<Option<OsThread>>,
    /// The run waits for a simulation that it has started.
    pub(in crate::sim) waits_for_another: AtomicBool,
    /// The CPU time and the fate of the simulations that this run has started and that are over.
    others: Mutex<Others>,
    // Results of the watchdog's earlier checks.
    pub(super) progress: Mutex<Progress>,
    pub(super) spending: Mutex<Spending>,
    /// Memory in use at the watchdog's first check; 0 before that.
    pub(super) memory_before: AtomicU64,
}

/// The simulations that a run has started: see `nested.rs`.
#[derive(Default)]
struct Others {
    cpu: Duration,
    /// The outcome of one was abandoned.
    abandoned: bool,
    /// The outcome of one was fatal.
    fatal: bool,
}

/// Why a run that still takes steps is to fail at its next one.
pub(super) enum Order {
    /// The run has used up the process's memory.
    OutOfMemory,
    /// The run has used up its CPU time.
    TooSlow(TooSlow),
}

/// Takes the outcome of a run, with the fate of its OS thread.
pub(in crate::sim) type Ended = mpsc::SyncSender<(Fate, Outcome<()>)>;

/// The fate of a run's OS thread when its outcome is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::sim) enum Fate {
    /// The OS thread ends.
    Ends,
    /// The OS thread sleeps or spins for as long as the process lives.
    Abandoned,
    /// The OS thread is abandoned, and the process must end soon.
    Fatal,
}

/// The run at its last step, and what the watchdog has counted since.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) steps: u64,
    /// CPU time that its OS thread had used then.
    pub(super) cpu: Duration,
    /// How long it has been asleep since.
    pub(super) slept: Duration,
    /// How long it has run or slept since. Time in which it could have run but had
    /// no processor does not count, nor does time in which the process was stopped.
    pub(super) still_for: Duration,
    /// How long it has been asked where it is, and has not answered.
    pub(super) unanswered_for: Duration,
    pub(super) page_faults: u64,
    /// The page faults since the last check.
    pub(super) new_page_faults: u64,
    /// The page faults since the run last took a step.
    pub(super) still_page_faults: u64,
    /// Memory that the process had in use then.
    pub(super) memory: u64,
}

/// The pulses of runs that go on, and the signal that there is one.
pub(super) static RUNS: Mutex<Vec<Arc<Pulse>>> = Mutex::new(Vec::new());
pub(super) static RUN_BEGAN: Condvar = Condvar::new();

impl Pulse {
    /// The calling OS thread begins a run. Its outcome goes to `ended`.
    pub(in crate::sim) fn begin(
        id: u32,
        config: &Config,
        world: Arc<World>,
        thread: OsThread,
        ended: Ended,
    ) -> Arc<Self> {
        let pulse = Arc::new(Self {
            id,
            world,
            last_position: OnceLock::new(),
            stall_limit: config.stall_limit,
            memory_limit: config.memory_limit,
            steps: AtomicU64::default(),
            nanos: AtomicU64::default(),
            hash: AtomicU64::default(),
            over: AtomicBool::default(),
            has_order: AtomicBool::default(),
            order: Mutex::default(),
            trap: Trap::new(),
            is_taken: AtomicBool::default(),
            ended,
            thread: Mutex::new(Some(thread)),
            waits_for_another: AtomicBool::default(),
            others: Mutex::default(),
            progress: Mutex::default(),
            spending: Mutex::new(Spending::within(config.cpu_limit)),
            memory_before: AtomicU64::default(),
        });
        let mut runs = RUNS.lock();
        runs.push(Arc::clone(&pulse));
        if runs.len() == 1 {
            RUN_BEGAN.notify_one();
        }
        drop(runs);
        pulse
    }

    /// The run is over: the watchdog leaves its OS thread alone.
    pub(in crate::sim) fn end(&self) {
        RUNS.lock().retain(|pulse| !std::ptr::eq(&**pulse, self));
        *self.thread.lock() = None;
    }

    /// Takes the outcome, unless it was taken before: the run's own OS thread and the watchdog may both try. Unless its
    /// OS thread ends by itself, the run is over from now on. `failure` counts if the run has not failed before.
    pub(in crate::sim) fn take_outcome(&self, fate: Fate, failure: Option<Failure>) -> Option<Outcome<()>> {
        if self.is_taken.swap(true, Ordering::SeqCst) {
            return None;
        }
        lease::release(self.id);
        self.world.ignores_panics.fetch_and(fate != Fate::Fatal, Ordering::Relaxed);
        self.over.store(fate != Fate::Ends, Ordering::Relaxed);
        if let Some(failure) = failure {
            self.world.fail(failure); // A panic in a destructor comes before the abort that it leads to.
        }
        let others = self.others.lock();
        let [nanos, steps, hash] = [&self.nanos, &self.steps, &self.hash].map(|number| number.load(Ordering::Relaxed));
        let (nanos, steps, hash) = self.last_position.get().copied().unwrap_or((nanos, steps, hash));
        let outcome = Outcome {
            elapsed: Duration::from_nanos(nanos),
            steps,
            hash,
            abandoned: fate != Fate::Ends || others.abandoned,
            fatal: fate == Fate::Fatal || others.fatal,
            ..self.world.outcome()
        };
        drop(others);
        if fate == Fate::Fatal {
            exit::note_fatal(outcome.result.as_ref().err());
        }
        Some(outcome)
    }

    pub(in crate::sim) fn send(&self, fate: Fate, outcome: Outcome<()>) {
        // There is no receiver only if the caller of `simulate` is gone with its process.
        let _ = self.ended.send((fate, outcome));
    }

    pub(super) fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    #[inline]
    pub(in crate::sim) fn has_orders(&self) -> bool {
        self.over.load(Ordering::Relaxed) | self.has_order.load(Ordering::Relaxed)
    }

    /// Orders the run to fail at its next step. False if it had an order before.
    pub(super) fn order(&self, order: Order) -> bool {
        let mut slot = self.order.lock();
        if self.has_order.load(Ordering::Relaxed) {
            return false;
        }
        *slot = Some(order);
        self.has_order.store(true, Ordering::Relaxed);
        true
    }

    /// Takes the order out: the run does so to obey it, or the watchdog if the run
    /// does not.
    pub(super) fn take_order(&self) -> Option<Order> {
        self.order.lock().take()
    }

    /// Charges the run with a simulation that it has started.
    pub(in crate::sim) fn account(&self, other: &Outcome<()>) {
        let mut others = self.others.lock();
        others.cpu += other.cpu;
        others.abandoned |= other.abandoned;
        others.fatal |= other.fatal;
    }

    /// The CPU time that the simulations have used that it has started.
    pub(in crate::sim) fn others_cpu(&self) -> Duration {
        self.others.lock().cpu
    }

    pub(super) fn thread_id(&self) -> Option<i32> {
        self.thread.lock().as_ref().map(|thread| thread.id)
    }

    /// Asks the run's OS thread where it is. The answer will be in the trap.
    pub(super) fn ask(&self) {
        if let Some(thread) = &*self.thread.lock() {
            thread.ask();
        }
    }

    /// Asks, and waits for the answer, or takes an earlier one.
    pub(super) fn ask_and_wait(&self) -> Option<Catch> {
        const MOMENT: Duration = Duration::from_millis(1);
        self.ask();
        let (mut load, mut waited) = (Load::of_this_process(), Duration::ZERO);
        while waited < ANSWER_WITHIN {
            if let Some(catch) = self.trap.take() {
                return Some(catch);
            }
            std::thread::sleep(MOMENT);
            waited += load.wait(MOMENT);
        }
        None
    }

    /// A failure of the thread that was caught.
    pub(super) fn failure(
        &self,
        kind: FailureKind,
        message: String,
        catch: Option<&Catch>,
        stack: Option<&Stack>,
    ) -> Failure {
        let at = Duration::from_nanos(self.nanos.load(Ordering::Relaxed));
        let node = catch.and_then(|catch| catch.node);
        Failure {
            node: node.map(|node| self.world.name_if_free(NodeId(node))),
            place: stack.and_then(|stack| stack.place().map(str::to_owned)),
            backtrace: stack.map(Stack::render).filter(|text| !text.is_empty()),
            ..Failure::new(kind, message, at, name_of(catch))
        }
    }
}

pub(super) fn name_of(catch: Option<&Catch>) -> &str {
    catch.map(|catch| &*catch.thread).filter(|name| !name.is_empty()).unwrap_or("unknown")
}

/// True if the thread was caught in something that it does not return from.
pub(super) fn is_fatal(catch: &Catch) -> bool {
    catch.caught != Caught::Sampled
}
