//! Defines `Gate`, the hook that decides which callers a server admits, and which servers a caller accepts.

use std::fmt;

/// A policy that decides which other processes this process may communicate with. Each side of a connection consults
/// its own gate before the first call is sent.
///
/// The methods run on the connection's thread. They may block, for example on disk I/O, but the caller's handshake
/// times out after two seconds.
pub trait Gate: Send + Sync {
    /// Returns the handshake data that this process sends when a connection opens. It must be 1 byte to 64 KiB long.
    fn introduction(&self) -> Vec<u8>;

    /// Returns the version number of the handshake data. The number must change after every change to `introduction`.
    /// Each `ClientEnd` then resends the data before its next call, and the server runs [`admit`](Self::admit) again.
    ///
    /// This method runs on every call and must not block.
    fn revision(&self) -> u64 {
        0
    }

    /// Decides whether a caller may use this process's server.
    ///
    /// # Errors
    ///
    /// Returns the reason for rejecting the caller. Both sides log this reason.
    fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String>;

    /// Decides whether this process may call a server, given the server's handshake data (`introduction`). The data is
    /// empty if the server has no `Gate`. This method is called even if the server refuses the connection.
    ///
    /// # Errors
    ///
    /// Returns the reason why this process must not call the server.
    fn approve(&self, introduction: &[u8]) -> Result<(), String>;

    /// Logs a message about a failed or rejected connection, or about a limit being reached. Each connection error is
    /// logged once per peer and reason; an outgoing error is logged again if a call has succeeded since. Each message
    /// about a limit is logged at most once a minute.
    fn report(&self, _line: &str) {}
}

/// The information that a server receives about a caller during the handshake.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Visitor<'a> {
    /// The handshake data from the caller's `Gate`. Empty if the caller has no gate.
    pub introduction: &'a [u8],
    /// The role in the caller's verified certificate, or `None` if TLS is not in use.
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

/// The permissions granted to an admitted caller.
pub struct Pass {
    pub(super) is_peer: bool,
    pub(super) check: Check,
}

impl Pass {
    /// Creates a pass that admits the caller as a client, which is subject to the server's [`Limits`](super::Limits).
    ///
    /// Before each request body is read, `check` receives the method name and decides whether to allow the call. If
    /// `check` returns an error, the connection is closed and both sides log the error.
    pub fn client(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: false, check: Box::new(check) }
    }

    /// Creates a pass that admits the caller as a peer (another server). Clients cannot exhaust the connections,
    /// threads or memory available to peers. `check` works as it does for [`client`](Self::client).
    pub fn peer(check: impl FnMut(&str) -> Result<(), String> + Send + 'static) -> Self {
        Self { is_peer: true, check: Box::new(check) }
    }
}

impl fmt::Debug for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pass").field("is_peer", &self.is_peer).finish_non_exhaustive()
    }
}
