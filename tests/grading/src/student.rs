//! The programs under test: a student's Raft and the service on it.
//!
//! The tests are compiled without them, so that a student who has changed a line does not wait for the tests to be
//! compiled again. The crate `tests` knows both, and registers itself in [`STUDENTS`].
//!
//! `tests/src/student.rs` implements it.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{ClientEnd, Message, Service};
use labsim::disk::Disk;
use labsim::node::NodeId;
use labsim::watch::Seen;
use raft_interface::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Settings, StartError, Term, View,
};

#[cfg(test)]
mod idle;

/// The programs that were compiled into this one: one student's.
#[linkme::distributed_slice]
pub static STUDENTS: [&'static dyn Student];

/// The student whose programs are tested.
pub fn student() -> &'static dyn Student {
    *STUDENTS.first().expect("the crate `tests` contains the programs under test, and calls this one")
}

/// A student's programs.
pub trait Student: Sync {
    /// The student's `ELECTION_TIMEOUT`.
    fn election_timeout(&self) -> Range<Duration>;

    /// The student's `HEARTBEAT_INTERVAL`.
    fn heartbeat_interval(&self) -> Duration;

    /// A server of Raft, and the commands for its service. The channel between them has a buffer, or none.
    fn raft(&self, start: Start, is_buffered: bool) -> (Unstarted, Applied);

    /// A server of the key-value service.
    fn key_value(&self, start: Start, max_raft_state: Option<usize>, reads_by_index: bool) -> Unstarted;

    /// A client of the key-value service.
    fn clerk(&self, servers: Vec<ClientEnd>) -> Box<dyn Clerk>;

    /// Calls `listener` with each view that a server publishes in this world.
    fn subscribe(&self, listener: Listener);

    /// A message, if it is one of Raft's.
    fn read(&self, message: &dyn Message) -> Option<Contents>;

    /// The sources of this program, as `tests/build` lists them.
    fn sources(&self) -> &'static str;
}

/// The arguments of a server's constructor.
#[derive(Debug)]
pub struct Start {
    /// An end for each server, this server included.
    pub ends: Vec<ClientEnd>,
    /// The server's number.
    pub me: ServerId,
    /// The server's disk.
    pub disk: Disk,
    /// What is chosen for Raft.
    pub settings: Settings,
}

/// Receives views, each with its time and with the node that owns it.
pub type Listener = Box<dyn FnMut(&Seen, Option<NodeId>, &View) + Send>;

/// Calls the constructor.
pub type Unstarted = Box<dyn FnOnce() -> Arc<dyn Server> + Send>;

/// What a service receives, one after the other.
pub type Applied = Box<dyn Iterator<Item = ApplyMsg> + Send>;

/// A server of Raft, alone or under the service.
pub trait Server: Send + Sync {
    /// The methods that others call.
    fn service(&self) -> Service;
    /// The server's term, and whether it claims to lead.
    fn status(&self) -> (Term, bool);
    /// Offers a command.
    ///
    /// # Errors
    ///
    /// If the server does not take it.
    fn start(&self, command: Bytes) -> Result<EntryId, StartError>;
    /// Hands over a snapshot of the service.
    fn snapshot(&self, index: Index, data: Bytes);
    /// Ends the server's threads.
    fn kill(&self);
}

/// A client of the key-value service. An error is the reason why a call was given up.
pub trait Clerk: Send {
    /// A key's value.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn get(&mut self, key: &str) -> Result<String, String>;
    /// Gives a key a value.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn put(&mut self, key: &str, value: &str) -> Result<(), String>;
    /// Adds to a key's value.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn append(&mut self, key: &str, value: &str) -> Result<(), String>;
}

/// The messages of Figures 2 and 13.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "each is named after its type")]
pub enum Contents {
    RequestVoteArgs(RequestVoteArgs),
    RequestVoteReply(RequestVoteReply),
    AppendEntriesArgs(AppendEntriesArgs),
    AppendEntriesReply(AppendEntriesReply),
    InstallSnapshotArgs(InstallSnapshotArgs),
    InstallSnapshotReply(InstallSnapshotReply),
}

/// A digest of a source that does not depend on line endings: the compiler ignores them.
pub fn digest_of(bytes: &[u8]) -> u64 {
    use std::hash::{DefaultHasher, Hasher};
    let mut hasher = DefaultHasher::new();
    let mut begin = 0;
    for end in memchr::memchr_iter(b'\r', bytes).chain([bytes.len()]) {
        hasher.write(&bytes[begin..end]);
        begin = end + 1;
    }
    hasher.finish()
}
