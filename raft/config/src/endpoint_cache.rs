//! Caches the RPC endpoints for the servers of a cluster, including servers that are added later.

#![allow(clippy::disallowed_types, reason = "the lock is never held across a simulator operation")]

use std::collections::BTreeMap;

use labrpc::ClientEnd;
use parking_lot::Mutex;

/// A cache with one RPC endpoint (`ClientEnd`) per server. An endpoint is created when it is first needed.
#[derive(Debug)]
pub struct Ends(Mutex<BTreeMap<u32, (String, ClientEnd)>>);

impl Ends {
    /// Creates the cache from the endpoints of the initial servers, where `ends[i]` calls server `i`.
    ///
    /// # Panics
    ///
    /// If `ends` is empty.
    pub fn new(ends: Vec<ClientEnd>) -> Self {
        assert!(!ends.is_empty(), "a cluster must start with at least one server");
        Self(Mutex::new((0..).zip(ends.into_iter().map(|end| (end.address(), end))).collect()))
    }

    /// Returns the RPC endpoint for `server`, and creates it if none is cached for this `address`.
    pub fn get(&self, server: u32, address: &str) -> ClientEnd {
        let mut ends = self.0.lock();
        if let Some((_, end)) = ends.get(&server).filter(|(known, _)| known == address) {
            return end.clone();
        }
        let end = ends[&0].1.to(address);
        ends.insert(server, (address.to_owned(), end.clone()));
        end
    }
}
