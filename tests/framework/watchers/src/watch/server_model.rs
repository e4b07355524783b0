//! Models one server for the checks: its last published state, what its disk may hold, and its unanswered requests.
//!
//! `cluster_model.rs` updates it with each event.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use labsim::thread::{self, ThreadId};
use labsim::time::Instant;
use raft_config::Configuration;
use raft_interface::{EntryId, Index, PeerProgress, RoleName, ServerId, Shown, Term, View};

use super::state_change_locations::Sections;
use super::{Log, OnDisk, PendingRequest, RequestSummary};

/// The known state of one server since its last start.
#[derive(Clone, Debug, Default)]
pub struct Server {
    /// The state that the server published last, or `None` if it has published nothing yet.
    pub last_view: Option<LastView>,
    /// The server's log, as it last published it.
    pub log: Log,
    /// The next and match index for each peer, as the server last published them.
    pub(crate) progress: Vec<PeerProgress>,
    /// The election deadline that the server last published. `None` if it never has, `Some(None)` if the timer is off.
    pub(crate) timer: Option<Option<Instant>>,
    /// What the server's disk may contain.
    pub(crate) disk: OnDisk,
    /// The server has crashed, and has not been started since.
    pub(crate) is_down: bool,
    /// How many snapshots the server's service has taken, across all restarts.
    pub(crate) snapshots_made: u64,
    /// How many views (reports of its state) the server has published since its last start.
    pub(crate) views: u64,
    /// True if the server has written and synced its disk since it last published its state. The disk may then already
    /// hold changes of the current critical section that the watchers have not seen yet.
    pub(crate) is_synced: bool,
    /// True if the server sent its last message during a critical section, and has published no view since.
    pub(super) is_stale: bool,
    /// The thread that publishes the server's views, if it does so without a lock.
    pub(super) publisher: Option<ThreadId>,
    /// True if the server's last disk sync included a write that shortened a file.
    pub(crate) has_trimmed: bool,
    /// The order of the server's disk writes, relative to its syncs and its published views.
    pub(super) written: Written,
    /// The server's next and match index for each peer when it was last elected.
    pub(crate) elected_with: Vec<PeerProgress>,
    /// The highest role (follower, candidate, leader) that the server has published in each term.
    pub(super) roles: BTreeMap<Term, RoleName>,
    /// The last included entry of each snapshot that the server has received.
    pub(crate) snapshots: Vec<EntryId>,
    /// The requests that the server has received and not yet replied to.
    pub(crate) open: Vec<PendingRequest>,
    /// The call number of each request in `open`, with the thread on which it arrived. A duplicate has two threads.
    pub(super) handlers: Vec<(u64, ThreadId)>,
    /// The latest AppendEntries requests that the server has rejected in its term. They are remembered because a
    /// follower may buffer such entries, and append them once they fit its log.
    pub(crate) refused: VecDeque<PendingRequest>,
    /// For each peer's last AppendEntries reply, the term of the request and whether it succeeded.
    pub(crate) answers: BTreeMap<ServerId, (Term, bool)>,
    /// For each term and peer, the highest log index that the peer has acknowledged in its replies to this server's
    /// requests of that term.
    pub(super) confirmed: BTreeMap<(Term, ServerId), Index>,
    /// For each term and peer, the last index of the latest snapshot whose InstallSnapshot the peer answered without
    /// storing the snapshot. The leader must not count that index as replicated.
    pub(super) unstored: BTreeMap<(Term, ServerId), Index>,
    /// The highest commit index that the server has published.
    pub(super) highest_commit: Index,
    /// The last index of the snapshot in the first state that the server published after its start.
    pub(super) first_base: Index,
    /// The cluster configuration that the server last read from a snapshot, with that snapshot's last index.
    pub(super) base_configuration: Option<(Index, Configuration)>,
    /// The source lines of the critical sections that last changed the server's state.
    pub(super) sections: Sections,
}

/// Flags that record the order of a server's disk writes, disk syncs and published state changes. The order matters
/// because one thread may write a change before publishing it, while another thread syncs in between.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Written {
    pub(super) since_sync: bool,
    /// True if a write has truncated one of the server's files since its last disk sync.
    pub(super) trims: bool,
    /// True if the disk was written after the server last published a change of its persistent state.
    pub(super) since_change: bool,
    /// True if the disk was written between the last two published changes of the server's persistent state.
    pub(super) before_change: bool,
}

/// The scalar fields of the state that a server published last, without its log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are those of `View`")]
pub struct LastView {
    /// When the server published this state.
    pub at: Duration,
    pub term: Term,
    pub role: RoleName,
    pub voted_for: Option<ServerId>,
    pub commit_index: Index,
    pub last_applied: Index,
}

/// The difference between the state that a server has just published and its previous one.
#[derive(Clone, Default, Debug)]
pub(crate) struct ViewDiff {
    /// The state that the server published before, or `None` if this is the first one since its last start.
    pub(crate) before: Option<LastView>,
    /// The term and index at which the server's snapshot ended before this change of state.
    pub(crate) base_before: EntryId,
    /// The entries that were removed from the log, other than by compaction, and the index of the first one.
    pub(crate) removed: Option<(Index, Vec<Shown>)>,
    /// The term of the entry at which the new snapshot ends, according to the server's log before this change. It is
    /// `None` if that log did not have the index.
    pub(crate) was_at_base: Option<Term>,
    /// The last index of the log prefix that this change left untouched.
    pub(crate) kept_to: Index,
    /// By how much the indexes of the changed entries have risen, if they look like old entries after a new snapshot.
    pub(crate) shift: Option<Index>,
    /// The server's next and match index for each peer, in the previously published state.
    pub(crate) progress_before: Vec<PeerProgress>,
}

