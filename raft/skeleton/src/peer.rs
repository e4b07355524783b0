//! Defines `Raft`, a single server in a cluster, along with its lock, constructor and RPC handlers.

use std::ops::Range;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel::Sender;
use labsim::disk::Disk;
use labsim::node::Node;
use labsim::sync::{Condvar, Mutex, MutexGuard};
use labsim::time::{Duration, Instant};
use labsim::{rand, thread};

use crate::interface::{ApplyMsg, Settings};
use crate::message::{ServerId, Term};
use crate::publish::Publisher;
use crate::state::State;

/// The range of election timeouts (§5.2), excluding the upper bound. A server picks a new random value from it whenever
/// it restarts its timer. Choose the range in 2A, following the advice in §5.6. The tests require a new leader within
/// three seconds of a failure.
///
/// The tests report Followers.2 if the time between hearing from a leader and becoming a candidate is below this range
/// or noticeably above it. To stay within it, sleep until the deadline or poll every 10 ms.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::ZERO..Duration::ZERO;

/// How often an idle leader sends a heartbeat to each peer. Choose the interval in 2A. Ten heartbeats per second
/// is typical.
pub const HEARTBEAT_INTERVAL: Duration = Duration::ZERO;

/// One server of a Raft cluster.
pub struct Raft {
    /// The server's mutable state. Whenever its lock is released, the tests see a [`View`](crate::View) of it.
    state: Mutex<State>,
    pub(crate) disk: Disk,
    /// The RPC endpoints of all servers: `ends[i]` calls server `i`. This server's own endpoint is never used.
    pub(crate) ends: Vec<ClientEnd>,
}

impl Raft {
    /// Starts server `me` of the cluster whose RPC endpoints are `ends`, restoring any state that it saved to `disk`
    /// before a crash.
    ///
    /// The caller exposes [`service`](Self::service) to the other servers and receives the messages sent on `apply`.
    /// The server's threads belong to the caller's node. They run until [`kill`](Self::kill) is called or the node
    /// crashes.
    ///
    /// # Panics
    ///
    /// Panics if `me` is not one of the servers, or if [`Settings::batch_entries`] is 0.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        assert!((me.0 as usize) < ends.len(), "{me} is not among the {} servers (requires part 2E)", ends.len());
        assert!(settings.batch_entries >= 1, "batch_entries must be at least 1");
        let servers = (0..ends.len() as u32).map(ServerId).collect();
        if Node::current().is_some_and(|node| node.incarnation() > 0) {
            // This server is restarting after a crash. Restore its state from the disk.
            panic!("2C: not implemented yet: raft/docs/2c.md");
        }
        let state = State::new(me, servers, settings);
        let raft = Arc::new(Self { state: Mutex::observed(state, Publisher::observer()), disk, ends });
        let elections = Arc::clone(&raft);
        thread::spawn("elections", move || elections.run_elections());
        let _ = apply; // 2B: send committed commands to the service on this channel.
        raft
    }

    /// Returns the handlers for the RPCs of Figures 2 and 13, which the other servers call.
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots] = [(); 3].map(|()| Arc::clone(self));
        Service::new()
            .method("RequestVote", move |args| votes.answer_request_vote(&args))
            .method("AppendEntries", move |args| entries.answer_append_entries(&args))
            .method("InstallSnapshot", move |args| snapshots.answer_install_snapshot(&args))
    }

    /// Returns the server's current term, and whether it is the leader of that term.
    pub fn status(&self) -> (Term, bool) {
        let state = self.lock();
        (state.current_term, state.is_leader())
    }

    /// Tells the server's threads to exit, without waiting for them. A killed server no longer starts elections, and
    /// [`start`](Self::start) returns an error. It still answers RPCs.
    pub fn kill(&self) {
        self.lock().killed = true; // 2A: also notify any threads that are waiting on a Condvar.
    }

    /// Locks the mutex around this server's `State`, and returns the guard.
    #[track_caller]
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}
