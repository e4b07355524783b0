//! When the persistent state is saved: before a promise leaves, by one thread, with the lock open.
//!
//! The saver writes all that is unsaved under the lock, and syncs without it. Promises wait in a list until a sync is
//! done that began after them. So all that comes during one sync shares the next, and a slow or full disk delays
//! promises and nothing else. A leader saves its entries while it sends them (§10.2.1 of Ongaro's thesis).
//!
//! Boundary: order. The files are in `persist.rs`.

use labsim::time::Instant;
use labsim::{channel, note};

use crate::message::EntryId;
use crate::peer::Raft;
use crate::persist::Unsaved;
use crate::state::State;

/// Lets a promise leave.
pub(crate) type Promise = Box<dyn FnOnce() + Send>;

/// What the saver is doing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Saver {
    Idle,
    Syncing { since: Instant },
    Ended,
}

impl Raft {
    /// As `with_state`, for a section whose result is a promise to others: `then` gets it when it is on disk.
    ///
    /// Figure 2 wants the persistent state "updated on stable storage before responding to RPCs" (Persistent). A
    /// section that has changed nothing may rely on what an earlier one has changed, and so it waits too.
    #[track_caller]
    pub(crate) fn promise_then<T: Send + 'static>(
        &self,
        body: impl FnOnce(&mut State) -> T,
        then: impl FnOnce(T) + Send + 'static,
    ) {
        let is_saved = self.with_state(|state| {
            let result = body(state);
            let promise = move || then(result);
            if state.saver == Saver::Ended {
                state.write_unsaved(&self.disk); // A server that was killed still answers.
                self.disk.sync();
            } else if state.saver != Saver::Idle || state.unsaved != Unsaved::default() {
                state.promised.push(Box::new(promise));
                return None;
            }
            Some(promise)
        });
        if let Some(promise) = is_saved {
            promise();
        }
    }

    /// The same for a thread that may wait: returns the result when it is on disk.
    #[track_caller]
    pub(crate) fn promise<T: Send + 'static>(&self, body: impl FnOnce(&mut State) -> T) -> T {
        let (saved_tx, saved_rx) = channel::bounded(1);
        self.promise_then(body, move |result| _ = saved_tx.send(result));
        // The caller may hold a lock of its own: the saver needs none but the state's, and waits only for the disk.
        labsim::sync::brief_wait(|| saved_rx.recv()).expect("the saver ends only when no promise waits")
    }

    /// Saves whenever something waits for that. Ends when this server is killed.
    pub(crate) fn run_saver(&self) {
        while let Some((last, mut promised)) = self.write_next() {
            self.disk.sync();
            self.with_state(|state| {
                state.saver = Saver::Idle;
                if state.unsaved == Unsaved::default() {
                    promised.append(&mut state.promised); // They have only waited for this sync.
                }
                // A leader's own copy counts from now on, as a promise like any other.
                state.last_saved = last;
                state.advance_commit_by_majority();
            });
            promised.into_iter().for_each(|promise| promise());
        }
    }

    /// Waits until there is something to save, and writes it. Returns the last entry that is written, and the promises
    /// that wait for it; None if this server was killed.
    fn write_next(&self) -> Option<(EntryId, Vec<Promise>)> {
        let mut state = self.lock();
        self.something_to_save.wait_while(&mut state, |state| !state.killed && !state.is_saving_due());
        if !state.is_saving_due() {
            state.saver = Saver::Ended;
            return None;
        }
        state.saver = Saver::Syncing { since: Instant::now() };
        state.write_unsaved(&self.disk);
        Some((state.log.last(), std::mem::take(&mut state.promised)))
    }
}

impl State {
    /// A leader can commit without its disk, and not make snapshots: in the end its log would fill the memory.
    pub(crate) fn step_down_without_disk(&mut self, now: Instant) {
        if self.is_leader() && matches!(self.saver, Saver::Syncing { since } if self.is_away(since, now)) {
            note!("election", "{} gives up term {}: its disk does not sync", self.me, self.current_term);
            self.become_follower();
        }
    }

    /// True if the saver is free, and a promise or a leader's new entry waits for it.
    pub(crate) fn is_saving_due(&self) -> bool {
        self.saver == Saver::Idle && (!self.promised.is_empty() || self.is_leader() && self.unsaved.log_from.is_some())
    }
}
