//! Tells which replies a server has certainly seen.
//!
//! A program may give up a call: one thread makes the call, and another waits for that thread's result with a timeout.
//! A late reply then reaches the server's node, and none of its Raft code. So a reply counts as seen only if it comes
//! sooner than any sensible timeout, or if the thread that has received it goes on to take the server's lock.

use std::time::Duration;

use labsim::thread::{self, ThreadId};
use raft_interface::ServerId;

use super::{ClusterModel, MessageEvent};

/// The time for which every program is taken to wait for a reply: half of the course's heartbeat interval.
const PATIENCE_MIN: Duration = Duration::from_millis(50);

/// What is known of whether a server has seen a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Receipt {
    Seen,
    /// The reply has come late to this thread of this server, and the thread has not taken the server's lock since.
    Doubtful(ServerId, ThreadId),
}

impl Receipt {
    /// Judges a reply that arrives now, on the calling thread.
    pub(super) fn of(model: &ClusterModel, reply: &MessageEvent<'_>) -> Self {
        if is_late(model, reply) { Self::Doubtful(reply.to, thread::current().id()) } else { Self::Seen }
    }

    /// Notes that the calling thread has held the lock of `server`.
    pub(super) fn note_view(&mut self, server: ServerId) {
        if matches!(*self, Self::Doubtful(own, thread) if own == server && thread == thread::current().id()) {
            *self = Self::Seen;
        }
    }
}

/// True if the caller may have given up the call before `reply` has arrived.
pub(super) fn is_late(model: &ClusterModel, reply: &MessageEvent<'_>) -> bool {
    model.asked_at(reply.call).is_some_and(|asked| reply.at > asked + PATIENCE_MIN)
}
