//! A group's state machine. For each shard, it records whether the group holds the shard, and the configuration number
//! of the shard's latest move.
//!
//! Every decision is made here, when a committed command is applied. An RPC handler that checked the state before
//! submitting a command could act on stale information, because an unapplied Freeze may precede the command in the log.
//!
//! ```text
//!   Absent ── Install ──> Serving ── Freeze ──> Frozen ── Delete ──> Absent
//! ```

use raft::{Bytes, Index};
use replica::{Machine, SessionId};
use serde::{Deserialize, Serialize};
use shard_config::{ConfigNumber, FIRST_GROUP, GroupId, SHARD_COUNT, ShardId, shard_of};

use crate::interface::{DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, Refusal, StepReply};
use crate::message::{GetArgs, WriteArgs};
use crate::shard::Shard;

/// A request in the form in which it is stored in a log entry.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    OpenSession(ShardId),
    Get(GetArgs),
    Write(WriteArgs),
    Freeze(FreezeArgs),
    Install(InstallArgs),
    Delete(DeleteArgs),
}

/// The result of a successful command.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Answer {
    Session(SessionId),
    Value(String),
    Data(Vec<u8>),
    Done,
}

/// A group's replicated state. Snapshots include all of it: if they omitted the configuration numbers or the frozen
/// shards, a restart would undo a phase of a move.
#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct GroupState {
    slots: [Slot; SHARD_COUNT],
}

/// A group's state for one shard.
#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Slot {
    /// The configuration number of the latest phase that the group has executed for this shard. It never decreases, and
    /// it is kept after the shard's data is deleted (Fencing).
    number: ConfigNumber,
    holding: Holding,
}

#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Holding {
    Absent,
    Serving(Shard),
    Frozen(Shard),
}

impl GroupState {
    pub(crate) fn new(group: GroupId) -> Self {
        let holding = || if group == FIRST_GROUP { Holding::Serving(Shard::default()) } else { Holding::Absent };
        Self { slots: std::array::from_fn(|_| Slot { number: 0, holding: holding() }) }
    }

    /// Returns the shard if this group is serving it. A frozen shard rejects reads as well as writes, because its new
    /// owner may already have accepted writes (ShardOwner).
    fn served(&mut self, shard: ShardId) -> Result<&mut Shard, Refusal> {
        match &mut self.slots[shard].holding {
            Holding::Serving(shard) => Ok(shard),
            Holding::Frozen(_) | Holding::Absent => Err(Refusal::WrongGroup),
        }
    }

    /// Returns the shard's slot, or `Outdated` if configuration `number` belongs to an earlier move (Fencing).
    fn fenced(&mut self, shard: ShardId, number: ConfigNumber) -> Result<&mut Slot, Refusal> {
        let slot = &mut self.slots[shard];
        if number < slot.number { Err(Refusal::Outdated) } else { Ok(slot) }
    }

    fn freeze(&mut self, FreezeArgs { shard, number }: FreezeArgs) -> FreezeReply {
        let slot = self.fenced(shard, number)?;
        match &mut slot.holding {
            Holding::Serving(shard) if number > slot.number => {
                let data = shard.encode();
                *slot = Slot { number, holding: Holding::Frozen(std::mem::take(shard)) };
                Ok(data)
            }
            Holding::Frozen(shard) if number == slot.number => Ok(shard.encode()),
            // The move is complete and the data is gone. An empty shard in the reply would be mistaken for real data.
            Holding::Absent if number == slot.number => Err(Refusal::Outdated),
            _ => Err(Refusal::WrongGroup),
        }
    }

    fn install(&mut self, InstallArgs { shard, number, data }: InstallArgs) -> StepReply {
        let slot = self.fenced(shard, number)?;
        // Ignore a duplicate Install, because the shard may have been written to since the first one.
        if number > slot.number {
            *slot = Slot { number, holding: Holding::Serving(Shard::decode(&data)) };
        }
        Ok(())
    }

    fn delete(&mut self, DeleteArgs { shard, number }: DeleteArgs) -> StepReply {
        let slot = self.fenced(shard, number)?;
        if number > slot.number || matches!(slot.holding, Holding::Serving(_)) {
            return Err(Refusal::WrongGroup); // The shard has not been frozen for this move.
        }
        slot.holding = Holding::Absent;
        Ok(())
    }
}

impl Machine for GroupState {
    type Command = Command;
    type Answer = Result<Answer, Refusal>;

    fn apply(&mut self, _: Index, command: Command) -> Self::Answer {
        match command {
            Command::OpenSession(shard) => Ok(Answer::Session(self.served(shard)?.open_session())),
            Command::Get(args) => Ok(Answer::Value(self.served(shard_of(&args.key))?.get(&args.key))),
            Command::Write(args) => self.served(shard_of(&args.key))?.write(args).map(|()| Answer::Done),
            Command::Freeze(args) => self.freeze(args).map(Answer::Data),
            Command::Install(args) => self.install(args).map(|()| Answer::Done),
            Command::Delete(args) => self.delete(args).map(|()| Answer::Done),
        }
    }

    fn snapshot(&self) -> Bytes {
        labrpc::encode(self).into()
    }

    fn restore(&mut self, snapshot: &[u8]) {
        *self = labrpc::decode(snapshot).expect("a server of this group has encoded the snapshot");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_and_outdated_phases_have_no_effect() {
        use Refusal::{Outdated, WrongGroup};
        let (shard, empty) = (shard_of("k"), Shard::default().encode());
        let freeze = |number| Command::Freeze(FreezeArgs { shard, number });
        let install = |number| Command::Install(InstallArgs { shard, number, data: empty.clone() });
        let delete = |number| Command::Delete(DeleteArgs { shard, number });
        // Columns: a command, its answer, and whether the group serves the shard afterward.
        let rows = [
            (delete(2), Err(WrongGroup), true),
            (freeze(2), Ok(Answer::Data(empty.clone())), false),
            (freeze(2), Ok(Answer::Data(empty.clone())), false),
            (delete(2), Ok(Answer::Done), false),
            (delete(2), Ok(Answer::Done), false),
            (freeze(2), Err(Outdated), false),
            (install(3), Ok(Answer::Done), true),
            (install(3), Ok(Answer::Done), true),
            (freeze(2), Err(Outdated), true),
            (delete(2), Err(Outdated), true),
            (freeze(4), Ok(Answer::Data(empty.clone())), false),
            (install(3), Err(Outdated), false),
        ];
        let mut state = GroupState::new(FIRST_GROUP);
        for (row, (command, answer, is_served)) in rows.into_iter().enumerate() {
            assert_eq!(state.apply(0, command), answer, "row {row}");
            let snapshot = state.snapshot();
            state = GroupState::new(FIRST_GROUP);
            state.restore(&snapshot);
            assert_eq!(state.served(shard).is_ok(), is_served, "row {row}");
        }
    }
}
