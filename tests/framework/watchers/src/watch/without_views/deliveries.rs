//! Checks that nobody relies on a server having an entry that never reached it (AppendEntries.2 and Leaders.4).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Term};

use crate::watch::server_map::ServerMap;
use crate::watch::watcher::{CheckResult, Watcher};
use crate::watch::{AboutEntry, ClusterModel, MessageEvent, RaftMessage, RequestSummary};
use testbed::check::{Code, Finding};

/// The watcher that tracks an upper bound on each server's log.
#[derive(Debug, Default)]
pub(in crate::watch) struct Deliveries {
    /// For each term and server, the highest index of an entry of that term that has reached the server.
    entries: BTreeMap<(Term, ServerId), Index>,
    /// For each server, the highest index that a snapshot from another server may cover.
    snapshots: ServerMap<Index>,
    /// The highest index that any leader may have committed.
    committable: Index,
    /// The servers that have sent an AppendEntries that the tests can read. It stays empty if Raft uses its own types.
    leaders: BTreeSet<ServerId>,
    /// True once a server in `leaders` has taken part in a custom RPC, which may carry entries or a snapshot.
    has_other_transfers: bool,
}

impl Watcher for Deliveries {
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        match event.payload {
            RaftMessage::AppendEntries(args) if event.leaves => {
                self.leaders.insert(event.from);
                return self.check_commit(model, event.from, args.leader_commit, event.at);
            }
            RaftMessage::AppendEntries(args) => {
                let mut index = args.prev.index;
                for of_term in args.entries.chunk_by(|one, next| one.term == next.term) {
                    index += of_term.len() as Index;
                    self.deliver(model, event, EntryId { term: of_term[0].term, index });
                }
            }
            RaftMessage::InstallSnapshot(args) if !event.leaves => {
                let covered = self.snapshots.or_default(event.to);
                *covered = args.last_included.index.max(*covered);
            }
            RaftMessage::Appended(reply) if event.leaves && reply.success => return self.check_prev(model, event),
            _ => {}
        }
        Ok(())
    }

    fn other_call(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.has_other_transfers |= self.leaders.contains(&server);
    }

    fn applies(&mut self, model: &ClusterModel, server: ServerId, id: EntryId, at: Duration) -> CheckResult {
        self.check_commit(model, server, id.index, at)
    }
}

impl Deliveries {
    /// Returns the highest index at which `server` may have an entry of `term` in its log.
    fn highest(&self, model: &ClusterModel, server: ServerId, term: Term) -> Index {
        // Unless another server is known to have led `term`, this one may have appended entries without sending any.
        let may_have_led = model.leader_of(term).is_none_or(|leader| leader == server);
        if may_have_led { Index::MAX } else { self.entries.get(&(term, server)).copied().unwrap_or(0) }
    }

    fn deliver(&mut self, model: &ClusterModel, event: &MessageEvent<'_>, id: EntryId) {
        let highest = self.entries.entry((id.term, event.to)).or_default();
        *highest = id.index.max(*highest);
        // A leader commits by counting only the entries of its own term (§5.4.2).
        if id.term == event.term() {
            let on_majority = model.in_force(event.from).by_majority(|server| self.highest(model, server, id.term));
            self.committable = self.committable.max(on_majority);
        }
    }

    fn check_commit(&self, model: &ClusterModel, server: ServerId, index: Index, at: Duration) -> CheckResult {
        // Without views, it is unknown which configuration a leader uses.
        if index <= self.committable || self.leaders.is_empty() || self.has_other_transfers || model.has_changes() {
            return Ok(());
        }
        Err(Box::new(Finding::of(Code::CommitUnjustified, server, at).index(index).evidence([at])))
    }

    fn check_prev(&self, model: &ClusterModel, reply: &MessageEvent<'_>) -> CheckResult {
        let Some(RequestSummary::Append { term, prev, .. }) = model.asked(reply.call) else { return Ok(()) };
        let in_snapshot = self.snapshots.get(reply.from).copied().unwrap_or(0);
        if self.has_other_transfers || prev.index <= in_snapshot.max(self.highest(model, reply.from, prev.term)) {
            return Ok(());
        }
        let finding = Finding::of(Code::GapAccepted, reply.from, reply.at).peer(reply.to).term(term).due_entry(prev);
        Err(Box::new(finding.subject("it had never received that entry").evidence([reply.at])))
    }
}
