//! The state of a Raft server (Figure 2, "State"), and the rules that apply to all servers.
//!
//! A method that takes `&mut State` always runs inside a critical section, and never locks, sends or waits. As a
//! result, this file and the `impl State` blocks in other files can be tested without threads.
//!
//! Locks and threads are in `peer.rs`.

use std::collections::{BTreeMap, BTreeSet};

use labsim::time::Instant;
use labsim::{note, rand};

use crate::extensions::{LeadershipTransfer, SkippedSnapshots};
use crate::group_commit::GroupCommit;
use crate::log::Log;
use crate::membership::Members;
use crate::message::{EntryId, Index, ServerId, Term};
use crate::peer::Tuning;
use crate::persist::{LogFile, PersistentState, Unsaved};
use crate::progress::Progress;
use crate::publish::StateView;
use crate::snapshot::Snapshot;
use crate::view::RoleName;

/// All the mutable state of a Raft server, protected by a single lock.
///
/// The fields are grouped in the same order as in the "State" box of Figure 2.
///
/// Invariants, checked at the end of every critical section:
///
/// - `role = Candidate` or `role = Leader` implies `voted_for = me`
/// - `role = Candidate` or `role = Leader` implies `current_term >= 1`
/// - `role = Candidate` implies fewer votes than a majority
/// - `role = Leader` if and only if `election_deadline = None`
/// - `log.base <= commit_index <= log.last`, and `last_applied <= commit_index`
/// - `log.last.term <= current_term`
/// - for each peer of a leader, `matched < next` and `matched <= log.last`
pub(crate) struct State {
    // Fixed when the server starts.
    pub(crate) me: ServerId,
    pub(crate) tuning: Tuning,

    // Persistent state on all servers. Code that changes one of these fields marks the change in `unsaved`.
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) log: Log,
    /// The latest snapshot of the service's state. It stands in for all entries that the log has dropped (§7).
    pub(crate) snapshot: Snapshot,

    // Volatile state on all servers.
    pub(crate) commit_index: Index,
    /// The index of the last entry that was sent, or is being sent, to the service. If it is below the snapshot's last
    /// index, the service has yet to receive the snapshot.
    pub(crate) last_applied: Index,

    // Follower, candidate or leader. The volatile state on leaders is part of the role.
    pub(crate) role: Role,

    // Not in Figure 2: timers and persistence bookkeeping.
    /// When the election timer expires and this server becomes a candidate. It is `None` on a leader.
    pub(crate) election_deadline: Option<Instant>,
    /// When this server last heard from a leader.
    pub(crate) leader_heard_at: Option<Instant>,
    /// The replicator thread's next scheduled wakeup, or `None` if it is sleeping until it is notified.
    pub(crate) sending_due: Option<Instant>,
    /// The parts of the persistent state that have changed since they were written.
    pub(crate) unsaved: Unsaved,
    /// The byte offsets of the written entries in the log file.
    pub(crate) log_file: LogFile,
    /// The last log entry that a sync has made durable since the server started.
    pub(crate) last_saved: EntryId,
    /// The replies that are waiting for a disk sync, and whether a sync is in progress.
    pub(crate) group_commit: GroupCommit,
    pub(crate) killed: bool,

    // The remaining fields are not needed for parts 2A to 2D.
    /// The cluster configurations in the snapshot and the log (§6).
    pub(crate) members: Members,
    /// The latest heartbeat round that this server has started to confirm its leadership (§8). Each read that bypasses
    /// the log starts a new round.
    pub(crate) read_round: u64,
    pub(crate) skipped_snapshots: SkippedSnapshots,
    pub(crate) leadership_transfer: Option<LeadershipTransfer>,
}

/// A server's role in its current term, with the state that only this role needs.
///
/// A candidate's votes are stored in its variant, so they are discarded when the role changes and cannot count in a
/// later election. The same goes for a leader's indexes, which Figure 2 requires to be "reinitialized after election".
#[derive(Debug)]
pub(crate) enum Role {
    Follower,
    Candidate { votes: BTreeSet<ServerId> },
    Leader { progress: BTreeMap<ServerId, Progress> },
}

