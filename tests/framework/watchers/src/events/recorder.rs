//! Turns the servers' published states and their messages into entries of the run's event log.

use labrpc::ObservedMessage;
use labsim::node::NodeId;
use labsim::record::{self, Class, Field, Value};
use labsim::time::Instant;
use linear::Outcome;
use raft_config::{Configuration, Servers};
use raft_interface::{Bytes, Entry, Index, PeerProgress, RoleName, ServerId, Shown, Term, View};

use testbed::TIME_LIMIT;
use testbed::events::{describe_message, micros, shows};

use super::value_formatting::role_name;
use crate::model::Log;
use crate::student::Contents;
use testbed::topology::GroupLayout;

/// The minimum number of events between two dumps of all servers' full state into a run's record. The interval grows
/// with the total size of the logs, so that the dumps cost less than the events in between.
const STATE_EVERY_MIN: u64 = 500;
/// The maximum number of bytes of a command that an event shows.
const COMMAND_BYTES_SHOWN: usize = 24;

/// Records the changes of each server's state as events, by comparing each published view with the last one.
#[derive(Debug)]
pub struct Recorder {
    /// For each server, the state that it last published (without entries), and a copy of its log.
    last: Vec<Option<(View, Log)>>,
    /// The mapping from the group's servers to simulator nodes. An event's `server` field holds the node's number.
    group: GroupLayout,
    /// The number of servers in the initial configuration.
    first_members: usize,
    /// For each server, whether its disk was synced since it last published its state.
    synced: Vec<bool>,
    /// For each server, what was last recorded as saved on its disk: the last index, the term, and the vote.
    saved: Vec<(Index, Term, Option<ServerId>)>,
    /// The number of the event at which the full state of all servers was last recorded.
    states_at: u64,
}

impl Recorder {
    /// Creates a recorder for this number of servers. Returns `None` if the run keeps no event log.
    pub fn new(servers: usize) -> Option<Self> {
        record::is_on().then(|| Self {
            last: vec![None; servers],
            group: GroupLayout::unnamed(servers),
            first_members: servers,
            synced: vec![false; servers],
            saved: vec![(0, 0, None); servers],
            states_at: 0,
        })
    }

    /// Assigns the recorder to `group`, whose first `first_members` servers are its initial members.
    pub(crate) fn set_group(&mut self, group: &GroupLayout, first_members: usize) {
        self.group = group.clone();
        self.first_members = first_members;
        // `boot` events also contain `first_members`, but they are not emitted for servers that publish no views.
        if first_members < self.last.len() {
            let fields = vec![("server", group.first.into()), ("first_members", first_members.into())];
            record::emit_as(Class::Milestone, "membership", || fields);
        }
    }

    /// Forgets a starting server's last published state, so that its next state is recorded as a `boot` event.
    pub fn begin_life(&mut self, server: ServerId) {
        self.last[server.0 as usize] = None;
    }

    /// Records what has changed in the view (state) that a server has just published.
    pub fn observe(&mut self, view: &View) {
        let (slot, node) = (view.server.0 as usize, self.group.node(view.server));
        let is_synced = std::mem::take(&mut self.synced[slot]);
        let kept = View { changed: Vec::new(), progress: view.progress.clone(), ..*view };
        let Some((last, log)) = &mut self.last[slot] else {
            self.saved[slot] = on_disk(view);
            let mut log = Log::default();
            log.fold(view);
            let mut fields = state(node, view, &log);
            fields.extend((self.first_members < self.last.len()).then(|| ("first_members", self.first_members.into())));
            record::emit_as(Class::Milestone, "boot", || fields);
            self.last[slot] = Some((kept, log));
            return;
        };
        changes(node, last, view);
        let had_same_end = last.last.index == log.last().index;
        log.fold(view);
        if had_same_end && view.last.index != log.last().index {
            let fields = vec![("last", view.last.index.into()), ("expected", log.last().index.into())];
            shows(Class::Milestone, "log_mismatch", node, fields);
        }
        *last = kept;
        // A sync since the previous view may already have saved the changes that this view shows.
        if is_synced {
            self.note_saved(slot);
        }
        let entries: usize = self.last.iter().flatten().map(|(_, log)| log.entries.len()).sum();
        if record::last() >= self.states_at + STATE_EVERY_MIN.max(entries as u64) {
            self.states_at = record::last();
            for (last, (index, term, vote)) in self.last.iter().zip(&self.saved) {
                let Some((view, log)) = last else { continue };
                let vote = vote.map(|candidate| candidate.0).into();
                let saved = || vec![("saved", (*index).into()), ("saved_term", (*term).into()), ("saved_vote", vote)];
                // This periodic dump has no cause, and must not be recorded as the cause of a later event.
                record::emit_caused_by("state", &[], || {
                    [state(self.group.node(view.server), view, log), saved()].concat()
                });
            }
        }
    }

