//! How servers start, crash, and serve.
//!
//! Each server has a service, which records the commands that it receives, and makes a snapshot of
//! them now and then.
//!
//! Boundary: one server at a time. A test decides which server crashes, and when.

use std::sync::Arc;

use labsim::time::Duration;
use raft::{ApplyMsg, Bytes, EntryId, Index, ServerId};

use super::observer::Happening;
use super::{Lab, Service};
use crate::check::{Broken, Kind};
use crate::events;
use crate::student::{Server, Start, student};
use crate::watch::{Goal, threads};

/// Calls of a server that was killed may take this long to end.
const LAST_CALL: Duration = Duration::from_secs(8);

impl Lab {
    /// True unless it has crashed and has not been started since.
    pub fn is_up(&self, server: usize) -> bool {
        self.raft(server).is_some()
    }

    /// Stops a server abruptly: its threads end where they are, and data that it has not synced to
    /// its disk is lost. Does nothing if it is down.
    pub fn crash(&self, server: usize) {
        if self.keeps_fault(|| format!("S{server} crashes")) {
            self.stop(server);
        }
    }

    /// A crash that is decided.
    pub(crate) fn stop(&self, server: usize) {
        self.disturb();
        let (node, raft) = {
            let mut servers = self.shared.servers.lock();
            (servers[server].node, servers[server].raft.take())
        };
        // This comes first: a thread of that node that crashes it never returns.
        self.shared.watchers.lock().crashes(server_id(server));
        node.crash();
        self.shared.network.withdraw(node);
        drop(raft);
    }

    /// Starts a server that is down from its disk. Its links stay as they are. It may be down again
    /// when this returns: an observer may crash it.
    pub fn restart(&self, server: usize) {
        if self.is_up(server) && self.shared.names.lock().lacks_a_fault {
            return; // Its crash was left out.
        }
        self.node(server).restart();
        self.start_server(server);
    }

    /// Crashes all servers, and starts them again.
    pub fn restart_all(&self) {
        self.crash_all();
        self.restart_missing();
    }

    pub(crate) fn crash_all(&self) {
        (0..self.count()).for_each(|server| self.crash(server));
    }

    /// Starts the servers that are down.
    pub(crate) fn restart_missing(&self) {
        (0..self.count()).filter(|server| !self.is_up(*server)).for_each(|server| self.restart(server));
    }

    /// Kills all servers that are up, and fails the run if one of their threads waits for ever
    /// afterwards.
    pub fn kill_all(&self) {
        let begun = labsim::elapsed();
        self.note_fault(format!("{:.3}s all servers are killed, and their threads should end", begun.as_secs_f64()));
        self.shared.watchers.lock().all_killed();
        *self.shared.trail.killed.lock() = Some(begun);
        for server in 0..self.count() {
            crate::events::kills(server);
            self.ask(server, |raft| raft.kill());
        }
        self.run_for(LAST_CALL);
        for server in (0..self.count()).filter(|server| self.is_up(*server)) {
            if let Some(thread) = threads::waiting(server_id(server)).first() {
                let message = format!(
                    "S{server} was killed at {:.3}s, and {} s later one of its threads still waits: {thread}; \
                     `Raft::kill` has to end every wait of the server's threads",
                    begun.as_secs_f64(),
                    LAST_CALL.as_secs()
                );
                self.fail(Broken::new(Kind::Stuck, "Stuck", message));
            }
        }
    }

    pub(super) fn start_server(&self, id: usize) {
        let node = self.node(id);
        let ends = (0..self.shared.first_members).map(|peer| self.shared.network.end(node, self.node(peer))).collect();
        let me = server_id(id);
        let start = Start { ends, me, disk: node.disk(), settings: self.shared.settings };
        self.shared.applies.lock().begin_life(me);
        self.shared.watchers.lock().begin_life(labsim::elapsed(), me);
        let life = node.life();
        // Without a buffer, as in the course: the thread that sends to the service waits for it.
        let (unstarted, applied) = match self.shared.service {
            Service::KeyValue { max_raft_state } => {
                (student().key_value(start, max_raft_state, self.shared.reads_by_index), None)
            }
            Service::Recorder { .. } => {
                let (unstarted, applied) = student().raft(start, false);
                (unstarted, Some(applied))
            }
        };
        let started = node.spawn("start", unstarted).join();
        if !node.is_in_life(life) {
            return;
        }
        let Ok(raft) = started else {
            self.fail(Broken::unnamed(Kind::Harness, format!("{me} did not start")));
        };
        if let Some(applied) = applied {
            let (lab, served) = (self.clone(), Arc::clone(&raft));
            node.spawn(threads::SERVICE, move || {
                for message in applied {
                    lab.serve(me, &*served, &message);
                }
            });
        }
        self.shared.network.serve(node, raft.service());
        if node.is_in_life(life) {
            self.shared.servers.lock()[id].raft = Some(raft);
        }
    }

    fn snapshot_every(&self) -> Option<Index> {
        match self.shared.service {
            Service::Recorder { snapshot_every } => snapshot_every,
            Service::KeyValue { .. } => None,
        }
    }

    /// The service on a server: it records what it receives, and makes a snapshot of that now and
    /// then.
    fn serve(&self, me: ServerId, raft: &dyn Server, message: &ApplyMsg) {
        let (at, server) = (labsim::elapsed(), me.0 as usize);
        let (judged, happening) = match message {
            ApplyMsg::Command { index, term, command, .. } => {
                events::applies(*index, command);
                let (is_first, judged) = {
                    let mut applies = self.shared.applies.lock();
                    (*index > applies.highest(), applies.command(at, me, *index, command))
                };
                let id = EntryId { term: *term, index: *index };
                let judged = judged.and_then(|()| self.shared.watchers.lock().applies(at, me, id));
                (judged, Happening::Applies { server, is_first })
            }
            ApplyMsg::Snapshot { index, data, .. } => {
                events::installs(*index);
                let mut applies = self.shared.applies.lock();
                if applies.last(me) > 0 {
                    self.shared.trail.sights.lock().see(Goal::SnapshotInstalled);
                }
                (applies.snapshot(at, me, *index, data), Happening::SnapshotTold { server })
            }
        };
        // After `kill` only the end of a server's threads is judged.
        let is_killed = self.shared.trail.killed.lock().is_some();
        if let Err(broken) = judged
            && !is_killed
        {
            self.fail_in_any_case(broken);
        }
        self.shared.observer.show(&happening);
        if let (ApplyMsg::Command { index, .. }, Some(every)) = (message, self.snapshot_every())
            && (index + 1) % every == 0
        {
            let snapshot = self.shared.applies.lock().write_snapshot(me);
            raft.snapshot(*index, Bytes::from(snapshot));
            self.shared.observer.show(&Happening::SnapshotSaved { server });
        }
    }
}

pub(super) fn server_id(server: usize) -> ServerId {
    ServerId(u32::try_from(server).expect("a few servers"))
}
