//! Decides when to save the persistent state, which must be on disk before another server relies on it (Figure 2).
//!
//! One thread, the saver, writes the changes under the lock and syncs them with the lock released. A reply waits until
//! the sync is done. A leader sends its new entries while it saves them, and counts its own copy afterwards.
//!
//! `state.group_commit` is the queue of the replies that wait, and the saver's status: idle between two syncs, and closed
//! once the saver has ended.
//!
//! The files are in `persist.rs`.

use labsim::channel;

use crate::extensions::AfterSync;
use crate::message::EntryId;
use crate::peer::Raft;
use crate::persist::Unsaved;
use crate::state::State;

impl Raft {
    /// Changes the state by running `body` under the lock, and delays the result until the persistent state is on disk.
    /// The callback `then` receives the result, usually to send it as a reply.
    ///
    /// Figure 2 wants the persistent state "updated on stable storage before responding to RPCs" (Persistent). The
    /// result waits even if `body` has changed nothing, since it may rely on an earlier change that is not synced yet.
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
                // The saver has ended. A server that was killed still replies, so this thread saves.
                state.write_unsaved(&self.disk);
                self.disk.sync();
            } else if state.unsaved != Unsaved::default() || !state.group_commit.is_idle() {
                // Some state is not written yet, or not synced yet. The saver runs `then` after its sync.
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
        // The caller may hold a lock of its own: the saver needs only the state's lock, and waits only for the disk.
        labsim::sync::brief_wait(|| saved_rx.recv()).expect("the saver ends only when no callback waits")
    }

    /// Runs the saver thread until the server is killed. It writes and syncs the state whenever a reply or a leader's
    /// new entry needs that.
    pub(crate) fn run_saver(&self) {
        while let Some((last, mut callbacks)) = self.wait_and_write() {
            self.disk.sync();
            self.with_state(|state| {
                // The saver is idle again. If no state has changed during the sync, newer replies leave with it too.
                state.end_sync(&mut callbacks);
                // A leader's own copy of these entries counts from now on.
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
    /// Returns true if the thread that saves the state should start a disk sync now. That is so if it is idle, and a
    /// reply or a leader's new entry waits to be made durable.
    pub(crate) fn is_saving_due(&self) -> bool {
        let has_new_entry = self.is_leader() && self.unsaved.log_from.is_some();
        self.group_commit.is_idle() && (self.group_commit.has_callbacks() || has_new_entry)
    }
}
