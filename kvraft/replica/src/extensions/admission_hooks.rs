//! Lets a server keep account of its uncommitted commands, so that it can limit them.

use raft::Index;

use crate::pending_calls::{Callback, LogPosition};
use crate::replica::{Machine, Replica};

#[doc(hidden)]
impl<M: Machine> Replica<M> {
    /// Lets a retry wait for the log entry at `position`, which an earlier attempt of the same command has appended.
    pub fn take_over(&self, position: LogPosition, then: Callback<M::Answer>) {
        let deadline = self.answer_deadline();
        self.with_state(|state| state.pending.take_over(position, deadline, then));
    }

    /// Runs `body` on this server's machine, and also returns the last applied index. The machine may lag behind the
    /// log, so this is no linearizable read.
    pub fn peek<T>(&self, body: impl FnOnce(&M) -> T) -> (Index, T) {
        let state = self.state.lock();
        (state.last_applied, body(&state.machine))
    }
}
