//! What [`Lab::observe`] shows to a test of one's own: messages with the types of this workspace's Raft.

use std::time::Duration;

use grading::harness::{self, Events, Lab, Reports};
use labrpc::{Message, ObservedMessage};
use raft::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

/// Something that a server does.
#[derive(Clone, Copy, Debug)]
pub enum ServerEvent<'a> {
    /// It sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// It has accepted a command.
    Takes {
        /// The server.
        server: usize,
    },
    /// Its service has applied a command.
    Applies {
        /// The server.
        server: usize,
        /// No server has applied that index before.
        is_first: bool,
    },
    /// Its service has received a snapshot to install.
    SnapshotTold {
        /// The server.
        server: usize,
    },
    /// It has saved a snapshot of its service.
    SnapshotSaved {
        /// The server.
        server: usize,
    },
    /// It has written to its disk, or synced it.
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
    pub fn read(at: Duration, passing: &ObservedMessage<'a>) -> Option<Self> {
        let said = RaftMessage::read(passing.value)?;
        // A lab makes its servers before any other node.
        let server = |node: labsim::node::Node| ServerId(node.id().0);
        let (from, to) = (server(passing.from()), server(passing.to()));
        Some(Self { at, call: passing.call, from, to, leaves: passing.leaves(), said })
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

/// The events of this workspace's Raft.
#[derive(Debug)]
pub enum Own {}

impl Reports<Own> for Lab {}

impl Events for Own {
    type Event<'a> = ServerEvent<'a>;

    fn report(happening: &harness::ServerEvent<'_>, callback: &dyn Fn(&ServerEvent<'_>)) {
        use harness::ServerEvent as Known;
        let wire;
        callback(&match *happening {
            Known::Message(known) => {
                let Some(said) = RaftMessage::read(known.own) else { return };
                let (from, to) = (ServerId(known.from.0), ServerId(known.to.0));
                wire = MessageEvent { at: known.at, call: known.call, from, to, leaves: known.leaves, said };
                ServerEvent::Message(&wire)
            }
            Known::Takes { server } => ServerEvent::Takes { server },
            Known::Applies { server, is_first } => ServerEvent::Applies { server, is_first },
            Known::SnapshotTold { server } => ServerEvent::SnapshotTold { server },
            Known::SnapshotSaved { server } => ServerEvent::SnapshotSaved { server },
            Known::Writes { server, is_cut } => ServerEvent::Writes { server, is_cut },
        });
    }
}
