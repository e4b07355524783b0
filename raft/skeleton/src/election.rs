//! Elects a leader, as in §5.2 and §5.4.1 of the paper. You write this in lab 2A.

use std::sync::Arc;

use crate::message::{RequestVoteArgs, RequestVoteReply};
use crate::peer::Raft;

impl Raft {
    /// Starts an election whenever this server has heard no leader for an election timeout. Returns when
    /// the server was killed.
    pub(crate) fn run_elections(self: &Arc<Self>) {
        panic!("2A: not implemented yet: raft/docs/2a.md")
    }

    /// Handles a candidate's RequestVote RPC.
    pub(crate) fn answer_request_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        let _ = args;
        panic!("2A: not implemented yet: raft/docs/2a.md")
    }
}
