//! The commands, and the store that carries them out.
//!
//! The same commands in the same order give the same store.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// What a call does with its key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Operation {
    Get,
    Put(String),
    Append(String),
}

/// A call, as it crosses the network and as it stands in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Command {
    pub(crate) clerk: u64,
    /// Counts the clerk's calls from 1. All tries of a call have the same number.
    pub(crate) number: u64,
    pub(crate) key: String,
    pub(crate) operation: Operation,
}

/// Everything that decides what a command does. A snapshot is this, encoded.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Store {
    values: BTreeMap<String, String>,
    /// For each clerk, the number of its last call that was carried out.
    numbers: BTreeMap<u64, u64>,
}

impl Store {
    /// Carries out a command, unless an earlier copy of the command was carried out.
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

    /// The answer to a command that was carried out. A get may see later commands too, since its clerk still waits.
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
