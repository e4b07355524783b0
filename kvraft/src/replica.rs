//! A replicated state machine: any deterministic machine, on a Raft log.
//!
//! Two threads meet here. A call *submits* a command, and leaves a function. The service thread
//! takes what comes out of the log, in order, applies it, and answers the call whose very
//! command it was: the same place *and* the same term. At the same place another
//! leader's command may stand, and its answer is not ours.
//!
//! No thread waits for one call. The reader thread confirms all reads that have come at once, and
//! a snapshot is written by a thread of its own while commands go on.
//!
//! Boundary: order and answers. What a command does is the machine's affair; which call
//! gets which answer is in `calls.rs`.

use std::sync::Arc;

use labsim::channel::{self, Receiver, RecvTimeoutError};
use labsim::sync::{Condvar, Mutex};
use labsim::time::{Duration, Instant};
use labsim::{environment, thread};
use raft::{ApplyMsg, Bytes, EntryId, Index, Raft, ReadError};
use raft_config::{Configuration, Limits, Timeouts};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::calls::{Calls, Place};

/// How long a call waits for its command to come out of the log. A leader that was cut
/// off cannot know it, and its clients are better served elsewhere. With [`Timeouts`] it is the longest
/// election timeout, if that is more.
pub const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// What an entry takes in a log besides its command: an estimate.
const ENTRY_BYTES: usize = 8;

/// The most commands that are applied before the lock opens.
const APPLIED_AT_ONCE: usize = 256;

/// Something that is replicated. The same commands in the same order must lead to the
/// same state and answers, wherever and whenever they are applied.
pub trait Machine: Send + 'static {
    /// What it can be told.
    type Command: Serialize + DeserializeOwned;
    /// What that comes to.
    type Answer: Send;

    /// Executes the command at `index` of the log.
    fn apply(&mut self, index: Index, command: Self::Command) -> Self::Answer;

    /// Its whole state, as bytes.
    fn snapshot(&self) -> Bytes;

    /// A function that returns the [`snapshot`](Self::snapshot) of this moment, whatever is applied meanwhile.
    /// Commands wait during this call, and not during that function: a large machine does the work there.
    fn snapshot_later(&mut self) -> Box<dyn FnOnce() -> Bytes + Send> {
        let snapshot = self.snapshot();
        Box::new(move || snapshot)
    }

    /// Takes a state over that [`snapshot`](Self::snapshot) has written, here or
    /// elsewhere.
    fn restore(&mut self, snapshot: &[u8]);
}

/// Why a command has no answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SubmitError {
    /// It was not taken: this server does not lead, or was killed.
    NotTaken,
    /// It was taken, and will never be executed.
    Lost,
    /// It may have been executed, or may yet be.
    Unknown,
}

/// A machine, and the log that tells it what to do.
pub struct Replica<M: Machine> {
    raft: Arc<Raft>,
    state: Mutex<State<M>>,
    /// More is applied, and somebody waits for that to read.
    applied: Condvar,
    /// A read has come, or the service has ended.
    read_came: Condvar,
    answer_timeout: Duration,
}

struct State<M: Machine> {
    machine: M,
    /// The last entry that the machine has executed.
    last_applied: Index,
    calls: Calls<M::Answer>,
    /// Reads that wait for the reader thread.
    reads: Vec<Read<M>>,
    /// How many threads wait until more is applied.
    readers: usize,
    growth: Growth,
    /// The service thread has ended.
    is_over: bool,
}

/// Looks at the machine under the lock, and returns what is to be done with the lock open.
type Read<M> = Box<dyn FnOnce(Result<&M, ReadError>) -> Box<dyn FnOnce()> + Send>;

/// Says when a snapshot is due.
#[derive(Default)]
struct Growth {
    /// The log may grow so long before there is a snapshot, in bytes. None: for ever.
    max_raft_state: Option<usize>,
    /// Or to this share of the last snapshot, if that is more.
    log_percent: usize,
    /// Bytes of the commands since the last snapshot.
    log_bytes: usize,
    snapshot_bytes: usize,
    /// A snapshot is being written.
    is_busy: bool,
}

