//! Elects a leader, as in §5.2 and §5.4.1 of the paper. You write this in lab 2A.
//!
//! Use threads, locks, the clock and random numbers from `labsim` instead of std. Do not write `async` code.

use std::sync::Arc;

use labsim::time::{Duration, Instant};
use labsim::{rand, thread};

use crate::message::{EntryId, RequestVoteArgs, RequestVoteReply};
use crate::peer::{ELECTION_TIMEOUT, Raft};
use crate::view::RoleName;

impl Raft {
    /// Starts an election whenever this server has not heard from a leader for an election timeout. Returns once
    /// the server has been killed.
    pub(crate) fn run_elections(self: &Arc<Self>) {
        panic!("2A: not implemented yet: raft/docs/2a.md")
    }

    /// Sends a RequestVote to `ends[peer]` without waiting for the reply. Use the same pattern for other RPCs.
    fn send_request_vote(self: &Arc<Self>, peer: usize, args: RequestVoteArgs) {
        let raft = Arc::clone(self);
        // A call can take seconds, so it runs on its own thread, without the lock. Reports show the thread's name.
        thread::spawn(format!("ask S{peer}"), move || {
            // An error means that the request or its reply was lost.
            if let Ok(reply) = raft.ends[peer].call::<RequestVoteArgs, RequestVoteReply>("RequestVote", &args) {
                let _ = reply; // 2A, task 4: take the lock with `raft.lock()`, and handle the reply.
            }
        });
    }

    /// Handles a candidate's RequestVote RPC.
    pub(crate) fn answer_request_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        let _ = args;
        panic!("2A: not implemented yet: raft/docs/2a.md")
    }
}
