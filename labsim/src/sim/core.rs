//! Defines `Core`, the state of one simulation, with the methods that read its clock and record its first failure.
//!
//! Fields that every step uses are in cells. The others are borrowed for a few lines at a time, and
//! never while other code runs.
//!
//! The next thread is picked in `scheduler_loop.rs`.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use cpu_time::ThreadTime;

use super::detectors::lock_graph::LockOrder;
use super::os::signals::OsThread;
use super::random_streams::Draws;
use super::ready_queue::Ready;
use super::recording::printed_lines::LineSource;
use super::stalls::StallPolicy;
use super::thread_table::Schedule;
use super::watchdog::{Ended, Pulse};
use crate::base::config::Config;
use crate::base::event::Field;
use crate::base::failure::{Failure, FailureKind, RawStack};
use crate::base::ids::{CallSite, Incarnation, NodeId};
use crate::base::node_clock::{NodeClock, nanos};
use crate::base::outcome::Trace;
use crate::base::random_stream::scramble;
use crate::base::scheduler::Scheduler;
use crate::base::thread_hazards::HazardListener;
use crate::world::World;
use crate::world::recorder::Recorder;

/// The simulation id that marks a lock, channel or other object as used outside of any simulation.
pub(crate) const OUTSIDE: u32 = 1;

/// The panics that have ended threads without failing the run yet. They are stored if the run's rules let a `join`
/// catch a panic (`Rules::caught_panics`).
#[derive(Default)]
pub(super) struct Panics {
    /// The panics of the threads that nobody has joined yet, by the thread's serial number.
    pub(super) unjoined: BTreeMap<u32, Failure>,
    pub(super) last_joined: Option<Failure>,
}

