//! Fixtures for the watchers' unit tests: a scripted cluster, and builders for server states (`View`) and messages.

use std::borrow::Borrow;
use std::time::Duration;

use raft_interface::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    PeerProgress, RequestVoteArgs, RequestVoteReply, RoleName, ServerId, Shown, Term, View,
};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, Server, ViewDiff};
use testbed::check::{Finding, Rule};

pub(super) const S0: ServerId = ServerId(0);
pub(super) const S1: ServerId = ServerId(1);
pub(super) const S2: ServerId = ServerId(2);

pub(super) fn rule_id(finding: impl Borrow<Finding>) -> Option<&'static str> {
    finding.borrow().rule.map(Rule::id)
}

pub(super) fn id(term: Term, index: Index) -> EntryId {
    EntryId { term, index }
}

/// Returns the state that a server publishes when it has just started.
pub(super) fn view_of(server: u32) -> View {
    View {
        server: ServerId(server),
        term: 0,
        role: RoleName::Follower,
        voted_for: None,
        last: EntryId::default(),
        base: EntryId::default(),
        commit_index: 0,
        last_applied: 0,
        changed_from: 1,
        changed: Vec::new(),
        progress: Vec::new(),
        election_deadline: None,
    }
}

/// Returns the state of a follower that has committed nothing. `log` gives the term of each of its entries.
pub(super) fn view(server: ServerId, term: Term, log: &[Term]) -> View {
    View {
        last: id(log.last().copied().unwrap_or(0), log.len() as Index),
        changed_from: 1,
        changed: log.iter().map(|term| Shown { term: *term, digest: *term }).collect(),
        ..view_of(server.0)
    }
    .in_term(term)
}

/// Builder methods that each change one part of a `View` in a test.
pub(super) trait ViewExt: Sized {
    fn in_term(self, term: Term) -> Self;
    fn leads(self) -> Self;
    fn votes_for(self, candidate: ServerId) -> Self;
    fn commits(self, index: Index) -> Self;
    fn applied(self, index: Index) -> Self;
    fn believes(self, matched: &[(ServerId, Index)]) -> Self;
    fn with_snapshot(self, base: EntryId) -> Self;
}

impl ViewExt for View {
    fn in_term(self, term: Term) -> Self {
        Self { term, ..self }
    }
    fn leads(self) -> Self {
        Self { role: RoleName::Leader, ..self }
    }
    fn votes_for(self, candidate: ServerId) -> Self {
        Self { voted_for: Some(candidate), ..self }
    }
    fn commits(self, index: Index) -> Self {
        Self { commit_index: index, ..self }
    }
    fn applied(self, index: Index) -> Self {
        Self { last_applied: index, ..self }
    }
    fn believes(self, matched: &[(ServerId, Index)]) -> Self {
        let one = |(server, matched): &(ServerId, Index)| PeerProgress {
            server: *server,
            next: matched + 1,
            matched: *matched,
        };
        Self { progress: matched.iter().map(one).collect(), ..self }
    }
    /// Replaces the entries up to `base` with a snapshot, and keeps those after it.
    fn with_snapshot(self, base: EntryId) -> Self {
        let gone = usize::try_from(base.index).unwrap().min(self.changed.len());
        let changed = self.changed[gone..].to_vec();
        let last = if changed.is_empty() { base } else { self.last };
        Self { base, changed_from: base.index + 1, changed, last, ..self }
    }
}

/// Returns a copy of `view` without the log entries that `server` has published before. A real server also publishes
/// only its changes.
pub(super) fn with_changes_only(server: &Server, view: &View) -> View {
    let is_new =
        |(index, entry): &(Index, &Shown)| server.last_view.is_none() || server.log.at(*index) != Some(**entry);
    let first = view.base.index + 1;
    let new = (first..).zip(&view.changed).find(is_new).map_or(view.last.index + 1, |(index, _)| index);
    let changed = view.changed[usize::try_from(new - first).unwrap()..].to_vec();
    View { changed_from: new, changed, ..view.clone() }
}

/// A fake cluster for the watchers' unit tests, which runs no Raft. A test feeds it states and messages, and it keeps
/// the watchers' model of the servers and a clock.
pub(super) struct Cluster {
    pub(super) model: ClusterModel,
    pub(super) moment: Duration,
    calls: u64,
}

impl Cluster {
    /// Creates a cluster whose servers are all in term 0 with an empty log, in memory and on disk.
    pub(super) fn new(servers: u32) -> Self {
        let mut cluster = Self { model: ClusterModel::new(servers as usize), moment: Duration::ZERO, calls: 0 };
        for server in 0..servers {
            cluster.publish(&view(ServerId(server), 0, &[]));
        }
        cluster
    }

