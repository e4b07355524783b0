//! A replicated state machine: any deterministic [`Machine`], driven by a Raft log.
//!
//! Each command involves two threads. An RPC handler *submits* the command to Raft and registers a callback. The
//! service thread receives the committed commands, applies them in order, and runs the callback registered for each
//! one. When the log has grown long enough, the service thread also starts a snapshot (§7).

use std::sync::Arc;

use labsim::channel::{self, Receiver, RecvTimeoutError};
use labsim::sync::{Condvar, Mutex};
use labsim::thread;
use labsim::time::{Duration, Instant};
use raft::{ApplyMsg, Bytes, Index, Raft, ReadError, StartError};
use raft_config::Configuration;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::extensions::{ReadQueue, SnapshotPolicy, Tuning};
use crate::pending_calls::{Callback, LogPosition, PendingCalls};

/// How long a call waits for its command to be applied. Without this limit, a partitioned leader would keep its clients
/// waiting forever, since it never learns that the command is lost.
///
/// If [`raft_config::Timeouts`] are configured and the maximum election timeout exceeds this value, a call waits for
/// that timeout instead.
pub const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// The maximum number of `ApplyMsg`s that the service thread applies before it releases the lock.
const APPLY_BATCH_MAX: usize = 256;

/// A deterministic state machine. The same commands in the same order must lead to the same state and the same
/// answers, wherever and whenever they are applied.
pub trait Machine: Send + 'static {
    /// A command that the machine executes.
    ///
    /// A replica skips a leader's no-op (§8), which has no bytes. However, a command that encodes to no bytes, such as `()`,
    /// looks like a no-op. Such a machine executes no-ops too, so use it only on a Raft that appends none.
    type Command: Serialize + DeserializeOwned;
    /// The result of a command.
    type Answer: Send;

    /// Executes the command at log index `index`.
    fn apply(&mut self, index: Index, command: Self::Command) -> Self::Answer;

    /// Encodes the whole state of the machine.
    fn snapshot(&self) -> Bytes;

    /// Captures the machine's current state, and returns a closure that encodes it as a snapshot later. Commands that
    /// are applied in between do not change that snapshot.
    ///
    /// This method blocks commands while it runs, but the returned closure does not. A large state machine should
    /// therefore override this method and do the encoding in the closure.
    fn snapshot_later(&mut self) -> Box<dyn FnOnce() -> Bytes + Send> {
        let snapshot = self.snapshot();
        Box::new(move || snapshot)
    }

    /// Replaces the state with a [`snapshot`](Self::snapshot) taken by this server or another one.
    fn restore(&mut self, snapshot: &[u8]);
}

/// The error returned when a submitted command produces no answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SubmitError {
    /// Raft did not accept the command, because this server is not the leader or was killed.
    NotTaken,
    /// The command will never be executed, because another leader's entry has replaced it or it exceeds the server's
    /// limits.
    Lost,
    /// The outcome is unknown. The command may have been executed, or may still be executed.
    Unknown,
}

/// One server's copy of a state machine, with the Raft peer that supplies its commands.
pub struct Replica<M: Machine> {
    raft: Arc<Raft>,
    answer_timeout: Duration,
    pub(crate) state: Mutex<State<M>>,
    /// Wakes the reads that are waiting for `last_applied` to advance.
    applied_advanced: Condvar,
    /// Wakes the reader thread when a read is queued or the service thread exits.
    pub(crate) read_queued: Condvar,
}

/// The mutable state of a replica, guarded by a single lock.
pub(crate) struct State<M: Machine> {
    pub(crate) machine: M,
    /// The index of the last entry that the machine has executed.
    pub(crate) last_applied: Index,
    pub(crate) pending: PendingCalls<M::Answer>,
    /// The number of reads that are blocked until the state machine has applied more of the log. They wait on the
    /// Condvar `applied_advanced`.
    waiting_readers: usize,
    /// True once the service thread has exited.
    pub(crate) is_stopped: bool,

    // State used by the extensions.
    pub(crate) read_queue: ReadQueue<M>,
    pub(crate) snapshot_policy: SnapshotPolicy,
}

