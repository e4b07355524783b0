//! The store's client, which sends each request to one server after another until it receives a result.

use labrpc::{ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use rsm_interface::{KeyValue, NoResult, PutError, Version, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::message::{GET, GetArgs, PUT, PutArgs};

/// The pause after all servers have been tried, which gives an election time to finish.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A client of the store. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
    /// The server that provided the last result.
    leader: usize,
}

impl Clerk {
    /// Creates a clerk that calls `servers`.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        Self { servers, leader: 0 }
    }

    /// Sends a request until a server returns a result. Also returns whether the request was sent more than once.
    fn call<A, R>(&mut self, method: &'static str, args: &A) -> (R, bool)
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let mut is_retry = false;
        loop {
            for _ in 0..self.servers.len() {
                match self.servers[self.leader].call::<A, Result<R, NoResult>>(method, args) {
                    Ok(Ok(result)) => return (result, is_retry),
                    // Even if the server was not the leader, a duplicate of the request may take effect later.
                    Ok(Err(NoResult)) | Err(_) => is_retry = true,
                }
                self.leader = (self.leader + 1) % self.servers.len();
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        self.call(GET, &GetArgs { key: key.to_owned() }).0
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        match self.call(PUT, &args) {
            // An earlier attempt of this put may be what changed the version.
            (Err(PutError::WrongVersion), true) => Err(PutError::Maybe),
            (result, _) => result,
        }
    }
}
