//! Decodes the events that `grading::events` records into typed values, so that other modules do not need to know the
//! field names of Raft events.
//!
//! If a field is missing because the file is old or corrupt, it defaults to zero or `None`.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use labsim::record::{Event, Record, Value};
use raft_config::Configuration;
use raft_interface::{EntryId, Index, PeerProgress, RoleName, ServerId, Shown, Term};
use serde::de::DeserializeOwned;

use super::cause_chains::origin;
use super::state_replay::ServerState;
pub(crate) use grading::events::value_formatting::role_name;
use grading::model::{Log, quorum};

/// A run's record together with its events decoded into `TypedEvent`s, so that explanations can match on their kinds.
pub(crate) struct Trace<'a> {
    pub(crate) record: &'a Record,
    pub(crate) events: Vec<TypedEvent<'a>>,
}

/// A decoded event.
#[derive(Debug)]
pub(crate) struct TypedEvent<'a> {
    pub(crate) raw: &'a Event,
    pub(crate) number: u64,
    pub(crate) at: Duration,
    /// The node on which the event happened. For a crash, a restart or a change of state, it is the affected server.
    /// Clients are numbered after the servers.
    pub(crate) node: Option<ServerId>,
    pub(crate) what: RaftEvent<'a>,
    /// The role and term that this event is the first to reveal, unless it is a role event. See `elections.rs`.
    pub(super) reveals: Option<(RoleName, Term)>,
}

