//! The state of a simulation, its clock, and what a step costs.
//!
//! Fields that every step uses are in cells. The others are borrowed for a few lines at a time, and
//! never while other code runs.
//!
//! Boundary: counts and remembers. The next thread is picked in `schedule.rs`.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use cpu_time::ThreadTime;

use super::busy::Samples;
use super::order::LockOrder;
use super::table::Schedule;
use super::watchdog::{Ended, Pulse};
use crate::base::clock::nanos;
use crate::base::config::{Config, Preemption};
use crate::base::event::Field;
use crate::base::failure::{Failure, FailureKind, RawStack};
use crate::base::ids::{CallSite, Life};
use crate::base::outcome::Trace;
use crate::base::stream::Stream;
use crate::world::World;
use crate::world::recorder::Recorder;

/// Why a thread waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Why {
    /// It has not begun, or it lost the processor.
    Ready,
    /// For the lock with this serial number.
    Lock(u32),
    /// To read under the lock with this number, after a writer that waits for it too.
    BehindWriter(u32),
    /// For the initialisation that the thread with this serial number runs.
    Once(u32),
    Barrier,
    /// For a notification.
    Condvar,
    /// For a notification that ends a `wait_while`.
    Condition,
    Receive,
    Send,
    /// For a receiver to take the message.
    HandOver,
    /// For one of several channels.
    Select,
    Sleep,
    Park,
    /// For the end of the thread with this serial number.
    Join(u32),
    /// For something between or below the nodes, by the world's time: a message
    /// on its way, a disk.
    World,
    /// For the rest of the run, which has failed.
    Failed,
}

/// A lock that a thread holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    pub(crate) serial: u32,
    pub(crate) place: CallSite,
    /// For reading: others may hold it too.
    pub(crate) is_shared: bool,
}

/// Virtual nanoseconds that a step costs: `512..1536`, about a microsecond.
const STEP_NANOS_MIN: u64 = 512;
const STEP_NANOS_BITS: u32 = 10;

/// One simulation.
pub(crate) struct Core {
    /// Distinguishes the simulations of one process, so that an object of one that
    /// turns up in another is noticed. Plays no part in what a run does.
    pub(super) id: u32,
    pub(crate) config: Config,
    /// `config.time_limit` in nanoseconds.
    pub(super) time_limit: u64,
    pub(super) preemption: Preemption,
    pub(super) world: Arc<World>,
    /// This run, as the watchdog sees it.
    pub(super) pulse: Arc<Pulse>,
    pub(super) begun: ThreadTime,
    // Used at every step.
    pub(super) now: Cell<u64>,
    pub(super) steps: Cell<u64>,
    /// Steps left until the next one at which the thread may be preempted.
    pub(super) countdown: Cell<u32>,
    /// No timer is due before this.
    pub(super) next_due: Cell<u64>,
    /// State of the generator of step costs.
    jitter: Cell<u64>,
    pub(super) hash: Cell<u64>,
    pub(super) current: Cell<u32>,
    /// The running fiber is being unwound: its node crashed, or the run is over.
    pub(super) dying: Cell<bool>,
    /// An observer of a lock is running: no other thread may run.
    pub(super) observing: Cell<bool>,
    /// Calls made by destructors in the present unwinding.
    pub(super) unwinding_steps: Cell<u32>,
    /// How often `catch_unwind` has kept dying threads alive.
    pub(super) revivals: Cell<u32>,
    /// The run is over, by success or failure.
    pub(super) stopping: Cell<bool>,
    /// Some thread has to be unwound at the root.
    pub(super) kills_pending: Cell<bool>,
    pub(super) schedule: RefCell<Schedule>,
    pub(super) order: RefCell<LockOrder>,
    // For the detection of busy loops and of waits without end.
    /// Steps when the world was last idle.
    pub(super) busy_from: Cell<u64>,
    pub(super) busy_samples: Cell<u32>,
    pub(super) busy: RefCell<Samples>,
    /// When all waits will be checked.
    pub(super) next_check: Cell<u64>,
    /// A resumed thread stores its stack in `shown_stack`, and is suspended again.
    pub(super) showing_stack: Cell<bool>,
    pub(super) shown_stack: RefCell<Vec<usize>>,
    pub(super) stacks: RefCell<Vec<RawStack>>,
    // The rest.
    pub(super) timer_events: Cell<u64>,
    next_serial: Cell<u32>,
    pub(super) trace: RefCell<Trace>,
}

