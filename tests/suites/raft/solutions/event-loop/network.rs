//! Sends requests to the other servers without blocking, and turns their replies into events.

use labrpc::{ClientEnd, Message};
use labsim::channel::Sender;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::event_loop::{Event, SentEntries, SentSnapshot};
use crate::message::{AppendEntriesArgs, Index, InstallSnapshotArgs, RequestVoteArgs, ServerId};

pub(crate) const REQUEST_VOTE: &str = "RequestVote";
pub(crate) const APPEND_ENTRIES: &str = "AppendEntries";
pub(crate) const INSTALL_SNAPSHOT: &str = "InstallSnapshot";

/// A server's connections to its cluster.
pub(crate) struct Network {
    me: ServerId,
    /// The RPC endpoints of all servers: `ends[i]` calls server `i`.
    ends: Vec<ClientEnd>,
    events: Sender<Event>,
}

impl Network {
    pub(crate) fn new(me: ServerId, ends: Vec<ClientEnd>, events: Sender<Event>) -> Self {
        Self { me, ends, events }
    }

    /// Returns the ids of the other servers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = ServerId> {
        (0..self.ends.len() as u32).map(ServerId).filter(|&server| server != self.me)
    }

    /// Returns the smallest number of servers that is more than half of the cluster.
    pub(crate) fn majority(&self) -> usize {
        self.ends.len() / 2 + 1
    }

    pub(crate) fn request_vote(&self, peer: ServerId, args: RequestVoteArgs) {
        let election = args.term;
        self.call(peer, REQUEST_VOTE, args, move |reply| Event::VoteReply { peer, election, reply });
    }

    pub(crate) fn append_entries(&self, peer: ServerId, args: AppendEntriesArgs) {
        let prev = args.prev.index;
        let sent = SentEntries { term: args.term, prev, last: prev + args.entries.len() as Index };
        self.call(peer, APPEND_ENTRIES, args, move |reply| Event::AppendReply { peer, sent, reply });
    }

    pub(crate) fn install_snapshot(&self, peer: ServerId, args: InstallSnapshotArgs) {
        let sent = SentSnapshot { term: args.term, last: args.last_included.index };
        self.call(peer, INSTALL_SNAPSHOT, args, move |reply| Event::SnapshotReply { peer, sent, reply });
    }

    fn call<A, R>(&self, peer: ServerId, method: &'static str, args: A, event: impl FnOnce(R) -> Event + Send + 'static)
    where
        A: Message + Send + Serialize,
        R: DeserializeOwned + Message,
    {
        let events = self.events.clone();
        let end = &self.ends[peer.0 as usize];
        end.call_then(format_args!("{method} to {peer}"), method, args, move |_, result| {
            // A failed call needs no event, because the next heartbeat or election sends a new request.
            if let Ok(reply) = result {
                _ = events.send(event(reply));
            }
        });
    }
}
