//! Lets a clerk ask a server whether it would accept a command, before sending it (admission control).
//!
//! The request is an RPC of a few bytes, `Admit`. A clerk sends it in two cases. It asks before each try of a large
//! command, so that megabytes do not travel to a follower or to a leader that has no room. And it asks after a server
//! has dropped a command, to learn the reason. A small command that is not refused costs no extra RPC.
//!
//! `clerk.rs` chooses the server, and `admission.rs` gives the verdict.

use labrpc::{CallError, ClientEnd};
use labsim::note;
use labsim::time::{Duration, Instant};

use super::admission::{CommandSummary, Verdict};
use super::{Backoff, Cause};
use crate::message::Refusal;

/// How long a clerk waits for a busy leader before it tries the other servers. A partitioned leader stays busy forever,
/// and another server may have replaced it.
const BUSY_WAIT_MAX: Duration = Duration::from_millis(500);

/// The result of one RPC of a clerk. The outer error means that the RPC itself failed, and the inner one that the
/// server replied with a refusal.
type CallResult<R> = Result<Result<R, Refusal>, CallError>;

/// Asks servers whether they would accept one command, before the clerk sends it. It remembers their replies across all
/// retries of that command.
pub(crate) struct Preflight {
    command: CommandSummary,
    /// The time at which the clerk gives up on the command, including all retries, or `None` if it has no timeout.
    deadline: Option<Instant>,
    asks_first: bool,
    /// A server's latest reply to the question whether it would accept the command (the `Admit` RPC). `NotLeader`
    /// replies are not stored.
    last_verdict: Option<Verdict>,
}

impl Preflight {
    pub(crate) fn new(command: CommandSummary, deadline: Option<Instant>) -> Self {
        Self { command, deadline, asks_first: command.is_large(), last_verdict: None }
    }

    /// Sends the command by calling `send`, and returns the result. If the command is large or was dropped before, it
    /// first asks `server`, and waits a limited time until the server would accept it.
    ///
    /// If the server does not admit the command, the result is what a server would reply: a [`Refusal`] if another try
    /// may succeed, and [`CallError::Refused`] if the command is too large.
    pub(crate) fn send_when_admitted<R>(
        &mut self,
        server: &ClientEnd,
        send: impl Fn() -> CallResult<R>,
    ) -> CallResult<R> {
        let wait_end = Instant::now() + BUSY_WAIT_MAX;
        let wait_end = self.deadline.map_or(wait_end, |deadline| deadline.min(wait_end));
        let mut backoff = Backoff::new();
        loop {
            match self.verdict_of(server) {
                Verdict::NotLeader => return Ok(Err(Refusal::NotLeader)),
                Verdict::TooLarge { .. } => return Err(CallError::Refused),
                Verdict::Busy => {}
                Verdict::Admitted => match send() {
                    Ok(Err(Refusal::Lost)) => self.asks_first = true,
                    result => return result,
                },
            }
            if Instant::now() >= wait_end {
                return Ok(Err(Refusal::Lost));
            }
            backoff.sleep();
        }
    }

    fn verdict_of(&mut self, server: &ClientEnd) -> Verdict {
        if !self.asks_first {
            return Verdict::Admitted;
        }
        let verdict = match server.call("Admit", &self.command) {
            // The command itself was not sent, so a lost question leaves no doubt about it.
            Ok(Verdict::NotLeader) | Err(CallError::Lost) => return Verdict::NotLeader,
            Ok(verdict) => verdict,
            // A server without this method has no limits.
            Err(CallError::Refused) => Verdict::Admitted,
        };
        self.last_verdict = Some(verdict);
        verdict
    }

    /// Returns the reason to give the caller when the clerk's timeout has expired. It is `Overloaded` if the leader
    /// last said that it has too many uncommitted commands, and otherwise `OutOfPatience`.
    pub(crate) fn cause_of_timeout(&self) -> Cause {
        if self.last_verdict == Some(Verdict::Busy) { Cause::Overloaded } else { Cause::OutOfPatience }
    }

    /// Turns a [`CallError::Refused`] from the RPC `method` into the cause `TooLarge`, with the command's size and, if
    /// known, the server's limit.
    ///
    /// # Panics
    ///
    /// Panics if the size of the command cannot be the cause, which means that the server does not have the method.
    pub(crate) fn cause_of_refusal(&self, method: &str) -> Cause {
        let limit_bytes = match self.last_verdict {
            Some(Verdict::TooLarge { limit_bytes }) => Some(limit_bytes),
            _ if self.command.is_large() => None,
            _ => panic!("the server has no method {method}; it is running a different service"),
        };
        let cause = Cause::TooLarge { bytes: self.command.bytes, limit_bytes };
        note!("limits", "gave up on {method}: {cause}"); // A `ClerkError` cannot name this cause.
        cause
    }
}
