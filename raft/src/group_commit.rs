//! Lets all replies that become due during one disk sync share the next sync (group commit, §10.2.1 of the thesis).
//!
//! Each pending reply is stored as a callback instead of blocking a thread. A slow or full disk therefore delays only
//! the replies that depend on it.
//!
//! The saver's loop is in `save.rs`.

use labsim::time::Instant;

use crate::persist::Unsaved;
use crate::state::State;

/// A callback that runs once the state is on disk, usually to send a reply.
pub(crate) type AfterSync = Box<dyn FnOnce() + Send>;

/// The callbacks that are waiting for the next disk sync, and the status of the saver thread.
#[derive(Default)]
pub(crate) struct GroupCommit {
    saver: SaverStatus,
    callbacks: Vec<AfterSync>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum SaverStatus {
    #[default]
    Idle,
    Syncing {
        since: Instant,
    },
    Ended,
}

impl GroupCommit {
    pub(crate) fn is_idle(&self) -> bool {
        self.saver == SaverStatus::Idle
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.saver == SaverStatus::Ended
    }

    pub(crate) fn push(&mut self, callback: AfterSync) {
        self.callbacks.push(callback);
    }

    pub(crate) fn has_callbacks(&self) -> bool {
        !self.callbacks.is_empty()
    }

    /// Returns when the current disk sync began, or `None` if no sync is running.
    pub(crate) fn syncing_since(&self) -> Option<Instant> {
        let SaverStatus::Syncing { since } = self.saver else { return None };
        Some(since)
    }

    pub(crate) fn begin_sync(&mut self) {
        self.saver = SaverStatus::Syncing { since: Instant::now() };
    }

    /// Removes and returns the callbacks, usually replies, that are to run when the current disk sync ends. Callbacks
    /// that are added later wait for the next sync.
    pub(crate) fn take_callbacks(&mut self) -> Vec<AfterSync> {
        std::mem::take(&mut self.callbacks)
    }

    /// Records that the saver thread has exited because the server was killed, and will not sync again.
    pub(crate) fn close(&mut self) {
        self.saver = SaverStatus::Ended;
    }
}

impl State {
    /// Records that a disk sync has ended. If nothing new needs saving, the replies that were queued during the sync
    /// are safe to send too, so they are added to `callbacks` for the caller to run.
    pub(crate) fn end_sync(&mut self, callbacks: &mut Vec<AfterSync>) {
        self.group_commit.saver = SaverStatus::Idle;
        if self.unsaved == Unsaved::default() {
            callbacks.append(&mut self.group_commit.callbacks);
        }
    }
}
