//! Defines `Rules`, which controls whether a simulation tolerates legal but suspicious behavior, such as sleeping while
//! holding a lock.
//!
//! Only simulations apply the rules. A run on OS threads ignores them.

/// Options that make a simulation accept behavior that is legal on OS threads but would be a bug in most servers.
///
/// ```
/// use labsim::{Config, Rules, simulate, sync::Mutex, thread, time::Duration};
/// let nap = || {
///     let lock = Mutex::new(());
///     let _held = lock.lock();
///     thread::sleep(Duration::from_millis(1));
/// };
/// assert!(simulate(Config::seed(1), nap).result.is_err());
/// let rules = Rules { waits_with_lock: true, ..Rules::default() };
/// assert!(simulate(Config { rules, ..Config::seed(1) }, nap).result.is_ok());
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rules {
    /// If true, a thread may sleep, receive or make an RPC while holding a lock, and other threads may wait a long time
    /// for that lock.
    pub waits_with_lock: bool,
    /// If true, a panic fails the run only if neither `catch_unwind` nor a `join` catches it.
    ///
    /// Destructors may then block while their thread unwinds. During that time, `std::thread::panicking` returns true
    /// in every simulated thread, because they share one OS thread. Use [`thread::panicking`](crate::thread::panicking)
    /// instead. That function (and therefore lock poisoning) is accurate, except in a second thread that catches or
    /// resumes a panic while the first is unwinding. An unwinding thread is preempted only after it has run for a long
    /// time.
    pub caught_panics: bool,
    /// If true, a panic does not fail the run even if it is never caught and its thread is never joined. This has no
    /// effect unless `caught_panics` is also true.
    pub unjoined_panics: bool,
    /// If true, `park` and `std_like`'s `Condvar` wake up spuriously in one out of eight waits, as std permits.
    pub spurious_wake_ups: bool,
    /// If true, threads that pass messages or wake each other are never reported as a busy loop, no matter how long
    /// they run.
    pub messages_are_work: bool,
    /// If true, a thread may also be preempted just before it drops a lock guard, or a channel's last sender or
    /// receiver. The program must then not hold a lock from outside labsim during such a drop.
    pub preempts_drops: bool,
    /// What the remaining threads do after the run's main thread has returned.
    pub left_behind: LeftBehind,
    /// If true, threads that are still alive at the end of the run are unwound, which frees their memory. Otherwise,
    /// they are leaked without running destructors, as when a process exits. On Linux, a process can leak about 30,000
    /// threads.
    pub unwinds_at_end: bool,
}

/// What the remaining threads do after the run's main thread has returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LeftBehind {
    /// The remaining threads stop immediately.
    Stop,
    /// The remaining threads keep running for at most one second or 10,000 operations. A thread that is still waiting
    /// for work after that does not fail the run, but threads that are waiting for each other's locks do.
    Drain,
    /// The remaining threads run to completion, as in loom and shuttle. A thread that cannot finish is reported as a
    /// deadlock.
    Finish,
}

impl Rules {
    /// The rules used in the labs, which tolerate no suspicious behavior. For example, sleeping while holding a lock
    /// fails the run.
    pub const STRICT: Self = Self {
        waits_with_lock: false,
        caught_panics: false,
        unjoined_panics: false,
        spurious_wake_ups: false,
        messages_are_work: false,
        preempts_drops: false,
        left_behind: LeftBehind::Stop,
        unwinds_at_end: true,
    };

    /// The rules that [`check`](fn@crate::check) uses. They accept everything that std does, except an uncaught panic
    /// in a thread that is never joined.
    pub const STD: Self = Self {
        waits_with_lock: true,
        caught_panics: true,
        unjoined_panics: false,
        spurious_wake_ups: false,
        messages_are_work: true,
        preempts_drops: true,
        left_behind: LeftBehind::Drain,
        unwinds_at_end: true,
    };
}

/// The default rules are those of `Rules::STRICT`, with one exception: threads that pass messages are never reported as
/// a busy loop.
impl Default for Rules {
    fn default() -> Self {
        Self { messages_are_work: true, ..Self::STRICT }
    }
}
