//! Lets a server track its uncommitted commands so that it can limit them.

use raft::Index;

use crate::pending_calls::{Callback, LogPosition};
use crate::replica::{Machine, Replica};

#[doc(hidden)]
impl<M: Machine> Replica<M> {
    /// Makes a retry wait for the log entry at `position`, which was appended by an earlier attempt at the same
    /// command.
    pub fn take_over(&self, position: LogPosition, then: Callback<M::Answer>) {
        let deadline = self.answer_deadline();
        self.with_state(|state| state.pending.take_over(position, deadline, then));
    }

    /// Runs `body` on this server's state machine and returns the last applied index along with the result. The state
    /// machine may lag behind the log, so this read is not linearizable.
    pub fn peek<T>(&self, body: impl FnOnce(&M) -> T) -> (Index, T) {
        let state = self.state.lock();
        (state.last_applied, body(&state.machine))
    }
}
