//! Defines `Rules`: the switches that say which legal but suspicious behaviour, such as sleeping with a lock held, a
//! simulation tolerates.
//!
//! Only simulations apply the rules. A run on OS threads ignores them.

/// Switches that make a simulation accept behaviour that is legal on OS threads, but is a mistake in most servers.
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
    /// If true, a thread may sleep, receive or make a call while it holds a lock, and others may wait long for that
    /// lock.
    pub waits_with_lock: bool,
    /// If true, a panic fails the run only if neither `catch_unwind` nor a `join` catches it.
    ///
    /// Destructors may then wait while their thread unwinds. Meanwhile `std::thread::panicking` is true for all
    /// threads, since they share an OS thread: call [`thread::panicking`](crate::thread::panicking). That function, and
    /// so poisoning, can be wrong only for a second thread that catches or resumes a panic in that time. An unwinding
    /// thread is preempted only when its turn has lasted long.
    pub caught_panics: bool,
    /// If true, a thread's panic does not fail the run even if nobody catches it or joins that thread. It has an effect
    /// only if `caught_panics` is true too.
    pub unjoined_panics: bool,
    /// If true, one in eight waits of `park` and of `std_like`'s `Condvar` wakes up spuriously, as std allows.
    pub spurious_wake_ups: bool,
    /// If true, threads that pass messages or wake each other are never reported as a busy loop, however long they go
    /// on.
    pub messages_are_work: bool,
    /// If true, a thread may also be preempted just before it drops a lock guard, or a channel's last sender or
    /// receiver. The program must then not hold a lock from outside labsim during such a drop.
    pub preempts_drops: bool,
    /// What the remaining threads do after the run's main thread has returned.
    pub left_behind: LeftBehind,
    /// If true, threads that are alive at the end of the run are unwound, which frees their memory. Otherwise they are
    /// leaked, and no destructor runs, as at the end of a process. Linux has room for about 30,000 leaked threads.
    pub unwinds_at_end: bool,
}

/// What the remaining threads do after the run's main thread has returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LeftBehind {
    /// The remaining threads stop at once.
    Stop,
    /// After the main thread has returned, the other threads run on for at most a second and 10,000 steps. A thread
    /// that then still waits for work is no failure, but threads that wait for each other's locks are.
    Drain,
    /// After the main thread has returned, the other threads run to their end, as in the crates loom and shuttle. A
    /// thread that cannot end is reported as a deadlock.
    Finish,
}

impl Rules {
    /// The rules of the labs, under which every tolerance is off: sleeping with a lock held fails the run, for example.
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

    /// The rules that [`check`](fn@crate::check) uses. They accept what std accepts, except a panic that nobody catches
    /// or joins.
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
