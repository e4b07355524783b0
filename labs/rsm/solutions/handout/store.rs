//! The versioned store as a state machine. It needs no lock, because `Rsm` owns it.

use std::collections::BTreeMap;

use rsm_interface::{Machine, PutError, Versioned};
use serde::{Deserialize, Serialize};

use crate::message::{GetArgs, PutArgs};

/// The keys, with their values and versions.
#[derive(Default)]
pub(crate) struct Store {
    entries: BTreeMap<String, Versioned>,
}

/// A request, as it is stored in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Get(GetArgs),
    Put(PutArgs),
}

/// The result of a command. Each variant corresponds to the `Command` variant with the same name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Output {
    Get(Option<Versioned>),
    Put(Result<(), PutError>),
}

impl Store {
    /// Stores the value and increments the key's version, provided that `version` matches the current version.
    fn put(&mut self, PutArgs { key, value, version }: PutArgs) -> Result<(), PutError> {
        match self.entries.get(&key) {
            Some(current) if current.version != version => Err(PutError::WrongVersion),
            None if version != 0 => Err(PutError::NoKey),
            _ => {
                self.entries.insert(key, Versioned { value, version: version + 1 });
                Ok(())
            }
        }
    }
}

impl Machine for Store {
    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        match command {
            Command::Get(args) => Output::Get(self.entries.get(&args.key).cloned()),
            Command::Put(args) => Output::Put(self.put(args)),
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        labrpc::encode(&self.entries)
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.entries = labrpc::decode(snapshot).expect("a snapshot contains the encoded entries of a store");
    }
}
