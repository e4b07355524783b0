//! The interface through which the tests reach a student's sharded store, and read its messages.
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

/// The constructors of a student's programs, and the readers of their messages.
pub trait Programs: Sync {
    /// Starts the given server that keeps the configurations, and returns its methods.
    fn store(&self) -> Service;
    /// Starts one server of `group`.
    fn server(&self, group: GroupId, start: Start, max_raft_state: Option<usize>) -> Arc<dyn Server>;
    /// Creates a clerk. `store` leads to the server that keeps the configurations.
    fn clerk(&self, store: ClientEnd) -> Box<dyn Clerk>;
    /// Creates a controller.
    fn controller(&self, store: ClientEnd) -> Box<dyn Controller>;
    /// Reads a request. Returns `None` if it has a type of the student's own.
    fn request<'a>(&self, message: &'a dyn Message) -> Option<Request<'a>>;
    /// Returns a closure that sends a step again, or `None` if `message` is no step of a given type.
    fn echo(&self, method: &'static str, message: &dyn Message) -> Option<Echo>;
    /// Reads a reply.
    fn reply<'a>(&self, message: &'a dyn Message) -> Reply<'a>;
}

/// A closure that sends a copy of one request to a server, and waits for the reply.
pub type Echo = Arc<dyn Fn(&ClientEnd) + Send + Sync>;

/// The calls of a controller, as the handouts describe them.
pub trait Controller: Send {
    /// Stores the first configuration.
    fn init(&mut self, first: &ShardConfig);
    /// Returns the current configuration.
    fn query(&mut self) -> ShardConfig;
    /// Moves the shards, and makes `next` current.
    fn change_to(&mut self, next: &ShardConfig);
    /// Completes the change of another controller.
    fn recover(&mut self);
}

/// A request whose type is given to students.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are those of the given types")]
pub enum Request<'a> {
    /// A clerk reads a key.
    Get { key: &'a str },
    /// A clerk puts or appends a value.
    Write { key: &'a str, value: &'a str },
    /// A controller takes a step of a move. Only an Install has data.
    Step { step: Step, data: &'a [u8] },
    /// A controller puts a value into the store of configurations.
    Store { key: &'a str, value: &'a str },
}

/// A reply to a [`Request`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Reply<'a> {
    /// The request was executed. Only the reply to a Freeze has data.
    Done(&'a [u8]),
    /// The server has no result.
    NotLeader,
    /// The group does not serve the shard.
    WrongGroup,
    /// The group has executed a later step.
    Outdated,
    /// The store of configurations has refused a put, since the key has another version.
    WrongVersion,
    /// Any other reply. It may mean that the request was executed.
    Unknown,
}

/// One step of a move. The steps of one shard are ordered as a correct controller takes them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Step {
    pub(crate) shard: ShardId,
    pub(crate) number: ConfigNumber,
    pub(crate) kind: StepKind,
}

/// The three steps of a move, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum StepKind {
    /// The giving group stops serving the shard, and hands out its data.
    Freeze,
    /// The taking group begins to serve the shard.
    Install,
    /// The giving group forgets the data.
    Delete,
}

impl Step {
    /// Creates the step of this kind, in the move of `shard` for the configuration `number`.
    pub fn new(kind: StepKind, shard: ShardId, number: ConfigNumber) -> Self {
        Self { shard, number, kind }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}(shard {}, number {})", self.kind, self.shard, self.number)
    }
}
