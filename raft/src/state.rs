//! What a peer knows, and the rules that hold for all servers.
//!
//! A method that takes `&mut State` runs inside a critical section by
//! construction. None of them locks, sends or waits.
//! So this file, and the `impl State` blocks of its neighbours, can be
//! tested without any thread.
//!
//! Boundary: state and its changes. Locks and threads are in `peer.rs`.

use std::collections::{BTreeMap, BTreeSet};

use labsim::time::Instant;
use labsim::{environment, note, rand};
use raft_config::{Configuration, Configurations, Limits, Timeouts};

use crate::interface::Settings;
use crate::log::Log;
use crate::message::{EntryId, Index, ServerId, Term};
use crate::peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL};
use crate::persist::{Journal, Kept, Unsaved};
use crate::progress::Progress;
use crate::publish::StateView;
use crate::save::{Promise, Saver};
use crate::snapshot::Snapshot;
use crate::view::RoleName;

/// Everything one peer knows, behind one lock.
///
/// The groups follow the box "State" of Figure 2 from top to bottom.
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
    // Fixed when the peer starts.
    pub(crate) me: ServerId,
    pub(crate) first_configuration: Configuration,
    pub(crate) settings: Settings,
    pub(crate) timeouts: Timeouts,
    pub(crate) limits: Limits,

    // Persistent state on all servers. Code that changes one of these marks
    // it in `unsaved`.
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) log: Log,
    /// What the service wrote of itself up to the log's base (§7).
    pub(crate) snapshot: Snapshot,
    /// Those of the snapshot and the log (§6).
    pub(crate) configurations: Configurations,

    // Volatile state on all servers.
    pub(crate) commit_index: Index,
    /// The last entry that was sent to the service, or is being sent. While it is
    /// before the log's base, the service has yet to receive the snapshot.
    pub(crate) last_applied: Index,

    // What this server is at present. Volatile state on leaders is in there.
    pub(crate) role: Role,

    // Not in Figure 2: what a peer with threads needs besides.
    /// When to become a candidate. A leader has no such moment.
    pub(crate) election_deadline: Option<Instant>,
    /// When a leader was last heard.
    pub(crate) leader_heard_at: Option<Instant>,
    /// When the replicator wakes by itself.
    pub(crate) sending_due: Option<Instant>,
    /// What is not written yet of the persistent state.
    pub(crate) unsaved: Unsaved,
    pub(crate) saver: Saver,
    /// The promises that wait for the next sync.
    pub(crate) promised: Vec<Promise>,
    /// The log's last entry as of the last sync in this life.
    pub(crate) last_saved: EntryId,
    /// How many snapshots in a row were not taken.
    pub(crate) snapshots_skipped: usize,
    /// Where on disk the entries lie that are saved.
    pub(crate) journal: Journal,
    /// How many reads have asked whether this server leads still, in this life.
    pub(crate) read_round: u64,
    pub(crate) killed: bool,
}

/// What a peer is doing this term, and only what it needs for that.
///
/// A candidate's votes lie in its variant, so that leaving the role forgets
/// them: a vote counts in the election it was given in, and in no other. So do a
/// leader's indexes, which Figure 2 wants "reinitialized after election".
#[derive(Debug)]
pub(crate) enum Role {
    Follower,
    Candidate { votes: BTreeSet<ServerId> },
    Leader { progress: BTreeMap<ServerId, Progress> },
}

