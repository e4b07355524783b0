//! Admission control. A server with [`Limits`] bounds the size of each command and the total size of its uncommitted
//! commands.
//!
//! Without these limits, one huge entry could delay heartbeats until the leader is deposed, and a leader that has lost
//! its majority would append every retry from every clerk until it ran out of memory. The server therefore checks each
//! command before submitting it:
//!
//! | If the command | then the server |
//! |---|---|
//! | is larger than [`Limits::command_bytes`] | drops it |
//! | is a write that the store has already executed | replies immediately (§8) |
//! | is a write that this leader has already appended | makes the call wait for the existing entry |
//! | arrives when [`Limits::uncommitted_bytes`] has been reached | drops it |
//!
//! The reply to a dropped command is [`Refusal::Lost`](crate::Refusal::Lost), which every clerk interprets as "not
//! executed". To find out why, a clerk can call the `Admit` RPC, which returns a [`Verdict`].
//!
//! See `uncommitted_bytes_limit.rs` for the byte accounting, and `clerk_admission_check.rs` for the client side.

use std::sync::Arc;

use labsim::note;
use labsim::sync::Mutex;
use labsim::time::{Duration, Instant};
use raft::Index;
use raft_config::Limits;
use replica::{Callback, Replica, SessionId, SubmitError};
use serde::{Deserialize, Serialize};

use super::Cause;
use super::uncommitted_bytes_limit::{Budget, Charge};
use crate::message::{Command, Request, Write, WriteOutcome};
use crate::store::{Answer, Store};

/// Commands of at least this many bytes count as *large*. A clerk asks the server for permission before sending one.
pub(super) const LARGE_BYTES: usize = 64 << 10;

/// The minimum time between two log messages about dropped commands.
const NOTE_INTERVAL: Duration = Duration::from_secs(10);

/// The id of a write, which stays the same when the clerk retries the write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct WriteId {
    pub(super) session: SessionId,
    pub(super) number: u64,
}

/// The size and id of a command, which are all that admission control needs. It is the argument of the `Admit` RPC.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct CommandSummary {
    /// The combined size of the command's key and value.
    pub(super) bytes: usize,
    pub(super) write: Option<WriteId>,
}

impl CommandSummary {
    pub(crate) const OPEN_SESSION: Self = Self { bytes: 0, write: None };

    pub(crate) fn of_get(key: &str) -> Self {
        Self { bytes: key.len(), write: None }
    }

    pub(crate) fn of_write(request: &Request) -> Self {
        let (Write::Put(value) | Write::Append(value)) = &request.write;
        let id = WriteId { session: request.session, number: request.number };
        Self { bytes: request.key.len() + value.len(), write: Some(id) }
    }

    fn of(command: &Command) -> Self {
        match command {
            Command::OpenSession => Self::OPEN_SESSION,
            Command::Get { key } => Self::of_get(key),
            Command::Write(request) => Self::of_write(request),
        }
    }

    pub(super) fn is_large(self) -> bool {
        self.bytes >= LARGE_BYTES
    }
}

/// A server's reply to the `Admit` RPC, indicating whether the server would currently accept a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Verdict {
    /// The leader has room for the command now.
    Admitted,
    NotLeader,
    /// The leader has too many uncommitted bytes to accept the command now. A large write waits in the leader's queue,
    /// and keeps its place as long as its clerk keeps asking.
    Busy,
    /// The command exceeds this server's size limit, so the server will never accept it.
    TooLarge {
        limit_bytes: usize,
    },
}

pub(crate) struct Admission {
    replica: Arc<Replica<Store>>,
    limits: Limits,
    /// Counts the bytes of the leader's uncommitted commands, to keep them within their limit. No other lock is taken
    /// while this lock is held.
    budget: Mutex<Budget>,
    last_note: Mutex<Option<Instant>>,
}

