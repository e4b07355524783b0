//! The rules that say which legal but suspicious behaviour a simulation accepts.
//!
//! Only simulations apply the rules; a real world ignores them.

/// Which behaviour a simulation accepts that is legal on OS threads, but a mistake in most servers.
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
    /// A thread may sleep, receive or make a call while it holds a lock, and others may wait for that lock for long.
    pub waits_with_lock: bool,
    /// A panic fails the run only if neither `catch_unwind` nor a `join` takes it.
    ///
    /// Destructors may then wait while their thread unwinds. Meanwhile `std::thread::panicking` is true for all
    /// threads, since they share an OS thread: call [`thread::panicking`](crate::thread::panicking). That function, and
    /// so poisoning, can be wrong only for a second thread that catches or resumes a panic in that time. An unwinding
    /// thread is preempted only when its turn has lasted long.
    pub caught_panics: bool,
    /// With `caught_panics`: a thread may also die of a panic that no `join` takes.
    pub unjoined_panics: bool,
    /// One in eight waits of `park` and of `std_like`'s `Condvar` ends for no reason, as std allows.
    pub spurious_wake_ups: bool,
    /// Threads that pass messages or wake each other are in no busy loop, however long that goes on.
    pub messages_are_work: bool,
    /// A thread may also be preempted just before it drops a guard, or the last end of a channel. The thread must then
    /// not drop them while it holds a lock that labsim does not know.
    pub preempts_drops: bool,
    /// What the other threads do when the first one has returned.
    pub left_behind: LeftBehind,
    /// Threads that are alive at the end are unwound, which frees their memory. Otherwise they are leaked, and no
    /// destructor runs, as at the end of a process. Linux has room for about 30,000 leaked threads.
    pub unwinds_at_end: bool,
}

/// What the other threads do when the first one has returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LeftBehind {
    /// The other threads take no further step.
    Stop,
    /// The other threads go on for a second, and for 10,000 steps, at most. They may wait for work for ever, but not
    /// for each other's locks.
    Drain,
    /// The other threads run to their end, as in loom and shuttle. A thread that cannot end is deadlocked.
    Finish,
}

impl Rules {
    /// The rules of the labs, which accept none of the optional behaviour.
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

    /// The rules of [`check`](fn@crate::check): what std accepts, except that no panic goes unnoticed.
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

/// The strict rules, except that messages are work.
impl Default for Rules {
    fn default() -> Self {
        Self { messages_are_work: true, ..Self::STRICT }
    }
}
