//! Lets a finding refer to a log entry.

use raft_interface::EntryId;
use testbed::check::Finding;

pub(crate) trait AboutEntry {
    /// Sets `index` and `expected` to the index and the term of the entry that should be there.
    fn due_entry(self, id: EntryId) -> Self;

    /// Sets `index` and `actual` to the index and the term of the entry that was observed.
    fn seen_entry(self, id: EntryId) -> Self;
}

impl AboutEntry for Finding {
    fn due_entry(self, id: EntryId) -> Self {
        self.index(id.index).expected(id.term)
    }

    fn seen_entry(self, id: EntryId) -> Self {
        self.index(id.index).actual(id.term)
    }
}

/// Returns the end of a sentence about something that a server did not do within `limit`.
pub(super) fn time_limit(limit: std::time::Duration) -> String {
    format!(" (the limit is {} ms)", limit.as_millis())
}
