//! One server: its lock, its constructor, and the RPCs that it offers.

use std::ops::Range;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel::Sender;
use labsim::disk::Disk;
use labsim::node::Node;
use labsim::sync::{Mutex, MutexGuard};
use labsim::thread;
use labsim::time::Duration;

use crate::interface::{ApplyMsg, Settings};
use crate::message::{ServerId, Term};
use crate::publish::Publisher;
use crate::state::State;

/// How long a server waits for a leader before it becomes a candidate (§5.2). Drawn anew whenever the timer
/// is set; the end is excluded. Yours to choose (2A): §5.6 says what it depends on, and the tests want a new
/// leader within three seconds of a failure.
///
/// The tests rely on it: a server that becomes a candidate earlier after it heard a leader, or noticeably
/// later than the end, breaks Followers.2. So sleep until the deadline, or for 10 ms at
/// a time.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::ZERO..Duration::ZERO;

/// How often a leader without new entries sends a heartbeat to each peer. Yours to choose (2A): ten a
/// second are usual.
pub const HEARTBEAT_INTERVAL: Duration = Duration::ZERO;

/// One server of a Raft cluster.
pub struct Raft {
    /// Whenever this lock is released, the tests see a [`View`](crate::View) of the state.
    state: Mutex<State>,
    pub(crate) disk: Disk,
    /// `ends[i]` calls server `i`. The one at this server's own number is never used.
    pub(crate) ends: Vec<ClientEnd>,
}

impl Raft {
    /// Starts server `me` of the cluster that `ends` lead to, with what is on its disk from earlier lives.
    ///
    /// The caller offers [`service`](Self::service) to the other servers, and receives from `apply`. The
    /// threads belong to the calling thread's node. They run until [`kill`](Self::kill), or until that node
    /// crashes.
    ///
    /// # Panics
    ///
    /// If `me` is not one of the servers, or if [`Settings::batch_entries`] is 0.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        assert!((me.0 as usize) < ends.len(), "{me} is not one of {} servers; part 2E allows that", ends.len());
        assert!(settings.batch_entries >= 1, "a batch has at least one entry");
        let servers = (0..ends.len() as u32).map(ServerId).collect();
        if Node::current().is_some_and(|node| node.life() > 0) {
            // This server has crashed, and starts again: what is on its disk?
            panic!("2C: not implemented yet: raft/docs/2c.md");
        }
        let state = State::new(me, servers, settings);
        let raft = Arc::new(Self { state: Mutex::observed(state, Publisher::observer()), disk, ends });
        let elections = Arc::clone(&raft);
        thread::spawn("elections", move || elections.run_elections());
        let _ = apply; // 2B: send what is committed to the service here.
        raft
    }

    /// The RPCs of Figures 2 and 13, for the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots] = [(); 3].map(|()| Arc::clone(self));
        Service::new()
            .method("RequestVote", move |args| votes.answer_request_vote(&args))
            .method("AppendEntries", move |args| entries.answer_append_entries(&args))
            .method("InstallSnapshot", move |args| snapshots.answer_install_snapshot(&args))
    }

    /// The server's term, and whether it is that term's leader.
    pub fn status(&self) -> (Term, bool) {
        let state = self.lock();
        (state.current_term, state.is_leader())
    }

    /// Has the server's threads end, and does not wait for them. From then on it starts no election, and
    /// [`start`](Self::start) returns an error. It goes on answering RPCs.
    pub fn kill(&self) {
        self.lock().killed = true; // 2A: which threads wait, and have to be notified?
    }

    /// Locks the state.
    #[track_caller]
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}
