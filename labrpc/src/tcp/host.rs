//! One process among others: how it introduces itself, whom it admits, and where it reports trouble.
//!
//! An introduction is bytes that only a gate reads.

use std::fmt;
use std::sync::Arc;

use super::caller::Caller;
use super::reports::Reports;
#[cfg(feature = "tls")]
use super::tls::Tls;
use crate::end::{ClientEnd, Way};

/// Decides whom a process talks to. Both sides of a connection ask their gates before the first call travels.
///
/// The methods run on the connection's thread. They may wait, for a disk say; a caller waits for two seconds.
pub trait Gate: Send + Sync {
    /// What this process tells the other side of a connection: at least one byte, and at most 64 KiB.
    fn introduction(&self) -> Vec<u8>;

    /// A number that changes after the introduction has changed. Each end then sends the introduction again before its
    /// next call, and the server [admits](Self::admit) it anew. This method runs for every call, and must not wait.
    fn revision(&self) -> u64 {
        0
    }

    /// Judges a caller of this process's server.
    ///
    /// # Errors
    ///
    /// The reason to refuse the caller, which both sides report.
    fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String>;

    /// Judges a server that this process has dialed, even if that server refuses the connection. The introduction of a
    /// server without a gate is empty.
    ///
    /// # Errors
    ///
    /// The reason to send no call to the server.
    fn approve(&self, introduction: &[u8]) -> Result<(), String>;

    /// Takes a line for the log. A line comes once for each peer and reason, and again after a call to that peer has
    /// succeeded. A line about a limit comes once a minute at most.
    fn report(&self, _line: &str) {}
}

/// What a server knows of a caller when the connection opens.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Visitor<'a> {
    /// It is empty if the caller has no gate.
    pub introduction: &'a [u8],
    /// The role in the caller's certificate, which TLS has verified. None without TLS.
    pub certificate: Option<Role>,
}

/// What a certificate says of its holder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Role {
    /// It may serve, and call.
    Server,
    /// It may only call.
    Client,
}

type Check = Box<dyn FnMut(&str) -> Result<(), String> + Send>;

/// The rights of a caller that was admitted.
pub struct Pass {
    pub(super) is_peer: bool,
    pub(super) check: Check,
}

impl Pass {
    /// The pass of a caller to which the server's [`Limits`](super::Limits) apply.
    ///
    /// `check` gets the method's name before each request is read. Its error ends the connection, and both sides
    /// report it.
    pub fn client(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: false, check: Box::new(check) }
    }

    /// The pass of another server. Peers have connections, threads and memory that no client can take from them.
    pub fn peer(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: true, check: Box::new(check) }
    }
}

impl fmt::Debug for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pass").field("is_peer", &self.is_peer).finish_non_exhaustive()
    }
}

/// What the ends and the server of one process share. The default has no gate and no TLS.
#[derive(Clone, Default)]
pub struct Host {
    pub(super) gate: Option<Arc<dyn Gate>>,
    #[cfg(feature = "tls")]
    pub(super) tls: Option<Tls>,
    pub(super) reports: Arc<Reports>,
}

impl Host {
    /// The same host, whose connections pass this gate.
    #[must_use]
    pub fn with_gate(mut self, gate: Arc<dyn Gate>) -> Self {
        self.reports = Arc::new(Reports::to(Arc::clone(&gate)));
        self.gate = Some(gate);
        self
    }

    /// The same host, all of whose connections use mutual TLS.
    #[cfg(feature = "tls")]
    #[must_use]
    pub fn with_tls(self, tls: Tls) -> Self {
        Self { tls: Some(tls), ..self }
    }

    /// As [`tcp::end`](super::end), for this host. The ends that [`ClientEnd::to`] makes of it belong to this host too.
    ///
    /// # Panics
    ///
    /// In a simulation: its seed would not decide the run.
    pub fn end(&self, address: impl Into<String>) -> ClientEnd {
        assert!(!labsim::is_simulated(), "a simulation cannot use sockets; use `Network::end`");
        ClientEnd { way: Way::Tcp(Caller::new(self.clone(), address.into()).into()) }
    }

    pub(super) fn introduction(&self) -> Vec<u8> {
        self.gate.as_ref().map(|gate| gate.introduction()).unwrap_or_default()
    }

    pub(super) fn revision(&self) -> u64 {
        self.gate.as_ref().map_or(0, |gate| gate.revision())
    }

    pub(super) fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String> {
        self.gate.as_ref().map_or_else(|| Ok(Pass::client(|_| Ok(()))), |gate| gate.admit(visitor))
    }

    pub(super) fn approve(&self, introduction: &[u8]) -> Result<(), String> {
        self.gate.as_ref().map_or(Ok(()), |gate| gate.approve(introduction))
    }
}

impl fmt::Debug for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Host").finish_non_exhaustive()
    }
}