    /// Notes that a server's disk was synced, and records what is saved now.
    pub(crate) fn synced(&mut self, server: ServerId) {
        let slot = server.0 as usize;
        self.synced[slot] = true;
        self.note_saved(slot);
    }

    fn note_saved(&mut self, slot: usize) {
        let now = self.last[slot].as_ref().map_or((0, 0, None), |(view, _)| on_disk(view));
        if now != self.saved[slot] {
            self.saved[slot] = now;
            let (index, term, vote) = now;
            let vote = vote.map(|candidate| candidate.0).into();
            let fields = vec![("index", index.into()), ("term", term.into()), ("vote", vote)];
            shows(Class::Normal, "saved", self.group.node(ServerId(slot as u32)), fields);
        }
    }
}

/// Returns the persistent part of a server's state: its last log index, its term and its vote.
fn on_disk(view: &View) -> (Index, Term, Option<ServerId>) {
    (view.last.index, view.term, view.voted_for)
}

/// Emits an event for each difference between a server's new state, `view`, and its previous one, `before`.
fn changes(node: NodeId, before: &View, view: &View) {
    let milestone = |kind, fields| shows(Class::Milestone, kind, node, fields);
    let normal = |kind, fields| shows(Class::Normal, kind, node, fields);
    if view.term != before.term {
        milestone("term", vec![("term", view.term.into()), ("before", before.term.into())]);
    }
    if view.role != before.role {
        let fields = vec![("role", role(view.role)), ("before", role(before.role)), ("term", view.term.into())];
        milestone("role", fields);
    }
    // A new term starts without a vote, so ignore the vote from an earlier term.
    let vote_before = before.voted_for.filter(|_| view.term == before.term);
    if view.voted_for != vote_before {
        milestone("vote", vec![("candidate", vote(view)), ("term", view.term.into())]);
    }
    if view.base != before.base {
        normal("snapshot", vec![("index", view.base.index.into()), ("term", view.base.term.into())]);
    }
    let gone_from = view.changed_from.max(view.base.index + 1);
    if gone_from <= before.last.index {
        normal("truncate", vec![("from", gone_from.into()), ("to", before.last.index.into())]);
    }
    if !view.changed.is_empty() {
        normal("append", entries(view.changed_from, &view.changed));
    }
    if view.commit_index != before.commit_index {
        normal("commit", vec![("index", view.commit_index.into()), ("before", before.commit_index.into())]);
    }
    if view.last_applied != before.last_applied {
        normal("applied", vec![("index", view.last_applied.into()), ("before", before.last_applied.into())]);
    }
    if view.progress != before.progress {
        normal("progress", progress(&view.progress));
    }
    if view.election_deadline != before.election_deadline {
        // Turning the timer off is a milestone, because it can explain why no election starts later.
        let class = if view.election_deadline.is_some() { Class::Detail } else { Class::Milestone };
        shows(class, "deadline", node, vec![("due_us", due(view))]);
    }
}

/// Returns the event fields that describe a server's full state.
fn state(node: NodeId, view: &View, log: &Log) -> Vec<Field> {
    let mut fields = vec![
        ("server", node.0.into()),
        ("term", view.term.into()),
        ("role", role(view.role)),
        ("vote", vote(view)),
        ("base", view.base.index.into()),
        ("base_term", view.base.term.into()),
        ("commit", view.commit_index.into()),
        ("applied", view.last_applied.into()),
        ("due_us", due(view)),
    ];
    fields.extend(entries(view.base.index + 1, &log.entries().map(|(_, entry)| entry).collect::<Vec<_>>()));
    fields.extend(progress(&view.progress));
    fields
}

fn vote(view: &View) -> Value {
    view.voted_for.map(|candidate| candidate.0).into()
}

/// Returns the time at which a server's election timer fires, or no value if the timer is off or not published.
fn due(view: &View) -> Value {
    view.election_deadline.and_then(Instant::since_start).map(micros).into()
}

fn role(role: RoleName) -> Value {
    role_name(role).into()
}

fn entries(from: Index, entries: &[Shown]) -> Vec<Field> {
    vec![
        ("from", from.into()),
        ("terms", entries.iter().map(|entry| entry.term).collect::<Vec<_>>().into()),
        ("digests", entries.iter().map(|entry| short_digest(entry.digest)).collect::<Vec<_>>().into()),
    ]
}

/// Shortens the hash of a log entry's command to 53 bits. The HTML page of a run reads numbers as floats, which are
/// exact only up to that size.
pub fn short_digest(digest: u64) -> u64 {
    digest >> 11
}

