//! The client of the server, which you write in lab 1A.

use labrpc::ClientEnd;

use crate::interface::{KeyValue, PutError, Version, Versioned};

/// A client of one server. It makes one call at a time.
pub struct Clerk {
    /// `self.server.call(name, &args)` sends one request, and waits for its reply.
    server: ClientEnd,
}

impl Clerk {
    /// Creates a clerk that calls `server`.
    pub fn new(server: ClientEnd) -> Self {
        Self { server }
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
