//! The ways to the members of a cluster, also to those that were added later.

use std::collections::BTreeMap;

use labrpc::ClientEnd;
use parking_lot::Mutex;

/// An end for each server, which is made when it is first needed.
#[derive(Debug)]
pub struct Ends(Mutex<BTreeMap<u32, (String, ClientEnd)>>);

impl Ends {
    /// Begins with the ends of the first configuration.
    ///
    /// # Panics
    ///
    /// If there are none.
    pub fn new(ends: Vec<ClientEnd>) -> Self {
        assert!(!ends.is_empty(), "a cluster begins with at least one server");
        Self(Mutex::new((0..).zip(ends.into_iter().map(|end| (end.address(), end))).collect()))
    }

    /// The end that leads to a server, whose address a configuration has.
    pub fn get(&self, server: u32, address: &str) -> ClientEnd {
        let mut ends = self.0.lock();
        if ends.get(&server).is_none_or(|(known, _)| known != address) {
            let end = ends[&0].1.to(address);
            ends.insert(server, (address.to_owned(), end));
        }
        ends[&server].1.clone()
    }
}
