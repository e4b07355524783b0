//! Implements one server of the key-value service, which passes clients' requests through Raft's log.
//!
//! `store.rs` defines what each command does.

use std::collections::BTreeMap;
use std::mem;

use labrpc::{ClientEnd, Service, decode, encode};
use labsim::channel::{self, Receiver, Sender};
use labsim::disk::Disk;
use labsim::sync::{Arc, Mutex};
use labsim::thread;
use labsim::time::Duration;
use raft::{ApplyMsg, Index, Raft, ServerId, Term};

use crate::interface::Settings;
use crate::store::{Command, Store};

/// How long an RPC handler waits for its command to be applied. A partitioned leader never learns that the command is
/// lost.
const TIMEOUT: Duration = Duration::from_millis(500);

/// One server of the key-value service.
pub struct KvServer {
    raft: Arc<Raft>,
    max_raft_state: Option<usize>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    store: Store,
    /// The index of the last log entry that has been applied to the store.
    applied: Index,
    /// The total size of the commands applied since the last snapshot, in bytes.
    log_bytes: usize,
    /// The reply channels of the waiting RPC handlers, by the index and the term of their command's log entry.
    waiting: BTreeMap<(Index, Term), Sender<String>>,
}

impl KvServer {
    /// Starts server `me` and its Raft, with what `disk` kept.
    pub fn new(ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        let (apply_tx, apply_rx) = channel::bounded(0);
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        let server = Arc::new(Self { raft, max_raft_state: settings.max_raft_state, state: Mutex::default() });
        let applier = Arc::clone(&server);
        thread::spawn("service", move || applier.apply(&apply_rx));
        server
    }

    /// Returns the RPC handlers of this server: `Execute` for clerks, and Raft's RPCs for the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        let server = Arc::clone(self);
        self.raft.service().method("Execute", move |command| server.execute(&command))
    }

    /// Returns the Raft peer that this server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Kills the Raft peer. That closes the apply channel, which ends this server's thread.
    pub fn kill(&self) {
        self.raft.kill();
    }

    /// Handles a clerk's request through the log. `None` means that the clerk should try another server.
    fn execute(&self, command: &Command) -> Option<String> {
        let place = self.raft.start(encode(command).into()).ok()?;
        let mut state = self.state.lock();
        // The command may have come out of the log already.
        if state.applied >= place.index {
            return state.store.has_executed(command).then(|| state.store.answer(command));
        }
        let (answer_tx, answer_rx) = channel::bounded(1);
        state.waiting.insert((place.index, place.term), answer_tx);
        drop(state);
        answer_rx.recv_timeout(TIMEOUT).ok()
    }

    /// Applies the committed commands and the snapshots that Raft delivers, until Raft is killed.
    fn apply(&self, log: &Receiver<ApplyMsg>) {
        for message in log {
            let mut state = self.state.lock();
            let mut answered = state.take(message);
            let mut snapshot = self.snapshot_if_due(&mut state);
            drop(state);
            if let Some((call, answer)) = answered.take() {
                let _ = call.send(answer); // The call may have timed out.
            }
            if let Some((index, data)) = snapshot.take() {
                self.raft.snapshot(index, data.into());
            }
        }
    }

    /// Returns the last applied index and the encoded store, if the log has grown enough for a snapshot.
    fn snapshot_if_due(&self, state: &mut State) -> Option<(Index, Vec<u8>)> {
        let size = state.log_bytes;
        if size < self.max_raft_state? {
            return None;
        }
        state.log_bytes = 0;
        Some((state.applied, state.store.encode()))
    }
}

impl State {
    /// Applies a command or a snapshot to the store. Returns the channel of the handler that waits for it, with the
    /// result.
    fn take(&mut self, message: ApplyMsg) -> Option<(Sender<String>, String)> {
        self.applied = message.index();
        // The other calls up to this index end without an answer, since their channels are dropped.
        let later = self.waiting.split_off(&(self.applied + 1, 0));
        let mut passed = mem::replace(&mut self.waiting, later);
        match message {
            ApplyMsg::Command { index, term, command } => {
                self.log_bytes += command.len();
                let command = decode(&command).expect("the log holds commands");
                self.store.execute(&command);
                passed.remove(&(index, term)).map(|call| (call, self.store.answer(&command)))
            }
            ApplyMsg::Snapshot { data, .. } => {
                self.store = decode(&data).expect("a snapshot holds a store");
                self.log_bytes = 0;
                None
            }
        }
    }
}
