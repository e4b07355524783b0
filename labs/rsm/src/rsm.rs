//! The replicated state machine. This is a thin wrapper around `kvraft/replica/src/replica.rs`, which labs
//! 3 and 4 also use.

use std::sync::Arc;

use labsim::channel::Receiver;
use raft::{ApplyMsg, Bytes, Index, Raft};
use replica::Replica;
use rsm_interface::{Machine, NoResult};

/// One server's copy of a state machine, with the Raft peer that supplies its commands.
pub struct Rsm<M: Machine> {
    replica: Arc<Replica<Adapted<M>>>,
}

impl<M: Machine> Rsm<M> {
    /// Starts receiving commands from `raft` on the `apply` channel and applying them to `machine`. Takes a snapshot
    /// whenever the log reaches about `max_raft_state` bytes, or never if that is `None`.
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, machine: M, max_raft_state: Option<usize>) -> Arc<Self> {
        Arc::new(Self { replica: Replica::new(raft, apply, Adapted(machine), max_raft_state) })
    }

    /// Submits a command, waits until this server has applied it, and returns its result.
    ///
    /// # Errors
    ///
    /// Returns [`NoResult`] if this server is not the leader, or has no result after [`replica::ANSWER_TIMEOUT`].
    pub fn submit(&self, command: M::Command) -> Result<M::Output, NoResult> {
        self.replica.submit(&command).map_err(|_| NoResult)
    }

    /// Returns the Raft peer that supplies the commands.
    pub fn raft(&self) -> &Arc<Raft> {
        self.replica.raft()
    }

    /// Kills Raft. That closes the apply channel, which ends the replica's threads and its waiting calls.
    pub fn kill(&self) {
        self.raft().kill();
    }
}

/// Adapts this lab's `Machine` trait to the trait that the `replica` crate expects.
struct Adapted<M>(M);

impl<M: Machine> replica::Machine for Adapted<M> {
    type Command = M::Command;
    type Answer = M::Output;

    fn apply(&mut self, _: Index, command: M::Command) -> M::Output {
        self.0.apply(command)
    }

    fn snapshot(&self) -> Bytes {
        self.0.snapshot().into()
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.0.restore(snapshot);
    }
}
