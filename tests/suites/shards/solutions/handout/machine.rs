//! A group's replicated state machine, which routes each command to the appropriate shard.

use raft::{Bytes, Index};
use replica::Machine;
use serde::{Deserialize, Serialize};
use shard_config::{FIRST_GROUP, GroupId, SHARD_COUNT, shard_of};

use crate::interface::{DeleteArgs, FreezeArgs, InstallArgs, Refusal};
use crate::message::{GetArgs, WriteArgs};
use crate::shard::Shard;

/// An entry of a group's log.
#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Get(GetArgs),
    Write(WriteArgs),
    Freeze(FreezeArgs),
    Install(InstallArgs),
    Delete(DeleteArgs),
}

/// The state of a group.
pub(crate) struct Group {
    shards: [Shard; SHARD_COUNT],
}

impl Group {
    /// Returns the state with which the group `id` begins.
    pub(crate) fn new(id: GroupId) -> Self {
        Self { shards: std::array::from_fn(|_| if id == FIRST_GROUP { Shard::served() } else { Shard::default() }) }
    }
}

impl Machine for Group {
    type Command = Command;
    /// The bytes are the value for a get and the shard's contents for a Freeze. They are empty for other commands.
    type Answer = Result<Vec<u8>, Refusal>;

    fn apply(&mut self, _: Index, command: Command) -> Self::Answer {
        let no_bytes = |()| Vec::new();
        match command {
            Command::Get(args) => self.shards[shard_of(&args.key)].get(&args.key).map(String::into_bytes),
            Command::Write(args) => self.shards[shard_of(&args.key)].write(args).map(no_bytes),
            Command::Freeze(args) => self.shards[args.shard].freeze(args.number),
            Command::Install(args) => self.shards[args.shard].install(args.number, &args.data).map(no_bytes),
            Command::Delete(args) => self.shards[args.shard].delete(args.number).map(no_bytes),
        }
    }

    fn snapshot(&self) -> Bytes {
        labrpc::encode(&self.shards).into()
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.shards = labrpc::decode(snapshot).expect("`snapshot` has encoded the shards");
    }
}