/// Marks objects that are used outside of any simulation.
const OUTSIDE: u32 = 1;

impl Core {
    /// A run on the calling OS thread, by `config` and its seed. Its outcome goes to `ended`.
    pub(super) fn new(config: Config, ended: Ended) -> Self {
        static NEXT_ID: AtomicU32 = AtomicU32::new(OUTSIDE + 1);
        let begun = ThreadTime::now();
        let world = Arc::new(World::new(config.seed));
        if config.record {
            *world.record.lock() = Recorder::new(config.record_limit);
        }
        let mut draws = Stream::new(config.seed, "scene", 0, 0);
        // Both are drawn in any case, so that fixing one does not change the other.
        let drawn = Preemption::ALL[draws.pick(Preemption::ALL.len())];
        let jitter = draws.next_u64();
        let core = Self {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            time_limit: nanos(config.time_limit.as_nanos()),
            preemption: config.preemption.unwrap_or(drawn),
            pulse: Pulse::begin(&config, Arc::clone(&world), ended),
            world,
            begun,
            now: Cell::default(),
            steps: Cell::default(),
            countdown: Cell::default(),
            next_due: Cell::new(u64::MAX),
            jitter: Cell::new(jitter),
            hash: Cell::new(config.seed),
            current: Cell::default(),
            dying: Cell::default(),
            observing: Cell::default(),
            unwinding_steps: Cell::default(),
            revivals: Cell::default(),
            stopping: Cell::default(),
            kills_pending: Cell::default(),
            schedule: RefCell::new(Schedule::new(&config)),
            order: RefCell::default(),
            busy_from: Cell::default(),
            busy_samples: Cell::default(),
            busy: RefCell::default(),
            next_check: Cell::default(),
            showing_stack: Cell::default(),
            shown_stack: RefCell::default(),
            stacks: RefCell::default(),
            timer_events: Cell::default(),
            next_serial: Cell::new(1),
            trace: RefCell::default(),
            config,
        };
        core.draw_countdown();
        core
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

    /// What the running thread's clock shows: that of its node, if there is one.
    #[inline]
    pub(crate) fn clock_now(&self) -> u64 {
        let now = self.now.get();
        if self.world.own_clocks.load(Ordering::Relaxed) { self.own_clock().reading(now) } else { now }
    }

    /// When the running thread's clock will show `reading`.
    #[inline]
    pub(super) fn when(&self, reading: u64) -> u64 {
        if self.world.own_clocks.load(Ordering::Relaxed) { self.own_clock().when(reading) } else { reading }
    }

    #[inline]
    pub(crate) fn channel_limit(&self) -> usize {
        self.config.channel_limit
    }

    /// A deadline `timeout` from now on the running thread's clock; the end of
    /// the clock counts as never.
    pub(crate) fn deadline(&self, timeout: Duration) -> Option<u64> {
        self.clock_now().checked_add(u64::try_from(timeout.as_nanos()).ok()?)
    }

    /// A visible operation: takes a step of virtual time, lets timers fire that
    /// came due, and may hand the processor to another thread.
    ///
    /// Called at the start of what others can notice (a lock, a send), and at
    /// its end where leaving it is noticeable too (an unlock).
    #[inline]
    pub(crate) fn point(&self, place: CallSite) {
        self.take_step();
        let left = self.countdown.get() - 1;
        self.countdown.set(left);
        if left == 0 || self.now.get() >= self.next_due.get() {
            self.point_slow(place);
        }
    }

    /// Counts a step and lets it cost its time.
    ///
    /// Were steps free, a thread would do all of its work at one instant, timers would only ever
    /// fire between two waits, and a loop that polls for a moment would never end. The cost is
    /// jittered so that two threads that run the same code do not stay in step.
    #[inline]
    pub(super) fn take_step(&self) {
        self.steps.set(self.steps.get() + 1);
        // Knuth's linear congruential generator: its high bits are good enough
        // for jitter, and this is the hottest line of the simulator.
        let jitter = self.jitter.get().wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        self.jitter.set(jitter);
        self.now.set(self.now.get() + STEP_NANOS_MIN + (jitter >> (64 - STEP_NANOS_BITS)));
    }

    /// Draws how many steps the running thread may go on undisturbed: uniform around the rate, so
    /// that no pattern in the code coincides with it.
    pub(super) fn draw_countdown(&self) {
        let steps = match self.preemption {
            // The slow path is taken now and then all the same, to check the limits.
            Preemption::Never => 1000,
            Preemption::OneIn(1) => 1,
            Preemption::OneIn(rate) => 1 + self.pick(2 * rate as usize - 1) as u32,
        };
        self.countdown.set(steps);
    }

    /// Folds `value` into the run's hash.
    #[inline]
    pub(crate) fn mix(&self, value: u64) {
        let mixed = (self.hash.get() ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.hash.set(mixed ^ (mixed >> 29));
    }

    /// The scheduler's choice of one in `n`.
    #[inline]
    pub(crate) fn pick(&self, n: usize) -> usize {
        let picked = self.schedule.borrow_mut().draws.pick(n);
        self.mix(picked as u64);
        picked
    }

    pub(crate) fn current_name(&self) -> Cow<'static, str> {
        // The panic hook calls this too, whatever the panic has interrupted.
        let schedule = self.schedule.try_borrow();
        schedule.map_or(Cow::Borrowed("scheduler"), |schedule| schedule.name(self.current.get()))
    }

    /// 64 bits for code that asks the machine for randomness.
    pub(crate) fn draw_entropy(&self) -> u64 {
        let bits = self.world.entropy.lock().next_u64();
        self.mix(bits);
        bits
    }

    /// The clock, for code that reads the machine's. It costs the time of a step,
    /// so that a loop that waits for a moment comes to an end. But no other thread
    /// runs: a clock may be read where no thread can be unwound.
    pub(crate) fn read_clock(&self) -> u64 {
        self.take_step();
        self.now.get()
    }

    #[inline]
    pub(crate) fn life(&self) -> Option<Life> {
        self.schedule.try_borrow().ok()?.life(self.current.get())
    }

    /// The running thread is being unwound, or its node is down and it is about
    /// to be.
    pub(crate) fn is_dying(&self) -> bool {
        self.dying.get()
    }

    // Held locks.

    #[inline]
    pub(crate) fn lock_taken(&self, serial: u32, place: CallSite) {
        self.schedule.borrow_mut().held(self.current.get()).push(Held { serial, place, is_shared: false });
    }

    #[inline]
    pub(crate) fn lock_shared(&self, serial: u32, place: CallSite) {
        self.schedule.borrow_mut().held(self.current.get()).push(Held { serial, place, is_shared: true });
    }

    #[inline]
    pub(crate) fn lock_released(&self, serial: u32) -> CallSite {
        let mut schedule = self.schedule.borrow_mut();
        let held = schedule.held(self.current.get());
        // Nearly always the last one taken.
        let found = held.pop_if(|last| last.serial == serial).or_else(|| {
            let at = held.iter().rposition(|held| held.serial == serial);
            at.map(|at| held.remove(at))
        });
        if self.config.record {
            schedule.settle_notified(self.current.get());
        }
        drop(schedule); // The panic hook reads it.
        found.expect("a guard was dropped by another thread than the one that took the lock").place
    }

    /// Where the locks that the running thread holds were taken.
    pub(crate) fn locks_held(&self) -> Vec<CallSite> {
        self.schedule.borrow_mut().held(self.current.get()).iter().map(|held| held.place).collect()
    }

    /// Fails the run if the running thread holds a lock where it is about to
    /// wait for something that may take long.
    pub(crate) fn no_lock_held(&self, doing: &str, place: CallSite) {
        let taken = self.schedule.borrow_mut().held(self.current.get()).last().map(|held| held.place);
        // A thread that unwinds drops its guards soon, and will not wait.
        if let Some(taken) = taken.filter(|_| !self.must_not_switch()) {
            let name = self.current_name();
            let message = format!("thread `{name}` {doing} while it holds a lock, taken at {taken}; release it first");
            self.fail(FailureKind::LockHeld, message, Some(place));
            self.stop_here(place);
        }
    }

    // Failure.

    /// A failure of the running thread, now.
    pub(super) fn failure(&self, kind: FailureKind, message: String) -> Failure {
        let node = self.life().map(|life| self.world.name_if_free(life.node));
        Failure { node, ..Failure::new(kind, message, Duration::from_nanos(self.now.get()), self.current_name()) }
    }

    /// Records a failure of the running thread, and that the run is over.
    pub(crate) fn fail(&self, kind: FailureKind, message: String, place: Option<CallSite>) {
        let place = place.map(ToString::to_string);
        self.fail_with(Failure { place, ..self.failure(kind, message) });
    }

    pub(crate) fn fail_with(&self, failure: Failure) {
        self.fail_with_fields(failure, Vec::new);
    }

    /// In a recorded run, the `fail` event gets `further` fields.
    pub(super) fn fail_with_fields(&self, failure: Failure, further: impl FnOnce() -> Vec<Field>) {
        self.record_failure(&failure, further);
        self.world.fail(failure);
        self.stopping.set(true);
    }

    fn new_serial(&self) -> u32 {
        let serial = self.next_serial.get();
        self.next_serial.set(serial.checked_add(1).expect("more than 4 billion locks in one run"));
        serial
    }
}

/// The simulation that an object belongs to: the one that used it first.
///
/// A lock that simulated threads share with others would block an OS thread,
/// and one that outlives its run carries state into the next. So a later use from
/// elsewhere panics.
#[derive(Debug, Default)]
pub(crate) struct Home {
    /// The simulation's id and the object's serial number in it; 0 at first.
    bound: AtomicU64,
}

impl Home {
    pub(crate) const fn new() -> Self {
        Self { bound: AtomicU64::new(0) }
    }