/// The kind of a recorded event, with its decoded fields. The tables in [`grading::events`] and [`labsim::record`]
/// explain each kind.
#[derive(Debug)]
pub(crate) enum RaftEvent<'a> {
    Boot(Box<WholeState>),
    State(Box<WholeState>),
    Term {
        term: Term,
        before: Term,
    },
    Role {
        role: RoleName,
        before: RoleName,
        term: Term,
    },
    Vote {
        candidate: Option<ServerId>,
        term: Term,
    },
    Truncate(Range<Index>),
    Append {
        from: Index,
        entries: Vec<Shown>,
    },
    Snapshot(EntryId),
    Members {
        index: Index,
        text: &'a str,
        configuration: Option<Configuration>,
    },
    Commit {
        index: Index,
        before: Index,
    },
    Applied {
        index: Index,
        before: Index,
    },
    Progress(Vec<PeerProgress>),
    Saved {
        index: Index,
        disk: Option<(Term, Option<ServerId>)>,
    },
    Deadline(Option<Duration>),
    Apply {
        index: Index,
        command: &'a str,
        digest: Option<u64>,
    },
    Installed {
        index: Index,
    },
    Call {
        server: ServerId,
        command: &'a str,
        digest: Option<u64>,
    },
    Invoke {
        client: u64,
        what: &'a str,
    },
    Result {
        invoke: u64,
    },
    Send(Message<'a>),
    Deliver(Message<'a>),
    Loss {
        call: u64,
        is_request: bool,
    },
    Link {
        from: ServerId,
        to: ServerId,
        is_cut: bool,
        is_held: bool,
    },
    Write {
        file: &'a str,
        before: u64,
        after: u64,
    },
    Sync {
        files: Vec<&'a str>,
    },
    Timer {
        waited: Duration,
    },
    Values {
        names: Vec<&'a str>,
        values: Vec<&'a str>,
        changes: &'a str,
    },
    /// A step of the student's code, with its action. See `labsim::record::flow`.
    Flow(&'a str),
    Crash,
    Restart,
    Pause,
    Resume,
    Kill,
    ThreadBegin,
    ThreadEnd,
    Note,
    Warning,
    /// The end of the run, caused by a finding or by a failure that labsim reports.
    End,
    Other,
}

/// A full copy of one server's Raft state, as a `boot` or a periodic `state` event records it. Other events record only
/// changes.
#[derive(Debug)]
pub(crate) struct WholeState {
    pub(crate) state: ServerState,
    /// The last log index on the server's disk, if the event has it.
    pub(crate) saved: Option<Index>,
    pub(crate) deadline: Option<Duration>,
    /// The number of servers in the initial configuration, or `None` if all servers are members.
    pub(crate) first_members: Option<usize>,
}

/// A request or a reply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Message<'a> {
    pub(crate) call: u64,
    pub(crate) from: ServerId,
    pub(crate) to: ServerId,
    pub(crate) method: &'a str,
    pub(crate) is_request: bool,
    pub(crate) bytes: u64,
    /// For a reply, the number of the event in which its request was delivered.
    pub(crate) delivery: Option<u64>,
    /// The term in the message, or 0 if it is not a Raft message.
    pub(crate) term: Term,
    pub(crate) body: Body<'a>,
}

/// The contents of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Body<'a> {
    VoteRequest {
        last: EntryId,
    },
    VoteReply {
        granted: bool,
    },
    AppendRequest {
        prev: EntryId,
        terms: &'a [Term],
        commit: Index,
    },
    AppendReply {
        success: bool,
    },
    SnapshotRequest {
        last: EntryId,
    },
    SnapshotReply,
    /// A message that is not one of Raft's standard RPCs, with its `Debug` text if that was recorded.
    Other(Option<&'a str>),
}

impl<'a> Trace<'a> {
    pub(crate) fn new(record: &'a Record) -> Self {
        let mut events = Vec::from_iter(record.events.iter().map(TypedEvent::decode));
        super::elections::mark(&mut events);
        super::disk_owners::mark(&mut events);
        Self { record, events }
    }

    /// The event with this number, unless it was dropped.
    pub(crate) fn event(&self, number: u64) -> Option<&TypedEvent<'a>> {
        self.events.get(self.events.binary_search_by_key(&number, |event| event.number).ok()?)
    }

    /// Returns the event that triggered `event`. It follows the recorded causes back to the nearest message delivery,
    /// timer, client command, crash or restart.
    pub(crate) fn origin(&self, event: &TypedEvent<'_>) -> Option<&TypedEvent<'a>> {
        self.event(origin(self.record, event.raw)?.number)
    }

    /// Maps the number of each triggering event, such as a request's arrival, to the last `append` that it caused among
    /// `events`.
    pub(crate) fn appends_by_origin<'e>(&self, events: &'e [TypedEvent<'a>]) -> BTreeMap<u64, &'e TypedEvent<'a>> {
        let appends = events.iter().filter(|event| matches!(event.what, RaftEvent::Append { .. }));
        appends.filter_map(|append| Some((self.origin(append)?.number, append))).collect()
    }
}

impl<'a> TypedEvent<'a> {
    pub(crate) fn decode(raw: &'a Event) -> Self {
        Self {
            raw,
            number: raw.number,
            at: raw.at,
            node: node_of(raw).map(server_id),
            what: RaftEvent::decode(raw),
            reveals: None,
        }
    }

    /// Returns the message that is sent in this event, or `None` for any other kind of event.
    pub(crate) fn sent(&self) -> Option<Message<'a>> {
        if let RaftEvent::Send(message) = self.what { Some(message) } else { None }
    }

    /// Returns the message that is delivered in this event, or `None` for any other kind of event.
    pub(crate) fn arrived(&self) -> Option<Message<'a>> {
        if let RaftEvent::Deliver(message) = self.what { Some(message) } else { None }
    }

    /// Returns the term that the server wins, if it becomes the leader in this event.
    pub(crate) fn won_term(&self) -> Option<Term> {
        match (&self.what, self.reveals) {
            (&RaftEvent::Role { role: RoleName::Leader, term, .. }, _) | (_, Some((RoleName::Leader, term))) => {
                Some(term)
            }
            _ => None,
        }
    }

    /// Returns the term of the election that the server starts in this event.
    pub(crate) fn candidacy(&self) -> Option<Term> {
        self.reveals.filter(|(role, _)| *role == RoleName::Candidate).map(|(_, term)| term)
    }

    /// The entry that this event appends at an index.
    pub(crate) fn appended(&self, index: Index) -> Option<Shown> {
        let RaftEvent::Append { from, entries } = &self.what else { return None };
        entries.get(usize::try_from(index.checked_sub(*from)?).ok()?).copied()
    }

    /// Deserializes a field that holds a whole structure, such as the `finding` of a `violation`.
    pub(crate) fn structure<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_value(serde_json::to_value(self.raw.field(name)?).ok()?).ok()
    }
}

