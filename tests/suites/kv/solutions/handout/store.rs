//! Defines the commands of the key-value service, and the state machine that executes them.
//!
//! Executing the same commands in the same order always produces the same state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The operation that a client's request performs on its key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Operation {
    Get,
    Put(String),
    Append(String),
}

/// A client's request, in the form that is sent over the network and stored in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Command {
    pub(crate) clerk: u64,
    /// The sequence number of the request, counted per clerk from 1. Retries of a request keep its number.
    pub(crate) number: u64,
    pub(crate) key: String,
    pub(crate) operation: Operation,
}

/// The replicated state machine: the values, and the table that detects duplicates. A snapshot is its encoding.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Store {
    values: BTreeMap<String, String>,
    /// The sequence number of each clerk's last executed request.
    numbers: BTreeMap<u64, u64>,
}

impl Store {
    /// Executes a command, unless it is a duplicate of one that was already executed.
    pub(crate) fn execute(&mut self, command: &Command) {
        if self.has_executed(command) {
            return;
        }
        self.numbers.insert(command.clerk, command.number);
        match &command.operation {
            Operation::Get => {}
            Operation::Put(value) => drop(self.values.insert(command.key.clone(), value.clone())),
            Operation::Append(value) => self.values.entry(command.key.clone()).or_default().push_str(value),
        }
    }

    pub(crate) fn has_executed(&self, command: &Command) -> bool {
        self.numbers.get(&command.clerk).is_some_and(|last| command.number <= *last)
    }

    /// Returns the reply to a command that was already executed: the key's current value for a get, and an empty string
    /// for a write. A get may so see later writes, which is linearizable because its clerk is still waiting.
    pub(crate) fn answer(&self, command: &Command) -> String {
        match command.operation {
            Operation::Get => self.values.get(&command.key).cloned().unwrap_or_default(),
            Operation::Put(_) | Operation::Append(_) => String::new(),
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        labrpc::encode(self)
    }
}
