//! The store's client, which you write in part VKV.

use labrpc::ClientEnd;
use labsim::thread;
use labsim::time::Duration;
use rsm_interface::{KeyValue, NoResult, PutError, Version, Versioned};

use crate::message::GetArgs;

/// A client of the store. It makes one call at a time.
pub struct Clerk {
    servers: Vec<ClientEnd>,
}

impl Clerk {
    /// Creates a clerk that calls `servers`. Different clerks may receive the servers in different orders.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        Self { servers }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }
}