    /// Advances the clock by 1 ms, and tells the model a server's new state. `view` has the whole log, of which only
    /// the changed entries are passed on.
    pub(super) fn publish(&mut self, view: &View) -> ViewDiff {
        self.moment += Duration::from_millis(1);
        self.model.take(self.moment, &with_changes_only(self.model.server(view.server), view))
    }

    pub(super) fn sync(&mut self, server: ServerId) {
        self.model.written(server, false);
        self.model.synced(server);
    }

    /// Syncs a server's disk and then publishes its state, as one critical section would.
    pub(super) fn save(&mut self, view: &View) -> ViewDiff {
        self.sync(view.server);
        self.publish(view)
    }

    /// Publishes a server's state, and lets `watcher` check it.
    pub(super) fn show(&mut self, watcher: &mut dyn Watcher, view: &View) -> CheckResult {
        let diff = self.publish(view);
        watcher.observe(&self.model, &diff, view, self.moment)
    }

    /// Sends and delivers a request, and returns the id of the call.
    pub(super) fn ask(&mut self, from: ServerId, to: ServerId, payload: RaftMessage<'_>) -> u64 {
        self.calls += 1;
        for leaves in [true, false] {
            self.model.hear(&self.message_event(self.calls, from, to, leaves, payload));
        }
        self.calls
    }

    /// Sends and delivers the reply to a call.
    pub(super) fn answer(&mut self, call: u64, from: ServerId, to: ServerId, payload: RaftMessage<'_>) {
        let event = self.message_event(call, from, to, true, payload);
        self.model.close(&event);
        self.model.hear(&MessageEvent { leaves: false, ..event });
    }

    /// Builds the event of a message that leaves or arrives at the cluster's current time.
    pub(super) fn message_event<'a>(
        &self,
        call: u64,
        from: ServerId,
        to: ServerId,
        leaves: bool,
        payload: RaftMessage<'a>,
    ) -> MessageEvent<'a> {
        MessageEvent { at: self.moment, call, from, to, leaves, payload, own: &() }
    }

    /// Simulates a successful AppendEntries in `term`, in which `peer` acknowledges the entry `last` to `leader`.
    pub(super) fn confirm(&mut self, leader: ServerId, peer: ServerId, term: Term, last: EntryId) {
        let call = self.ask(leader, peer, RaftMessage::AppendEntries(&append(term, leader, last, &[])));
        self.answer(call, peer, leader, RaftMessage::Appended(&yes(term)));
    }
}

/// Builds the event of a message at time 0, with call id 1.
pub(super) fn message_event(from: u32, to: u32, leaves: bool, payload: RaftMessage<'_>) -> MessageEvent<'_> {
    MessageEvent { at: Duration::ZERO, call: 1, from: ServerId(from), to: ServerId(to), leaves, payload, own: &() }
}

/// Lets `watcher` check one published state, with nothing else known about the server.
pub(super) fn see(watcher: &mut dyn Watcher, moment: Duration, view: &View) -> CheckResult {
    watcher.observe(&ClusterModel::new(9), &ViewDiff::default(), view, moment)
}

/// Builds an AppendEntries request with one entry for each of `terms`.
pub(super) fn append(term: Term, leader: ServerId, prev: EntryId, terms: &[Term]) -> AppendEntriesArgs {
    let entry = |term: &Term| Entry { term: *term, command: Vec::new().into() };
    AppendEntriesArgs { term, leader, prev, entries: terms.iter().map(entry).collect(), leader_commit: 0 }
}

pub(super) fn no(term: Term) -> AppendEntriesReply {
    AppendEntriesReply { term, ..AppendEntriesReply::default() }
}

pub(super) fn yes(term: Term) -> AppendEntriesReply {
    AppendEntriesReply { term, success: true, ..Default::default() }
}

pub(super) fn install(term: Term, leader: ServerId, last_included: EntryId) -> InstallSnapshotArgs {
    InstallSnapshotArgs { term, leader, last_included, data: Vec::new().into() }
}

pub(super) fn installed(term: Term) -> InstallSnapshotReply {
    InstallSnapshotReply { term }
}

pub(super) fn request_vote(term: Term, candidate: ServerId, last: EntryId) -> RequestVoteArgs {
    RequestVoteArgs { term, candidate, last }
}

pub(super) fn vote(term: Term) -> RequestVoteReply {
    RequestVoteReply { term, granted: true }
}
