//! The client of the key-value service, which you write in lab 3A.

use labrpc::ClientEnd;
use labsim::time::Duration;

use crate::interface::ClerkError;

/// A client of the key-value service. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
    /// The timeout of each call, or `None` if calls never time out.
    patience: Option<Duration>,
}

impl Clerk {
    /// Creates a clerk for the service on these servers, which may be in any order. Its calls never time out. This
    /// function runs on the client's node, and so does any thread that you spawn here.
    ///
    /// # Panics
    ///
    /// Panics if there are no servers.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        assert!(!servers.is_empty(), "a clerk needs at least one server");
        Self { servers, patience: None }
    }

    /// Sets a timeout of `patience` for each of the clerk's calls. The clerk still waits for an RPC that is already in
    /// flight, which can take another 7 seconds on an unreliable network.
    ///
    /// This is optional. No graded test sets a timeout, so your calls may ignore it.
    #[must_use]
    pub fn with_patience(self, patience: Duration) -> Self {
        Self { patience: Some(patience), ..self }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    ///
    /// # Errors
    ///
    /// Fails only if the clerk has a timeout. The error is [`ClerkError::NotExecuted`], since a read changes nothing.
    pub fn get(&mut self, key: impl Into<String>) -> Result<String, ClerkError> {
        let _ = key.into();
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// See [`ClerkError`]. Without a timeout, the call fails only if your service evicts sessions, which is optional.
    pub fn put(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        let _ = (key.into(), value.into());
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }

    /// Appends to the value of a key.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`put`](Self::put).
    pub fn append(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        let _ = (key.into(), value.into());
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }
}
