//! Decodes recorded events into typed values. Only this module looks up their fields by name.
//!
//! | File | Purpose |
//! |---|---|
//! | `kinds.rs` | Decodes the fields that depend on an event's kind into a [`What`] |
//! | `fields.rs` | Reads the fields that many kinds share, such as locations and links |
//! | `fates.rs` | Reads the fields that explain a loss, a delay or a duplicate |
//! | `logged.rs` | Formats the fields that are used only in logs and HTML pages |
//! | `rewriting.rs` | Validates, renumbers and adds fields |
//!
//! If a field is missing because the file is old or corrupt, it defaults to zero or `None`.

mod fates;
mod fields;
mod kinds;
pub(super) mod logged;
pub(super) mod rewriting;

use std::cell::OnceCell;
use std::ops::Range;
use std::time::Duration;

use labsim::record::Event;
use raft_config::Configuration;
use raft_interface::{EntryId, Index, PeerProgress, RoleName, ServerId, Shown, Term};

pub(crate) use self::fates::Explanation;
pub use self::fields::node_of;
pub(crate) use self::fields::{Ending, Held, Key, Thread, Wait, findings, from_micros, topics_of};
pub(crate) use self::kinds::server_id;
use super::state_replay::ServerState;

#[derive(Debug)]
pub(crate) struct TypedEvent<'a> {
    pub(super) raw: &'a Event,
    pub(crate) number: u64,
    pub(crate) at: Duration,
    /// The number of the thread, which is unique within a run.
    pub(crate) thread: u32,
    /// The node on which the event happened. For a crash, a restart or a change of state, it is the affected server.
    /// Clients are numbered after the servers.
    pub(crate) node: Option<ServerId>,
    pub(crate) what: What<'a>,
    /// The role and term that the server is first seen to have here, if it starts an election or first acts as a
    /// leader. `links::mark_elections` sets this field.
    pub(super) reveals: Option<(RoleName, Term)>,
    /// The links that the run's model has inferred for this event.
    pub(crate) links: OnceCell<Vec<(Key, u64)>>,
}

