//! The interface between the tests and the programs under test: a student's Raft implementation and the service built
//! on it.
//!
//! The tests are compiled separately from these programs, so that editing student code does not recompile the tests.
//! The `tests` crate depends on both. It implements this interface in `tests/src/student_adapter.rs`, and registers the
//! implementation in [`STUDENTS`].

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

/// The registered implementations under test. The crate `tests` adds exactly one at link time.
#[linkme::distributed_slice]
pub static STUDENTS: [&'static dyn Student];

/// Returns the student's implementation that is under test.
#[inline]
pub fn student() -> &'static dyn Student {
    *STUDENTS.first().expect("no implementation is registered; run the tests through the `tests` crate")
}

/// The entry points of a student's Raft and key-value service, as the tests call them.
pub trait Student: Sync {
    /// The student's `ELECTION_TIMEOUT`.
    fn election_timeout(&self) -> Range<Duration>;

    /// The student's `HEARTBEAT_INTERVAL`.
    fn heartbeat_interval(&self) -> Duration;

    /// Returns a closure that starts the student's Raft with the arguments in `start`, and the receiving end of its
    /// apply channel. The channel is buffered if `is_buffered` is true.
    fn raft(&self, start: Start, is_buffered: bool) -> (Unstarted, Applied);

    /// Returns a closure that starts the student's key-value server. It takes a snapshot when its log reaches
    /// `max_raft_state` bytes, and may serve reads by ReadIndex if `reads_by_index` is true.
    fn key_value(
        &self,
        start: Start,
        max_raft_state: Option<usize>,
        reads_by_index: bool,
        sessions_max: Option<usize>,
    ) -> Unstarted;

    /// Creates a client of the key-value service that calls these servers.
    fn clerk(&self, servers: Vec<ClientEnd>) -> Box<dyn Clerk>;

    /// Calls `listener` with each view (state) that a server publishes in the current simulation.
    fn subscribe(&self, listener: Listener);

    /// Converts a value that a server publishes to a view. Returns `None` for any other value.
    #[doc(hidden)]
    fn view(&self, _published: &dyn std::any::Any) -> Option<View> {
        None
    }

    /// Converts a network message to one of Raft's requests or replies. Returns `None` for any other message.
    fn read(&self, message: &dyn Message) -> Option<Contents>;

    /// Returns an object that sends RequestVote calls using the student's own request type. Any fields that the student
    /// has added to that type are copied from `template`.
    #[doc(hidden)]
    fn vote_requester(&self, _template: &dyn Message) -> Option<Arc<dyn VoteRequester>> {
        None
    }

    /// Returns true if `request` is a RequestVote that has more fields than the paper's.
    #[doc(hidden)]
    fn has_extra_vote_fields(&self, _request: &dyn Message) -> bool {
        false
    }

    /// Returns the list of the source files that this program was built from, as `tests/build` writes it.
    fn sources(&self) -> &'static str;
}

/// Asks a server under test for its vote.
#[doc(hidden)]
pub trait VoteRequester: std::fmt::Debug + Send + Sync {
    /// Returns true if the server at `end` grants the request.
    fn is_granted(&self, end: &ClientEnd, request: &RequestVoteArgs) -> bool;
}

/// The arguments of a server's constructor.
#[derive(Debug)]
pub struct Start {
    /// An RPC client end for each server, this server included.
    pub ends: Vec<ClientEnd>,
    /// The server's number.
    pub me: ServerId,
    /// The server's disk.
    pub disk: Disk,
    /// The settings that the test has chosen for Raft, such as the batch size.
    pub settings: Settings,
}

/// A callback that receives each view (state) that a server publishes, with its time and its node.
pub type Listener = Box<dyn FnMut(&Seen, Option<NodeId>, &View) + Send>;

/// A server that is not started yet, as a closure that calls its constructor.
pub type Unstarted = Box<dyn FnOnce() -> Arc<dyn Server> + Send>;

/// The receiving side of a server's apply channel, as an iterator of `ApplyMsg`.
pub type Applied = Box<dyn Iterator<Item = ApplyMsg> + Send>;

/// A running server under test: a Raft alone, or a Raft with the key-value service on top.
pub trait Server: Send + Sync {
    /// Returns the RPC service that other servers and clients call.
    fn service(&self) -> Service;
    /// Returns the server's term, and whether it believes that it is the leader.
    fn status(&self) -> (Term, bool);
    /// Offers a command to Raft, and returns the term and index of its new log entry.
    ///
    /// # Errors
    ///
    /// Returns an error if the server is not the leader or has been killed.
    fn start(&self, command: Bytes) -> Result<EntryId, StartError>;
    /// Gives Raft the service's snapshot of all entries up to `index`.
    fn snapshot(&self, index: Index, data: Bytes);
    /// Ends the server's threads.
    fn kill(&self);
}

/// A client of the key-value service. If a call is abandoned, the error string gives the reason.
pub trait Clerk: Send {
    /// Returns the value of a key.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn get(&mut self, key: &str) -> Result<String, String>;
    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn put(&mut self, key: &str, value: &str) -> Result<(), String>;
    /// Appends to the value of a key.
    ///
    /// # Errors
    ///
    /// If there was no answer.
    fn append(&mut self, key: &str, value: &str) -> Result<(), String>;
}

/// A Raft request or reply, as in Figures 2 and 13 of the paper.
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

/// Hashes the bytes of a source file, ignoring carriage returns as the compiler does. Sweeps store these
/// digests, so the algorithm is fixed. The build script in `tests/build/source_list.rs` computes the same value.
pub fn digest_of(bytes: &[u8]) -> u64 {
    use std::hash::Hasher;
    let mut hasher = siphasher::sip::SipHasher24::new();
    let mut begin = 0;
    for end in memchr::memchr_iter(b'\r', bytes).chain([bytes.len()]) {
        hasher.write(&bytes[begin..end]);
        begin = end + 1;
    }
    hasher.finish()
}
