//! Defines `Gate`, the hook that decides which callers a server admits, and which servers a caller accepts.

use std::fmt;

/// A policy that decides which processes this process talks to. Each side of a connection asks its own gate before the
/// first call is sent.
///
/// The methods run on the connection's thread. They may block, for example on a disk, but a caller waits for only two
/// seconds.
pub trait Gate: Send + Sync {
    /// Returns the bytes that this process sends when a connection opens: at least one byte, and at most 64 KiB.
    fn introduction(&self) -> Vec<u8>;

    /// Returns the version number of this process's handshake data (`introduction`), which must change after that data
    /// has changed. Each `ClientEnd` then resends the data before its next call, and the server [admits](Self::admit)
    /// it anew. This method runs for every call, and must not block.
    fn revision(&self) -> u64 {
        0
    }

    /// Decides whether a caller may use this process's server.
    ///
    /// # Errors
    ///
    /// The reason to refuse the caller, which both sides report.
    fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String>;

    /// Decides whether this process may call a server, given the server's handshake data (`introduction`). The data is
    /// empty if the server has no `Gate`. This method is called even if the server refuses the connection.
    ///
    /// # Errors
    ///
    /// The reason to send no call to the server.
    fn approve(&self, introduction: &[u8]) -> Result<(), String>;

    /// Logs a line about a failed or refused connection, or about a limit. A line comes once for each peer and reason,
    /// and again after a call to that peer has succeeded. A line about a limit comes once a minute at most.
    fn report(&self, _line: &str) {}
}

/// What a server knows of a caller when the connection opens.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Visitor<'a> {
    /// The bytes with which the caller's `Gate` identifies it. They are empty if the caller has no gate.
    pub introduction: &'a [u8],
    /// The role in the caller's certificate, which TLS has verified. None without TLS.
    pub certificate: Option<Role>,
}

/// The role that a TLS certificate gives its holder: server or client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Role {
    /// The certificate's holder may serve calls and make calls.
    Server,
    /// The certificate's holder may only make calls.
    Client,
}

type Check = Box<dyn FnMut(&str) -> Result<(), String> + Send>;

/// The rights of a caller that was admitted.
pub struct Pass {
    pub(super) is_peer: bool,
    pub(super) check: Check,
}

impl Pass {
    /// Creates a pass that admits a caller as a client, so the server's [`Limits`](super::Limits) apply to it. `check`
    /// decides, by a method's name, whether the caller may call that method.
    ///
    /// `check` gets the method's name before each request is read. Its error ends the connection, and both sides
    /// report it.
    pub fn client(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: false, check: Box::new(check) }
    }

    /// Creates a pass that admits a caller as a peer, which is another server. Clients cannot use up the peers'
    /// connections, threads and memory. `check` decides, by a method's name, whether the caller may call that method.
    pub fn peer(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: true, check: Box::new(check) }
    }
}

impl fmt::Debug for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pass").field("is_peer", &self.is_peer).finish_non_exhaustive()
    }
}