impl<'a> Message<'a> {
    /// True for the requests that only a leader sends.
    pub(crate) fn is_of_leader(&self) -> bool {
        matches!(self.body, Body::AppendRequest { .. } | Body::SnapshotRequest { .. })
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
}

impl<'a> RaftEvent<'a> {
    fn decode(event: &'a Event) -> Self {
        let number = |name| event.number_of(name).unwrap_or_default();
        let text = |name| event.text_of(name).unwrap_or_default();
        let server = |name| server_id(number(name));
        match event.kind {
            "boot" => Self::Boot(whole_state(event)),
            "state" => Self::State(whole_state(event)),
            "term" => Self::Term { term: number("term"), before: number("before") },
            "role" => Self::Role { role: role_of(text("role")), before: role_of(text("before")), term: number("term") },
            "vote" => Self::Vote { candidate: event.number_of("candidate").map(server_id), term: number("term") },
            "truncate" => Self::Truncate(number("from")..number("to") + 1),
            "append" => Self::Append { from: number("from"), entries: entries(event) },
            "snapshot" => Self::Snapshot(entry_id(event, "index", "term")),
            "members" => {
                Self::Members { index: number("index"), text: text("configuration"), configuration: members(event) }
            }
            "commit" => Self::Commit { index: number("index"), before: number("before") },
            "applied" => Self::Applied { index: number("index"), before: number("before") },
            "progress" => Self::Progress(progress(event)),
            "saved" => Self::Saved { index: number("index"), disk: term_and_vote(event, "term", "vote") },
            "deadline" => Self::Deadline(moment(event, "due_us")),
            "apply" => {
                Self::Apply { index: number("index"), command: text("command"), digest: event.number_of("digest") }
            }
            "installed" => Self::Installed { index: number("index") },
            "call" => {
                Self::Call { server: server("server"), command: text("command"), digest: event.number_of("digest") }
            }
            "invoke" => Self::Invoke { client: number("client"), what: text("what") },
            "result" => Self::Result { invoke: number("invoke") },
            "send" => Self::Send(message(event)),
            "deliver" => Self::Deliver(message(event)),
            "loss" => Self::Loss { call: number("call"), is_request: text("leg") == "request" },
            "cut" | "heal" | "link" => {
                let is_cut = event.kind == "cut" || event.field("up") == Some(&false.into());
                Self::Link { from: server("from"), to: server("to"), is_cut, is_held: is(event, "held") }
            }
            "write" => Self::Write { file: text("file"), before: number("before"), after: number("after") },
            "sync" => Self::Sync { files: texts(event, "files") },
            "timer" => Self::Timer { waited: Duration::from_micros(number("waited_us")) },
            "values" => {
                Self::Values { names: texts(event, "names"), values: texts(event, "values"), changes: text("changes") }
            }
            "flow" => Self::Flow(text("action")),
            "crash" => Self::Crash,
            "restart" => Self::Restart,
            "pause" => Self::Pause,
            "resume" => Self::Resume,
            "kill" => Self::Kill,
            "thread" => Self::ThreadBegin,
            "thread_end" => Self::ThreadEnd,
            "note" => Self::Note,
            "warning" => Self::Warning,
            "violation" | "fail" => Self::End,
            _ => Self::Other,
        }
    }
}

/// The node that caused an event, or that the event is about.
pub fn node_of(event: &Event) -> Option<u64> {
    let about = match event.kind {
        "crash" | "restart" | "pause" | "resume" | "stall" | "stall_end" => event.number_of("target"),
        "call" => None,
        _ => event.number_of("server"),
    };
    about.or_else(|| event.node.map(|node| node.0.into()))
}

fn message(event: &Event) -> Message<'_> {
    let number = |name| event.number_of(name).unwrap_or_default();
    let (method, is_request) = (event.text_of("method").unwrap_or_default(), event.text_of("leg") == Some("request"));
    let term = event.number_of("term");
    let body = match (term.and(Some(method)), is_request) {
        (Some("RequestVote"), true) => Body::VoteRequest { last: entry_id(event, "last", "last_term") },
        (Some("RequestVote"), false) => Body::VoteReply { granted: is(event, "granted") },
        (Some("AppendEntries"), true) => Body::AppendRequest {
            prev: entry_id(event, "prev", "prev_term"),
            terms: numbers(event, "terms"),
            commit: number("leader_commit"),
        },
        (Some("AppendEntries"), false) => Body::AppendReply { success: is(event, "success") },
        (Some("InstallSnapshot"), true) => Body::SnapshotRequest { last: entry_id(event, "last", "last_term") },
        (Some("InstallSnapshot"), false) => Body::SnapshotReply,
        _ => Body::Other(event.text_of("says")),
    };
    let [from, to] = ["from", "to"].map(number).map(server_id);
    let (call, bytes, delivery) = (number("call"), number("bytes"), event.number_of("delivery"));
    Message { call, from, to, method, is_request, bytes, delivery, term: term.unwrap_or_default(), body }
}

