//! The configuration of a run: its seed, its scheduler and its limits.

use std::time::Duration;

use super::scheduler::{Preemption, Scheduler};
use super::tolerance_rules::Rules;

/// The configuration of a run. Anything that is not set here is chosen at random, based on the seed.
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
    /// A shorthand for setting `scheduler` to one that picks threads at random and preempts them at this
    /// [rate](Scheduler::Rate).
    pub preemption: Option<Preemption>,
    /// The total time by which the scheduler may delay runnable threads in one run, to imitate a busy machine. A
    /// program whose timeouts have this much slack is not affected.
    pub delay_limit: Duration,
    /// Which likely bugs, such as sleeping while holding a lock, this run tolerates instead of failing.
    pub rules: Rules,
    /// The run fails if it lasts longer than this. The limit is in virtual time for a simulation, and in real time
    /// otherwise.
    pub time_limit: Duration,
    /// The run fails after this many operations. An operation is an action that is visible to labsim, such as acquiring
    /// a lock or returning from a wait.
    pub step_limit: u64,
    /// The stack size of each simulated thread, in bytes.
    pub stack_bytes: usize,
    /// How many simulated threads may exist at once.
    pub thread_limit: usize,
    /// How much real time may pass without a simulator operation before the run is considered hung and abandoned. This
    /// catches loops that never call labsim, and blocking calls that labsim does not control. The limit is disabled
    /// under a debugger.
    pub stall_limit: Duration,
    /// The run fails after using this much CPU time, including the time of any nested simulations. The failure reports
    /// the thread and source location that were sampled most often. Whether a run reaches this limit depends on the
    /// speed of the machine. The limit is disabled under a debugger. On systems that, unlike Linux, do not report
    /// per-thread CPU time, real time is used instead.
    ///
    /// Time that the OS thread spends blocked also counts, unless it is printing. A simulation has no other legitimate
    /// reason to block in the operating system.
    pub cpu_limit: Duration,
    /// The run is abandoned if the process's memory usage grows by this many bytes. Usage is checked a few times per
    /// second, and only on Linux.
    pub memory_limit: u64,
    /// The run fails if a thread is stuck for this long. A thread counts as stuck while it waits for a lock, or while
    /// it waits on a condition variable whose condition became true without a notification.
    pub stuck_after: Duration,
    /// The run fails if a wait that has no timeout lasts this long. The default, `None`, lets idle threads wait
    /// forever.
    pub wait_limit: Option<Duration>,
    /// If true, the run fails with [`FailureKind::Deadlock`](crate::FailureKind::Deadlock) when threads acquire locks
    /// in an inconsistent order that could deadlock, even if no deadlock occurs in this run.
    pub lock_order: bool,
    /// The run fails with a busy loop if a thread spins on a few source lines for this many operations with no idle
    /// time. See also [`Rules::messages_are_work`].
    pub busy_limit: u64,
    /// If true, a failure includes the stack of each thread.
    pub stacks: bool,
    /// The maximum number of messages in any simulated channel, bounded or not. Exceeding it fails the run.
    pub channel_limit: usize,
    /// If true, the outcome includes a trace of all thread switches, which does not change the run. The trace uses
    /// 64 bytes per switch.
    pub trace: bool,
    /// The number of a switch, counted from 1, for which the trace also lists the ready threads and the wanted locks.
    pub explained_switch: Option<u64>,
    /// If true, the run records its events and their causes (see [`record`](mod@crate::record)). Recording costs time
    /// and memory, but does not change the run. A run on OS threads records nothing.
    pub record: bool,
    /// The maximum number of events in a run's event log. When the log is full, events of the least important
    /// [`Class`](crate::record::Class) are dropped first.
    pub record_limit: usize,
}

impl Config {
    /// Returns the default configuration for `seed`. The limits are an hour of virtual time, a billion operations, a
    /// minute of CPU time, 20,000 threads, a million messages per channel and 200,000 recorded events. The stack size
    /// is 256 KiB.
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
            explained_switch: None,
            record: false,
            record_limit: 200_000,
        }
    }

    /// Returns the lenient configuration that [`check`](fn@crate::check) uses, which suits code written for OS threads.
    /// It applies [`Rules::STD`] and allows 50 ms of scheduling delays, 2 MiB stacks and a year of virtual time. Long
    /// waits do not fail the run.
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

    /// Returns the configured scheduler or, if none is configured, the one that the seed selects.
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
