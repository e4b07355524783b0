//! The client of the server, which hides lost messages from its caller as far as that is possible.
//!
//! A call without a reply has lost either its request or its reply, and the clerk cannot tell which. So it sends the
//! request again. That is harmless for a get. It is harmless for a put too, since at most one copy finds its version,
//! but the reply to a later copy says less than the lost reply would have said.

use labrpc::{CallError, ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::interface::{KeyValue, PutError, Version, Versioned};
use crate::message::{GET, GetArgs, GetReply, PUT, PutArgs, PutReply};
use crate::store::Refusal;

/// The pause before a request is sent again, which keeps a clerk from flooding a network that is in trouble.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A client of one server. Its calls return only when the server has replied, however long that takes.
#[derive(Debug)]
pub struct Clerk {
    server: ClientEnd,
}

/// The try that the server's reply belongs to.
enum Try {
    First,
    /// An earlier try had no reply, and the server may have executed it.
    Later,
}

impl Clerk {
    /// Creates a clerk that calls `server`.
    pub fn new(server: ClientEnd) -> Self {
        Self { server }
    }

    /// Sends a request until a reply comes (Retry).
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
            // Keys are never removed, so the key was missing at each earlier try too.
            (Refusal::NoKey, _) => PutError::NoKey,
            (Refusal::WrongVersion, Try::First) => PutError::WrongVersion,
            // An earlier try of this very put may have raised the version (Maybe).
            (Refusal::WrongVersion, Try::Later) => PutError::Maybe,
        })
    }
}