impl<M: Machine> Replica<M> {
    /// Starts the service's threads. `apply` is what `raft` was given to tell the service.
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, machine: M, max_raft_state: Option<usize>) -> Arc<Self> {
        let Limits { log_percent, .. } = environment::get().unwrap_or_default();
        let election = environment::get::<Timeouts>().map(|timeouts| timeouts.election.end);
        let growth = Growth { max_raft_state, log_percent, ..Growth::default() };
        let calls = Calls::new();
        let state = State { machine, last_applied: 0, calls, reads: Vec::new(), readers: 0, growth, is_over: false };
        let replica = Arc::new(Self {
            raft,
            state: Mutex::new(state),
            applied: Condvar::new(),
            read_came: Condvar::new(),
            answer_timeout: ANSWER_TIMEOUT.max(election.unwrap_or_default()),
        });
        let (service, reader) = (Arc::clone(&replica), Arc::clone(&replica));
        thread::spawn("service", move || service.run_service(&apply));
        thread::spawn("reader", move || reader.run_reader());
        replica
    }

    /// The server of the log.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Has a command executed on all servers, and returns what it came to.
    ///
    /// # Errors
    ///
    /// See [`SubmitError`]. [`SubmitError::Unknown`] after [`ANSWER_TIMEOUT`] at most.
    pub fn submit(&self, command: &M::Command) -> Result<M::Answer, SubmitError> {
        let (answer_tx, answer_rx) = channel::bounded(1);
        self.submit_then(command, move |answer| _ = answer_tx.send(answer));
        answer_rx.recv_timeout(self.answer_timeout).unwrap_or(Err(SubmitError::Unknown))
    }

    /// As [`submit`](Self::submit), but returns at once. `then` gets the result with no lock held, mostly on the
    /// service thread, and must not wait.
    pub fn submit_then(
        &self,
        command: &M::Command,
        then: impl FnOnce(Result<M::Answer, SubmitError>) + Send + 'static,
    ) {
        let command = labrpc::encode(command);
        let call = self.state.lock().calls.begin();
        let started = self.raft.start(Bytes::from(command));
        let place = started.ok().map(|EntryId { index, term }| Place { index, term });
        self.with_state(|state| state.calls.wait(call, place, Instant::now() + self.answer_timeout, Box::new(then)));
    }

    /// Runs `body` with the lock held, and then answers the calls whose results are known.
    #[track_caller]
    fn with_state<T>(&self, body: impl FnOnce(&mut State<M>) -> T) -> T {
        let mut state = self.state.lock();
        let result = body(&mut state);
        if state.is_over {
            state.calls.give_up(|_| true);
        }
        let settled = state.calls.take_settled();
        drop(state);
        settled.into_iter().for_each(|(then, fate)| then(fate));
        result
    }

    /// Reads the machine as it is after every command that was answered before this
    /// call, without an entry in the log.
    ///
    /// # Errors
    ///
    /// Those of [`Raft::read_index`]; [`ReadError::TimedOut`] also if this server is so
    /// far behind.
    pub fn read<T>(&self, body: impl FnOnce(&M) -> T) -> Result<T, ReadError> {
        let deadline = Instant::now() + self.answer_timeout;
        let index = self.raft.read_index(deadline)?;
        let mut state = self.state.lock();
        state.readers += 1;
        self.applied.wait_while_until(&mut state, |state| state.last_applied < index, deadline);
        state.readers -= 1;
        if state.last_applied < index {
            return Err(ReadError::TimedOut);
        }
        Ok(body(&state.machine))
    }

    /// As [`read`](Self::read), but returns at once. `then` gets the result with no lock held, and must not wait.
    pub fn read_then<T: 'static>(
        &self,
        body: impl FnOnce(&M) -> T + Send + 'static,
        then: impl FnOnce(Result<T, ReadError>) + Send + 'static,
    ) {
        let mut state = self.state.lock();
        if state.is_over {
            drop(state);
            return then(Err(ReadError::Killed));
        }
        state.reads.push(Box::new(|machine| {
            let result = machine.map(body);
            Box::new(|| then(result))
        }));
        self.read_came.notify_one();
    }

    /// Makes one [`read`](Self::read) of all reads that came before it began. Ends with the service thread.
    fn run_reader(&self) {
        loop {
            let mut state = self.state.lock();
            self.read_came.wait_while(&mut state, |state| !state.is_over && state.reads.is_empty());
            let mut reads = std::mem::take(&mut state.reads);
            drop(state);
            if reads.is_empty() {
                return;
            }
            let mut look = |machine: Result<&M, _>| reads.drain(..).map(|read| read(machine)).collect::<Vec<_>>();
            let answers = self.read(|machine| look(Ok(machine))).unwrap_or_else(|error| look(Err(error)));
            answers.into_iter().for_each(|answer| answer());
        }
    }

    /// Applies what comes out of the log, and gives calls up in time. Ends when this server is killed.
    fn run_service(self: &Arc<Self>, apply: &Receiver<ApplyMsg>) {
        let mut deadline = Instant::now() + self.answer_timeout;
        loop {
            let messages: Vec<ApplyMsg> = match apply.recv_deadline(deadline) {
                Ok(first) => std::iter::once(first).chain(apply.try_iter()).take(APPLIED_AT_ONCE).collect(),
                Err(RecvTimeoutError::Timeout) => Vec::new(),
                Err(RecvTimeoutError::Disconnected) => break,
            };
            self.with_state(|state| {
                messages.into_iter().for_each(|message| state.apply(message));
                if state.readers > 0 {
                    self.applied.notify_all();
                }
                let now = Instant::now();
                if now >= deadline {
                    // A call that comes from now on has a later deadline.
                    deadline = state.calls.give_up(|due| due <= now).unwrap_or(now + self.answer_timeout);
                }
                self.snapshot_if_due(state);
            });
        }
        self.with_state(|state| state.is_over = true);
        self.read_came.notify_one();
    }

    fn snapshot_if_due(self: &Arc<Self>, state: &mut State<M>) {
        if !state.growth.begin_if_due() {
            return;
        }
        let (replica, index, write) = (Arc::clone(self), state.last_applied, state.machine.snapshot_later());
        thread::spawn("snapshot", move || {
            let data = write();
            let bytes = data.len();
            replica.raft.snapshot(index, data);
            replica.with_state(|state| {
                (state.growth.snapshot_bytes, state.growth.is_busy) = (bytes, false);
                replica.snapshot_if_due(state);
            });
        });
    }
}

