//! The client, which hides message loss from its caller as far as possible.
//!
//! When no reply arrives, the clerk cannot tell whether the request or the reply was lost, so it resends the request.
//! Resending a get is harmless. Resending a put is also safe, because at most one copy can match the key's version.
//! However, the reply to a later copy may not reveal whether the put took effect.

use labrpc::{CallError, ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::interface::{KeyValue, PutError, Version, Versioned};
use crate::message::{GET, GetArgs, GetReply, PUT, PutArgs, PutReply};
use crate::store::Refusal;

/// The delay before a request is resent, which keeps a clerk from flooding a struggling network.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A client of one server. Its calls return only when the server has replied, however long that takes.
#[derive(Debug)]
pub struct Clerk {
    server: ClientEnd,
}

/// Indicates which attempt the server replied to.
enum Try {
    First,
    /// An earlier attempt got no reply, and the server may have executed it.
    Later,
}

impl Clerk {
    /// Creates a clerk that calls `server`.
    pub fn new(server: ClientEnd) -> Self {
        Self { server }
    }

    /// Sends a request repeatedly until a reply arrives (Retry).
    fn call<A, R>(&self, method: &'static str, args: &A) -> (R, Try)
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let mut this_try = Try::First;
        loop {
            match self.server.call(method, args) {
                Ok(reply) => return (reply, this_try),
                Err(CallError::Lost) => this_try = Try::Later,
                Err(CallError::Refused) => panic!("{} has no method {method}", self.server.address()),
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        let (reply, _): (GetReply, _) = self.call(GET, &GetArgs { key: key.to_owned() });
        reply
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        let (reply, answered): (PutReply, _) = self.call(PUT, &args);
        reply.map_err(|refusal| match (refusal, answered) {
            // Keys are never removed, so the key did not exist during any earlier attempt either.
            (Refusal::NoKey, _) => PutError::NoKey,
            (Refusal::WrongVersion, Try::First) => PutError::WrongVersion,
            // An earlier attempt at this same put may have incremented the version (Maybe).
            (Refusal::WrongVersion, Try::Later) => PutError::Maybe,
        })
    }
}
