//! The client side of admission control, in which a clerk asks a server for permission before sending a command.
//!
//! The clerk asks with the `Admit` RPC, which is only a few bytes long. It does so in two cases: before each attempt to
//! send a large command, to avoid sending megabytes to a follower or an overloaded leader; and after a server drops a
//! command, to find out why. A small command needs no extra RPC unless it is rejected.
//!
//! `clerk.rs` chooses the server, and `admission.rs` implements the server side.

use labrpc::{CallError, ClientEnd};
use labsim::note;
use labsim::time::{Duration, Instant};

use super::admission::{CommandSummary, Verdict};
use super::{Backoff, Cause};
use crate::message::Refusal;

/// How long a clerk waits for a busy leader before it tries the other servers. A partitioned leader stays busy forever,
/// and another server may have replaced it.
const BUSY_WAIT_MAX: Duration = Duration::from_millis(500);

/// The result of a single RPC. The outer error means that the RPC itself failed, and the inner error means that the
/// server replied with a refusal.
type CallResult<R> = Result<Result<R, Refusal>, CallError>;

/// Checks whether servers would accept a command before the clerk sends it. One `Preflight` is shared by all retries of
/// that command.
pub(crate) struct Preflight {
    command: CommandSummary,
    /// The time at which the clerk gives up on the command, including all retries, or `None` if it has no timeout.
    deadline: Option<Instant>,
    asks_first: bool,
    /// The most recent reply to the `Admit` RPC, ignoring `NotLeader` replies.
    last_verdict: Option<Verdict>,
}

impl Preflight {
    pub(crate) fn new(command: CommandSummary, deadline: Option<Instant>) -> Self {
        Self { command, deadline, asks_first: command.is_large(), last_verdict: None }
    }

    /// Sends the command by calling `send`, and returns the result. If the command is large or was previously dropped,
    /// this first waits a limited time for `server` to admit it.
    ///
    /// If the command is not admitted, the result mimics a server's reply: a [`Refusal`] if a retry may succeed, or
    /// [`CallError::Refused`] if the command is too large.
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
            // Losing an `Admit` call does not make the outcome uncertain, because the command itself was not sent.
            Ok(Verdict::NotLeader) | Err(CallError::Lost) => return Verdict::NotLeader,
            Ok(verdict) => verdict,
            // A server without this method has no limits.
            Err(CallError::Refused) => Verdict::Admitted,
        };
        self.last_verdict = Some(verdict);
        verdict
    }

    /// Returns the cause to report when the clerk's timeout expires: `Overloaded` if the leader's last verdict was
    /// `Busy`, and `OutOfPatience` otherwise.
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
        note!("limits", "gave up on {method}: {cause}"); // Logged because `ClerkError` cannot express this cause.
        cause
    }
}
