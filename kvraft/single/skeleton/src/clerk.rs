//! The clerk, which sends a client's requests to the server. You write it in lab 1A.
//!
//! Use the sleep function and locks from `labsim` instead of `std`. Do not write `async` code.

use labrpc::{CallError, ClientEnd};
use labsim::thread;
use labsim::time::Duration;

use crate::interface::{KeyValue, PutError, Version, Versioned};
use crate::message::GetArgs;

/// A client of one server. It makes one call at a time.
pub struct Clerk {
    server: ClientEnd,
}

impl Clerk {
    /// Creates a clerk that calls `server`.
    pub fn new(server: ClientEnd) -> Self {
        Self { server }
    }

    /// Sends one "Get" request to the server and waits for the reply. The type parameters of `call` must match the
    /// handler's argument and return types. An error means that the request or its reply was lost.
    fn send_get(&self, args: &GetArgs) -> Result<Option<Versioned>, CallError> {
        self.server.call::<GetArgs, Option<Versioned>>("Get", args)
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        let _ = key;
        panic!("1A: not implemented yet: kvraft/single/docs/1a.md")
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        let _ = (key, value, version);
        panic!("1A: not implemented yet: kvraft/single/docs/1a.md")
    }
}
