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

/// A client of the sharded store. It makes one call at a time and retries until it gets a result.
pub struct Clerk {
    store: ConfigStore,
    groups: GroupCaller,
    /// The cached configuration. It may be out of date, in which case a shard's previous owner rejects the call.
    config: Option<ShardConfig>,
    /// The clerk's session for each shard, opened by the first write to that shard.
    sessions: [Option<Session>; SHARD_COUNT],
}

#[derive(Clone, Copy)]
struct Session {
    id: SessionId,
    /// The sequence number of the last write in this session.
    sequence: u64,
}

impl Clerk {
    /// Creates a clerk. `store` is connected to the configuration store.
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
    /// Fails if the session was evicted, which happens when 1,000 other clerks have written to the key's shard since
    /// this clerk last did. The clerk's next write opens a new session.
    pub fn put(&mut self, key: &str, value: &str) -> Result<(), SessionExpired> {
        self.write(key, Write::Put(value.to_owned()))
    }

    /// Appends `value` to the key's current value.
    ///
    /// # Errors
    ///
    /// Fails in the same case as [`put`](Self::put).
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

    /// Sends a request to the current owner of `shard`, and resends it unchanged until some group executes it.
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
                // The shard is moving, or the group has no leader or has left, so reload the configuration (Routing).
                Err(_) => self.config = None,
            }
            thread::sleep(RETRY_PAUSE);
        }
    }
}
