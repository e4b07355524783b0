//! Defines [`Core`], the state of one simulation, and the methods that fail a run.
//!
//! `Core` consists of parts, each of which is defined in the file that works on it. Methods that involve several parts
//! are implemented on `Core` in those same files.
//!
//! The scheduler and all simulated threads share `&Core`, so the parts use interior mutability. State that every
//! operation needs is stored in `Cell`s. The rest is in `RefCell`s, which are borrowed only briefly and never across a
//! thread switch.

use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::clock::Clock;
use super::crash::Kills;
use super::detectors::Detectors;
use super::end_of_run::Ending;
use super::object_binding::Objects;
use super::os::signals::OsThread;
use super::panics::Panics;
use super::preemption::PreemptionState;
use super::random_streams::Draws;
use super::ready_queue::ReadyQueue;
use super::recording::Recording;
use super::stalls::Stalls;
use super::strategies::Strategy;
use super::strategies::delays::DelayBudget;
use super::thread_switch::RunningThread;
use super::thread_table::ThreadTable;
use super::watchdog::{OutcomeSender, SharedRunState};
use crate::base::config::Config;
use crate::base::event::Field;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Incarnation};
use crate::base::random_stream::scramble;
use crate::base::stack_traces;
use crate::world::World;
use crate::world::recorder::Recorder;

/// The simulation ID that marks a lock, channel or other object as used outside any simulation.
pub(crate) const OUTSIDE: u32 = 1;

/// The entire state of one simulation. Simulated locks, channels and timers all operate on it.
///
/// Fields are dropped in declaration order. The order matters for those that can own the program's values or callbacks.
pub(crate) struct Core {
    /// An ID that is unique within the process. It is used to detect objects that are shared between simulations, and
    /// does not affect the run.
    pub(crate) id: u32,
    /// The IDs of the simulations that this one is nested in.
    pub(super) outer: Vec<u32>,
    pub(crate) config: Config,
    /// The nodes, links and disks.
    pub(super) world: Arc<World>,

    /// The checks for hangs, deadlocks and similar bugs.
    pub(super) detectors: Detectors,
    /// The policy that can put a thread to sleep after an unlock.
    pub(super) stalls: Stalls,
    /// All threads, along with the ready queue and the timers.
    pub(super) threads: RefCell<ThreadTable>,
    /// The thread whose turn it is.
    pub(super) running: RunningThread,
    /// The virtual time and the operation count.
    pub(super) clock: Clock,
    /// The settings and counters for preemption points.
    pub(super) preemption: PreemptionState,
    /// The progress of unwinding killed threads.
    pub(super) kills: Kills,
    /// The panics that the program may still handle.
    pub(super) panics: Panics,
    /// The conditions that end the run.
    pub(super) ending: Ending,
    /// The bookkeeping for locks, channels and atomics.
    pub(super) objects: Objects,
    /// The hash, the trace and the hooks for recording events.
    pub(super) recording: Recording,
}

impl Core {
    /// Creates the state of a simulation that runs on the calling OS thread. Its outcome is sent to `outcome_sender`.
    pub(super) fn new(config: Config, outer: Vec<u32>, thread: OsThread, outcome_sender: OutcomeSender) -> Self {
        static NEXT_ID: AtomicU32 = AtomicU32::new(OUTSIDE + 1);
        let ending = Ending::new(&config);
        let world = Arc::new(World::new(config.seed));
        if config.record {
            *world.record.lock() = Recorder::new(config.record_limit);
        }

        // These parts draw from the same stream, so reordering them would change every run.
        let mut draws = Draws::new(scramble(config.seed));
        let scheduler = config.chosen_scheduler();
        let strategy = Strategy::new(scheduler, !config.delay_limit.is_zero(), &mut draws);
        let preemption = PreemptionState::new(&strategy, DelayBudget::new(scheduler, config.delay_limit), &mut draws);

        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        Self {
            id,
            outer,
            detectors: Detectors::new(SharedRunState::begin(id, &config, Arc::clone(&world), thread, outcome_sender)),
            world,
            stalls: Stalls::default(),
            threads: RefCell::new(ThreadTable::new(&config, ReadyQueue::new(strategy))),
            running: RunningThread::new(draws),
            clock: Clock::new(),
            preemption,
            kills: Kills::default(),
            panics: Panics::default(),
            ending,
            objects: Objects::new(),
            recording: Recording::new(config.seed),
            config,
        }
    }

    #[inline]
    pub(crate) fn with_world<R>(&self, f: impl FnOnce(&World) -> R) -> R {
        f(&self.world)
    }

    #[inline]
    pub(crate) fn channel_limit(&self) -> usize {
        self.config.channel_limit
    }

    /// Draws an index below `n` from the running thread's random generator, and adds it to the run's hash.
    #[inline]
    pub(crate) fn pick(&self, n: usize) -> usize {
        let picked = self.running.draw(|draws| draws.below(n as u64));
        self.mix(picked);
        picked as usize
    }

    pub(crate) fn current_name(&self) -> Cow<'static, str> {
        // The panic hook also calls this method, possibly while the thread table is borrowed.
        let table = self.threads.try_borrow();
        table.map_or(Cow::Borrowed("scheduler"), |table| table.name(self.running.slot()))
    }

    /// Draws 64 bits from the seed, for code that asks the operating system for randomness. They are left out of the
    /// run's hash, which would otherwise differ on systems where such requests cannot be intercepted.
    pub(crate) fn draw_entropy(&self) -> u64 {
        self.world.entropy.lock().next_u64()
    }

    #[inline]
    pub(crate) fn incarnation(&self) -> Option<Incarnation> {
        self.threads.try_borrow().ok()?.incarnation(self.running.slot())
    }

    /// Creates a `Failure` with the running thread's name and node, and the current time.
    #[track_caller]
    pub(super) fn failure(&self, kind: FailureKind, message: String) -> Failure {
        let node = self.incarnation().map(|incarnation| self.world.name_if_free(incarnation.node));
        Failure { node, ..Failure::new(kind, message, Duration::from_nanos(self.now()), self.current_name()) }
    }

    /// Fails the run and marks it as over. The failure is attributed to the running thread. If `place` is outside the
    /// program's own code, the failure also gets that thread's stack, which shows the line that led there.
    #[track_caller]
    pub(crate) fn fail(&self, kind: FailureKind, message: String, place: Option<CallSite>) {
        if place.is_some_and(|place| !stack_traces::is_programs_own(place.file())) && !self.world.has_failed() {
            self.request_failing_stack();
        }
        let place = place.map(ToString::to_string);
        self.fail_with(Failure { place, ..self.failure(kind, message) });
    }

    pub(crate) fn fail_with(&self, failure: Failure) {
        self.fail_with_fields(failure, Vec::new);
    }

    /// Fails the run with `failure`. If the run is being recorded, adds `extra_fields` to the `fail` event.
    pub(super) fn fail_with_fields(&self, failure: Failure, extra_fields: impl FnOnce() -> Vec<Field>) {
        let failure = self.root_cause(failure);
        self.record_failure(&failure, extra_fields);
        self.world.fail(failure);
        self.ending.stop();
        self.preemption.request_housekeeping();
    }

    /// Returns true if the run has failed or is ending for another reason, in which case the calling thread should
    /// stop.
    pub(crate) fn has_failed(&self) -> bool {
        self.ending.is_over()
    }
}
