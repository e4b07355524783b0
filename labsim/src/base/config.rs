//! The configuration of a run: its seed, its scheduler and its limits.

use std::time::Duration;

use super::scheduler::{Preemption, Scheduler};
use super::tolerance_rules::Rules;

/// The configuration of a run. Everything that is not fixed here is drawn from the seed.
///
/// ```
/// use labsim::time::Duration;
/// use labsim::{Config, FailureKind, Preemption, simulate, thread};
/// let usual = Config::seed(17);
/// let strict = Config { wait_limit: Some(Duration::from_secs(10)), ..usual.clone() }
///     .time_limit(Duration::from_secs(60))
///     .preemption(Preemption::OneIn(3));
/// let naps = || (0..100).for_each(|_| thread::sleep(Duration::from_secs(1)));
/// assert!(simulate(usual, naps).result.is_ok());
/// assert_eq!(simulate(strict, naps).result.unwrap_err().kind, FailureKind::TimeLimit);
/// ```
#[derive(Clone, Debug)]
pub struct Config {
    /// The seed, which is the only source of randomness in a simulation.
    pub seed: u64,
    /// The scheduler, which chooses the next thread to run. With `None`, the seed picks a scheduler.
    pub scheduler: Option<Scheduler>,
    /// A shorthand for `scheduler`: it selects the scheduler that picks threads at random, and preempts them at this
    /// [rate](Scheduler::Rate).
    pub preemption: Option<Preemption>,
    /// The total time for which the scheduler may delay runnable threads in one run, as a busy machine does. A program
    /// whose timeouts have this much slack is not affected.
    pub delay_limit: Duration,
    /// The usual mistakes, such as sleeping with a lock held, that this run tolerates instead of failing.
    pub rules: Rules,
    /// The run fails if it lasts longer than this: in virtual time if it is simulated, and else in real time.
    pub time_limit: Duration,
    /// The run fails after this many steps. A step is an operation that labsim sees, such as taking a lock, or a return
    /// from a wait.
    pub step_limit: u64,
    /// Bytes of stack for each simulated thread.
    pub stack_bytes: usize,
    /// How many simulated threads may exist at once.
    pub thread_limit: usize,
    /// The real time that a run may compute without a simulator step before it is abandoned as hung. Such a run is in a
    /// loop that never calls labsim, or in a wait that labsim does not control. The limit is off under a debugger.
    pub stall_limit: Duration,
    /// The CPU time after which the run fails. Simulations that the run starts count too. The failure names the thread
    /// and the place in which the run was sampled most often. The verdict depends on how fast the machine is. The limit
    /// is off under a debugger. Where the system does not report a thread's CPU time (Linux does), real time counts
    /// instead.
    ///
    /// Time in which the OS thread is asleep counts as well, unless it prints: nothing else in a
    /// simulation waits for the machine.
    pub cpu_limit: Duration,
    /// The run is abandoned if the process's memory grows by this many bytes. It is checked a few times a second, on
    /// Linux only.
    pub memory_limit: u64,
    /// The run fails if a thread is stuck for this long. A thread is stuck while it waits for a lock, or for a
    /// condition variable whose condition has come true without a notification.
    pub stuck_after: Duration,
    /// The run fails if a thread waits this long without a timeout. `None`, the default, lets idle threads wait for
    /// ever.
    pub wait_limit: Option<Duration>,
    /// If true, the run fails if threads take locks in orders that may lead to a deadlock, though perhaps not in this
    /// run ([`FailureKind::Deadlock`](crate::FailureKind::Deadlock)).
    pub lock_order: bool,
    /// The number of steps after which a thread that spins in a few source lines, with no idle moment, fails the run as
    /// a busy loop. See also [`Rules::messages_are_work`].
    pub busy_limit: u64,
    /// If true, a failure includes the stack of each thread.
    pub stacks: bool,
    /// The most messages that one simulated channel may hold, bounded or not. The send of one more fails the run.
    pub channel_limit: usize,
    /// If true, the outcome has a trace of all thread switches, so that two runs can be compared step by step. The
    /// trace takes 32 bytes for each switch.
    pub trace: bool,
    /// If true, the run records its events and their causes (see [`record`](mod@crate::record)). Recording costs time
    /// and memory, and does not change the run. A run on OS threads records nothing.
    pub record: bool,
    /// The most events that a run's event log keeps. Beyond it, the least important [`Class`](crate::record::Class) is
    /// dropped first.
    pub record_limit: usize,
}

impl Config {
    /// Returns the default configuration with `seed`. Its limits are an hour of virtual time, a billion steps, a minute
    /// of CPU time, 20,000 threads, a million messages in a channel and 200,000 events in a record. Stacks have 256
    /// KiB.
    pub fn seed(seed: u64) -> Self {
        Self {
            seed,
            scheduler: None,
            preemption: None,
            delay_limit: Duration::ZERO,
            rules: Rules::default(),
            time_limit: Duration::from_secs(3600),
            step_limit: 1_000_000_000,
            stack_bytes: 256 * 1024,
            thread_limit: 20_000,
            stall_limit: Duration::from_secs(3),
            cpu_limit: Duration::from_secs(60),
            memory_limit: 1 << 30,
            stuck_after: Duration::from_secs(5),
            wait_limit: None,
            lock_order: false,
            busy_limit: 4_000_000,
            stacks: false,
            channel_limit: 1_000_000,
            trace: false,
            record: false,
            record_limit: 200_000,
        }
    }

    /// Returns a tolerant configuration for code that was written for OS threads. [`check`](fn@crate::check) uses it.
    /// It has [`Rules::STD`], 50 ms of scheduling delays, stacks of 2 MiB, and a year of virtual time. Long waits are
    /// no failure.
    pub fn lenient(seed: u64) -> Self {
        Self {
            rules: Rules::STD,
            delay_limit: Duration::from_millis(50),
            stack_bytes: 2 << 20,
            stuck_after: Duration::MAX,
            time_limit: Duration::from_secs(365 * 24 * 3600),
            step_limit: 200_000_000,
            busy_limit: 50_000_000,
            ..Self::seed(seed)
        }
    }

    /// Returns the scheduler of this run: the configured scheduler, or else the scheduler that the seed draws.
    pub fn chosen_scheduler(&self) -> Scheduler {
        self.fixed_scheduler().unwrap_or_else(|| Scheduler::of_seed(self.seed, !self.delay_limit.is_zero()))
    }

    fn fixed_scheduler(&self) -> Option<Scheduler> {
        self.scheduler.or(self.preemption.map(Scheduler::Rate))
    }

    #[track_caller]
    pub(crate) fn assert_valid(&self) {
        assert!(self.thread_limit > 0, "the thread limit must be at least 1");
        assert!(
            !self.fixed_scheduler().is_some_and(Scheduler::has_rate_zero),
            "OneIn(0) is not a valid rate; use Never to disable preemption"
        );
    }

    /// Sets the time after which the run fails.
    #[must_use]
    pub fn time_limit(self, time_limit: Duration) -> Self {
        Self { time_limit, ..self }
    }

    /// Sets a fixed preemption rate.
    #[must_use]
    pub fn preemption(self, preemption: Preemption) -> Self {
        Self { preemption: Some(preemption), ..self }
    }

    /// Turns the recording of events on or off.
    #[must_use]
    pub fn record(self, record: bool) -> Self {
        Self { record, ..self }
    }
}
