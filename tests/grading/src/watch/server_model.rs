//! The known state of one server: its last view, the possible contents of its disk, and its open requests.
//!
//! `cluster_model.rs` updates it with each event.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use labsim::time::Instant;
use raft_config::Configuration;
use raft_interface::{EntryId, Index, PeerProgress, RoleName, ServerId, Shown, Term, View};

use super::source_lines::Sections;
use super::{Log, OnDisk, PendingRequest, RequestSummary};

/// The known state of one server since its last start.
#[derive(Clone, Debug, Default)]
pub struct Server {
    /// The server's last view. None before it has published anything.
    pub last_view: Option<LastView>,
    /// The server's log in its last view.
    pub log: Log,
    /// The server's next and match index for each peer, in its last view.
    pub progress: Vec<PeerProgress>,
    /// The server's election timer in its last view. None if it has never shown one, `Some(None)` if the timer is off.
    pub timer: Option<Option<Instant>>,
    /// The possible contents of its disk.
    pub disk: OnDisk,
    /// The server has crashed, and has not been started since.
    pub is_down: bool,
    /// How many snapshots its service has made, all restarts included.
    pub snapshots_made: u64,
    /// How many views it has published in this life.
    pub views: u64,
    /// Its disk was written and synced after its last view. This happened in the current critical
    /// section, whose other changes are not known here.
    pub is_synced: bool,
    /// The writes before the last sync have made a file shorter.
    pub has_trimmed: bool,
    /// When its disk was written.
    pub(super) written: Written,
    /// The server's next and match index for each peer when it was last elected.
    pub elected_with: Vec<PeerProgress>,
    /// The highest role that it has shown in each term.
    pub(super) roles: BTreeMap<Term, RoleName>,
    /// The snapshots that it has received, by their last entries.
    pub snapshots: Vec<EntryId>,
    /// The requests that it has received, and not answered.
    pub open: Vec<PendingRequest>,
    /// The last AppendEntries of its term that it has refused: it may have kept their entries until
    /// they fit its log.
    pub refused: VecDeque<PendingRequest>,
    /// The last reply to an AppendEntries that came from each peer: the term of the request, and
    /// whether it was a success.
    pub answers: BTreeMap<ServerId, (Term, bool)>,
    /// The last entry that each peer has confirmed to it, by the term of its request.
    pub(super) confirmed: BTreeMap<(Term, ServerId), Index>,
    /// The end of the last snapshot to which each peer has replied without having stored it, by the term of the request.
    pub(super) unstored: BTreeMap<(Term, ServerId), Index>,
    /// The highest commit index that it has shown.
    pub(super) highest_commit: Index,
    /// The end of the snapshot in its first view.
    pub(super) first_base: Index,
    /// The configuration that it has last read from a snapshot, with the snapshot's last index.
    pub(super) base_configuration: Option<(Index, Configuration)>,
    /// The source lines that have changed its state.
    pub(super) sections: Sections,
}

/// When a disk was written, as far as this affects its possible contents: one thread may write
/// first and publish afterwards, and another thread may sync in between.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Written {
    pub(super) since_sync: bool,
    /// A file has become shorter since the last sync.
    pub(super) trims: bool,
    /// The disk was written since the last view with a change that must be saved.
    pub(super) since_change: bool,
    /// The disk was written between the last two views with such a change.
    pub(super) before_change: bool,
}

/// The numbers of a view.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are those of `View`")]
pub struct LastView {
    /// When it was published.
    pub at: Duration,
    pub term: Term,
    pub role: RoleName,
    pub voted_for: Option<ServerId>,
    pub commit_index: Index,
    pub last_applied: Index,
}

/// The difference between a server's view and its view before.
#[derive(Clone, Default, Debug)]
pub struct ViewDiff {
    /// The view that it had published before, since its last start.
    pub before: Option<LastView>,
    /// The last entry of its snapshot in that view.
    pub base_before: EntryId,
    /// The first index from which entries were removed, other than into a snapshot, and those
    /// entries.
    pub removed: Option<(Index, Vec<Shown>)>,
    /// The term that its log had before at the end of its new snapshot, if that index was in the log.
    pub was_at_base: Option<Term>,
    /// The last entry that it had before and still has.
    pub kept_to: Index,
    /// The server's next and match index for each peer, in the view before.
    pub progress_before: Vec<PeerProgress>,
}

impl LastView {
    pub(super) fn of(view: &View, at: Duration) -> Self {
        let View { term, role, voted_for, commit_index, last_applied, .. } = *view;
        Self { at, term, role, voted_for, commit_index, last_applied }
    }

    /// True if the server leads that term.
    pub fn leads(&self, term: Term) -> bool {
        (self.role, self.term) == (RoleName::Leader, term)
    }
}

impl Server {
    /// Notes that everything that the server has published may be on its disk now.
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

    /// True if the server's disk may have exactly this entry.
    pub fn has_on_disk(&self, id: EntryId) -> bool {
        self.disk.contains(&self.log, id)
    }

    /// The last entry that its disk may have.
    pub fn last_on_disk(&self) -> EntryId {
        self.disk.last(&self.log)
    }

    /// True if it has shown itself in that role, or a higher one, in that term.
    pub fn was(&self, role: RoleName, term: Term) -> bool {
        self.roles.get(&term).is_some_and(|highest| *highest >= role)
    }

    /// The last entry that `peer` has confirmed in answer to requests of `term`.
    pub fn confirmed(&self, term: Term, peer: ServerId) -> Index {
        self.confirmed.get(&(term, peer)).copied().unwrap_or(0)
    }

    /// The last entry that `peer` has confirmed in answer to requests of any other term that this
    /// server has led since its last start, with that term.
    pub fn confirmed_otherwise(&self, term: Term, peer: ServerId) -> Option<(Term, Index)> {
        let others = self.confirmed.iter().filter(|((asked, by), _)| *asked != term && *by == peer);
        others.map(|((asked, _), index)| (*asked, *index)).max_by_key(|(_, index)| *index)
    }

    /// Updates every open request with the present state of the log.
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
