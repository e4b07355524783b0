//! The client of the key-value service. It retries each call until a server returns the result.

use labrpc::ClientEnd;
use labsim::time::Duration;
use labsim::{rand, thread};

use crate::interface::ClerkError;
use crate::message::{ClerkId, Command, EXECUTE, Operation, Reply};

/// The pause after every server has failed, which keeps the clerk from spinning during an election.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A client of the key-value service. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
    id: ClerkId,
    /// The sequence number of the latest call.
    sequence: u64,
    /// The position in `servers` of the presumed leader, which is tried first.
    leader: usize,
}

impl Clerk {
    /// Creates a clerk for the service on these servers, which may be in any order. Its calls never time out.
    ///
    /// # Panics
    ///
    /// Panics if there are no servers.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        assert!(!servers.is_empty(), "a clerk needs at least one server");
        Self { servers, id: rand::next_u64(), sequence: 0, leader: 0 }
    }

    /// Returns the clerk unchanged, because it does not support timeouts.
    #[must_use]
    pub fn with_patience(self, _patience: Duration) -> Self {
        self
    }

    /// Returns the value of a key, which is empty if the key was never written.
    ///
    /// # Errors
    ///
    /// Never fails, because calls do not time out.
    pub fn get(&mut self, key: impl Into<String>) -> Result<String, ClerkError> {
        Ok(self.execute(Operation::Get { key: key.into() }))
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// Never fails, because calls do not time out and sessions do not expire.
    pub fn put(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        self.execute(Operation::Put { key: key.into(), value: value.into() });
        Ok(())
    }

    /// Appends to the value of a key.
    ///
    /// # Errors
    ///
    /// Never fails, like [`put`](Self::put).
    pub fn append(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        self.execute(Operation::Append { key: key.into(), value: value.into() });
        Ok(())
    }

    /// Tries the servers in turn until one returns a result. Retrying is safe after any failure, because the store
    /// ignores duplicate writes.
    fn execute(&mut self, operation: Operation) -> String {
        self.sequence += 1;
        let command = Command { clerk: self.id, sequence: self.sequence, operation };
        loop {
            for _ in 0..self.servers.len() {
                if let Ok(Reply::Done(result)) = self.servers[self.leader].call(EXECUTE, &command) {
                    return result;
                }
                self.leader = (self.leader + 1) % self.servers.len();
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}