fn progress(progress: &[PeerProgress]) -> Vec<Field> {
    let all = |what: fn(&PeerProgress) -> u64| progress.iter().map(what).collect::<Vec<_>>().into();
    vec![
        ("peers", all(|progress| progress.server.0.into())),
        ("next", all(|progress| progress.next)),
        ("matched", all(|progress| progress.matched)),
    ]
}

/// Adds the contents of a network message to the event that was already logged for that message.
#[inline]
pub fn amend(observed: &ObservedMessage<'_>, contents: Option<&Contents>) {
    let is_leaving = observed.phase == labrpc::CallPhase::RequestLeaves;
    match contents {
        Some(contents) if observed.event != 0 => record::amend(observed.event, || fields_of(contents, is_leaving)),
        Some(_) => {}
        None => describe_message(observed),
    }
}

#[cold]
fn fields_of(contents: &Contents, is_leaving: bool) -> Vec<Field> {
    match contents {
        Contents::RequestVoteArgs(args) => {
            let (last, candidate) = (args.last, args.candidate.0.into());
            numbers([("term", args.term), ("last", last.index), ("last_term", last.term), ("candidate", candidate)])
        }
        Contents::RequestVoteReply(reply) => vec![("term", reply.term.into()), ("granted", reply.granted.into())],
        Contents::AppendEntriesArgs(args) => {
            let (prev, commit) = (args.prev, args.leader_commit);
            let terms: Vec<Term> = args.entries.iter().map(|entry| entry.term).collect();
            let mut fields = numbers([
                ("term", args.term),
                ("prev", prev.index),
                ("prev_term", prev.term),
                ("leader_commit", commit),
            ]);
            fields.push(("terms", terms.into()));
            fields.extend(args.entries.first().map(|first| digested(&first.command)));
            if is_leaving {
                let digests = args.entries.iter().map(|entry| short_digest(Shown::of(entry).digest));
                fields.push(("digests", Vec::from_iter(digests).into()));
                if args.entries.iter().any(|entry| Configuration::from_command(&entry.command).is_some()) {
                    fields.push(("has_configuration", true.into()));
                }
            }
            fields
        }
        Contents::AppendEntriesReply(reply) => {
            vec![("term", reply.term.into()), ("success", reply.success.into()), ("retry_at", reply.retry_at.into())]
        }
        Contents::InstallSnapshotArgs(args) => {
            let (last, bytes) = (args.last_included, args.data.len() as u64);
            let mut fields =
                numbers([("term", args.term), ("last", last.index), ("last_term", last.term), ("data_bytes", bytes)]);
            fields.push(digested(&args.data));
            fields
        }
        Contents::InstallSnapshotReply(reply) => numbers([("term", reply.term)]),
    }
}

