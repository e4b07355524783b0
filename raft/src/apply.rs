//! How the service learns what is committed (Figure 2, AllServers.1).
//!
//! Boundary: order. Does not know what the service does with it.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use labsim::channel::Sender;

use crate::interface::ApplyMsg;
use crate::message::Index;
use crate::peer::Raft;
use crate::state::State;

impl Raft {
    /// Sends to the service what is committed, each thing once in this life. Ends
    /// when this server is killed, or the service is gone.
    ///
    /// The only thread that moves `last_applied`. So the lock may be open while
    /// this sends, and the order is kept.
    pub(crate) fn run_applier(&self, apply: &Sender<ApplyMsg>) {
        while let Some(messages) = self.next_to_apply() {
            for message in messages {
                self.delivery.sent.store(message.index(), Ordering::Relaxed);
                // With the lock open: the service may call `start` meanwhile.
                if apply.send(message).is_err() {
                    return;
                }
            }
        }
    }

    /// Waits until something is committed that was not applied. None if this
    /// server was killed.
    fn next_to_apply(&self) -> Option<Vec<ApplyMsg>> {
        let mut state = self.lock();
        // AllServers.1.
        self.commit_advanced.wait_while(&mut state, |state| !state.killed && state.last_applied == state.commit_index);
        if state.killed {
            return None;
        }
        let messages = state.take_unapplied();
        state.check_invariants();
        Some(messages)
    }
}

/// How far the service has come. `last_applied` is ahead of it by a whole batch, and by what waits in the channel.
pub(crate) struct Delivery {
    /// The index of the last message that the applier has begun to send.
    #[allow(clippy::disallowed_types, reason = "only an estimate reads it, so it needs no thread switch")]
    sent: std::sync::atomic::AtomicU64,
    /// The applier owns the sender, so that the channel is disconnected when the applier ends.
    channel: Weak<Sender<ApplyMsg>>,
}

impl Delivery {
    pub(crate) fn by(channel: &Arc<Sender<ApplyMsg>>) -> Self {
        Self { sent: 0.into(), channel: Arc::downgrade(channel) }
    }

    /// About the index of the last message that the service has received.
    pub(crate) fn received(&self) -> Index {
        let waiting = self.channel.upgrade().map_or(0, |channel| channel.len());
        self.sent.load(Ordering::Relaxed).saturating_sub(waiting as Index)
    }
}

impl State {
    /// What is committed and was not applied yet, which from now on it is.
    pub(crate) fn take_unapplied(&mut self) -> Vec<ApplyMsg> {
        let base = self.log.base();
        let mut messages = Vec::new();
        if self.last_applied < base.index {
            // The entries are gone; the snapshot is what they came to.
            messages.push(ApplyMsg::Snapshot { index: base.index, term: base.term, data: self.snapshot.data.clone() });
            self.last_applied = base.index;
        }
        let count = usize::try_from(self.commit_index - self.last_applied).expect("a log fits in memory");
        let entries = self.log.entries_from(self.last_applied + 1, count).iter();
        messages.extend((self.last_applied + 1..).zip(entries).map(|(index, entry)| ApplyMsg::Command {
            index,
            term: entry.term,
            command: entry.command.clone(),
        }));
        self.last_applied = self.commit_index;
        messages
    }
}
