//! The client of the key-value service. It finds the leader, retries until it has a result, and numbers its writes so
//! that none is executed twice (§8).

use std::fmt;

use labrpc::{CallError, ClientEnd};
use labsim::time::{Duration, Instant};
use replica::SessionId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::extensions::{Backoff, CallFailure, Cause, CommandSummary, Preflight};
use crate::interface::ClerkError;
use crate::message::{Refusal, Request, Write, WriteOutcome};

/// A client of the key-value service, which sends each call to the leader and retries it.
///
/// ```
/// # use kvraft::{Clerk, KvServer, Settings};
/// # use labrpc::Network;
/// # use labsim::node::Node;
/// # use raft::ServerId;
/// # let outcome = labsim::simulate(labsim::Config::seed(1), || {
/// # let network = Network::new();
/// # let node = Node::new("S0");
/// # let start = move || KvServer::new(vec![network.end(node, node)], ServerId(0), node.disk(), Settings::default());
/// # let server = node.spawn("start", start).join().unwrap();
/// # let network = Network::new();
/// # network.serve(node, server.service());
/// # let client = Node::new("client");
/// # let servers = vec![network.end(client, node)];
/// # client.spawn("client", move || {
/// let mut clerk = Clerk::new(servers);
/// clerk.put("x", "1")?;
/// clerk.append("x", "2")?;
/// assert_eq!(clerk.get("x")?, "12");
/// # Ok::<(), kvraft::ClerkError>(())
/// # }).join().unwrap().unwrap();
/// # });
/// # outcome.result.unwrap();
/// ```
pub struct Clerk {
    servers: Vec<ClientEnd>,
    /// The index in `servers` of the last known leader, which the clerk tries first.
    leader: usize,
    /// The timeout for each call, or `None` if calls never time out.
    patience: Option<Duration>,
    /// The clerk's session. The first write opens it.
    session: Option<Session>,
}

#[derive(Clone, Copy)]
struct Session {
    id: SessionId,
    /// The sequence number of the next write in this session.
    next_number: u64,
}

/// The final result of a request after all retries: either the answer or the reason for giving up.
struct Outcome<R> {
    answer: Result<R, Cause>,
    /// True if the request may take effect even though the clerk got no result, because an RPC was lost or timed out on
    /// the server.
    maybe_executed: bool,
}

impl Clerk {
    /// Returns a clerk that calls the service on `servers`, which may be in any order. Its calls never time out.
    ///
    /// Only threads of the node that owns these `ClientEnd`s may use the clerk.
    ///
    /// # Panics
    ///
    /// Panics if there are no servers.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        assert!(!servers.is_empty(), "cannot create a clerk without any servers");
        Self { servers, leader: 0, patience: None, session: None }
    }

    /// Sets a timeout of `patience` for each of the clerk's calls. The clerk still waits for an RPC that is already in
    /// flight, which can take another 7 seconds on an unreliable network.
    #[must_use]
    pub fn with_patience(self, patience: Duration) -> Self {
        Self { patience: Some(patience), ..self }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    ///
    /// # Errors
    ///
    /// The error is always [`ClerkError::NotExecuted`], since a read changes nothing.
    pub fn get(&mut self, key: impl Into<String>) -> Result<String, ClerkError> {
        Ok(self.try_get(key)?)
    }

    /// Replaces the value of a key.
    ///
    /// # Errors
    ///
    /// See [`ClerkError`]. A clerk without a timeout fails only if its session has expired or the command exceeds a
    /// server's limit. Use [`try_write`](Self::try_write) to find out whether a limit was the cause.
    pub fn put(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        Ok(self.try_write(key, Write::Put(value.into()))?)
    }

    /// Appends `value` to the key's current value.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`put`](Self::put).
    pub fn append(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        Ok(self.try_write(key, Write::Append(value.into()))?)
    }

    /// Returns the value of a key like [`get`](Self::get), but with a more precise error.
    ///
    /// # Errors
    ///
    /// See [`CallFailure`].
    pub fn try_get(&mut self, key: impl Into<String>) -> Result<String, CallFailure> {
        let key = key.into();
        let outcome = self.call_leader("Get", &key, CommandSummary::of_get(&key), self.deadline());
        outcome.answer.map_err(|cause| CallFailure { cause, maybe_executed: false })
    }

    /// Writes a key like [`put`](Self::put) or [`append`](Self::append), but with a more precise error.
    ///
    /// # Errors
    ///
    /// See [`CallFailure`].
    pub fn try_write(&mut self, key: impl Into<String>, write: Write) -> Result<(), CallFailure> {
        let deadline = self.deadline();
        let session = match self.session {
            Some(session) => session,
            None => self.open_session(deadline).map_err(|cause| CallFailure { cause, maybe_executed: false })?,
        };
        // Every attempt uses the same sequence number, so the store can distinguish a retry from a new call.
        let request = Request { session: session.id, number: session.next_number, key: key.into(), write };
        self.session = Some(Session { next_number: request.number + 1, ..session });

        let outcome = self.call_leader("Write", &request, CommandSummary::of_write(&request), deadline);
        let cause = match outcome.answer {
            Ok(WriteOutcome::Done) => return Ok(()),
            Ok(WriteOutcome::SessionExpired) => {
                self.session = None;
                Cause::SessionExpired
            }
            Err(cause) => cause,
        };
        Err(CallFailure { cause, maybe_executed: outcome.maybe_executed })
    }

    /// Opens a session for this clerk. A retry may open a second one, which is harmless: the store evicts it later.
    fn open_session(&mut self, deadline: Option<Instant>) -> Result<Session, Cause> {
        let id = self.call_leader("OpenSession", &(), CommandSummary::OPEN_SESSION, deadline).answer?;
        Ok(Session { id, next_number: 1 })
    }

    /// Returns the deadline for a call that begins now, or `None` if the clerk has no timeout.
    fn deadline(&self) -> Option<Instant> {
        self.patience.map(|patience| Instant::now() + patience)
    }

    /// Sends a request to each server in turn, starting with the last known leader, until one returns a result.
    fn call_leader<A, R>(
        &mut self,
        method: &'static str,
        args: &A,
        summary: CommandSummary,
        deadline: Option<Instant>,
    ) -> Outcome<R>
    where
        A: Serialize + fmt::Debug + 'static,
        R: DeserializeOwned + fmt::Debug + 'static,
    {
        let mut preflight = Preflight::new(summary, deadline);
        let mut backoff = Backoff::new();
        let mut tries = 0_usize;
        let mut maybe_executed = false;
        let answer = loop {
            let server = &self.servers[self.leader];
            // A small request is sent immediately. A large request first waits until the server has room for it.
            match preflight.send_when_admitted(server, || server.call::<A, Result<R, Refusal>>(method, args)) {
                Ok(Ok(answer)) => break Ok(answer),
                Ok(Err(refusal)) => maybe_executed |= !refusal.is_certain(),
                Err(CallError::Lost) => maybe_executed = true,
                Err(CallError::Refused) => break Err(preflight.cause_of_refusal(method)),
            }
            self.leader = (self.leader + 1) % self.servers.len();
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                break Err(preflight.cause_of_timeout());
            }
            tries += 1;
            if tries.is_multiple_of(self.servers.len()) {
                backoff.sleep(); // No server returned a result, so an election may be in progress.
            }
        };
        Outcome { answer, maybe_executed }
    }
}
