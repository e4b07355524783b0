//! Defines the state of a Raft server, as in the "State" box of Figure 2.

use labsim::rand;
use labsim::time::Instant;

use crate::interface::Settings;
use crate::message::{Entry, EntryId, Index, ServerId, Term};
use crate::peer::ELECTION_TIMEOUT;
use crate::publish::StateView;
use crate::view::RoleName;

/// The entire state of a Raft server, protected by a single lock.
pub(crate) struct State {
    // Fixed when the server starts.
    pub(crate) me: ServerId,
    pub(crate) servers: Vec<ServerId>,
    pub(crate) settings: Settings,

    // Persistent state on all servers.
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
    /// The log entries, starting at index 1. Once you add snapshots in lab 2D, only the entries after the snapshot.
    pub(crate) log: Vec<Entry>,
    // 2D: the snapshot, and the id of the last entry that it includes.

    // Volatile state on all servers.
    pub(crate) commit_index: Index,
    /// The index of the last entry that was sent to the service, or is being sent.
    pub(crate) last_applied: Index,

    pub(crate) role: RoleName,
    // 2A: a candidate's votes. 2B: volatile state on leaders.

    // Not in Figure 2.
    /// The time at which the election timeout expires and this server becomes a candidate. `None` on a leader.
    pub(crate) election_deadline: Option<Instant>,
    pub(crate) killed: bool,
}

impl State {
    /// Creates the initial state of a server, which starts as a follower (§5.2).
    pub(crate) fn new(me: ServerId, servers: Vec<ServerId>, settings: Settings) -> Self {
        Self {
            me,
            servers,
            settings,
            current_term: 0,
            voted_for: None,
            log: Vec::new(),
            commit_index: 0,
            last_applied: 0,
            role: RoleName::Follower,
            election_deadline: None,
            killed: false,
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.role == RoleName::Leader
    }

    /// Returns the summary of this state that the tests check at each unlock. Keep it up to date as you add fields.
    pub(crate) fn view(&self) -> StateView<'_> {
        StateView {
            server: self.me,
            term: self.current_term,
            role: self.role,
            voted_for: self.voted_for,
            base: EntryId::default(), // 2D: the last entry that the snapshot includes.
            entries: &self.log,
            commit_index: self.commit_index,
            last_applied: self.last_applied,
            progress: Vec::new(), // 2B: on a leader, the next index and match index of each peer.
            election_deadline: self.election_deadline,
        }
    }
}
