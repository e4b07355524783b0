//! The replicated state machine, which you write in part RSM. It must work with any `Machine`.

use std::collections::BTreeMap;
use std::sync::Arc;

use labsim::channel::{self, Receiver};
use labsim::sync::{Condvar, Mutex};
use labsim::thread;
use labsim::time::{Duration, Instant};
use raft::{ApplyMsg, EntryId, Index, Raft};
use rsm_interface::{Machine, NoResult};

/// One server's copy of a state machine, with the Raft peer that supplies its commands.
pub struct Rsm<M: Machine> {
    raft: Arc<Raft>,
    max_raft_state: Option<usize>,
    state: Mutex<State<M>>,
}

/// The state that `submit` shares with the apply thread.
struct State<M: Machine> {
    machine: M,
}

impl<M: Machine> Rsm<M> {
    /// Starts receiving commands from `raft` on the `apply` channel and applying them to `machine`. Takes a snapshot
    /// whenever the log reaches about `max_raft_state` bytes, or never if that is `None`.
    ///
    /// The tests call this whenever a server starts or restarts, always with a machine in its initial state.
    pub fn new(raft: Arc<Raft>, apply: Receiver<ApplyMsg>, machine: M, max_raft_state: Option<usize>) -> Arc<Self> {
        let rsm = Arc::new(Self { raft, max_raft_state, state: Mutex::new(State { machine }) });
        let applier = Arc::clone(&rsm);
        thread::spawn("apply", move || applier.run_apply(&apply));
        rsm
    }

    /// Submits a command, waits until this server has applied it, and returns its result. Many threads may call this
    /// method concurrently.
    ///
    /// # Errors
    ///
    /// Returns [`NoResult`] if this server is not the leader, loses its leadership while the call waits, or is killed.
    pub fn submit(&self, command: M::Command) -> Result<M::Output, NoResult> {
        panic!("RSM: not implemented yet: labs/rsm/docs/rsm.md")
    }

    /// Returns the Raft peer that supplies the commands.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Shuts this server down without waiting for its threads. All current and future `submit` calls must return.
    pub fn kill(&self) {
        self.raft.kill();
    }

    /// Handles Raft's messages in order, until Raft closes the channel.
    #[allow(clippy::never_loop)] // Remove this line once you have replaced a stub below.
    fn run_apply(&self, apply: &Receiver<ApplyMsg>) {
        while let Ok(message) = apply.recv() {
            match message {
                ApplyMsg::Command { index, term, command, .. } => {
                    panic!("RSM: not implemented yet: labs/rsm/docs/rsm.md")
                }
                ApplyMsg::Snapshot { index, data, .. } => {
                    panic!("RSM: not implemented yet: labs/rsm/docs/rsm.md")
                }
            }
        }
    }
}