fn whole_state(event: &Event) -> Box<WholeState> {
    let number = |name| event.number_of(name).unwrap_or_default();
    let mut log = Log { base: entry_id(event, "base", "base_term"), entries: Vec::new() };
    log.extend(&entries(event));
    let state = ServerState {
        term: number("term"),
        role: role_of(event.text_of("role").unwrap_or_default()),
        vote: event.number_of("vote").map(server_id),
        commit: number("commit"),
        applied: number("applied"),
        saved: log.last().index,
        disk: term_and_vote(event, "saved_term", "saved_vote"),
        progress: progress(event),
        log,
    };
    let first_members = event.number_of("first_members").and_then(|count| u8::try_from(count).ok()).map(usize::from);
    Box::new(WholeState { state, saved: event.number_of("saved"), deadline: moment(event, "due_us"), first_members })
}

fn members(event: &Event) -> Option<Configuration> {
    let [old, new] = ["old", "new"].map(|name| quorum::servers_of(numbers(event, name).iter().map(|id| *id as usize)));
    match event.text_of("stage")? {
        "stable" => Some(Configuration::Stable(new)),
        "catching_up" => Some(Configuration::CatchingUp { old, new }),
        "joint" => Some(Configuration::Joint { old, new }),
        _ => None,
    }
}

fn entries(event: &Event) -> Vec<Shown> {
    let both = numbers(event, "terms").iter().zip(numbers(event, "digests"));
    both.map(|(&term, &digest)| Shown { term, digest }).collect()
}

fn progress(event: &Event) -> Vec<PeerProgress> {
    let [peers, next, matched] = ["peers", "next", "matched"].map(|name| numbers(event, name));
    let all = peers.iter().zip(next).zip(matched);
    all.map(|((&peer, &next), &matched)| PeerProgress { server: server_id(peer), next, matched }).collect()
}

fn entry_id(event: &Event, index: &str, term: &str) -> EntryId {
    EntryId { index: event.number_of(index).unwrap_or_default(), term: event.number_of(term).unwrap_or_default() }
}

fn term_and_vote(event: &Event, term: &str, vote: &str) -> Option<(Term, Option<ServerId>)> {
    Some((event.number_of(term)?, event.number_of(vote).map(server_id)))
}

pub(crate) fn server_id(number: u64) -> ServerId {
    ServerId(u32::try_from(number).unwrap_or(u32::MAX))
}

pub(crate) fn role_of(name: &str) -> RoleName {
    [RoleName::Candidate, RoleName::Leader]
        .into_iter()
        .find(|role| role_name(*role) == name)
        .unwrap_or(RoleName::Follower)
}

pub(crate) fn numbers<'a>(event: &'a Event, name: &str) -> &'a [u64] {
    if let Some(Value::Numbers(numbers)) = event.field(name) { numbers } else { &[] }
}

pub(super) fn texts<'a>(event: &'a Event, name: &str) -> Vec<&'a str> {
    let Some(Value::List(values)) = event.field(name) else { return Vec::new() };
    let texts = values.iter().filter_map(|value| match value {
        Value::Text(text) => Some(&**text),
        Value::Shared(text) => Some(&**text),
        _ => None,
    });
    texts.collect()
}

/// Returns true for an event that exists only so that a wrong value can be followed. Logs and comparisons omit it.
pub(crate) fn is_for_tracing(event: &Event) -> bool {
    matches!(event.kind, "flow" | "probe" | "compact") && event.field("narration").is_none()
}

/// True if `event` has a boolean field called `name`, and its value is true.
pub(super) fn is(event: &Event, name: &str) -> bool {
    event.field(name) == Some(&Value::Flag(true))
}

/// Returns the time in the field `name`, which is stored in microseconds.
pub(super) fn moment(event: &Event, name: &str) -> Option<Duration> {
    match event.field(name)? {
        Value::Fraction(micros) => from_micros(*micros),
        Value::Number(micros) => from_micros(*micros as f64),
        _ => None,
    }
}

/// Converts fractional microseconds to a `Duration`, rounded to nanoseconds. Returns `None` if they are out of range.
pub(crate) fn from_micros(micros: f64) -> Option<Duration> {
    let nanos = (micros * 1000.0).round();
    (0.0..u64::MAX as f64).contains(&nanos).then(|| Duration::from_nanos(nanos as u64))
}