impl LastView {
    pub(super) fn of(view: &View, at: Duration) -> Self {
        let View { term, role, voted_for, commit_index, last_applied, .. } = *view;
        Self { at, term, role, voted_for, commit_index, last_applied }
    }

    /// Returns true if the server is the leader of `term`.
    pub(crate) fn leads(&self, term: Term) -> bool {
        (self.role, self.term) == (RoleName::Leader, term)
    }
}

impl Server {
    /// Updates the model of the server's disk, by assuming that the term, vote, snapshot and log that it last published
    /// may all be stored now.
    pub(super) fn settle(&mut self) {
        let Some(last_view) = &self.last_view else { return };
        self.disk = OnDisk {
            term: last_view.term,
            voted_for: last_view.voted_for,
            base: self.log.base,
            view: self.views,
            agrees_to: self.log.last().index,
            tail: Vec::new(),
        };
    }

    /// Returns the pending request that the calling thread is handling. It is `None` in an event loop, or in any other thread
    /// that is not an RPC handler.
    pub(super) fn own_request(&self) -> Option<&PendingRequest> {
        let thread = thread::current().id();
        let mut own = self.open.iter().filter(|open| self.handlers.contains(&(open.call, thread)));
        own.next().filter(|_| own.next().is_none())
    }

    /// Returns the pending requests that may have made the calling thread change the server's state. If that thread is a
    /// request's handler, the other requests are only waiting for the lock, and are omitted.
    pub(super) fn suspects(&self) -> impl DoubleEndedIterator<Item = &PendingRequest> + Clone {
        let own = self.own_request().map(|own| own.call);
        self.open.iter().filter(move |open| own.is_none_or(|own| own == open.call))
    }

    /// True if the server's disk may have exactly this entry.
    pub(crate) fn has_on_disk(&self, id: EntryId) -> bool {
        self.disk.contains(&self.log, id)
    }

    /// Returns the last log entry that may be on the server's disk.
    pub(crate) fn last_on_disk(&self) -> EntryId {
        self.disk.last(&self.log)
    }

    /// Returns true if the server has published `role`, or a higher role, in `term`.
    pub(crate) fn was(&self, role: RoleName, term: Term) -> bool {
        self.roles.get(&term).is_some_and(|highest| *highest >= role)
    }

    /// Returns true if the server never had `role` in `term`, and its last view shows that it no longer can.
    ///
    /// A thread spawned in a critical section may send a message before that section's view is published. The section
    /// cannot be giving the server `role` if the server is already a follower in `term`, or is in a later term.
    pub(super) fn has_missed(&self, role: RoleName, term: Term) -> bool {
        let is_past = |view: LastView| view.term > term || view.term == term && view.role == RoleName::Follower;
        self.last_view.is_some_and(is_past) && !self.was(role, term)
    }

    /// Returns the highest index that `peer` has confirmed in its replies to requests of `term`.
    pub(crate) fn confirmed(&self, term: Term, peer: ServerId) -> Index {
        self.confirmed.get(&(term, peer)).copied().unwrap_or(0)
    }

    /// Returns the highest log index that `peer` has acknowledged to this server in a term other than `term`, together
    /// with that other term. Only terms that the server has led since its last start count.
    pub(crate) fn confirmed_otherwise(&self, term: Term, peer: ServerId) -> Option<(Term, Index)> {
        let others = self.confirmed.iter().filter(|((asked, by), _)| *asked != term && *by == peer);
        others.map(|((asked, _), index)| (*asked, *index)).max_by_key(|(_, index)| *index)
    }

    /// Records, for each pending request, whether the server's current state would justify accepting or rejecting it.
    /// The actual reply is later checked against these flags.
    pub(super) fn update_open(&mut self) {
        let (log, views) = (&self.log, self.views);
        for open in &mut self.open {
            let has_last = match open.asked {
                RequestSummary::Append { prev, last, .. } => {
                    let has_prev = log.contains(prev);
                    open.could_accept |= has_prev;
                    open.could_refuse |= !has_prev || prev.index < log.base.index;
                    open.had_last.is_none() && log.contains(last) && open.lacks(log).is_none()
                }
                RequestSummary::Install { last, .. } => log.contains(last),
                RequestSummary::Vote { term, candidate, last } => {
                    let is_behind = log.last() <= last;
                    let is_taken = self.last_view.is_some_and(|last_view| {
                        let has_voted = last_view.voted_for.is_some_and(|voted_for| voted_for != candidate);
                        last_view.term > term
                            || last_view.term == term && (last_view.role != RoleName::Follower || has_voted)
                    });
                    open.could_accept |= is_behind;
                    open.could_refuse |= !is_behind || is_taken;
                    false
                }
            };
            if has_last {
                open.had_last.get_or_insert(views);
            }
        }
    }
}
