//! Declines read-only requests that would bypass the log (end of §8 of the paper).

use labsim::time::Instant;

use crate::interface::ReadError;
use crate::message::Index;
use crate::peer::Raft;

impl Raft {
    /// Asks for the index at which a service could serve a linearizable read without appending to the log.
    ///
    /// # Errors
    ///
    /// Always returns [`ReadError::NothingCommitted`], which tells the service to send the read through the log.
    pub fn read_index(&self, _deadline: Instant) -> Result<Index, ReadError> {
        Err(ReadError::NothingCommitted)
    }
}
