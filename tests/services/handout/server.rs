//! One server of the service.
//!
//! What a command does is in `store.rs`.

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

/// How long a call waits for its command. A leader that is cut off never learns that the command is lost.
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
    /// The last index that is in the store.
    applied: Index,
    /// The bytes of the commands since the last snapshot.
    log_bytes: usize,
    /// The calls that wait, by the place of their command.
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

    /// The RPC for clerks, and Raft's own for the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        let server = Arc::clone(self);
        self.raft.service().method("Execute", move |command| server.execute(&command))
    }

    /// The Raft below this server.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Kills Raft. Its channel closes then, which ends this server's thread.
    pub fn kill(&self) {
        self.raft.kill();
    }

    /// Answers a clerk. None says that this server does not know: the clerk asks another server.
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

    /// Carries out what comes out of the log, until Raft is killed.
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

    /// The encoded store and its index, if the log has grown enough.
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
    /// Takes a message into the store. Returns the call that waits for this command, with its answer.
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
