//! Types that let a test inspect a run's threads: their hazards, such as sleeping while holding a lock, and what they
//! are waiting for.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use super::ids::NodeId;

/// A likely bug in a thread, such as sleeping while holding a lock. It fails the run unless a listener
/// [tolerates](crate::watch::tolerate) it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Hazard {
    /// The kind of hazard.
    pub kind: HazardKind,
    /// The name of the thread.
    pub thread: String,
    /// The node that the thread belongs to or is currently visiting.
    pub node: Option<NodeId>,
    /// The source location at which the thread waits.
    pub place: &'static Location<'static>,
    /// The message with which the run fails if the hazard is not tolerated.
    pub message: String,
    /// True if the hazard is a receive or `select` that completes without blocking while a lock is held. The same call
    /// may block with a different seed.
    pub is_ready: bool,
}

/// The kinds of [`Hazard`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HazardKind {
    /// The thread sleeps, makes an RPC or waits on a channel while holding a lock.
    WaitUnderLock,
    /// The condition that the thread is waiting for in `wait_while` has been met, but the `Condvar` was not notified.
    MissedNotification,
}

/// A callback that receives each hazard and returns whether the run should continue.
pub(crate) type HazardListener = Box<dyn FnMut(&Hazard) -> bool>;

/// A thread that is blocked without a timeout. `Display` formats it as a line of a failure report.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WaitingThread {
    /// The name that the thread was spawned with.
    pub name: String,
    /// What the thread waits for.
    pub reason: WaitReason,
    /// The source location at which the thread waits.
    pub place: &'static Location<'static>,
    /// When the wait began.
    pub since: Duration,
    pub(crate) line: String,
}

impl fmt::Display for WaitingThread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.line)
    }
}

/// What a [`WaitingThread`] waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WaitReason {
    /// The thread is waiting for a lock that another thread holds.
    Lock,
    /// The thread is waiting on a `Condvar`.
    Notification,
    /// The thread is waiting to receive from one or more channels.
    Receive,
    /// The thread is waiting to send, because the channel is full or no receiver is ready.
    Send,
    /// The thread is waiting for something else, such as a join, a barrier or an `unpark`.
    Other,
}
