//! The versioned store as a state machine, which you write in part VKV. It needs no lock, because `Rsm` owns it.

use std::collections::BTreeMap;

use rsm_interface::{Machine, PutError, Versioned};
use serde::{Deserialize, Serialize};

use crate::message::GetArgs;

/// The keys, with their values and versions.
#[derive(Default)]
pub(crate) struct Store {
    entries: BTreeMap<String, Versioned>,
}

/// A request, as it is stored in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Get(GetArgs),
}

/// The result of a command. Each variant corresponds to the `Command` variant with the same name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Output {
    Get(Option<Versioned>),
}

impl Machine for Store {
    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }

    fn snapshot(&self) -> Vec<u8> {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }

    fn restore(&mut self, snapshot: &[u8]) {
        panic!("VKV: not implemented yet: labs/rsm/docs/vkv.md")
    }
}
