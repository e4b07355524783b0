//! Provides the lab's `Raft`. One lock guards the library's `RawNode`, which has no threads, clock or network of its own.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use labrpc::ClientEnd;
use labsim::channel::{self, Sender};
use labsim::disk::Disk;
use labsim::sync::Mutex;
use labsim::thread;
use labsim::time::{Duration, Instant};
use raft_rs::StateRole;

use crate::interface::{ApplyMsg, Settings, StartError};
use crate::message::{EntryId, Index, ServerId, Term};
use crate::publish::Publisher;
use crate::state::{Queues, State};

/// The interval at which the library's clock advances.
pub(crate) const TICK: Duration = Duration::from_millis(10);
pub(crate) const ELECTION_TICKS: usize = 30;
pub(crate) const HEARTBEAT_TICKS: usize = 11;

/// The library waits for 30 to 59 ticks, and the first of them may come immediately.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(290)..Duration::from_millis(600);
/// The time between a leader's heartbeats.
pub const HEARTBEAT_INTERVAL: Duration = TICK.saturating_mul(HEARTBEAT_TICKS as u32);

/// One server.
pub struct Raft {
    pub(crate) ends: Vec<ClientEnd>,
    pub(crate) state: Mutex<State>,
}

impl Raft {
    /// Starts server `me` with the state on its `disk`.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        let (requests, unsent) = channel::unbounded();
        let (committed, unapplied) = channel::unbounded();
        let state = State::load(me, ends.len(), disk, settings, Queues { requests, committed });
        let raft = Arc::new(Self { ends, state: Mutex::observed(state, Publisher::observer()) });

        let ticker = Arc::clone(&raft);
        thread::spawn("ticker", move || ticker.run_ticker());
        let sender = Arc::clone(&raft);
        thread::spawn("sender", move || {
            for request in unsent {
                let raft = Arc::clone(&sender);
                thread::spawn(format!("call S{}", request.to - 1), move || raft.send(request));
            }
        });
        thread::spawn("applier", move || _ = unapplied.iter().try_for_each(|message| apply.send(message)));
        raft
    }

    /// Advances the library's clock. Returns when the server is killed.
    fn run_ticker(&self) {
        loop {
            let mut state = self.state.lock();
            if state.is_killed() {
                return;
            }
            if Instant::now() >= state.next_tick {
                state.next_tick += TICK;
                state.drive(|node| node.tick());
            }
            let next_tick = state.next_tick;
            drop(state);
            thread::sleep(next_tick.saturating_duration_since(Instant::now()));
        }
    }

    /// Returns the current term, and whether this server is its leader.
    pub fn status(&self) -> (Term, bool) {
        let raft = &self.state.lock().node.raft;
        (raft.term, raft.state == StateRole::Leader)
    }

    /// Proposes a command, and returns the entry that contains it.
    ///
    /// # Errors
    ///
    /// If this server is not the leader, or was killed.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        let mut state = self.state.lock();
        if state.is_killed() {
            return Err(StartError::Killed);
        }
        // A follower would forward the command to its leader, and could not tell its index.
        if state.node.raft.state != StateRole::Leader {
            return Err(StartError::NotLeader);
        }
        let (proposed, _) = state.drive(|node| node.propose(Vec::new(), command.to_vec()));
        proposed.map_err(|_| StartError::NotLeader)?;
        Ok(EntryId { term: state.node.raft.term, index: state.node.raft.raft_log.last_index() })
    }

    /// Replaces the log up to `index` with the service's snapshot.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        let mut state = self.state.lock();
        if !state.is_killed() && index > state.node.store().base.index {
            state.node.mut_store().compact(index, data);
        }
    }

    /// Ends this server's threads.
    pub fn kill(&self) {
        self.state.lock().queues = None;
    }
}
