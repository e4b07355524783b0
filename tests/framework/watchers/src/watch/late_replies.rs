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
    #[cold]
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
