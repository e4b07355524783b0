//! Defines the events that [`Lab::observe`] passes to a custom test. The events use the message types of this
//! workspace's Raft implementation.

use std::time::Duration;

use grading::harness::{self, Events, Lab, Reports};
use grading::topology::Topology;
use labrpc::{Message, ObservedMessage};
use labsim::node::Node;
use raft::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

/// An action of a server that a test can observe.
#[derive(Clone, Copy, Debug)]
pub enum ServerEvent<'a> {
    /// A server sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// A server has accepted a command.
    Accepts {
        /// The number of the server that accepted the command.
        server: usize,
    },
    /// A server's service has applied a command.
    Applies {
        /// The number of the server that applied the command.
        server: usize,
        /// True if no server has applied that log index before.
        is_first: bool,
    },
    /// A server's service has received a snapshot to install.
    InstallsSnapshot {
        /// The number of the server whose service received the snapshot.
        server: usize,
    },
    /// A server has saved a snapshot of its service.
    SnapshotSaved {
        /// The number of the server that saved the snapshot.
        server: usize,
    },
    /// A server has written to its disk, or synced it.
    Writes {
        /// The number of the server that wrote to its disk.
        server: usize,
        /// True if the write made a file shorter.
        is_cut: bool,
    },
}

/// A Raft message at the moment when it is sent or received.
#[derive(Clone, Copy, Debug)]
pub struct MessageEvent<'a> {
    /// When the message leaves or arrives.
    pub at: Duration,
    /// The number of the RPC that the message belongs to. A reply has the same number as its request.
    pub call: u64,
    /// The server that sends the message.
    pub from: ServerId,
    /// The server that the message is addressed to.
    pub to: ServerId,
    /// True if the message is being sent, and false if it is being received.
    pub leaves: bool,
    /// The contents of the message.
    pub said: RaftMessage<'a>,
}

/// A request or a reply of one of the RPCs in Figures 2 and 13 of the Raft paper.
#[derive(Clone, Copy, Debug)]
pub enum RaftMessage<'a> {
    /// A candidate asks for a vote.
    RequestVote(&'a RequestVoteArgs),
    /// The reply to a RequestVote.
    Vote(&'a RequestVoteReply),
    /// A leader sends entries, or a heartbeat without any.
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
    /// Converts a message that was observed on the network. Returns `None` if it is not a Raft message.
    pub fn read(at: Duration, message: &ObservedMessage<'a>) -> Option<Self> {
        let said = RaftMessage::read(message.value)?;
        let topology = Topology::current();
        let server = |node: Node| ServerId(topology.locate(node.id()).map_or(node.id().0, |(_, server)| server));
        let (from, to) = (server(message.from()), server(message.to()));
        Some(Self { at, call: message.call, from, to, leaves: message.is_leaving(), said })
    }

    /// Returns the term in the message, which is the sender's term at the time when it built the message.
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

    /// True if the message is a reply to AppendEntries or InstallSnapshot, the requests that only a leader sends. A
    /// reply to RequestVote does not count, even if the candidate has become leader by then.
    pub fn answers_a_leader(&self) -> bool {
        matches!(self.said, RaftMessage::Appended(_) | RaftMessage::Installed(_))
    }

    /// True for a request that only the leader of its term may send.
    pub fn is_a_leaders(&self) -> bool {
        matches!(self.said, RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_))
    }
}

/// A marker type that selects the event type for `Lab::observe`. The callback receives a `ServerEvent` whose messages
/// use the types of this workspace's Raft.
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
            Known::Accepts { server } => ServerEvent::Accepts { server },
            Known::Applies { server, is_first } => ServerEvent::Applies { server, is_first },
            Known::InstallsSnapshot { server } => ServerEvent::InstallsSnapshot { server },
            Known::SnapshotSaved { server } => ServerEvent::SnapshotSaved { server },
            Known::Writes { server, is_cut } => ServerEvent::Writes { server, is_cut },
        });
    }
}