    /// The object's serial number in `core`, whose thread uses it at `place`.
    #[inline]
    pub(crate) fn in_simulation(&self, core: &Core, place: CallSite) -> u32 {
        let bound = self.bound.load(Ordering::Relaxed);
        if (bound >> 32) as u32 == core.id { bound as u32 } else { self.bind(core.id, core.new_serial(), place) }
    }

    /// Claims the object for the threads outside of simulations.
    #[inline]
    #[track_caller]
    pub(crate) fn outside(&self) {
        if self.bound.load(Ordering::Relaxed) != u64::from(OUTSIDE) << 32 {
            self.bind(OUTSIDE, 0, Location::caller());
        }
    }

    #[cold]
    fn bind(&self, id: u32, serial: u32, place: CallSite) -> u32 {
        let bound = self.bound.load(Ordering::Relaxed);
        if bound != 0 && bound >> 32 != u64::from(id) {
            let owner = if bound >> 32 == u64::from(OUTSIDE) { "OS threads" } else { "another simulation" };
            let here = if id == OUTSIDE { "OS threads" } else { "a simulation" };
            panic!(
                "an object that belongs to {owner} was used by {here}, at {place}; \
                 make it where it is used, not in a static"
            )
        }
        self.bound.store((u64::from(id) << 32) | u64::from(serial), Ordering::Relaxed);
        serial
    }
}
