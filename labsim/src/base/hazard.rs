//! What a watcher of a run learns about its threads: hazards, and threads that wait.

use std::fmt;
use std::panic::Location;
use std::time::Duration;

use super::ids::NodeId;

/// A mistake of a thread after which a run can go on, if a watcher [tolerates](crate::watch::tolerate) it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Hazard {
    /// The kind of mistake.
    pub kind: HazardKind,
    /// The name of the thread.
    pub thread: String,
    /// The node that the thread belongs to, or visits.
    pub node: Option<NodeId>,
    /// The place where the thread waits.
    pub place: &'static Location<'static>,
    /// The message with which the run fails if the hazard is not tolerated.
    pub message: String,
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

/// Decides whether a run goes on after a hazard.
pub(crate) type HazardListener = Box<dyn FnMut(&Hazard) -> bool>;

/// A thread whose wait has no time-out. `Display` gives its line in a report.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WaitingThread {
    /// The name that the thread was spawned with.
    pub name: String,
    /// What the thread waits for.
    pub reason: WaitReason,
    /// The place where the thread waits.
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
    /// A lock that another thread holds.
    Lock,
    /// The notification of a `Condvar`.
    Notification,
    /// A message, on one channel or on several.
    Receive,
    /// Room in a channel, or a receiver for its message.
    Send,
    /// Anything else: the end of a thread, a barrier, an `unpark`.
    Other,
}
