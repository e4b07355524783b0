//! Determines which replies a server has definitely seen.
//!
//! A program can abandon a call by making it on one thread while another thread waits for the result with a timeout. A
//! late reply then reaches the server's node but never its Raft code. A reply therefore counts as seen only if it
//! arrives before any reasonable timeout could expire, or if the receiving thread subsequently acquires the server's
//! lock.

use std::time::Duration;

use labsim::thread::{self, ThreadId};
use raft_interface::ServerId;

use super::{ClusterModel, MessageEvent};

/// The minimum time that every program is assumed to wait for a reply: half of the course's heartbeat interval.
const PATIENCE_MIN: Duration = Duration::from_millis(50);

/// Whether a server's Raft code has definitely seen a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Receipt {
    Seen,
    /// The reply arrived late on this server and thread, and the thread has not acquired the server's lock since.
    Doubtful(ServerId, ThreadId),
}

impl Receipt {
    /// Classifies a reply that is arriving now, on the calling thread.
    pub(super) fn of(model: &ClusterModel, reply: &MessageEvent<'_>) -> Self {
        if is_late(model, reply) { Self::Doubtful(reply.to, thread::current().id()) } else { Self::Seen }
    }

    /// Marks the reply as seen if the current thread, which has just held the lock of `server`, received it.
    #[cold]
    pub(super) fn note_view(&mut self, server: ServerId) {
        if matches!(*self, Self::Doubtful(own, thread) if own == server && thread == thread::current().id()) {
            *self = Self::Seen;
        }
    }
}

/// Returns true if `reply` arrived so late that the caller may have abandoned the call.
pub(super) fn is_late(model: &ClusterModel, reply: &MessageEvent<'_>) -> bool {
    model.asked_at(reply.call).is_some_and(|asked| reply.at > asked + PATIENCE_MIN)
}
