//! The replicated state machine, which applies the commands that Raft commits to any `Machine`.
//!
//! Each call to `submit` waits on its own channel, which it registers under the index and term of its log entry. The
//! apply thread sends the output on that channel, or closes the channel if the output will never be available. There is
//! no timeout: a call keeps waiting for as long as its server is the leader of the entry's term.

use std::collections::BTreeMap;
use std::sync::Arc;

use labsim::channel::{self, Receiver, RecvTimeoutError, Sender};
use labsim::sync::Mutex;
use labsim::thread;
use labsim::time::Duration;
use raft::{ApplyMsg, Index, Raft, Term};
use rsm_interface::{Machine, NoResult};

/// How often a waiting call checks that its server is still the leader.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// One server's copy of a state machine, with the Raft peer that supplies its commands.
pub struct Rsm<M: Machine> {
    raft: Arc<Raft>,
    max_raft_state: Option<usize>,
    state: Mutex<State<M>>,
}

/// The state that `submit` shares with the apply thread.
struct State<M: Machine> {
    machine: M,
    /// The waiting calls, by the index and term of their entries. Dropping a sender makes its call return `NoResult`.
    waiters: BTreeMap<(Index, Term), Sender<M::Output>>,
    /// The total size of the commands applied since the last snapshot was taken or restored.
    bytes_since_snapshot: usize,
}

impl<M: Machine> State<M> {
    /// Makes every call that still waits for an entry at or before `index` return `NoResult`.
    fn abandon_through(&mut self, index: Index) {
        self.waiters.retain(|&(awaited, _), _| awaited > index);
    }
}

impl<M: Machine> Rsm<M> {
    /// Starts receiving commands from `raft` on the `apply` channel and applying them to `machine`. Takes a snapshot
    /// whenever the log reaches about `max_raft_state` bytes, or never if that is `None`.
    ///
    /// `machine` must be in its initial state, even after a restart, because Raft delivers its snapshot and log again.
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, machine: M, max_raft_state: Option<usize>) -> Arc<Self> {
        let state = State { machine, waiters: BTreeMap::new(), bytes_since_snapshot: 0 };
        let rsm = Arc::new(Self { raft, max_raft_state, state: Mutex::new(state) });
        let applier = Arc::clone(&rsm);
        thread::spawn("apply", move || applier.run_apply(&apply));
        rsm
    }

    /// Submits a command, waits until this server has applied it, and returns its result. Many threads may call this
    /// method concurrently.
    ///
    /// # Errors
    ///
    /// Returns [`NoResult`] if this server is not the leader, loses its leadership while the call waits, or is killed.
    pub fn submit(&self, command: M::Command) -> Result<M::Output, NoResult> {
        let (sender, receiver) = channel::bounded(1);
        // Raft can deliver the entry before `start` returns, so hold the lock until the call is registered.
        let mut state = self.state.lock();
        let entry = self.raft.start(labrpc::encode(&command).into()).map_err(|_| NoResult)?;
        state.waiters.insert((entry.index, entry.term), sender);
        drop(state);

        loop {
            match receiver.recv_timeout(LEADER_CHECK_INTERVAL) {
                Ok(output) => return Ok(output),
                Err(RecvTimeoutError::Disconnected) => return Err(NoResult),
                Err(RecvTimeoutError::Timeout) => {
                    if self.raft.status() != (entry.term, true) {
                        self.state.lock().waiters.remove(&(entry.index, entry.term));
                        // The output may have arrived since the timeout.
                        return receiver.try_recv().map_err(|_| NoResult);
                    }
                }
            }
        }
    }

    /// Returns the Raft peer that supplies the commands.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Shuts this server down without waiting for its threads. All current and future `submit` calls return.
    pub fn kill(&self) {
        // Kill Raft first: `start` fails from then on, so no call can register after the table is cleared.
        self.raft.kill();
        self.state.lock().waiters.clear();
    }

    /// Handles Raft's messages in order, until Raft closes the channel.
    fn run_apply(&self, apply: &Receiver<ApplyMsg>) {
        while let Ok(message) = apply.recv() {
            match message {
                ApplyMsg::Command { index, term, command } => self.apply_command(index, term, &command),
                ApplyMsg::Snapshot { index, data, .. } => self.restore_snapshot(index, &data),
            }
        }
    }

    /// Applies a committed command, passes its output to any call that awaits it, and takes a snapshot if one is due.
    fn apply_command(&self, index: Index, term: Term, encoded: &[u8]) {
        let command = labrpc::decode(encoded).expect("the log contains only commands that `submit` encoded");
        let mut state = self.state.lock();
        let output = state.machine.apply(command);
        if let Some(waiter) = state.waiters.remove(&(index, term)) {
            // The channel has room for one output, so this never blocks.
            let _ = waiter.send(output);
        }
        state.abandon_through(index);

        if let Some(limit) = self.max_raft_state {
            state.bytes_since_snapshot += encoded.len();
            if state.bytes_since_snapshot >= limit {
                state.bytes_since_snapshot = 0;
                self.raft.snapshot(index, state.machine.snapshot().into());
            }
        }
    }

    /// Replaces the machine's state with a snapshot that covers the entries up to and including `index`.
    fn restore_snapshot(&self, index: Index, data: &[u8]) {
        let mut state = self.state.lock();
        state.machine.restore(data);
        state.bytes_since_snapshot = 0;
        state.abandon_through(index);
    }
}