impl Admission {
    pub(crate) fn new(replica: Arc<Replica<Store>>, limits: Limits) -> Self {
        let budget = Mutex::new(Budget::new(limits.uncommitted_bytes));
        Self { replica, limits, budget, last_note: Mutex::new(None) }
    }

    /// Returns true if the size of a command or the total size of uncommitted commands is limited. The labs set no
    /// limit, so their commands skip admission control.
    pub(crate) fn has_limits(&self) -> bool {
        self.limits.command_bytes < usize::MAX || self.limits.uncommitted_bytes < usize::MAX
    }

    /// Submits a command like [`Replica::submit_then`], but drops it with [`SubmitError::Lost`] if it exceeds a limit.
    pub(crate) fn submit_then(&self, command: &Command, then: Callback<Answer>) {
        let summary = CommandSummary::of(command);
        if summary.bytes > self.limits.command_bytes {
            self.note_drop(Cause::TooLarge { bytes: summary.bytes, limit_bytes: Some(self.limits.command_bytes) });
            return then(Err(SubmitError::Lost));
        }

        // A retry of a write that was already executed needs no new log entry (§8).
        let (last_applied, is_executed) = self.look_at_store(summary);
        if is_executed {
            return then(Ok(Answer::Written(WriteOutcome::Done)));
        }
        let mut charge = self.budget.lock().charge(summary, last_applied);
        if charge != Charge::Accepted {
            // An entry from an earlier term may be blocking this command, so stop counting such entries and try again.
            // Querying Raft only on this slow path reduces contention on its lock.
            let is_leader = self.check_leadership();
            if !is_leader {
                return then(Err(SubmitError::NotTaken));
            }
            charge = self.budget.lock().charge(summary, last_applied);
        }
        match charge {
            Charge::Accepted => match self.replica.start(command, then) {
                Ok(position) => self.budget.lock().record(summary, position),
                Err(_) => self.budget.lock().refund(summary),
            },
            Charge::AlreadyInLog(position) => self.replica.take_over(position, then),
            Charge::NoRoom => {
                self.note_drop(Cause::Overloaded);
                then(Err(SubmitError::Lost));
            }
        }
    }

    /// Handles the `Admit` RPC, which asks whether a command would be accepted now. The verdict is only advisory, since
    /// `submit_then` checks the command again when it arrives.
    pub(crate) fn verdict(&self, summary: CommandSummary) -> Verdict {
        if summary.bytes > self.limits.command_bytes {
            return Verdict::TooLarge { limit_bytes: self.limits.command_bytes };
        }
        let is_leader = self.check_leadership();
        if !is_leader {
            return Verdict::NotLeader;
        }
        let (last_applied, is_executed) = self.look_at_store(summary);
        let now = Instant::now();
        let expiry = self.replica.answer_deadline();
        if is_executed {
            return Verdict::Admitted;
        }
        let has_room = self.budget.lock().take_turn(summary, last_applied, now, expiry);
        if has_room { Verdict::Admitted } else { Verdict::Busy }
    }

    /// Returns the last applied index, and whether the command is a write that the store has already executed.
    fn look_at_store(&self, summary: CommandSummary) -> (Index, bool) {
        self.replica.peek(|store| summary.write.is_some_and(|id| store.sessions.has_executed(id.session, id.number)))
    }

    /// Returns true if this server is the leader. As a side effect, commands from earlier terms stop counting toward
    /// the limit on uncommitted bytes.
    fn check_leadership(&self) -> bool {
        let (term, is_leader) = self.replica.raft().status();
        self.budget.lock().release_terms_before(term);
        is_leader
    }

    /// Logs why admission control rejected a command, at most once per `NOTE_INTERVAL`.
    fn note_drop(&self, cause: Cause) {
        let now = Instant::now();
        let mut last_note = self.last_note.lock();
        if last_note.is_none_or(|last| now >= last + NOTE_INTERVAL) {
            *last_note = Some(now);
            note!("limits", "rejected a command: {cause}");
        }
    }
}