impl State {
    /// A follower, as every server starts (§5.2), with what its disk kept.
    pub(crate) fn new(me: ServerId, first: Configuration, settings: Settings, kept: Kept) -> Self {
        let mut state = Self {
            me,
            configurations: Configurations::new(0, first.clone()),
            first_configuration: first,
            settings,
            timeouts: environment::get()
                .unwrap_or(Timeouts { election: ELECTION_TIMEOUT, heartbeat: HEARTBEAT_INTERVAL }),
            limits: environment::get().unwrap_or_default(),
            current_term: kept.promises.current_term,
            voted_for: kept.promises.voted_for,
            // What is in a snapshot was committed.
            commit_index: kept.log.base().index,
            last_applied: 0,
            log: kept.log,
            snapshot: kept.snapshot.into(),
            unsaved: Unsaved::default(),
            saver: Saver::Idle,
            promised: Vec::new(),
            last_saved: EntryId::default(),
            snapshots_skipped: 0,
            journal: kept.journal,
            role: Role::Follower,
            election_deadline: None,
            leader_heard_at: None,
            sending_due: None,
            read_round: 0,
            killed: false,
        };
        state.restore_configurations(kept.configuration);
        state.reset_election_deadline();
        state
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Takes notice of a term in a request or a reply.
    ///
    /// Terms only ever rise, and a risen term is one in which this server has
    /// not voted yet. A term from the past is ignored here; what to make of its
    /// message is for the caller to say.
    pub(crate) fn observe_term(&mut self, term: Term) {
        // AllServers.2: a higher term makes a follower, whatever it was.
        if term > self.current_term {
            if self.is_leader() {
                note!("election", "{} gives up term {}: it heard of term {term}", self.me, self.current_term);
            }
            self.current_term = term;
            self.voted_for = None;
            self.unsaved.promises = true;
            self.become_follower();
        }
    }

    /// Gives up whatever this server was in its term, and waits to hear from a
    /// leader.
    ///
    /// A server that waits already goes on as it was: hearing of a term is no
    /// reason to wait longer.
    pub(crate) fn become_follower(&mut self) {
        self.role = Role::Follower;
        if self.election_deadline.is_none() {
            self.reset_election_deadline();
        }
    }

    /// A message came from the leader of the current term.
    ///
    /// That server won this term. If we had won it too, Election Safety (Figure 3)
    /// would be broken already, and going on would hide it.
    pub(crate) fn follow(&mut self, leader: ServerId) {
        assert!(!self.is_leader(), "{} and {leader} both lead term {}", self.me, self.current_term);
        if matches!(self.role, Role::Candidate { .. }) {
            self.become_follower(); // Candidates.3
        }
        self.leader_heard_at = Some(Instant::now());
        self.reset_election_deadline(); // Followers.2: the current leader was heard.
    }

    /// Starts the wait for a leader anew, with a timeout that is drawn anew:
    /// were all the same, all would begin at once, again and again (§5.2).
    pub(crate) fn reset_election_deadline(&mut self) {
        self.election_deadline = Some(Instant::now() + rand::between(self.timeouts.election.clone()));
    }

    /// What this server shows of itself.
    pub(crate) fn view(&self) -> StateView<'_> {
        let (role, progress) = match &self.role {
            Role::Follower => (RoleName::Follower, Vec::new()),
            Role::Candidate { .. } => (RoleName::Candidate, Vec::new()),
            Role::Leader { progress } => (RoleName::Leader, progress.iter().map(Progress::show).collect()),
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

    /// Panics if an invariant of this type does not hold.
    pub(crate) fn check_invariants(&self) {
        let Self { me, current_term, voted_for, commit_index, last_applied, .. } = self;
        let (base, last) = (self.log.base(), self.log.last());
        match &self.role {
            Role::Follower => {}
            Role::Candidate { votes } => {
                assert!(
                    *voted_for == Some(*me),
                    "{me} is a candidate in term {current_term} and voted for {voted_for:?}"
                );
                let has_won = self.by_majority(|server| votes.contains(&server));
                assert!(!has_won, "{me} has {} votes and does not lead", votes.len());
            }
            Role::Leader { progress } => {
                assert!(*voted_for == Some(*me), "{me} leads term {current_term} and voted for {voted_for:?}");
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
            "{me} leads: {}, and waits for a leader: {}",
            self.is_leader(),
            self.election_deadline.is_some()
        );
        assert!(last.term <= *current_term, "{me} is in term {current_term} and has an entry of term {}", last.term);
        assert!(
            (base.index..=last.index).contains(commit_index) && last_applied <= commit_index,
            "{me} has applied {last_applied} and committed {commit_index} of a log from {base:?} to {last:?}"
        );
    }
}
