//! Replicates the log, as in §5.3 and §5.4.2 of the paper. You write this in lab 2B, and the heartbeats in lab 2A.

use std::sync::Arc;

use bytes::Bytes;
use labsim::time::{Duration, Instant};
use labsim::{rand, thread};

use crate::interface::StartError;
use crate::message::{AppendEntriesArgs, AppendEntriesReply, EntryId};
use crate::peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL, Raft};
use crate::view::RoleName;

impl Raft {
    /// Appends a command to the log if this server is the leader. Returns immediately with the index and term that the
    /// command will have *if* it is committed. The command does not have to be on disk yet.
    ///
    /// The service knows that the command was committed when it receives an entry with this index and term. If the
    /// entry at this index has a different term, the command was lost.
    ///
    /// # Errors
    ///
    /// Returns [`StartError::NotLeader`] or [`StartError::Killed`] if the command was not appended. In that case, this
    /// call will never cause the command to be applied.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        let _ = command;
        panic!("2B: not implemented yet: raft/docs/2b.md")
    }

    /// Handles a leader's AppendEntries RPC.
    pub(crate) fn answer_append_entries(&self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        let _ = args;
        panic!("2A: not implemented yet: raft/docs/2a.md")
    }
}
