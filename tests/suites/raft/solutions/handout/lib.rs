//! Implements Raft with blocking threads, as the lab handouts 2A to 2D describe it. Read this solution first.
//!
//! A single lock guards all state (`state.rs`, `log.rs`), and releasing it publishes that state to the tests
//! (`view.rs`). Three threads run for the server's lifetime. The ticker wakes every 10 ms and starts an election if one
//! is due (`election.rs`). The sender issues the leader's RPCs (`replication.rs`). The applier delivers committed
//! entries to the service. Each RPC runs on its own thread, since it may take seconds.
//!
//! A thread that changes the persistent state saves it before releasing the lock, so no other thread ever acts on state
//! that could be lost in a crash.
//!
//! A comment such as `// RequestVote.2` marks the line that implements that rule of Figure 2 or 13.
//! `tests/docs/rules.md` lists the rules, and `cargo lab explain RequestVote.2` prints one.
//!
//! Boundary: this crate implements one server, which communicates with its peers only through their RPC endpoints.

use std::fmt;
use std::ops::Range;

use labrpc::{ClientEnd, Service};
use labsim::channel::{SendTimeoutError, Sender};
use labsim::disk::Disk;
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::thread;
use labsim::time::{Duration, Instant};

mod election;
mod log;
mod replication;
mod state;
mod types;
mod view;

use self::state::{Role, State};

pub use self::types::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    ReadError, RequestVoteArgs, RequestVoteReply, ServerId, Settings, StartError, Term,
};
pub use self::view::{PeerProgress, RoleName, Shown, View};
pub use bytes::Bytes;

/// The bounds on how long a server waits for a leader before it becomes a candidate. The upper bound is above the
/// longest timeout that is drawn, because the ticker thread checks the deadline only periodically.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(300)..Duration::from_millis(600);

/// The range from which each election timeout is drawn.
const DRAWN_FROM: Range<Duration> = Duration::from_millis(300)..Duration::from_millis(580);

/// How often an idle leader sends a heartbeat to each follower.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// How often the ticker thread checks whether an election or a heartbeat is due.
const TICK: Duration = Duration::from_millis(10);

/// How long the applier thread blocks while it sends a message to the service, before it checks whether the server was
/// killed and tries again.
const APPLY_PATIENCE: Duration = Duration::from_millis(500);

/// One Raft server.
pub struct Raft {
    ends: Vec<ClientEnd>,
    state: Mutex<State>,
    /// Signalled when there may be something to send or to apply, or when the server is killed.
    changed: Condvar,
}

impl Raft {
    /// Starts server `me` with the state that is on its `disk`.
    ///
    /// `ends[i]` calls server i; the one at `me` is never used. Commands that are
    /// committed go to `apply`.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        let state = State::load(me, ends.len(), disk, settings);
        let raft = Arc::new(Self { ends, state: Mutex::observed(state, view::show), changed: Condvar::new() });
        let ticker = Arc::clone(&raft);
        thread::spawn("ticker", move || ticker.tick());
        let sender = Arc::clone(&raft);
        thread::spawn("sender", move || sender.send());
        let applier = Arc::clone(&raft);
        thread::spawn("applier", move || applier.apply(&apply));
        raft
    }

    /// Returns the handlers of the RPCs that other servers send to this one (Followers.1).
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots] = [(); 3].map(|()| Arc::clone(self));
        Service::new()
            .method("RequestVote", move |args| votes.request_vote(&args))
            .method("AppendEntries", move |args| entries.append_entries(args))
            .method("InstallSnapshot", move |args| snapshots.install_snapshot(args))
    }

    /// The current term, and whether this server believes that it leads it.
    pub fn status(&self) -> (Term, bool) {
        let state = self.state.lock();
        (state.term, state.role == Role::Leader)
    }

    /// Appends a command if this server leads (Leaders.2). Returns its index and its term.
    ///
    /// # Errors
    ///
    /// If this server does not lead, or was killed.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        let mut state = self.state.lock();
        if state.killed {
            return Err(StartError::Killed);
        }
        if state.role != Role::Leader {
            return Err(StartError::NotLeader);
        }
        let term = state.term;
        state.log.push(Entry { term, command });
        state.touch();
        state.save();
        state.count_myself();
        self.changed.notify_all();
        Ok(state.log.last())
    }

    /// Replaces the log up to `index` with `data`, the service's snapshot of its state at that index.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        let mut state = self.state.lock();
        if !state.killed {
            state.take_snapshot(index, data);
        }
    }

    /// Always fails, because this Raft serves reads only through the log.
    ///
    /// # Errors
    ///
    /// Always.
    pub fn read_index(&self, _deadline: labsim::time::Instant) -> Result<Index, ReadError> {
        Err(ReadError::NothingCommitted)
    }

    /// Ends this server's threads; does not wait for them.
    pub fn kill(&self) {
        self.state.lock().killed = true;
        self.changed.notify_all();
    }

    /// The ticker's loop. It begins an election when the timer has fired (Followers.2, Candidates.4).
    fn tick(self: &Arc<Self>) {
        loop {
            thread::sleep(TICK);
            let mut state = self.state.lock();
            if state.killed {
                return;
            }
            if state.role != Role::Leader && Instant::now() >= state.election_deadline {
                state.stand();
                let (args, others) = (state.vote_request(), state.others());
                drop(state);
                self.ask_all(&args, others);
            }
            self.changed.notify_all(); // A heartbeat may be due.
        }
    }

    /// Runs the applier thread, which sends each committed entry to the service, in order.
    fn apply(&self, service: &Sender<ApplyMsg>) {
        loop {
            let mut state = self.state.lock();
            let mut message = loop {
                if state.killed {
                    return;
                }
                match state.next_to_apply() {
                    Some(message) => break message,
                    None => self.changed.wait(&mut state),
                }
            };
            drop(state);
            // The service may take its time, but a killed server shall end.
            while let Err(error) = service.send_timeout(message, APPLY_PATIENCE) {
                match error {
                    SendTimeoutError::Timeout(_) if self.state.lock().killed => return,
                    SendTimeoutError::Timeout(unsent) => message = unsent,
                    SendTimeoutError::Disconnected(_) => return,
                }
            }
        }
    }
}

impl fmt::Debug for Raft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Raft").field("servers", &self.ends.len()).finish_non_exhaustive()
    }
}
