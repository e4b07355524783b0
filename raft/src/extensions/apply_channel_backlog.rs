//! Estimates which entries the service has already received from the apply channel, for `Raft::state_bytes`.
//!
//! `last_applied` runs ahead of the service, because it also covers the batch that the applier is still sending and the
//! messages that are queued in the channel.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use labsim::channel::Sender;

use crate::interface::ApplyMsg;
use crate::message::Index;

/// Tracks the messages that the applier thread has sent but the service has not received yet.
pub(crate) struct Backlog {
    /// The log index of the last message that the applier thread has begun to send to the service.
    #[allow(clippy::disallowed_types, reason = "used only for an estimate, so no thread switch is needed")]
    last_sent: std::sync::atomic::AtomicU64,
    /// The apply channel's sender. The reference is weak, so that the channel disconnects when the applier thread ends.
    channel: Weak<Sender<ApplyMsg>>,
}

impl Backlog {
    pub(crate) fn of(channel: &Arc<Sender<ApplyMsg>>) -> Self {
        Self { last_sent: 0.into(), channel: Arc::downgrade(channel) }
    }

    pub(crate) fn note_sending(&self, index: Index) {
        self.last_sent.store(index, Ordering::Relaxed);
    }

    /// Estimates the log index of the last entry that the service has taken from the apply channel.
    pub(crate) fn last_received(&self) -> Index {
        let waiting = self.channel.upgrade().map_or(0, |channel| channel.len());
        self.last_sent.load(Ordering::Relaxed).saturating_sub(waiting as Index)
    }
}
