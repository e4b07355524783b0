//! Defines `MessageEvent`, which notifies the watchers that a Raft message was sent or delivered.
//!
//! Messages alone are enough to check much of Figure 3, even if a server publishes no views. Each message identifies
//! its term and its sender, so checking a property takes only one table lookup.

use std::time::Duration;

use labrpc::{CallPhase, Message, ObservedMessage};
use raft_interface::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

use crate::student::Contents;

/// The sending or the delivery of a Raft message between two servers.
#[derive(Clone, Copy, Debug)]
pub struct MessageEvent<'a> {
    /// When the message leaves or arrives.
    pub at: Duration,
    /// The number of the RPC, which a request and its reply share.
    pub call: u64,
    /// The server that sends the message.
    pub from: ServerId,
    /// The server that receives the message.
    pub to: ServerId,
    /// True if the event is the sending of the message, and false if it is the delivery.
    pub leaves: bool,
    /// The message's contents.
    pub payload: RaftMessage<'a>,
    /// The message as a value of the student's own type.
    pub own: &'a dyn Message,
}

/// A borrowed Raft request or reply, as in Figures 2 and 13 of the paper.
#[derive(Clone, Copy, Debug)]
pub enum RaftMessage<'a> {
    /// A candidate asks for a vote.
    RequestVote(&'a RequestVoteArgs),
    /// The reply to a RequestVote.
    Vote(&'a RequestVoteReply),
    /// A leader sends entries, or a heartbeat without entries.
    AppendEntries(&'a AppendEntriesArgs),
    /// The reply to an AppendEntries.
    Appended(&'a AppendEntriesReply),
    /// A leader sends its snapshot.
    InstallSnapshot(&'a InstallSnapshotArgs),
    /// The reply to an InstallSnapshot.
    Installed(&'a InstallSnapshotReply),
}

impl<'a> MessageEvent<'a> {
    /// Builds the event for a network message between two servers of one group. Returns `None` if it is not one of
    /// Raft's RPCs.
    #[inline]
    pub fn read(observed: &ObservedMessage<'a>, from: ServerId, to: ServerId, contents: &'a Contents) -> Option<Self> {
        let is_request = matches!(observed.phase, CallPhase::RequestLeaves | CallPhase::RequestArrives);
        let payload = match (observed.method, is_request, contents) {
            ("RequestVote", true, Contents::RequestVoteArgs(args)) => RaftMessage::RequestVote(args),
            ("RequestVote", false, Contents::RequestVoteReply(reply)) => RaftMessage::Vote(reply),
            ("AppendEntries", true, Contents::AppendEntriesArgs(args)) => RaftMessage::AppendEntries(args),
            ("AppendEntries", false, Contents::AppendEntriesReply(reply)) => RaftMessage::Appended(reply),
            ("InstallSnapshot", true, Contents::InstallSnapshotArgs(args)) => RaftMessage::InstallSnapshot(args),
            ("InstallSnapshot", false, Contents::InstallSnapshotReply(reply)) => RaftMessage::Installed(reply),
            _ => return None,
        };
        let at = labsim::elapsed();
        Some(Self { at, call: observed.call, from, to, leaves: observed.is_leaving(), payload, own: observed.value })
    }

    /// Returns the term in the message, which was the sender's term when it built the message.
    pub fn term(&self) -> Term {
        match self.payload {
            RaftMessage::RequestVote(args) => args.term,
            RaftMessage::Vote(reply) => reply.term,
            RaftMessage::AppendEntries(args) => args.term,
            RaftMessage::Appended(reply) => reply.term,
            RaftMessage::InstallSnapshot(args) => args.term,
            RaftMessage::Installed(reply) => reply.term,
        }
    }

    /// Returns true for a reply to AppendEntries or InstallSnapshot, which are the requests that only leaders send.
    pub(crate) fn answers_a_leader(&self) -> bool {
        matches!(self.payload, RaftMessage::Appended(_) | RaftMessage::Installed(_))
    }

    /// True for a request that only the leader of its term may send.
    pub fn is_a_leaders(&self) -> bool {
        matches!(self.payload, RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_))
    }
}