impl State {
    /// Creates a server's initial state from the persistent state `stored`. Every server starts as a follower (§5.2).
    pub(crate) fn new(me: ServerId, members: Members, tuning: Tuning, stored: PersistentState) -> Self {
        let mut state = Self {
            me,
            tuning,
            current_term: stored.hard_state.current_term,
            voted_for: stored.hard_state.voted_for,
            commit_index: stored.log.base().index, // A snapshot contains only committed entries.
            last_applied: 0,
            log: stored.log,
            snapshot: stored.snapshot.into(),
            unsaved: Unsaved::default(),
            log_file: stored.log_file,
            last_saved: EntryId::default(),
            role: Role::Follower,
            election_deadline: None,
            leader_heard_at: None,
            sending_due: None,
            killed: false,
            members,
            read_round: 0,
            group_commit: GroupCommit::default(),
            skipped_snapshots: SkippedSnapshots::default(),
            leadership_transfer: None,
        };
        state.restore_configurations(stored.configuration);
        state.reset_election_deadline();
        state
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Returns true if this server is the leader and its current term is `term`.
    pub(crate) fn leads(&self, term: Term) -> bool {
        self.is_leader() && self.current_term == term
    }

    /// Adopts the term of a request or a reply, if that term is higher.
    ///
    /// Adopting a new term clears the server's vote. A lower term has no effect here; the caller decides how to handle
    /// a stale message.
    pub(crate) fn observe_term(&mut self, term: Term) {
        // AllServers.2: a higher term makes any server a follower.
        if term > self.current_term {
            if self.is_leader() {
                note!("election", "{} steps down in term {}: it saw term {term}", self.me, self.current_term);
            }
            self.current_term = term;
            self.voted_for = None;
            self.unsaved.hard_state = true;
            self.become_follower();
        }
    }

    /// Makes this server a follower, and starts its election timer if it is not already running.
    ///
    /// An election timer that is running is not restarted: a higher term alone is no reason to wait longer.
    pub(crate) fn become_follower(&mut self) {
        self.role = Role::Follower;
        if self.election_deadline.is_none() {
            self.reset_election_deadline();
        }
    }

    /// Accepts `leader` as the leader of the current term, and restarts the election timer.
    ///
    /// Panics if this server is also the leader of this term. Election Safety (Figure 3) has already been violated in
    /// that case, and continuing would hide the violation.
    pub(crate) fn follow(&mut self, leader: ServerId) {
        assert!(!self.is_leader(), "{} and {leader} both lead term {}", self.me, self.current_term);
        if matches!(self.role, Role::Candidate { .. }) {
            self.become_follower(); // Candidates.3
        }
        self.leader_heard_at = Some(Instant::now());
        self.reset_election_deadline(); // Followers.2: heard from the current leader.
    }

    /// Restarts the election timer with a new random timeout. If all servers used the same timeout, they would
    /// repeatedly become candidates at the same time and split the vote (§5.2).
    pub(crate) fn reset_election_deadline(&mut self) {
        self.election_deadline = Some(Instant::now() + rand::between(self.tuning.timeouts.election.clone()));
    }

    /// Returns the view of this state that is published for the tests at each unlock.
    pub(crate) fn view(&self) -> StateView<'_> {
        let (role, progress) = match &self.role {
            Role::Follower => (RoleName::Follower, Vec::new()),
            Role::Candidate { .. } => (RoleName::Candidate, Vec::new()),
            Role::Leader { progress } => (RoleName::Leader, progress.iter().map(Progress::view).collect()),
        };
        StateView {
            server: self.me,
            term: self.current_term,
            role,
            voted_for: self.voted_for,
            base: self.log.base(),
            entries: self.log.entries(),
            commit_index: self.commit_index,
            last_applied: self.last_applied,
            progress,
            election_deadline: self.election_deadline,
        }
    }

    /// Panics if the server's state is inconsistent, for example if the commit index is past the end of the log.
    pub(crate) fn check_invariants(&self) {
        let Self { me, current_term, voted_for, commit_index, last_applied, .. } = self;
        let (base, last) = (self.log.base(), self.log.last());
        // The vote, the term and the election timer must be consistent with the role.
        match &self.role {
            Role::Follower => {}
            Role::Candidate { votes } => {
                assert!(
                    *voted_for == Some(*me),
                    "{me} is a candidate in term {current_term} but voted for {voted_for:?}"
                );
                let has_won = self.is_majority(|server| votes.contains(&server));
                assert!(!has_won, "{me} has {} votes but is not the leader", votes.len());
            }
            Role::Leader { progress } => {
                assert!(*voted_for == Some(*me), "{me} leads term {current_term} but voted for {voted_for:?}");
                for (peer, Progress { next, matched, .. }) in progress {
                    assert!(matched < next && *matched <= last.index, "{me} has {peer} at {matched}, next {next}");
                }
            }
        }
        if !matches!(self.role, Role::Follower) {
            assert!(*current_term >= 1, "{me} was a candidate before the first term");
        }
        assert!(
            self.is_leader() == self.election_deadline.is_none(),
            "{me} is in an inconsistent state (is leader: {}, waiting for a leader: {})",
            self.is_leader(),
            self.election_deadline.is_some()
        );
        // The log must be consistent with the term, the commit index and the last applied index.
        assert!(last.term <= *current_term, "{me} is in term {current_term} but has an entry from term {}", last.term);
        assert!(
            (base.index..=last.index).contains(commit_index) && last_applied <= commit_index,
            "{me} has inconsistent indexes: applied {last_applied}, committed {commit_index}, log {base:?} to {last:?}"
        );
    }
}
