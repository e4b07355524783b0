//! A client of the service.

use labrpc::ClientEnd;
use labsim::time::Duration;

use crate::interface::ClerkError;

/// One client of the service. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
    /// How long a call may take. None: as long as it takes.
    patience: Option<Duration>,
}

impl Clerk {
    /// A clerk of the service on these servers, which are in any order. Its calls never time out. This runs
    /// on the client's node, and so does any thread that you spawn here.
    ///
    /// # Panics
    ///
    /// If there are no servers.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        assert!(!servers.is_empty(), "a clerk needs a server to call");
        Self { servers, patience: None }
    }

    /// The same clerk, whose calls time out. An RPC that is under way then ends first, which takes up to
    /// another 7 seconds on a bad network.
    ///
    /// Optional: no graded test sets a patience, so your calls may ignore it.
    #[must_use]
    pub fn with_patience(self, patience: Duration) -> Self {
        Self { patience: Some(patience), ..self }
    }

    /// The value of a key; empty if nothing was ever written to it.
    ///
    /// # Errors
    ///
    /// [`ClerkError::NotExecuted`], and only with a patience: a read changes nothing.
    pub fn get(&mut self, key: impl Into<String>) -> Result<String, ClerkError> {
        let _ = key.into();
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// See [`ClerkError`]. Without a patience, only if your service evicts sessions, which is optional.
    pub fn put(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        let _ = (key.into(), value.into());
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }

    /// Appends to the value of a key.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub fn append(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        let _ = (key.into(), value.into());
        panic!("3A: not implemented yet: kvraft/docs/3a.md")
    }
}
