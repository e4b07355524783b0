//! Publishes a view of a server's state for the tests each time the state's lock is released.
//!
//! The lock publishes the view automatically, so the server's code cannot forget to do so. The server only has to
//! describe its current state by returning a [`StateView`] from `State::view`. The publisher converts it to a [`View`],
//! which contains only the log entries that have changed since the previous view. The cost of publishing therefore
//! depends on the size of the change rather than the size of the log.

use labsim::time::Instant;
use labsim::watch::Watch;

use crate::message::{Entry, EntryId, Index, ServerId, Term};
use crate::state::State;
use crate::view::{PeerProgress, RoleName, Shown, View};

/// A borrowed view of a server's Figure 2 state, taken when its lock is released.
#[derive(Debug)]
pub struct StateView<'a> {
    /// The id of the server.
    pub server: ServerId,
    /// The server's current term.
    pub term: Term,
    /// The server's role in its current term. A server is a candidate only once it has incremented its term for the
    /// election.
    pub role: RoleName,
    /// The candidate that the server voted for in its current term, if any.
    pub voted_for: Option<ServerId>,
    /// The last entry that the server's snapshot includes, or the default id if it has no snapshot.
    pub base: EntryId,
    /// All log entries that follow the snapshot, in order.
    pub entries: &'a [Entry],
    /// The highest log index that the server knows to be committed.
    pub commit_index: Index,
    /// The index of the last entry that the server has delivered, or is delivering, to its service.
    pub last_applied: Index,
    /// A leader's next and match index for each follower. If this is left empty, the tests skip some checks.
    pub progress: Vec<PeerProgress>,
    /// When the server's election timer expires, or `None` if the server does not report a deadline.
    pub election_deadline: Option<Instant>,
}

/// Remembers the log as of a server's last published view, so that the next view holds only the changes.
#[derive(Debug, Default)]
pub(crate) struct Publisher {
    base: Index,
    terms: Vec<Term>,
}

impl Publisher {
    /// Returns the callback that publishes the server's state to the tests. The mutex around the state runs it at each
    /// unlock.
    pub(crate) fn observer() -> impl FnMut(&State, &Watch) + Send + 'static {
        let mut publisher = Self::default();
        move |state: &State, watch: &Watch| watch.publish(|| publisher.publish(state.view()))
    }

    fn publish(&mut self, state: StateView<'_>) -> View {
        let StateView { base, entries, .. } = state;
        let last = EntryId {
            term: entries.last().map_or(base.term, |entry| entry.term),
            index: base.index + entries.len() as Index,
        };
        let (changed_from, changed) = if self.is_unchanged(base.index, entries) {
            (last.index + 1, Vec::new())
        } else {
            let from = self.note(base.index, entries);
            (from, entries[slot(base.index, from)..].iter().map(Shown::of).collect())
        };
        View {
            server: state.server,
            term: state.term,
            role: state.role,
            voted_for: state.voted_for,
            last,
            base,
            commit_index: state.commit_index,
            last_applied: state.last_applied,
            changed_from,
            changed,
            progress: state.progress,
            election_deadline: state.election_deadline,
        }
    }

    /// Returns true if the log is the one in the last published view, as it is after most critical sections. This is a
    /// shortcut for [`note`](Self::note), which would find no change.
    #[inline]
    fn is_unchanged(&self, base: Index, entries: &[Entry]) -> bool {
        let has_same_bounds = base == self.base && entries.len() == self.terms.len();
        has_same_bounds && entries.last().map(|entry| entry.term) == self.terms.last().copied()
    }

    /// Compares the log with the one in the last published view, and returns the first index that has changed. `base`
    /// is the snapshot's last index, and `entries` follow it. Remembers this log for the next call.
    ///
    /// If two logs have the same term at an index, they are identical up to that index (Log Matching, Figure 3). The
    /// search therefore runs backward from the end and stops at the first unchanged entry.
    fn note(&mut self, base: Index, entries: &[Entry]) -> Index {
        let last = base + entries.len() as Index;
        let known_last = self.base + self.terms.len() as Index;
        let first = base + 1;
        let changed_from = if base < self.base || base > known_last {
            first // The logs do not overlap, or the base moved backward, so treat every entry as new.
        } else {
            let is_known = |index: &Index| self.terms[slot(self.base, *index)] == entries[slot(base, *index)].term;
            let mut both = (first..=last.min(known_last)).rev();
            both.find(is_known).map_or(first, |index| index + 1)
        };
        // Update the remembered terms for the next call: drop the compacted prefix and replace the changed suffix.
        if base != self.base {
            let gone = base.saturating_sub(self.base).min(self.terms.len() as Index);
            self.terms.drain(..usize::try_from(gone).expect("no more than there are"));
            self.base = base;
        }
        self.terms.truncate(slot(base, changed_from));
        self.terms.extend(entries[slot(base, changed_from)..].iter().map(|entry| entry.term));
        changed_from
    }
}

/// Converts the log index `index` to a position in a slice of the entries that follow `base`.
fn slot(base: Index, index: Index) -> usize {
    usize::try_from(index - base - 1).expect("a log fits in memory")
}
