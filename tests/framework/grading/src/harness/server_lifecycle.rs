//! Starts and stops the servers of a Raft group, and runs the test's service on each of them.
//!
//! Each server's service records the commands that it receives, and periodically takes a snapshot of them.

use std::sync::Arc;

use labsim::time::Duration;
use raft_interface::{ApplyMsg, Bytes, EntryId, Index, ServerId};

use super::observer::ServerEvent;
use super::{RaftGroup, Service, Shared};
use crate::check::{Class, Code, Finding};
use crate::events;
use crate::harness::server_id;
use crate::student::{Server, Start, Unstarted, student};
use crate::watch::{self, Goal, threads};
use testbed::{Group, Program};

/// How long the test waits after `kill` for pending RPCs to return, before it looks for leftover threads.
const LAST_CALL: Duration = Duration::from_secs(8);

impl Program for Shared {
    fn start(self: Arc<Self>, group: &Group, server: usize) -> bool {
        RaftGroup { group: group.clone(), shared: self }.start_raft(server)
    }

    fn stop(&self, server: usize, crash: &dyn Fn()) {
        let raft = self.servers.lock()[server].take();
        // Do the bookkeeping first, because `crash` never returns if it is called on one of this server's threads.
        self.watchers.lock().crashes(server_id(server));
        self.end_pause(server);
        if self.thread_stalls.lock().forget(server) {
            self.excuse_timing(server);
        }
        crash();
        drop(raft);
    }

    fn sum_up(self: Arc<Self>, group: &Group) {
        RaftGroup { group: group.clone(), shared: self }.record_figures();
    }
}

impl RaftGroup {
    /// Calls `kill` on all running servers at the end of a test, and warns of each thread that does not end. After
    /// this, a panic on any node is ignored.
    pub fn kill_all(&self) {
        let begun = labsim::elapsed();
        self.note_fault(format!("{:.3}s all servers are killed, so their threads should exit", begun.as_secs_f64()));
        self.shared.watchers.lock().all_killed();
        self.findings().note_kill();
        *self.artifacts().killed.lock() = Some(begun);
        for server in 0..self.count() {
            events::kills(self.node(server).id().0 as usize);
            self.ask(server, |raft| raft.kill());
        }
        self.run_for(LAST_CALL);
        for server in (0..self.count()).filter(|server| self.is_up(*server)) {
            let is_key_value = matches!(self.shared.service, Service::KeyValue { .. });
            for thread in threads::of_program(self.node(server).id(), is_key_value) {
                let finding = Finding::of(Code::ThreadLeftAfterKill, server_id(server), labsim::elapsed()).since(begun);
                let finding = finding.place(Some(thread.place)).detail(format!(" {} s later", LAST_CALL.as_secs()));
                let owner = if is_key_value { "KvServer" } else { "Raft" };
                let advice = format!("`{owner}::kill` must wake all of the server's waiting threads");
                let mut finding = finding.notes(vec![thread.to_string(), advice]).by_omission();
                finding.thread = Some(thread.name);
                self.report(finding);
            }
        }
    }

    /// Starts a server and its service. Returns false if its node crashes meanwhile.
    fn start_raft(&self, server: usize) -> bool {
        let (node, me) = (self.node(server), server_id(server));
        let ends = (0..self.shared.first_members).map(|peer| self.network().end(node, self.node(peer))).collect();
        let start = Start { ends, me, disk: node.disk(), settings: self.shared.settings };
        self.shared.applies.lock().begin_life(me);
        self.shared.watchers.lock().begin_life(labsim::elapsed(), me);
        let incarnation = node.incarnation();
        let (unstarted, applied): (Unstarted, _) = match (self.shared.constructor.clone(), self.shared.service) {
            (Some(constructor), _) => {
                let host = self.host(server);
                (Box::new(move || constructor(&host, start)), None)
            }
            (None, Service::KeyValue { max_raft_state }) => {
                (student().key_value(start, max_raft_state, self.shared.reads_by_index, self.shared.sessions_max), None)
            }
            (None, Service::Recorder { .. }) => {
                // The apply channel is unbuffered, as in MIT's tests, so the sender blocks until the service receives.
                let (unstarted, applied) = student().raft(start, false);
                (unstarted, Some(applied))
            }
        };
        let Some(raft) = self.construct(server, incarnation, self.with_startup_views(me, unstarted)) else {
            return false;
        };
        if let Some(applied) = applied {
            let (lab, served) = (self.clone(), Arc::clone(&raft));
            node.spawn(threads::SERVICE, move || {
                for message in applied {
                    lab.wait_while_stalled(server);
                    lab.serve(me, &*served, &message);
                }
            });
        }
        self.network().serve(node, raft.service());
        let is_up = node.is_in_incarnation(incarnation);
        if is_up {
            self.shared.servers.lock()[server] = Some(raft);
        }
        is_up
    }

