//! The versioned store as a state machine.

use rsm_interface::{Machine, PutError, Versioned};
use serde::{Deserialize, Serialize};
use versioned::Refusal;

use crate::message::{GetArgs, PutArgs};

/// The keys, with their values and versions.
#[derive(Default)]
pub(crate) struct Store(versioned::Store);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Get(GetArgs),
    Put(PutArgs),
}

/// The result of a command. Each variant corresponds to the `Command` variant with the same name.
#[derive(Clone, Debug)]
pub(crate) enum Output {
    Get(Option<Versioned>),
    Put(Result<(), PutError>),
}

impl Machine for Store {
    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        match command {
            Command::Get(GetArgs { key }) => {
                let found = self.0.get(&key);
                Output::Get(found.map(|found| Versioned { value: found.value.clone(), version: found.version }))
            }
            Command::Put(PutArgs { key, value, version }) => {
                Output::Put(self.0.put(key, value, version).map_err(|refusal| match refusal {
                    Refusal::NoKey => PutError::NoKey,
                    Refusal::WrongVersion => PutError::WrongVersion,
                }))
            }
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        labrpc::encode(&self.0)
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.0 = labrpc::decode(snapshot).expect("a store encoded this snapshot");
    }
}
