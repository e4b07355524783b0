//! The requests that servers send each other, and those that are open.
//!
//! A request is open from its arrival until its reply has left. The reply may describe the server
//! at any moment in between, so the facts that held at some moment are kept.
//!
//! Senders and receivers are in `cluster_model.rs`.

use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Term};

use super::{Log, RaftMessage};
use crate::model::item_after;

/// A request that a server is handling.
#[derive(Clone, Debug)]
pub struct PendingRequest {
    /// The number of its call. A request that came twice is open until both copies are answered.
    pub call: u64,
    /// How many copies of it are open.
    pub count: u32,
    /// When the first copy came.
    pub since: Duration,
    /// The request's contents.
    pub asked: RequestSummary,
    /// The terms of the new entries, for AppendEntries: they show a conflict.
    pub terms: Vec<Term>,
    /// The last term that the server had shown when the first copy came.
    pub term_before: Term,
    /// When it came, the server knew its last entry to be committed.
    pub was_committed: bool,
    /// In some view the server had the entry before the new ones, or a log that was not more up to
    /// date than the candidate's.
    pub could_accept: bool,
    /// In some view the server had a reason to refuse. It had no entry before the new ones, or had it in the middle of
    /// its snapshot; or its log was more up to date than the candidate's; or it was no follower in the term of the
    /// request, or had given its vote in that term to another candidate.
    pub could_refuse: bool,
    /// The first view in which the log had all of the new entries, or the end of the snapshot.
    pub had_last: Option<u64>,
}

/// The contents of a request that matter for its reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are those of Figures 2 and 13")]
pub enum RequestSummary {
    /// To vote for a candidate with that last entry.
    Vote { term: Term, candidate: ServerId, last: EntryId },
    /// To store entries after `prev`. `last` is the last of them, and `prev` if there are none.
    Append { term: Term, prev: EntryId, last: EntryId },
    /// To install a snapshot that ends with that entry.
    Install { term: Term, last: EntryId },
}

impl RequestSummary {
    /// Reads a request. None for a reply.
    pub fn read(said: &RaftMessage<'_>) -> Option<Self> {
        match said {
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
    pub fn term(&self) -> Term {
        match self {
            Self::Vote { term, .. } | Self::Append { term, .. } | Self::Install { term, .. } => *term,
        }
    }

    /// The last entry that the server has, according to this reply to the request.
    pub fn confirmed_by(&self, answer: &RaftMessage<'_>) -> Option<EntryId> {
        match (answer, self) {
            (RaftMessage::Appended(reply), Self::Append { last, .. }) if reply.success => Some(*last),
            (RaftMessage::Installed(reply), Self::Install { term, last }) if reply.term <= *term => Some(*last),
            _ => None,
        }
    }
}

impl PendingRequest {
    /// The first of the request's entries that `log` does not have.
    pub fn lacks(&self, log: &Log) -> Option<EntryId> {
        self.brought().find(|id| !log.contains(*id))
    }

    /// True if that is one of the request's entries.
    pub fn brings(&self, id: EntryId) -> bool {
        let RequestSummary::Append { prev, .. } = self.asked else { return false };
        item_after(&self.terms, prev.index, id.index) == Some(&id.term)
    }

    /// The request's entries.
    pub fn brought(&self) -> impl Iterator<Item = EntryId> + '_ {
        let first = match self.asked {
            RequestSummary::Append { prev, .. } => prev.index + 1,
            _ => 0,
        };
        (first..).zip(&self.terms).map(|(index, term)| EntryId { term: *term, index })
    }
}
