//! Implements the clerk, which is the client of the key-value service.

use labrpc::ClientEnd;
use labsim::time::Duration;
use labsim::{rand, thread};

use crate::interface::ClerkError;
use crate::store::{Command, Operation};

/// How long a clerk waits before it retries, after all servers have failed to answer its request. An election may be
/// under way.
const PAUSE: Duration = Duration::from_millis(20);

/// One client of the service. It makes one call at a time.
pub struct Clerk {
    servers: Servers,
    id: u64,
    calls: u64,
}

impl Clerk {
    /// Creates a clerk for the given servers, which may be in any order.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        let servers = Servers { ends: servers, leader: 0 };
        Self { servers, id: rand::next_u64(), calls: 0 }
    }

    /// Ignores the time limit for calls, and returns the clerk unchanged. This clerk retries until it gets a reply.
    #[must_use]
    pub fn with_patience(self, _patience: Duration) -> Self {
        self
    }

    /// The value of a key; empty if nothing was ever written to it. Never fails.
    pub fn get(&mut self, key: impl Into<String>) -> Result<String, ClerkError> {
        self.call(key.into(), Operation::Get)
    }

    /// Sets the value of a key. Never fails.
    pub fn put(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        self.call(key.into(), Operation::Put(value.into())).map(drop)
    }

    /// Appends to the value of a key. Never fails.
    pub fn append(&mut self, key: impl Into<String>, value: impl Into<String>) -> Result<(), ClerkError> {
        self.call(key.into(), Operation::Append(value.into())).map(drop)
    }

    fn call(&mut self, key: String, operation: Operation) -> Result<String, ClerkError> {
        self.calls += 1;
        let command = Command { clerk: self.id, number: self.calls, key, operation };
        Ok(self.servers.ask(&command))
    }
}

/// The connections to all servers, and the index of the server that replied last.
#[derive(Clone)]
struct Servers {
    ends: Vec<ClientEnd>,
    leader: usize,
}

impl Servers {
    /// Sends a command to one server after another until one of them returns a result.
    fn ask(&mut self, command: &Command) -> String {
        loop {
            for _ in 0..self.ends.len() {
                if let Ok(Some(answer)) = self.ends[self.leader].call("Execute", command) {
                    return answer;
                }
                self.leader = (self.leader + 1) % self.ends.len();
            }
            thread::sleep(PAUSE);
        }
    }
}