impl<M: Machine> Replica<M> {
    /// Creates a replica and starts its threads. `apply` is the channel on which `raft` sends committed commands. The
    /// replica takes a snapshot whenever the log reaches about `max_raft_state` bytes; `None` turns snapshots off.
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, machine: M, max_raft_state: Option<usize>) -> Arc<Self> {
        let tuning = Tuning::from_environment();
        let state = Mutex::new(State {
            machine,
            last_applied: 0,
            pending: PendingCalls::new(),
            waiting_readers: 0,
            is_stopped: false,
            read_queue: ReadQueue::new(),
            snapshot_policy: SnapshotPolicy::new(max_raft_state, tuning.limits.log_percent),
        });
        let (applied_advanced, read_queued) = (Condvar::new(), Condvar::new());
        let replica =
            Arc::new(Self { raft, answer_timeout: tuning.answer_timeout, state, applied_advanced, read_queued });
        let service = Arc::clone(&replica);
        thread::spawn("service", move || service.run_service(&apply));
        replica.spawn_reader();
        replica
    }

    /// The Raft peer that supplies the commands.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Submits a command to Raft, waits until it is applied, and returns the state machine's answer.
    ///
    /// # Errors
    ///
    /// See [`SubmitError`]. After [`ANSWER_TIMEOUT`] the result is [`SubmitError::Unknown`].
    pub fn submit(&self, command: &M::Command) -> Result<M::Answer, SubmitError> {
        let (answer_tx, answer_rx) = channel::bounded(1);
        self.submit_then(command, move |answer| _ = answer_tx.send(answer));
        answer_rx.recv_timeout(self.answer_timeout).unwrap_or(Err(SubmitError::Unknown))
    }

    /// Submits a command to Raft without blocking, unlike [`submit`](Self::submit). The callback `then` receives the
    /// state machine's answer, or an error.
    ///
    /// The callback runs with no lock held, usually on the service thread, and must not block.
    pub fn submit_then(
        &self,
        command: &M::Command,
        then: impl FnOnce(Result<M::Answer, SubmitError>) + Send + 'static,
    ) {
        _ = self.start(command, Box::new(then));
    }

    /// Passes a command to `Raft::start` and returns its log position. The callback `then` receives either the state
    /// machine's answer, once the command is applied, or an error.
    #[doc(hidden)]
    pub fn start(&self, command: &M::Command, then: Callback<M::Answer>) -> Result<LogPosition, StartError> {
        let command = Bytes::from(labrpc::encode(command));
        let submission = self.state.lock().pending.begin();
        let started = self.raft.start(command).map(LogPosition::from); // Raft may block, so do not hold our lock.
        self.with_state(|state| state.pending.wait(submission, started, self.answer_deadline(), then));
        started
    }

    /// Runs `body` on the state machine as a linearizable read, without a log entry (§8). `body` sees the effect of
    /// every command that was answered before this call.
    ///
    /// # Errors
    ///
    /// Returns any error from [`Raft::read_index`]. Also returns [`ReadError::TimedOut`] if the state machine does not
    /// catch up with the log in time.
    pub fn read<T>(&self, body: impl FnOnce(&M) -> T) -> Result<T, ReadError> {
        let deadline = self.answer_deadline();
        let index = self.raft.read_index(deadline)?;
        let mut state = self.state.lock();
        state.waiting_readers += 1;
        self.applied_advanced.wait_while_until(&mut state, |state| state.last_applied < index, deadline);
        state.waiting_readers -= 1;
        if state.last_applied < index {
            return Err(ReadError::TimedOut);
        }
        Ok(body(&state.machine))
    }

    /// Applies committed commands and times out calls that have waited too long. Returns when Raft is killed.
    fn run_service(self: &Arc<Self>, apply: &Receiver<ApplyMsg>) {
        let mut next_expiry = self.answer_deadline();
        loop {
            // Receive messages in batches, to avoid acquiring the lock once per command.
            let messages: Vec<ApplyMsg> = match apply.recv_deadline(next_expiry) {
                Ok(first) => std::iter::once(first).chain(apply.try_iter()).take(APPLY_BATCH_MAX).collect(),
                Err(RecvTimeoutError::Timeout) => Vec::new(),
                Err(RecvTimeoutError::Disconnected) => break,
            };
            self.with_state(|state| {
                messages.into_iter().for_each(|message| state.apply(message));
                if state.waiting_readers > 0 {
                    self.applied_advanced.notify_all();
                }
                let now = Instant::now();
                if now >= next_expiry {
                    state.pending.expire(now);
                    // Calls that arrive later will have later deadlines, so they never need an earlier wakeup.
                    next_expiry = state.pending.first_deadline().unwrap_or(now + self.answer_timeout);
                }
                self.snapshot_if_due(state);
            });
        }
        self.with_state(|state| state.is_stopped = true);
        self.read_queued.notify_one();
    }

    /// Starts a background snapshot of the state machine if the log has reached its size limit (lab part 3B). The
    /// snapshot is passed to Raft once it has been encoded.
    pub(crate) fn snapshot_if_due(self: &Arc<Self>, state: &mut State<M>) {
        if state.snapshot_policy.is_due() {
            let index = state.last_applied;
            self.encode_in_background(state, move |raft, data| raft.snapshot(index, data));
        }
    }

    /// Runs `body` with the lock held, then releases the lock and runs the callbacks of any finished calls.
    #[track_caller]
    pub(crate) fn with_state<T>(&self, body: impl FnOnce(&mut State<M>) -> T) -> T {
        let mut state = self.state.lock();
        let output = body(&mut state);
        if state.is_stopped {
            state.pending.expire_all();
        }
        let finished = state.pending.take_finished();
        drop(state); // A callback sends a reply, and may submit another command.
        finished.into_iter().for_each(|(callback, result)| callback(result));
        output
    }

    /// Returns the deadline for a call that begins now.
    #[doc(hidden)]
    pub fn answer_deadline(&self) -> Instant {
        Instant::now() + self.answer_timeout
    }
}

impl<M: Machine> State<M> {
    fn apply(&mut self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { index, term, command, .. } => {
                let position = LogPosition { index, term };
                let is_no_op = command.is_empty() && labrpc::decode::<M::Command>(&command).is_err();
                // No-ops (§8) and membership changes (§6) are not state machine commands, so skip them.
                if !is_no_op && Configuration::from_command(&command).is_none() {
                    let decoded = labrpc::decode(&command).expect("a replica of the same machine has encoded it");
                    let answer = self.machine.apply(index, decoded);
                    self.pending.answer(position, answer);
                }
                self.last_applied = index;
                self.pending.advance_to(position);
                self.snapshot_policy.count_command(command.len());
            }
            ApplyMsg::Snapshot { index, data, .. } => {
                self.machine.restore(&data);
                self.last_applied = index;
                self.pending.skip_to(index);
                self.snapshot_policy.count_installed_snapshot(data.len());
            }
        }
    }
}

#[cfg(test)]
mod tests;
