//! The client of the sharded store. It sends each call to the group that owns the key's shard, and follows the shard
//! when it moves.

use labrpc::{ClientEnd, Message};
use labsim::thread;
use replica::SessionId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shard_config::{SHARD_COUNT, ShardConfig, ShardId, shard_of};

use crate::config_store::ConfigStore;
use crate::group_caller::{GroupCaller, RETRY_PAUSE};
use crate::interface::{Refusal, SessionExpired, Write};
use crate::message::{GET, GetArgs, OPEN_SESSION, WRITE, WriteArgs};

/// A client of the sharded store. It makes one call at a time, and tries until it has the result.
pub struct Clerk {
    store: ConfigStore,
    groups: GroupCaller,
    /// The last configuration that the clerk has read. It may be out of date; then a group refuses the call.
    config: Option<ShardConfig>,
    /// The clerk's session in each shard. The first write to a shard opens it.
    sessions: [Option<Session>; SHARD_COUNT],
}

#[derive(Clone, Copy)]
struct Session {
    id: SessionId,
    /// The sequence number of the last write in this session.
    sequence: u64,
}

impl Clerk {
    /// Creates a clerk. `store` leads to the server that keeps the configurations.
    pub fn new(store: ClientEnd) -> Self {
        let groups = GroupCaller::new(store.clone());
        Self { store: ConfigStore::new(store), groups, config: None, sessions: [None; SHARD_COUNT] }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    pub fn get(&mut self, key: &str) -> String {
        self.call(shard_of(key), GET, &GetArgs { key: key.to_owned() }).expect("a read has no session")
    }

    /// Replaces the value of a key.
    ///
    /// # Errors
    ///
    /// If a thousand other clerks have written to the key's shard since this clerk's last write to it. The clerk's next
    /// write opens a new session.
    pub fn put(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        self.write(key, Write::Put(value.to_owned()))
    }

    /// Adds a text to the end of a key's value.
    ///
    /// # Errors
    ///
    /// The error of [`put`](Self::put).
    pub fn append(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        self.write(key, Write::Append(value.to_owned()))
    }

    fn write(&mut self, key: &str, write: Write) -> Result<(), SessionExpired> {
        let shard = shard_of(key);
        let mut session = match self.sessions[shard].take() {
            Some(session) => session,
            None => Session { id: self.call(shard, OPEN_SESSION, &shard)?, sequence: 0 },
        };
        session.sequence += 1;
        let args = WriteArgs { key: key.to_owned(), write, session: session.id, sequence: session.sequence };
        self.call(shard, WRITE, &args).inspect(|()| self.sessions[shard] = Some(session))
    }

    /// Sends the same request to the owner of `shard`, whichever group that is, until a group has executed it.
    fn call<A, R>(&mut self, shard: ShardId, method: &'static str, args: &A) -> Result<R, SessionExpired>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        loop {
            let config = self.config.get_or_insert_with(|| self.store.current().config);
            match self.groups.call(config, config.owners[shard], method, args) {
                Ok(reply) => return Ok(reply),
                Err(Refusal::SessionExpired) => return Err(SessionExpired),
                // The shard is on its way, or the group has no leader, or the group has left (Routing).
                Err(_) => self.config = None,
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}
