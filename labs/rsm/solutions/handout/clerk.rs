//! The store's client. It retries each request until a server returns a result, and reports `Maybe` if it cannot tell
//! whether a put took effect.

use labrpc::{ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use rsm_interface::{KeyValue, NoResult, PutError, Version, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::message::{GetArgs, PutArgs};

/// How long the clerk sleeps after it has tried every server without getting a result.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A client of the store. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
    /// The position in `servers` of the server that returned the last result.
    leader: usize,
}

/// The result of a request that the clerk may have sent several times.
struct Answer<R> {
    result: R,
    /// Whether an earlier attempt failed. That attempt may still have taken effect.
    retried: bool,
}

impl Clerk {
    /// Creates a clerk that calls `servers`. Different clerks may receive the servers in different orders.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        Self { servers, leader: 0 }
    }

    /// Sends a request to each server in turn until one returns a result.
    fn call<A, R>(&mut self, method: &'static str, args: &A) -> Answer<R>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let mut retried = false;
        loop {
            for offset in 0..self.servers.len() {
                let server = (self.leader + offset) % self.servers.len();
                if let Ok(Ok(result)) = self.servers[server].call::<A, Result<R, NoResult>>(method, args) {
                    self.leader = server;
                    return Answer { result, retried };
                }
                retried = true;
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        self.call("Get", &GetArgs { key: key.to_owned() }).result
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        match self.call("Put", &args) {
            // An earlier attempt of this put may be what changed the version.
            Answer { result: Err(PutError::WrongVersion), retried: true } => Err(PutError::Maybe),
            Answer { result, .. } => result,
        }
    }
}
