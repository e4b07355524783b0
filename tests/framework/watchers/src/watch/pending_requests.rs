//! Tracks the requests that have reached a server and are not answered yet, and summarizes their contents.
//!
//! A request is pending from its arrival until the reply is sent. The reply may reflect the server's state at any point
//! in between, so each request records the conditions that held at any time while it was pending.
//!
//! `cluster_model.rs` tracks the senders and receivers.

use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Term};

use super::{Log, RaftMessage};
use crate::model::item_after;

/// A request that a server is handling.
#[derive(Clone, Debug)]
pub(crate) struct PendingRequest {
    /// The number of the request's RPC. A duplicated request stays pending until both copies are answered.
    pub(crate) call: u64,
    /// The number of unanswered copies of this request. It is above 1 if the network has duplicated the request.
    pub(crate) count: u32,
    /// The time at which the first copy of the request arrived.
    pub(crate) since: Duration,
    /// The request's contents.
    pub(crate) asked: RequestSummary,
    /// The terms of the entries in an AppendEntries, which serve to detect conflicts. Empty for other requests.
    pub(crate) terms: Vec<Term>,
    /// The server's last published term when the first copy of the request arrived.
    pub(crate) term_before: Term,
    /// True if the request is an InstallSnapshot whose last entry the server already knew to be committed when it
    /// arrived.
    pub(crate) was_committed: bool,
    /// True if the server's log would have justified accepting the request at some moment while it was pending. That
    /// is, it had the `prev` entry, or was not more up to date than the candidate's.
    pub(crate) could_accept: bool,
    /// True if the server was entitled to reject this request at some moment before it replied. That is so if `prev`
    /// was missing from its log or inside its snapshot, its log was more up to date than the candidate's, it was not a
    /// follower in the request's term, or it had voted for another candidate in that term.
    pub(crate) could_refuse: bool,
    /// The sequence number of the first view in which the server's log contained all of this request's entries, or its
    /// snapshot's last entry. `None` if there has been no such view yet.
    pub(crate) had_last: Option<u64>,
}

/// A short form of a Raft request, with its term and the log positions that it names, but without commands or snapshot
/// data. The watchers check the reply against it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are those of Figures 2 and 13")]
pub(crate) enum RequestSummary {
    /// A RequestVote from a candidate whose log ends with `last`.
    Vote { term: Term, candidate: ServerId, last: EntryId },
    /// An AppendEntries with entries after `prev`. `last` is the last of them, or `prev` if there are none.
    Append { term: Term, prev: EntryId, last: EntryId },
    /// An InstallSnapshot whose snapshot ends with the entry `last`.
    Install { term: Term, last: EntryId },
}

impl RequestSummary {
    /// Summarises a request. Returns `None` for a reply.
    pub(crate) fn read(payload: &RaftMessage<'_>) -> Option<Self> {
        match payload {
            RaftMessage::RequestVote(args) => {
                Some(Self::Vote { term: args.term, candidate: args.candidate, last: args.last })
            }
            RaftMessage::AppendEntries(args) => {
                let index = args.prev.index + args.entries.len() as Index;
                let last = args.entries.last().map_or(args.prev, |entry| EntryId { term: entry.term, index });
                Some(Self::Append { term: args.term, prev: args.prev, last })
            }
            RaftMessage::InstallSnapshot(args) => Some(Self::Install { term: args.term, last: args.last_included }),
            _ => None,
        }
    }

    /// The term of the request.
    pub(crate) fn term(&self) -> Term {
        match self {
            Self::Vote { term, .. } | Self::Append { term, .. } | Self::Install { term, .. } => *term,
        }
    }

    /// Returns the last log entry that `answer`, the reply to this request, acknowledges, if any.
    pub(crate) fn confirmed_by(&self, answer: &RaftMessage<'_>) -> Option<EntryId> {
        match (answer, self) {
            (RaftMessage::Appended(reply), Self::Append { last, .. }) if reply.success => Some(*last),
            (RaftMessage::Installed(reply), Self::Install { term, last }) if reply.term <= *term => Some(*last),
            _ => None,
        }
    }
}

impl PendingRequest {
    /// Returns the index and term of the first entry in this AppendEntries that is missing from `log`, if any.
    pub(crate) fn lacks(&self, log: &Log) -> Option<EntryId> {
        self.brought().find(|id| !log.contains(*id))
    }

    /// Returns true if the request carries the entry with this index and term.
    pub(crate) fn brings(&self, id: EntryId) -> bool {
        let RequestSummary::Append { prev, .. } = self.asked else { return false };
        item_after(&self.terms, prev.index, id.index) == Some(&id.term)
    }

    /// Returns the index and term of each entry that the request carries.
    pub(crate) fn brought(&self) -> impl Iterator<Item = EntryId> + '_ {
        let first = match self.asked {
            RequestSummary::Append { prev, .. } => prev.index + 1,
            _ => 0,
        };
        (first..).zip(&self.terms).map(|(index, term)| EntryId { term: *term, index })
    }
}
