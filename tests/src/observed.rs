//! What [`Lab::observe`] shows to a test of one's own: messages with the types of this workspace's Raft.

use std::time::Duration;

use grading::harness::{self, Events, Lab, Reports};
use grading::topology::Topology;
use labrpc::{Message, ObservedMessage};
use labsim::node::Node;
use raft::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

/// Something that a server does.
#[derive(Clone, Copy, Debug)]
pub enum ServerEvent<'a> {
    /// A server sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// A server has accepted a command.
    Takes {
        /// The server.
        server: usize,
    },
    /// A server's service has applied a command.
    Applies {
        /// The server.
        server: usize,
        /// No server has applied that index before.
        is_first: bool,
    },
    /// A server's service has received a snapshot to install.
    SnapshotTold {
        /// The server.
        server: usize,
    },
    /// A server has saved a snapshot of its service.
    SnapshotSaved {
        /// The server.
        server: usize,
    },
    /// A server has written to its disk, or synced it.
    Writes {
        /// The server.
        server: usize,
        /// A file has become shorter.
        is_cut: bool,
    },
}

/// A message at one end of its path.
#[derive(Clone, Copy, Debug)]
pub struct MessageEvent<'a> {
    /// When the message leaves or arrives.
    pub at: Duration,
    /// The number of its call: a reply has the number of its request.
    pub call: u64,
    /// The server that sends it.
    pub from: ServerId,
    /// The server that receives it.
    pub to: ServerId,
    /// True when it leaves, false when it arrives.
    pub leaves: bool,
    /// The contents of the message.
    pub said: RaftMessage<'a>,
}

/// The messages of Figures 2 and 13.
#[derive(Clone, Copy, Debug)]
pub enum RaftMessage<'a> {
    /// A candidate asks for a vote.
    RequestVote(&'a RequestVoteArgs),
    /// The reply to a RequestVote.
    Vote(&'a RequestVoteReply),
    /// A leader sends entries, or none.
    AppendEntries(&'a AppendEntriesArgs),
    /// The reply to an AppendEntries.
    Appended(&'a AppendEntriesReply),
    /// A leader sends its snapshot.
    InstallSnapshot(&'a InstallSnapshotArgs),
    /// The reply to an InstallSnapshot.
    Installed(&'a InstallSnapshotReply),
}

impl<'a> RaftMessage<'a> {
    fn read(message: &'a dyn Message) -> Option<Self> {
        None.or_else(|| message.downcast_ref().map(Self::AppendEntries))
            .or_else(|| message.downcast_ref().map(Self::Appended))
            .or_else(|| message.downcast_ref().map(Self::RequestVote))
            .or_else(|| message.downcast_ref().map(Self::Vote))
            .or_else(|| message.downcast_ref().map(Self::InstallSnapshot))
            .or_else(|| message.downcast_ref().map(Self::Installed))
    }
}

impl<'a> MessageEvent<'a> {
    /// The message that an observer of the network received. None if it is not one of Raft's.
    pub fn read(at: Duration, message: &ObservedMessage<'a>) -> Option<Self> {
        let said = RaftMessage::read(message.value)?;
        let topology = Topology::current();
        let server = |node: Node| ServerId(topology.locate(node.id()).map_or(node.id().0, |(_, server)| server.0));
        let (from, to) = (server(message.from()), server(message.to()));
        Some(Self { at, call: message.call, from, to, leaves: message.leaves(), said })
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

    /// True for a reply to a leader. A vote is a reply to a candidate, and may arrive when the candidate leads.
    pub fn answers_a_leader(&self) -> bool {
        matches!(self.said, RaftMessage::Appended(_) | RaftMessage::Installed(_))
    }

    /// True for a request that only the leader of its term may send.
    pub fn is_a_leaders(&self) -> bool {
        matches!(self.said, RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_))
    }
}

/// The events of this workspace's Raft.
#[derive(Debug)]
pub enum Own {}

impl Reports<Own> for Lab {}

impl Events for Own {
    type Event<'a> = ServerEvent<'a>;

    fn report(event: &harness::ServerEvent<'_>, callback: &dyn Fn(&ServerEvent<'_>)) {
        use harness::ServerEvent as Known;
        let message;
        callback(&match *event {
            Known::Message(known) => {
                let Some(said) = RaftMessage::read(known.own) else { return };
                let (from, to) = (ServerId(known.from.0), ServerId(known.to.0));
                message = MessageEvent { at: known.at, call: known.call, from, to, leaves: known.leaves, said };
                ServerEvent::Message(&message)
            }
            Known::Takes { server } => ServerEvent::Takes { server },
            Known::Applies { server, is_first } => ServerEvent::Applies { server, is_first },
            Known::SnapshotTold { server } => ServerEvent::SnapshotTold { server },
            Known::SnapshotSaved { server } => ServerEvent::SnapshotSaved { server },
            Known::Writes { server, is_cut } => ServerEvent::Writes { server, is_cut },
        });
    }
}