impl<M: Machine> State<M> {
    fn apply(&mut self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { index, term, command } => {
                // A configuration is Raft's own affair (§6).
                let answer = Configuration::from_command(&command).is_none().then(|| {
                    let decoded = labrpc::decode(&command).expect("it was put into the log by a service like this one");
                    self.machine.apply(index, decoded)
                });
                self.last_applied = index;
                self.growth.log_bytes += command.len() + ENTRY_BYTES;
                self.calls.executed(Place { index, term }, answer);
            }
            ApplyMsg::Snapshot { index, data, .. } => {
                self.machine.restore(&data);
                self.last_applied = index;
                (self.growth.log_bytes, self.growth.snapshot_bytes) = (0, data.len());
                self.calls.skipped_to(index);
            }
        }
    }
}

impl Growth {
    /// True if a snapshot is due. Then it counts as begun.
    fn begin_if_due(&mut self) -> bool {
        let share = self.snapshot_bytes / 100 * self.log_percent;
        let is_due = !self.is_busy && self.max_raft_state.is_some_and(|max| self.log_bytes >= max.max(share).max(1));
        if is_due {
            (self.log_bytes, self.is_busy) = (0, true);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_due_after_so_many_bytes_3b() {
        // The limit, the log, the last snapshot.
        let rows = [
            (Some(30), 29, 0, false),
            (Some(30), 30, 0, true),
            (Some(30), 99, 400, false),
            (Some(30), 100, 400, true),
            (None, 999, 0, false),
        ];
        for (max_raft_state, log_bytes, snapshot_bytes, is_due) in rows {
            let mut growth = Growth { max_raft_state, log_percent: 25, log_bytes, snapshot_bytes, is_busy: false };
            assert_eq!(growth.begin_if_due(), is_due, "{log_bytes} bytes");
            growth.log_bytes = log_bytes;
            assert!(!growth.begin_if_due(), "one at a time");
        }
    }
}
