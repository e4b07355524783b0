//! The data of one shard, all of which is transferred when the shard moves.
//!
//! One group may execute a write whose retry then reaches the shard's next owner, so sessions belong to the shard
//! rather than to the group. Indexes from different logs cannot be compared, so each shard also has its own counter,
//! which it uses to assign session ids and to order sessions by last use.

use std::collections::BTreeMap;

use replica::{Freshness, SessionId, Sessions};
use serde::{Deserialize, Serialize};

use crate::interface::{Refusal, Write};
use crate::message::{WriteArgs, WriteReply};

/// The maximum number of sessions per shard.
const SESSIONS_MAX: usize = 1000;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Shard {
    values: BTreeMap<String, String>,
    sessions: Sessions,
    /// The number of commands that have used `sessions`, across all groups that have owned this shard.
    clock: u64,
}

impl Default for Shard {
    fn default() -> Self {
        Self { values: BTreeMap::new(), sessions: Sessions::new(SESSIONS_MAX), clock: 0 }
    }
}

impl Shard {
    pub(crate) fn open_session(&mut self) -> SessionId {
        self.clock += 1;
        self.sessions.open(self.clock)
    }

    pub(crate) fn get(&self, key: &str) -> String {
        self.values.get(key).cloned().unwrap_or_default()
    }

    /// Executes a write, unless this group or a previous owner of the shard has already executed it (ExactlyOnce).
    pub(crate) fn write(&mut self, args: WriteArgs) -> WriteReply {
        self.clock += 1;
        match (self.sessions.use_number(args.session, args.sequence, self.clock), args.write) {
            (Freshness::New, Write::Put(value)) => _ = self.values.insert(args.key, value),
            (Freshness::New, Write::Append(value)) => self.values.entry(args.key).or_default().push_str(&value),
            (Freshness::Seen, _) => {}
            (Freshness::Expired, _) => return Err(Refusal::SessionExpired),
        }
        Ok(())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        labrpc::encode(self)
    }

    pub(crate) fn decode(data: &[u8]) -> Self {
        labrpc::decode(data).expect("another group has encoded the shard")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(shard: &mut Shard, session: SessionId, sequence: u64) -> WriteReply {
        shard.write(WriteArgs { key: "k".to_owned(), write: Write::Append("x".to_owned()), session, sequence })
    }

    #[test]
    fn a_move_preserves_session_ids_and_eviction_order() {
        let mut shard = Shard::default();
        let sessions = Vec::from_iter((0..SESSIONS_MAX).map(|_| shard.open_session()));
        assert_eq!(append(&mut shard, sessions[0], 1), Ok(()));

        let mut shard = Shard::decode(&shard.encode());
        assert!(!sessions.contains(&shard.open_session()), "a name is never given out twice");
        assert_eq!(append(&mut shard, sessions[1], 1), Err(Refusal::SessionExpired), "it was used least recently");
        assert_eq!(append(&mut shard, sessions[0], 1), Ok(()));
        assert_eq!(shard.get("k"), "x");
    }
}