/// The samples of the busy-loop detection: how often each thread was seen at each source line. The key is (thread's
/// unique number, its index in the scheduler, file, line), and the value is (count, call site).
pub(super) type Samples = BTreeMap<(u32, u32, &'static str, u32), (u32, CallSite)>;

/// The whole state of one simulation: its virtual clock, its threads, its scheduler and its limits. Simulated locks,
/// channels and timers all act through it.
pub(crate) struct Core {
    /// The id of this simulation, unique in the process. It detects a lock or channel that is shared with another
    /// simulation, and does not affect the run.
    pub(crate) id: u32,
    /// The ids of the simulations that this simulation is nested in.
    pub(super) outer: Vec<u32>,
    pub(crate) config: Config,
    /// `config.time_limit` in nanoseconds.
    pub(super) time_limit: u64,
    pub(super) scheduler: Scheduler,
    /// The probability that the scheduler considers a thread switch at an operation such as taking a lock, scaled so
    /// that 2^32 means always.
    pub(super) share_of_points: u64,
    /// True if a thread may also be preempted just after it has taken a lock.
    pub(super) preempts_holders: Cell<bool>,
    /// The nanoseconds of `Config::delay_limit` that the scheduler may still use to delay threads.
    pub(super) delay_left: Cell<u64>,
    pub(super) world: Arc<World>,
    /// The state that this run shares with the watchdog thread, which detects a run that hangs.
    pub(super) pulse: Arc<Pulse>,
    pub(super) begun: ThreadTime,
    // Used at every step.
    pub(super) now: Cell<u64>,
    pub(super) steps: Cell<u64>,
    /// The number of scheduling points until the run's limits are checked again.
    pub(super) countdown: Cell<u32>,
    /// The virtual time at which the running thread was last resumed.
    pub(super) turn_began: Cell<u64>,
    /// A lower bound on the virtual time at which the next timer expires. Until then, the scheduler need not look at
    /// the timers.
    pub(super) next_due: Cell<u64>,
    /// The random generator for the scheduling choices of the running thread.
    pub(super) draws: Cell<Draws>,
    pub(super) hash: Cell<u64>,
    pub(super) current: Cell<u32>,
    /// True while the running thread is being unwound, because its node has crashed or the run is over.
    pub(super) dying: Cell<bool>,
    /// True while a lock's observer callback runs. No other thread may run meanwhile.
    pub(super) observing: Cell<bool>,
    /// The callback, set by `watch::tolerate`, that decides whether the run goes on after a mistake such as sleeping
    /// with a lock.
    pub(crate) hazard_listener: RefCell<Option<HazardListener>>,
    /// The callback, set by `stall::at_unlocks`, that decides whether a thread stalls after an unlock.
    pub(super) stall_policy: RefCell<Option<StallPolicy>>,
    pub(super) has_stall_policy: Cell<bool>,
    /// Copies of the node clocks that have been changed, so that reading the time does not lock the node table.
    pub(super) changed_clocks: RefCell<BTreeMap<NodeId, NodeClock>>,
    pub(super) moment_observer: Cell<Option<super::recording::moments::Observer>>,
    pub(super) value_flow: RefCell<Option<super::recording::value_flow::ValueFlow>>,
    /// True once a thread has waited with a lock held, and the run has tolerated that.
    pub(super) has_waited_under_lock: Cell<bool>,
    /// The number of calls into labsim that destructors have made in the current unwinding.
    pub(super) unwinding_steps: Cell<u32>,
    /// How often `catch_unwind` has stopped the unwinding of the thread that is being killed.
    pub(super) revivals: Cell<u32>,
    /// True once the run is over, by success or by failure.
    pub(super) stopping: Cell<bool>,
    /// True if some thread was killed, and the scheduler's main loop has yet to unwind it.
    pub(super) kills_pending: Cell<bool>,
    pub(super) schedule: RefCell<Schedule>,
    pub(super) order: RefCell<LockOrder>,
    // For the detection of busy loops and of waits without end.
    /// The run's step count when all threads were last idle. The busy-loop detection counts from here.
    pub(super) busy_from: Cell<u64>,
    pub(super) busy_samples: Cell<u32>,
    pub(super) busy: RefCell<Samples>,
    /// The virtual time at which the scheduler next looks for threads that have been stuck in a wait for too long.
    pub(super) next_check: Cell<u64>,
    /// True while the threads' stack traces are collected for a failure report. A thread that is resumed then runs none
    /// of its own code: it stores its stack trace in `shown_stack`, and suspends again.
    pub(super) showing_stack: Cell<bool>,
    pub(super) shown_stack: RefCell<Vec<usize>>,
    pub(super) stacks: RefCell<Vec<RawStack>>,
    // The rest.
    /// How long the other threads may run on after the main thread has returned, as a virtual time and a step count.
    /// None until the main thread returns.
    pub(super) drains_until: Cell<Option<(u64, u64)>>,
    pub(super) panics: RefCell<Panics>,
    /// True if some simulated thread, perhaps the running one, was unwinding when the running thread was resumed. All
    /// share one OS thread, so `std::thread::panicking` cannot tell which.
    pub(super) some_thread_unwinds: Cell<bool>,
    /// This run's own values of the atomics that are declared `static`, so that runs do not affect each other through
    /// them. It maps an atomic's address to a version number and the value's bits.
    pub(crate) statics: RefCell<BTreeMap<usize, (u64, u64)>>,
    /// The creation site of each bounded channel that holds messages but has no receiver left, by the channel's serial
    /// number.
    pub(crate) undeliverable: RefCell<BTreeMap<u32, CallSite>>,
    pub(super) timer_events: Cell<u64>,
    next_serial: Cell<u32>,
    /// True once the program has read the clock, or has set a timeout.
    pub(crate) has_used_time: Cell<bool>,
    pub(crate) has_used_atomics: Cell<bool>,
    pub(super) trace: RefCell<Trace>,
    /// The source of the lines that the program prints, if they are recorded.
    pub(crate) printed: RefCell<Option<LineSource>>,
}

impl Core {
    /// Creates the state of a simulation that runs on the calling OS thread. Its outcome is sent to `ended`.
    pub(super) fn new(config: Config, outer: Vec<u32>, thread: OsThread, ended: Ended) -> Self {
        static NEXT_ID: AtomicU32 = AtomicU32::new(OUTSIDE + 1);
        let begun = ThreadTime::now();
        let world = Arc::new(World::new(config.seed));
        if config.record {
            *world.record.lock() = Recorder::new(config.record_limit);
        }
        let mut draws = Draws::new(scramble(config.seed));
        let scheduler = config.chosen_scheduler();
        let ready = Ready::new(scheduler, !config.delay_limit.is_zero(), &mut draws);
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        Self {
            id,
            outer,
            time_limit: nanos(config.time_limit.as_nanos()),
            scheduler,
            share_of_points: ready.share_of_points(),
            preempts_holders: Cell::new(draws.below(4) == 0),
            delay_left: Cell::new(nanos(config.delay_limit.as_nanos())),
            pulse: Pulse::begin(id, &config, Arc::clone(&world), thread, ended),
            world,
            begun,
            now: Cell::default(),
            steps: Cell::default(),
            countdown: Cell::new(1),
            turn_began: Cell::default(),
            next_due: Cell::new(u64::MAX),
            draws: Cell::new(draws),
            hash: Cell::new(config.seed),
            current: Cell::default(),
            dying: Cell::default(),
            observing: Cell::default(),
            hazard_listener: RefCell::default(),
            stall_policy: RefCell::default(),
            has_stall_policy: Cell::default(),
            changed_clocks: RefCell::default(),
            moment_observer: Cell::default(),
            value_flow: RefCell::default(),
            has_waited_under_lock: Cell::default(),
            unwinding_steps: Cell::default(),
            revivals: Cell::default(),
            stopping: Cell::default(),
            kills_pending: Cell::default(),
            schedule: RefCell::new(Schedule::new(&config, ready)),
            order: RefCell::default(),
            busy_from: Cell::default(),
            busy_samples: Cell::default(),
            busy: RefCell::default(),
            next_check: Cell::default(),
            showing_stack: Cell::default(),
            shown_stack: RefCell::default(),
            stacks: RefCell::default(),
            drains_until: Cell::default(),
            panics: RefCell::default(),
            some_thread_unwinds: Cell::default(),
            statics: RefCell::default(),
            undeliverable: RefCell::default(),
            timer_events: Cell::default(),
            next_serial: Cell::new(1),
            has_used_atomics: Cell::default(),
            has_used_time: Cell::default(),
            trace: RefCell::default(),
            printed: RefCell::default(),
            config,
        }
    }

    #[inline]
    pub(crate) fn with_world<R>(&self, f: impl FnOnce(&World) -> R) -> R {
        f(&self.world)
    }

    /// Virtual nanoseconds since the run began.
    #[inline]
    pub(crate) fn now(&self) -> u64 {
        self.now.get()
    }

    /// The reading of the running thread's clock, which is its node's clock if the node has one.
    #[inline]
    pub(crate) fn clock_now(&self) -> u64 {
        let now = self.now.get();
        if self.world.own_clocks.load(Ordering::Relaxed) { self.own_clock().reading(now) } else { now }
    }

    /// Converts `reading`, a time on the clock of the running thread's node, to the simulation's true time. The two
    /// differ if the node's clock drifts or has jumped.
    #[inline]
    pub(super) fn when(&self, reading: u64) -> u64 {
        if self.world.own_clocks.load(Ordering::Relaxed) { self.own_clock().when(reading) } else { reading }
    }

    #[inline]
    pub(crate) fn channel_limit(&self) -> usize {
        self.config.channel_limit
    }

    /// Returns the reading of the running thread's clock `timeout` from now, or None (never) if that overflows.
    pub(crate) fn deadline(&self, timeout: Duration) -> Option<u64> {
        self.has_used_time.set(true);
        self.clock_now().checked_add(u64::try_from(timeout.as_nanos()).ok()?)
    }

    /// Mixes `value` into the hash of the run's history, which shows whether two runs of a seed were the same.
    #[inline]
    pub(crate) fn mix(&self, value: u64) {
        let mixed = (self.hash.get() ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.hash.set(mixed ^ (mixed >> 29));
    }

    /// Calls `f` with the running thread's random generator.
    #[inline]
    pub(super) fn draw<R>(&self, f: impl FnOnce(&mut Draws) -> R) -> R {
        let mut draws = self.draws.get();
        let drawn = f(&mut draws);
        self.draws.set(draws);
        drawn
    }

    /// Draws an index below `n` from the running thread's random generator, and adds it to the run's hash.
    #[inline]
    pub(crate) fn pick(&self, n: usize) -> usize {
        let picked = self.draw(|draws| draws.below(n as u64));
        self.mix(picked);
        picked as usize
    }

    pub(crate) fn current_name(&self) -> Cow<'static, str> {
        // The panic hook calls this too, whatever the panic has interrupted.
        let schedule = self.schedule.try_borrow();
        schedule.map_or(Cow::Borrowed("scheduler"), |schedule| schedule.name(self.current.get()))
    }

    /// Draws 64 bits from the seed, for code that asks the operating system for randomness.
    pub(crate) fn draw_entropy(&self) -> u64 {
        let bits = self.world.entropy.lock().next_u64();
        self.mix(bits);
        bits
    }

    /// Returns the virtual time to a program that reads std's clock. Each call costs one step of virtual time, so that
    /// a loop which polls the clock ends. It never switches threads, because the caller may be at a point where it
    /// cannot be unwound.
    pub(crate) fn read_clock(&self) -> u64 {
        self.take_step();
        self.now.get()
    }

    #[inline]
    pub(crate) fn incarnation(&self) -> Option<Incarnation> {
        self.schedule.try_borrow().ok()?.incarnation(self.current.get())
    }

    /// True if the running thread is being unwound, or is about to be because its node is down.
    pub(crate) fn is_dying(&self) -> bool {
        self.dying.get()
    }

    /// Creates a `Failure` with the running thread's name and node, and the current time.
    #[track_caller]
    pub(super) fn failure(&self, kind: FailureKind, message: String) -> Failure {
        let node = self.incarnation().map(|incarnation| self.world.name_if_free(incarnation.node));
        Failure { node, ..Failure::new(kind, message, Duration::from_nanos(self.now.get()), self.current_name()) }
    }

    /// Fails the run, blames the running thread, and marks the run as over.
    #[track_caller]
    pub(crate) fn fail(&self, kind: FailureKind, message: String, place: Option<CallSite>) {
        let place = place.map(ToString::to_string);
        self.fail_with(Failure { place, ..self.failure(kind, message) });
    }

    pub(crate) fn fail_with(&self, failure: Failure) {
        self.fail_with_fields(failure, Vec::new);
    }

    /// Fails the run with `failure`. If the run keeps an event log, the `fail` event in it also gets the fields that
    /// `further` returns.
    pub(super) fn fail_with_fields(&self, failure: Failure, further: impl FnOnce() -> Vec<Field>) {
        let failure = self.first_cause(failure);
        self.record_failure(&failure, further);
        self.world.fail(failure);
        self.stopping.set(true);
        self.countdown.set(1);
    }

    /// True if the run has used a lock, a channel or an atomic of this crate.
    pub(crate) fn has_used_objects(&self) -> bool {
        self.next_serial.get() > 1 || self.has_used_atomics.get()
    }

    pub(super) fn new_serial(&self) -> u32 {
        let serial = self.next_serial.get();
        self.next_serial.set(serial.checked_add(1).expect("more than 4 billion locks in one run"));
        serial
    }
}
