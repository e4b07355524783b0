//! The replicated state machine: the values, and the sessions that make each write execute exactly once.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::message::{ClerkId, Command, Operation};

/// Everything that affects the result of a command, and therefore everything that a snapshot contains.
///
/// The maps are ordered so that equal stores have equal encodings.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Store {
    values: BTreeMap<String, String>,
    /// The sequence number of each clerk's latest write.
    sessions: BTreeMap<ClerkId, u64>,
}

impl Store {
    /// Executes a committed command. Returns the value for a get, and an empty string for a write.
    pub fn execute(&mut self, command: Command) -> String {
        let Command { clerk, sequence, operation } = command;
        match operation {
            // A get can safely run again, so it needs no session.
            Operation::Get { key } => return self.values.get(&key).cloned().unwrap_or_default(),
            _ if self.has_executed(clerk, sequence) => return String::new(),
            Operation::Put { key, value } => *self.values.entry(key).or_default() = value,
            Operation::Append { key, value } => self.values.entry(key).or_default().push_str(&value),
        }
        self.sessions.insert(clerk, sequence);
        String::new()
    }

    /// A clerk makes one call at a time, so any number up to its latest belongs to a duplicate.
    fn has_executed(&self, clerk: ClerkId, sequence: u64) -> bool {
        self.sessions.get(&clerk).is_some_and(|&latest| sequence <= latest)
    }
}
