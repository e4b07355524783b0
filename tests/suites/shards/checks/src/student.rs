//! The interface that the tests use to run a student's sharded store and inspect its messages.
//!
//! `tests/src/shards_adapter.rs` implements it.

use std::fmt;
use std::sync::Arc;

use grading::student::{Clerk, Server, Start};
use labrpc::{ClientEnd, Message, Service};
pub use shard_config::{ConfigNumber, GroupId, ShardConfig, ShardId};

/// The registered programs. The adapter adds them at link time.
#[linkme::distributed_slice]
pub static PROGRAMS: [&'static dyn Programs];

/// Creates a student's servers, clerks and controllers, and decodes their messages.
pub trait Programs: Sync {
    /// Starts the provided configuration store, and returns its RPC service.
    fn store(&self) -> Service;
    /// Starts one server of `group`.
    fn server(&self, group: GroupId, start: Start, max_raft_state: Option<usize>) -> Arc<dyn Server>;
    /// Creates a clerk. `store` is a connection to the configuration store.
    fn clerk(&self, store: ClientEnd) -> Box<dyn Clerk>;
    /// Creates a controller.
    fn controller(&self, store: ClientEnd) -> Box<dyn Controller>;
    /// Decodes a request. Returns `None` if its type was defined by the student.
    fn request<'a>(&self, message: &'a dyn Message) -> Option<Request<'a>>;
    /// Returns a closure that resends `message`, or `None` if it is not one of the provided Freeze, Install and Delete
    /// types.
    fn echo(&self, method: &'static str, message: &dyn Message) -> Option<Echo>;
    /// Decodes a reply.
    fn reply<'a>(&self, message: &'a dyn Message) -> Reply<'a>;
}

/// A closure that sends a copy of one request to a server, and waits for the reply.
pub type Echo = Arc<dyn Fn(&ClientEnd) + Send + Sync>;

/// A controller's methods, as the handouts describe them.
pub trait Controller: Send {
    /// Stores the first configuration.
    fn init(&mut self, first: &ShardConfig);
    /// Returns the current configuration.
    fn query(&mut self) -> ShardConfig;
    /// Moves the shards, and makes `next` current.
    fn change_to(&mut self, next: &ShardConfig);
    /// Completes a change that another controller started.
    fn recover(&mut self);
}

/// A request of one of the types that are provided to students.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are those of the given types")]
pub enum Request<'a> {
    /// A clerk reads a key.
    Get { key: &'a str },
    /// A clerk puts or appends a value.
    Write { key: &'a str, value: &'a str },
    /// A controller requests one phase of a shard move. Only an Install carries data.
    Step { step: Step, data: &'a [u8] },
    /// A controller puts a value into the configuration store.
    Store { key: &'a str, value: &'a str },
}

/// A reply to a [`Request`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Reply<'a> {
    /// The request was executed. Only the reply to a Freeze has data.
    Done(&'a [u8]),
    /// The server could not produce a result, typically because it is not the leader.
    NotLeader,
    /// The group does not serve the shard.
    WrongGroup,
    /// The group has already executed a later phase for this shard.
    Outdated,
    /// The configuration store rejected a put because the version did not match.
    WrongVersion,
    /// Any other reply. It may mean that the request was executed.
    Unknown,
}

/// One phase of a shard move. The phases for a shard sort in the order in which a correct controller performs them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Step {
    pub(crate) shard: ShardId,
    pub(crate) number: ConfigNumber,
    pub(crate) kind: StepKind,
}

/// The three phases of a shard move, in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum StepKind {
    /// The source group stops serving the shard and returns its data.
    Freeze,
    /// The destination group starts serving the shard.
    Install,
    /// The source group deletes the shard's data.
    Delete,
}

impl Step {
    /// Creates the given phase of the move of `shard` for configuration `number`.
    pub fn new(kind: StepKind, shard: ShardId, number: ConfigNumber) -> Self {
        Self { shard, number, kind }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}(shard {}, number {})", self.kind, self.shard, self.number)
    }
}