fn numbers<const COUNT: usize>(fields: [(&'static str, u64); COUNT]) -> Vec<Field> {
    fields.map(|(name, number)| (name, number.into())).into()
}

/// Records that a service receives a command to execute.
pub fn applies(index: Index, command: &Bytes) {
    record::emit("apply", || vec![("index", index.into()), ("command", shown(command)), digested(command)]);
}

/// Records that a service has installed a snapshot.
pub fn installs(index: Index) {
    record::emit("installed", || vec![("index", index.into())]);
}

/// Records that the tests' own service receives a snapshot from Raft (`installed`) or passes one to it (`compact`).
#[doc(hidden)]
pub fn transfers_snapshot(kind: &'static str, index: Index, data: &Bytes) {
    record::emit(kind, || vec![("index", index.into()), digested(data)]);
}

/// Starts to record how values move through the student's code, with the same digests as in Raft's events.
#[doc(hidden)]
pub fn follow_values() {
    // Skip stack traces for calls in `raft/`. They are the most frequent, and their critical sections identify them.
    let needs_stack = |file: &str| !std::path::Path::new(file).starts_with("raft");
    record::flow::start(|bytes| digest_of(Bytes::copy_from_slice(bytes)), needs_stack);
}

/// Records that the latest membership configuration in a server's log has changed.
pub(crate) fn members(node: NodeId, index: Index, configuration: &Configuration) {
    let stage = match configuration {
        Configuration::Stable(_) => "stable",
        Configuration::CatchingUp { .. } => "catching_up",
        Configuration::Joint { .. } => "joint",
    };
    let ids = |servers: &Servers| Value::Numbers(servers.keys().map(|id| u64::from(*id)).collect());
    let (old, new) = configuration.old_and_new();
    let mut fields = vec![("index", index.into()), ("configuration", configuration.to_string().into())];
    fields.extend([("stage", stage.into()), ("old", ids(old)), ("new", ids(new))]);
    shows(Class::Milestone, "members", node, fields);
}

/// Records that a client offers a command to a server. Returns the event's number, for [`returns`].
pub fn calls(server: usize, command: &Bytes) -> u64 {
    record::emit("call", || vec![("server", server.into()), ("command", shown(command)), digested(command)])
}

/// Records whether the server accepted the command of the event `call`, and at which index and term.
pub fn returns(call: u64, taken: Option<(Index, Term)>) {
    record::emit_caused_by("return", &[call, record::last()], || match taken {
        Some((index, term)) => vec![("call", call.into()), ("index", index.into()), ("term", term.into())],
        None => vec![("call", call.into()), ("index", Value::Nothing)],
    });
}

/// Records the outcome or the error of a key-value clerk's call. The event's `outcome` field is human-readable text,
/// while `ending` and `returned` are meant for programs.
pub fn results_in(invoked: u64, outcome: impl FnOnce() -> Result<Outcome, String>) {
    let event = record::emit_caused_by("result", &[invoked, record::last()], || {
        let outcome = outcome();
        let (ending, returned) = match &outcome {
            Ok(Outcome::Value(value)) => ("value", value.as_deref()),
            Ok(Outcome::Done) => ("done", None),
            Ok(Outcome::Failed) => ("failed", None),
            Ok(Outcome::Unknown) | Err(_) => ("unknown", None),
        };
        let returned = returned.map(|value| ("returned", value.to_owned().into()));
        let text = outcome.map_or_else(|error| error, |outcome| format!("{outcome:?}"));
        let mut fields = vec![("invoke", invoked.into()), ("outcome", text.into()), ("ending", ending.into())];
        fields.extend(returned);
        fields
    });
    record::set_class(event, Class::Milestone);
}

/// Records the longest order of client calls found to be linearizable, as a list of call numbers.
pub fn explains(order: &[usize]) {
    record::emit_as(Class::Milestone, "order", || {
        vec![("calls", order.iter().map(|call| *call as u64).collect::<Vec<_>>().into())]
    });
}

/// Records that the test is over and calls `Raft::kill` on a server.
pub fn kills(server: usize) {
    record::emit("kill", || vec![("server", server.into())]);
}

/// Records that a server's clock gains `rate_ppm` parts per million from now on.
pub fn drifts(server: usize, rate_ppm: i32) {
    let percent = u64::try_from(100 + rate_ppm / 10_000).unwrap_or_default();
    record::emit("clock", || vec![("server", server.into()), ("percent", percent.into())]);
}

/// Records that the tests' service on a server stops reading what Raft delivers, for `duration`.
#[doc(hidden)]
pub fn stalls_service(server: usize, duration: std::time::Duration) {
    let micros = testbed::events::micros(duration);
    record::emit("service_stall", || vec![("server", server.into()), ("duration_us", micros)]);
}

/// Records that a scenario or a step, as `by` says, drops, delays or duplicates the message that is leaving in this
/// `phase` of `call`.
#[doc(hidden)]
pub fn diverts(by: &'static str, call: u64, phase: labrpc::CallPhase, diversion: labrpc::Diversion) {
    record::emit("diversion", || {
        let leg = if phase == labrpc::CallPhase::RequestLeaves { "request" } else { "reply" };
        let fate = match diversion {
            labrpc::Diversion::Delay(delay) if delay >= TIME_LIMIT => format!("holds this {leg} back"),
            labrpc::Diversion::Delay(delay) => format!("delays this {leg} by {} ms", delay.as_millis()),
            labrpc::Diversion::Duplicate(_) => format!("duplicates this {leg}"),
            _ => format!("drops this {leg}"),
        };
        vec![("call", call.into()), ("leg", leg.into()), ("fate", fate.into()), ("by", by.into())]
    });
}

/// Records that the faults of a run are over, and that its final recovery check begins.
#[doc(hidden)]
pub fn begins_recovery() {
    record::emit_as(Class::Milestone, "recovery", Vec::new);
}

/// Records that the recovery check has passed, and that the test continues.
#[doc(hidden)]
pub fn ends_recovery() {
    record::emit_as(Class::Milestone, "recovered", Vec::new);
}

/// Returns the `digest` field for a command, with the same value as in `append` events.
fn digested(command: &Bytes) -> Field {
    ("digest", digest_of(command.clone()).into())
}

fn digest_of(command: Bytes) -> u64 {
    short_digest(Shown::of(&Entry { term: 0, command }).digest)
}

/// Returns a short preview of a command for an event: text if the command is text, else hexadecimal bytes.
fn shown(command: &Bytes) -> Value {
    if let Some(configuration) = Configuration::from_command(command) {
        return configuration.to_string().into();
    }
    let begin = &command[..command.len().min(COMMAND_BYTES_SHOWN)];
    let more = if begin.len() < command.len() { format!(".. ({} bytes)", command.len()) } else { String::new() };
    match std::str::from_utf8(begin) {
        Ok(text) if !text.chars().any(char::is_control) => format!("{text}{more}").into(),
        _ => format!("{begin:02x?}{more}").into(),
    }
}
