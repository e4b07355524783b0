//! A group's state for one shard, and the rules for updating that state. This is plain data without locks.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shard_config::ConfigNumber;

use crate::interface::{FreezeReply, Refusal, StepReply, Write};
use crate::message::{ClerkId, GetReply, WriteArgs, WriteReply};

/// The part of a shard that travels from group to group.
#[derive(Default, Serialize, Deserialize)]
struct Contents {
    values: BTreeMap<String, String>,
    /// The highest number of a write that the shard has executed for each clerk.
    last_writes: BTreeMap<ClerkId, u64>,
}

/// What a group does with a shard.
#[derive(Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
enum Phase {
    /// The shard is at another group.
    #[default]
    Absent,
    /// The group answers gets and writes.
    Served,
    /// The shard is leaving, and the group keeps its contents only to hand them out.
    Frozen,
}

/// One shard, as one group sees it.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Shard {
    /// The highest number of a step that the group has executed for this shard. It outlives the contents.
    number: ConfigNumber,
    phase: Phase,
    /// The contents are empty while the shard is absent.
    contents: Contents,
}

impl Shard {
    /// Returns an empty shard that is served, as the first group has it at the start.
    pub(crate) fn served() -> Self {
        Self { phase: Phase::Served, ..Self::default() }
    }

    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> GetReply {
        self.check_served()?;
        Ok(self.contents.values.get(key).cloned().unwrap_or_default())
    }

    /// Executes a write, unless the shard has executed it before, here or at another group.
    pub(crate) fn write(&mut self, args: WriteArgs) -> WriteReply {
        self.check_served()?;
        let contents = &mut self.contents;
        let last_write = contents.last_writes.entry(args.clerk).or_default();
        if args.sequence <= *last_write {
            return Ok(());
        }
        *last_write = args.sequence;
        let value = contents.values.entry(args.key).or_default();
        match args.write {
            Write::Put(text) => *value = text,
            Write::Append(text) => value.push_str(&text),
        }
        Ok(())
    }

    /// Stops serving the shard, and returns its encoded contents. A repeated Freeze returns the same bytes.
    pub(crate) fn freeze(&mut self, number: ConfigNumber) -> FreezeReply {
        if number < self.number || self.phase == Phase::Absent {
            return Err(Refusal::Outdated);
        }
        self.number = number;
        self.phase = Phase::Frozen;
        Ok(labrpc::encode(&self.contents))
    }

    /// Takes the contents that a Freeze has returned. A repeated Install leaves the writes since the first one alone.
    pub(crate) fn install(&mut self, number: ConfigNumber, data: &[u8]) -> StepReply {
        if number < self.number {
            return Err(Refusal::Outdated);
        }
        if number > self.number {
            let contents = labrpc::decode(data).expect("a Freeze has encoded the data");
            *self = Self { number, phase: Phase::Served, contents };
        }
        Ok(())
    }

    /// Forgets the contents of the frozen shard.
    pub(crate) fn delete(&mut self, number: ConfigNumber) -> StepReply {
        if number < self.number {
            return Err(Refusal::Outdated);
        }
        *self = Self { number, phase: Phase::Absent, contents: Contents::default() };
        Ok(())
    }

    /// Refuses a clerk's request unless the shard is served.
    fn check_served(&self) -> Result<(), Refusal> {
        if self.phase == Phase::Served { Ok(()) } else { Err(Refusal::WrongGroup) }
    }
}
