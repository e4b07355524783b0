//! Defines what a test can observe of a run's threads: their mistakes, such as sleeping with a lock held, and their
//! waits.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use super::ids::NodeId;

/// A thread's mistake, such as sleeping with a lock held. It fails the run unless an observer
/// [tolerates](crate::watch::tolerate) it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Hazard {
    /// The kind of mistake.
    pub kind: HazardKind,
    /// The name of the thread.
    pub thread: String,
    /// The node that the thread belongs to, or on whose behalf it runs for the moment.
    pub node: Option<NodeId>,
    /// The source location at which the thread waits.
    pub place: &'static Location<'static>,
    /// The message with which the run fails if the hazard is not tolerated.
    pub message: String,
    /// True for a receive or a selection under a lock that completes without blocking. It may block under another seed.
    pub is_ready: bool,
}

/// The kinds of [`Hazard`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HazardKind {
    /// The thread sleeps, makes a call or waits for a channel while it holds a lock.
    WaitUnderLock,
    /// The condition of the thread's `wait_while` has come true, and the `Condvar` was not notified.
    MissedNotification,
}

/// A callback that receives each hazard, and returns whether the run goes on.
pub(crate) type HazardListener = Box<dyn FnMut(&Hazard) -> bool>;

/// A thread that is blocked without a timeout. `Display` prints the line that a failure report has for it.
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
    /// The thread waits for a lock that another thread holds.
    Lock,
    /// The thread waits for the notification of a `Condvar`.
    Notification,
    /// The thread waits to receive a message, on one channel or on several.
    Receive,
    /// The thread waits to send: for room in a channel, or for a receiver of its message.
    Send,
    /// The thread waits for anything else, such as the end of a thread, a barrier or an `unpark`.
    Other,
}
