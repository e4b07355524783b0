//! Confirms read-only requests without a log entry (end of §8 of the paper). This is optional, for lab 3A.

use labsim::time::Instant;

use crate::interface::ReadError;
use crate::message::Index;
use crate::peer::Raft;

impl Raft {
    /// Waits until this server has confirmed that it still leads, and returns the index for a linearizable read. A
    /// service that has applied the log up to that index reflects every command that was committed before this call.
    ///
    /// # Errors
    ///
    /// See [`ReadError`]. Returns [`ReadError::TimedOut`] if the server cannot confirm its leadership by `deadline`.
    pub fn read_index(&self, deadline: Instant) -> Result<Index, ReadError> {
        let _ = deadline; // Optional: see raft/docs/interface.md.
        Err(ReadError::NothingCommitted)
    }
}