/// The kind of a recorded event, with its decoded fields. The tables in [`grading::events`] and [`labsim::record`]
/// explain each kind.
#[derive(Debug)]
#[rustfmt::skip] // One kind per line reads as a table.
pub(crate) enum What<'a> {
    // Changes to a server's view.
    Boot(Box<WholeState>),
    State(Box<WholeState>),
    Term { term: Term, before: Term },
    Role { role: RoleName, before: RoleName, term: Term },
    Vote { candidate: Option<ServerId>, term: Term },
    Truncate(Range<Index>),
    Append { from: Index, entries: Vec<Shown> },
    Snapshot(EntryId),
    Members { index: Index, text: &'a str, configuration: Option<Configuration> },
    Commit { index: Index, before: Index },
    Applied { index: Index, before: Index },
    Progress(Vec<PeerProgress>),
    Saved { index: Index, disk: Option<(Term, Option<ServerId>)> },
    Deadline(Option<Duration>),
    LogMismatch { last: Index, expected: Index },
    Values { names: Vec<&'a str>, values: Vec<&'a str>, changes: &'a str },

    // The test and its clients.
    Apply { index: Index, command: &'a str },
    Installed { index: Index },
    Compact { index: Index },
    Call { server: ServerId, command: &'a str },
    Return { call: u64, entry: Option<EntryId> },
    Invoke { client: u64, what: &'a str },
    Result { invoke: u64, ending: Ending<'a> },
    Probe { lacks: Option<Promise> },
    Check,
    Group { name: Option<&'a str>, first: u64, servers: u64, is_raft: bool },
    Membership { first_members: Option<usize> },
    Recovery,
    Recovered,
    Kill,
    Warning,
    /// The end of the run, caused by a finding or by a failure that labsim reports.
    End,

    // The network and the machines.
    Send(Message<'a>),
    Deliver(Message<'a>),
    Loss { call: u64, is_request: bool, to: ServerId, why: LossCause },
    Duplicate { call: u64 },
    /// A call returns `Lost`.
    NoReply { call: u64, why: LossCause },
    /// `by` is `scenario` or `step`.
    Diversion { call: u64, is_request: bool, fate: &'a str, by: &'a str },
    Link { from: ServerId, to: ServerId, is_cut: bool, is_held: Option<bool> },
    Write { file: &'a str, before: u64, after: u64 },
    Sync { files: Vec<&'a str> },
    Crash,
    Restart,
    Pause,
    Resume,
    /// The test's service stops reading what Raft delivers, for this long.
    ServiceStall(Duration),
    Clock,
    Decision,

    // Threads.
    Flow(Action),
    Timer { waited: Duration },
    ThreadBegin,
    ThreadEnd,
    Waits(Wait),
    Preempt,
    Stall,
    StallEnd,
    Note,
    Other,
}

/// The action in a `flow` event, which traces how values move through the student's code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    Lock,
    Put,
    Take,
    Encode,
    Decode,
    Load,
    Request,
    Spawn,
    Publish,
    Other,
}

/// Something that a server must still know after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Promise {
    Vote,
    Entry(Index),
}

/// Why a message did not reach a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LossCause {
    Dropped,
    Cut,
    Crashed,
    /// No thread was waiting for the reply. The caller may have timed out, or already received another copy.
    Unawaited,
}

/// A full copy of one server's Raft state, as a `boot` or a periodic `state` event records it. Other events record only
/// changes.
#[derive(Debug)]
pub(crate) struct WholeState {
    pub(crate) state: ServerState,
    /// The last log index on the server's disk, if it was recorded.
    pub(crate) saved: Option<Index>,
    pub(crate) deadline: Option<Duration>,
    /// The number of servers in the initial configuration, or `None` if all servers are members.
    pub(crate) first_members: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Message<'a> {
    /// The ID that a request shares with its duplicates and its replies.
    pub(crate) call: u64,
    pub(crate) from: ServerId,
    pub(crate) to: ServerId,
    pub(crate) method: &'a str,
    pub(crate) is_request: bool,
    pub(crate) bytes: u64,
    /// For a reply that is being sent, the number of the event in which its request was delivered.
    pub(crate) delivery: Option<u64>,
    /// The term in the message, or 0 if it is not a Raft message.
    pub(crate) term: Term,
    pub(crate) body: Body<'a>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[rustfmt::skip]
pub(crate) enum Body<'a> {
    VoteRequest { last: EntryId },
    VoteReply { granted: bool },
    AppendRequest { prev: EntryId, terms: &'a [Term], commit: Index },
    AppendReply { success: bool },
    SnapshotRequest { last: EntryId },
    SnapshotReply,
    /// A message that is not one of Raft's standard RPCs, with its `Debug` text if that was recorded.
    Other(Option<&'a str>),
}

impl<'a> TypedEvent<'a> {
    pub(crate) fn decode(raw: &'a Event) -> Self {
        let node = node_of(raw).map(server_id);
        let Event { number, at, thread, .. } = *raw;
        Self { raw, number, at, thread, node, what: kinds::decode(raw), reveals: None, links: OnceCell::new() }
    }

    /// Returns the name of the event's kind in the record.
    pub(crate) fn kind(&self) -> &'a str {
        self.raw.kind
    }

    pub(crate) fn sent(&self) -> Option<Message<'a>> {
        if let What::Send(message) = self.what { Some(message) } else { None }
    }

    pub(crate) fn arrived(&self) -> Option<Message<'a>> {
        if let What::Deliver(message) = self.what { Some(message) } else { None }
    }

    pub(crate) fn sent_request(&self) -> Option<Message<'a>> {
        self.sent().filter(|message| message.is_request)
    }

    pub(crate) fn arrived_request(&self) -> Option<Message<'a>> {
        self.arrived().filter(|message| message.is_request)
    }

    pub(crate) fn message(&self) -> Option<Message<'a>> {
        self.sent().or(self.arrived())
    }

    pub(crate) fn call(&self) -> Option<u64> {
        use What::{Deliver, Diversion, Duplicate, Loss, NoReply, Send};
        match self.what {
            Send(message) | Deliver(message) => Some(message.call),
            Loss { call, .. } | Duplicate { call } | NoReply { call, .. } | Diversion { call, .. } => Some(call),
            _ => None,
        }
    }

    pub(crate) fn does(&self, action: Action) -> bool {
        matches!(self.what, What::Flow(own) if own == action)
    }

    /// Returns the term that the server wins, if it becomes the leader in this event.
    pub(crate) fn won_term(&self) -> Option<Term> {
        match (&self.what, self.reveals) {
            (&What::Role { role: RoleName::Leader, term, .. }, _) | (_, Some((RoleName::Leader, term))) => Some(term),
            _ => None,
        }
    }

    /// Returns the term of the election that the server starts in this event.
    pub(crate) fn candidacy(&self) -> Option<Term> {
        self.reveals.filter(|(role, _)| *role == RoleName::Candidate).map(|(_, term)| term)
    }

    /// Returns true if the server's view changes its role or term here, or if the server starts or wins an election.
    pub(crate) fn changes_role_or_term(&self) -> bool {
        matches!(self.what, What::Role { .. } | What::Term { .. }) || self.reveals.is_some()
    }

    /// Returns the entry at `index`, if this event appends it to the server's log or loads it at startup.
    pub(crate) fn appended(&self, index: Index) -> Option<Shown> {
        match &self.what {
            What::Append { from, entries } => entries.get(usize::try_from(index.checked_sub(*from)?).ok()?).copied(),
            What::Boot(whole) => whole.state.log.at(index),
            _ => None,
        }
    }

    /// Returns the deadline to which this event sets the election timer, if it sets one.
    pub(crate) fn deadline(&self) -> Option<Duration> {
        match &self.what {
            What::Deadline(due) => *due,
            What::Boot(whole) => whole.deadline,
            _ => None,
        }
    }

    /// Returns true if this event changes a server's term, role, vote, log, snapshot or commit index.
    pub(crate) fn is_change(&self) -> bool {
        use What::{Append, Commit, Role, Snapshot, Term, Truncate, Vote};
        matches!(
            self.what,
            Term { .. } | Role { .. } | Vote { .. } | Append { .. } | Truncate(_) | Snapshot(_) | Commit { .. }
        )
    }

    /// Returns true if the event is recorded only to trace failures. Logs and run comparisons omit such events.
    pub(crate) fn is_for_tracing(&self) -> bool {
        use What::{Compact, Flow, Membership, Probe};
        matches!(self.what, Flow(_) | Probe { .. } | Compact { .. } | Membership { .. }) && self.narration().is_none()
            || self.wait().is_some_and(|wait| wait != Wait::Lock)
    }
}

impl<'a> Message<'a> {
    /// True for the requests that only a leader sends.
    pub(crate) fn is_of_leader(&self) -> bool {
        matches!(self.body, Body::AppendRequest { .. } | Body::SnapshotRequest { .. })
    }

    pub(crate) fn asks_for_vote(&self) -> bool {
        matches!(self.body, Body::VoteRequest { .. })
    }

    pub(crate) fn is_of_raft(&self) -> bool {
        !matches!(self.body, Body::Other(_))
    }

    /// True for a reply that denies a vote or rejects an AppendEntries.
    pub(crate) fn is_rejection(&self) -> bool {
        matches!(self.body, Body::VoteReply { granted: false } | Body::AppendReply { success: false })
    }

    /// The index and the term of each entry that a request carries.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (Index, Term)> + use<'a> {
        let terms = if let Body::AppendRequest { terms, .. } = self.body { terms } else { &[] };
        self.indexes().zip(terms.iter().copied())
    }

    /// The indexes of the entries that a request carries.
    pub(crate) fn indexes(&self) -> Range<Index> {
        let Body::AppendRequest { prev, terms, .. } = self.body else { return 0..0 };
        prev.index + 1..prev.index + 1 + terms.len() as Index
    }

    /// Returns the last entry that a leader's request covers. For a heartbeat, this is its `prev` entry.
    pub(crate) fn end(&self) -> EntryId {
        match (self.body, self.entries().last()) {
            (_, Some((index, term))) => EntryId { index, term },
            (Body::AppendRequest { prev: end, .. } | Body::SnapshotRequest { last: end }, None) => end,
            _ => EntryId::default(),
        }
    }

    /// The commit index in an AppendEntries request, or 0 for any other message.
    pub(crate) fn commit(&self) -> Index {
        if let Body::AppendRequest { commit, .. } = self.body { commit } else { 0 }
    }
}
