//! The messages between servers, as watchers see them.
//!
//! A server that is watched in this way need not publish anything: its messages are enough for much
//! of Figure 3. The messages of a term name their sender, so each promise needs only one look-up in
//! a table.

use std::time::Duration;

use labrpc::{CallPhase, Message, ObservedMessage};
use raft_interface::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

use crate::student::Contents;

/// A message at one end of its path.
#[derive(Clone, Copy, Debug)]
pub struct MessageEvent<'a> {
    /// When.
    pub at: Duration,
    /// The number of its call: a reply has the number of its request.
    pub call: u64,
    /// The server that sends it.
    pub from: ServerId,
    /// The server that receives it.
    pub to: ServerId,
    /// True when it leaves, false when it arrives.
    pub leaves: bool,
    /// Its contents.
    pub said: RaftMessage<'a>,
    /// The same, in the student's own type.
    pub own: &'a dyn Message,
}

/// The messages of Figures 2 and 13.
#[derive(Clone, Copy, Debug)]
pub enum RaftMessage<'a> {
    /// A candidate asks for a vote.
    RequestVote(&'a RequestVoteArgs),
    /// The answer to that request.
    Vote(&'a RequestVoteReply),
    /// A leader sends entries, or none.
    AppendEntries(&'a AppendEntriesArgs),
    /// The answer to those entries.
    Appended(&'a AppendEntriesReply),
    /// A leader sends its snapshot.
    InstallSnapshot(&'a InstallSnapshotArgs),
    /// The answer to that snapshot.
    Installed(&'a InstallSnapshotReply),
}

impl<'a> MessageEvent<'a> {
    /// The message that an observer of the network received. None if it is not one of Raft's.
    pub fn read(at: Duration, observed: &ObservedMessage<'a>, contents: &'a Contents) -> Option<Self> {
        let is_request = matches!(observed.moment, CallPhase::RequestLeaves | CallPhase::RequestArrives);
        let said = match (observed.method, is_request, contents) {
            ("RequestVote", true, Contents::RequestVoteArgs(args)) => RaftMessage::RequestVote(args),
            ("RequestVote", false, Contents::RequestVoteReply(reply)) => RaftMessage::Vote(reply),
            ("AppendEntries", true, Contents::AppendEntriesArgs(args)) => RaftMessage::AppendEntries(args),
            ("AppendEntries", false, Contents::AppendEntriesReply(reply)) => RaftMessage::Appended(reply),
            ("InstallSnapshot", true, Contents::InstallSnapshotArgs(args)) => RaftMessage::InstallSnapshot(args),
            ("InstallSnapshot", false, Contents::InstallSnapshotReply(reply)) => RaftMessage::Installed(reply),
            _ => return None,
        };
        // A lab makes its servers before any other node.
        let server = |node: labsim::node::Node| ServerId(node.id().0);
        let (from, to) = (server(observed.from()), server(observed.to()));
        Some(Self { at, call: observed.call, from, to, leaves: observed.leaves(), said, own: observed.value })
    }

    /// The term in the message, which is its sender's when it was made.
    pub fn term(&self) -> Term {
        match self.said {
            RaftMessage::RequestVote(args) => args.term,
            RaftMessage::Vote(reply) => reply.term,
            RaftMessage::AppendEntries(args) => args.term,
            RaftMessage::Appended(reply) => reply.term,
            RaftMessage::InstallSnapshot(args) => args.term,
            RaftMessage::Installed(reply) => reply.term,
        }
    }

    /// True if it answers a leader. A vote answers a candidate, and may arrive when the candidate leads.
    pub fn answers_a_leader(&self) -> bool {
        matches!(self.said, RaftMessage::Appended(_) | RaftMessage::Installed(_))
    }

    /// True if only the leader of its term may send it.
    pub fn is_a_leaders(&self) -> bool {
        matches!(self.said, RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_))
    }
}
