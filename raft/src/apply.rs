//! Delivers committed entries to the service through the apply channel (Figure 2, AllServers.1).

use labsim::channel::Sender;

use crate::interface::ApplyMsg;
use crate::peer::Raft;
use crate::state::State;

impl Raft {
    /// Sends each committed entry to the service, once and in order. Returns when this server is killed, or when the
    /// service has dropped its receiver.
    ///
    /// No other thread advances `last_applied`, so entries stay in order even though they are sent without the lock.
    pub(crate) fn run_applier(&self, apply: &Sender<ApplyMsg>) {
        while let Some(messages) = self.wait_for_commits() {
            for message in messages {
                self.backlog.note_sending(message.index()); // Extension: bookkeeping only; never blocks.
                // Send without holding the lock, because the service may call `start` before it receives.
                if apply.send(message).is_err() {
                    return;
                }
            }
        }
    }

    /// Waits for newly committed entries, and returns them as messages for the service. Returns `None` if this server
    /// was killed.
    fn wait_for_commits(&self) -> Option<Vec<ApplyMsg>> {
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

impl State {
    /// Returns the committed entries that have not been applied yet, and advances `last_applied`.
    pub(crate) fn take_unapplied(&mut self) -> Vec<ApplyMsg> {
        let base = self.log.base();
        let mut messages = Vec::new();
        if self.last_applied < base.index {
            // These entries have been compacted, so send the snapshot instead.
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
