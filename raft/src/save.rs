//! Decides when to save the persistent state, which must be on disk before another server relies on it (Figure 2).
//!
//! A dedicated thread, the saver, writes changes while holding the lock, and then syncs them without the lock. Replies
//! are held back until the sync completes. A leader replicates new entries in parallel with saving them, but counts its
//! own copy toward a majority only after the sync.
//!
//! `state.group_commit` holds the queue of pending replies and the saver's status. The status is *idle* between syncs,
//! and *closed* once the saver has exited.
//!
//! See `persist.rs` for the file formats.

use labsim::channel;

use crate::group_commit::AfterSync;
use crate::message::EntryId;
use crate::peer::Raft;
use crate::persist::Unsaved;
use crate::state::State;

impl Raft {
    /// Changes the state by running `body` under the lock, and delays the result until the persistent state is on disk.
    /// The callback `then` receives the result, usually to send it as a reply.
    ///
    /// Figure 2 requires persistent state to be "updated on stable storage before responding to RPCs" (Persistent). The
    /// result is held back even if `body` changed nothing, since it may depend on an earlier, unsynced change.
    #[track_caller]
    pub(crate) fn persist_then<T: Send + 'static>(
        &self,
        body: impl FnOnce(&mut State) -> T,
        then: impl FnOnce(T) + Send + 'static,
    ) {
        let run_now = self.with_state(|state| {
            let result = body(state);
            let then = move || then(result);
            if state.group_commit.is_closed() {
                // The saver has exited, but a killed server still answers RPCs, so save on this thread.
                state.write_unsaved(&self.disk);
                self.disk.sync();
            } else if state.unsaved != Unsaved::default() || !state.group_commit.is_idle() {
                // Some changes have not been written or synced yet. The saver will run `then` once they are.
                state.group_commit.push(Box::new(then));
                return None;
            }
            Some(then)
        });
        if let Some(then) = run_now {
            then();
        }
    }

    /// Runs `body` on the locked state, and returns its result once the persistent state is on disk.
    #[track_caller]
    pub(crate) fn persist<T: Send + 'static>(&self, body: impl FnOnce(&mut State) -> T) -> T {
        let (saved_tx, saved_rx) = channel::bounded(1);
        self.persist_then(body, move |result| _ = saved_tx.send(result));
        // Blocking is safe even if the caller holds another lock, because the saver only needs the state lock and only
        // waits for the disk.
        labsim::sync::brief_wait(|| saved_rx.recv()).expect("the saver ends only when no callback waits")
    }

    /// Runs the saver thread, which writes and syncs the state whenever a reply or a leader's new entry is waiting for
    /// a sync. Returns when the server is killed.
    pub(crate) fn run_saver(&self) {
        while let Some((last, mut callbacks)) = self.wait_and_write() {
            self.disk.sync();
            self.with_state(|state| {
                // Mark the saver as idle. If nothing changed during the sync, also release the replies queued since it
                // began.
                state.end_sync(&mut callbacks);
                // The entries are now durable, so a leader can count its own copy toward a majority.
                state.last_saved = last;
                state.advance_commit_by_majority();
            });
            callbacks.into_iter().for_each(|then| then());
        }
    }

    /// Waits for unsaved state, and writes it without syncing. Returns the last written entry and the callbacks to run
    /// after the sync, or `None` if this server was killed.
    fn wait_and_write(&self) -> Option<(EntryId, Vec<AfterSync>)> {
        let mut state = self.lock();
        self.something_to_save.wait_while(&mut state, |state| !state.killed && !state.is_saving_due());
        if !state.is_saving_due() {
            state.group_commit.close();
            return None;
        }
        state.group_commit.begin_sync();
        state.write_unsaved(&self.disk);
        Some((state.log.last(), state.group_commit.take_callbacks()))
    }
}

impl State {
    /// Returns true if the saver should start a disk sync now: it is idle, and a reply or a leader's new entry is
    /// waiting for a sync.
    pub(crate) fn is_saving_due(&self) -> bool {
        let has_new_entry = self.is_leader() && self.unsaved.log_from.is_some();
        self.group_commit.is_idle() && (self.group_commit.has_callbacks() || has_new_entry)
    }
}