    /// Wraps a server's constructor, so that the watchers defer checking its views until it has restored its state.
    fn with_startup_views(&self, me: ServerId, unstarted: Unstarted) -> Unstarted {
        let watchers = Arc::clone(&self.shared.watchers);
        let has_past = watch::has_past(&labsim::disk::image_of(self.node(me.0 as usize).id()));
        watchers.lock().begin_construction(me, has_past);
        Box::new(move || {
            let server = unstarted();
            let judged = watchers.lock().end_construction(me);
            judged.unwrap_or_else(|finding| watch::end_run(*finding));
            server
        })
    }

    fn snapshot_every(&self) -> Option<Index> {
        match self.shared.service {
            Service::Recorder { snapshot_every } => snapshot_every,
            Service::KeyValue { .. } => None,
        }
    }

    /// Loads the snapshot into the test's service on each server that has restarted from a snapshot but never sent it
    /// on the apply channel. Such a server counts the snapshot as applied, and gets a warning.
    pub(crate) fn restore_snapshots(&self) {
        (0..self.count()).for_each(|server| self.restore_snapshot(server_id(server), None));
    }

    /// Loads the snapshot into the test's service, with a warning, if server `me` has restarted from it but has not
    /// sent it on the apply channel. `before` is the index that precedes the command that `me` is now applying, if any.
    fn restore_snapshot(&self, me: ServerId, before: Option<Index>) {
        if self.snapshot_every().is_none() || self.shared.applies.lock().last(me) > 0 {
            return; // The common case: there is nothing to restore.
        }
        let shown = self.shared.watchers.lock().first_base_and_applied(me);
        let index = match (shown, before) {
            (Some((base, _)), Some(before)) if before == base => base,
            (Some((base, applied)), None) if applied == base => base,
            (None, Some(before)) if before > 0 && self.node(me.0 as usize).incarnation() > 0 => before,
            _ => return,
        };
        if self.shared.applies.lock().restore(me, index) {
            let finding = Finding::of(Code::SnapshotNotDelivered, me, labsim::elapsed()).index(index).by_omission();
            let judged = self.shared.watchers.lock().warn_of_applier(me, finding);
            if let Err(denied) = judged {
                self.end_in_any_case(*denied);
            }
        }
    }

    /// Passes a snapshot at `index` to a server's Raft, which may already have that snapshot or a later one. Does nothing
    /// unless the test's service on that server has received `index`.
    #[doc(hidden)]
    pub fn repeat_snapshot(&self, server: usize, index: Index) {
        if self.applied(server) < index {
            return;
        }
        let snapshot = Bytes::from(self.shared.applies.lock().snapshot_at(index));
        self.ask(server, |raft| {
            events::transfers_snapshot("compact", index, &snapshot);
            raft.snapshot(index, snapshot);
        });
    }

    /// Handles one `ApplyMsg` as the test's service: records and checks it, and takes a snapshot when one is due.
    fn serve(&self, me: ServerId, raft: &dyn Server, message: &ApplyMsg) {
        let (at, server) = (labsim::elapsed(), me.0 as usize);
        let (judged, event) = match message {
            ApplyMsg::Command { index, term, command, .. } => {
                self.restore_snapshot(me, Some(index.saturating_sub(1)));
                events::applies(*index, command);
                let (is_first, judged) = {
                    let mut applies = self.shared.applies.lock();
                    applies.note_term(*term);
                    (*index > applies.highest(), applies.receive(at, me, *index, command))
                };
                let id = EntryId { term: *term, index: *index };
                let judged = if judged.is_ok() { self.shared.watchers.lock().judge_apply(at, me, id) } else { judged };
                (judged, ServerEvent::Applies { server, is_first })
            }
            ApplyMsg::Snapshot { index, data, .. } => {
                events::transfers_snapshot("installed", *index, data);
                let mut applies = self.shared.applies.lock();
                if applies.last(me) > 0 {
                    self.artifacts().coverage.lock().see(Goal::SnapshotInstalled);
                }
                (applies.install(at, me, *index, data), ServerEvent::InstallsSnapshot { server })
            }
        };
        // After `kill`, the only requirement is that the server's threads exit.
        let is_killed = self.artifacts().killed.lock().is_some();
        if let Err(finding) = judged
            && !is_killed
        {
            let finding = self.shared.watchers.lock().at_applier(me, *finding);
            match finding.class() {
                Class::Warning => self.report(finding),
                _ => self.end_in_any_case(finding),
            }
        }
        self.shared.observer.show(&event);
        // Without an offset, a leader's snapshot hardly ever ends between a follower's snapshot and its applied index.
        let offset = if self.shared.staggers_snapshots { server as Index } else { 0 };
        if let (ApplyMsg::Command { index, .. }, Some(every)) = (message, self.snapshot_every())
            && (index + 1 + offset) % every == 0
        {
            let snapshot = Bytes::from(self.shared.applies.lock().write_snapshot(me));
            self.shared.applies.lock().note_snapshot(me);
            events::transfers_snapshot("compact", *index, &snapshot);
            raft.snapshot(*index, snapshot);
            if self.shared.limits_log_size {
                self.shared.watchers.lock().given_snapshot(labsim::elapsed(), me, *index);
            }
            self.shared.observer.show(&ServerEvent::SnapshotSaved { server });
        }
    }
}
