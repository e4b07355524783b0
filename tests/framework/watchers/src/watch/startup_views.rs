//! Holds back the views that a server publishes before it has restored its state from its disk.
//!
//! The watchers assume that a server's first view reflects the contents of its disk. However, `Raft::new` may acquire
//! its lock before reading the disk, restore the state over several critical sections, or restore it on another thread.
//! The views published during startup are therefore merged into one, which is checked after `new` returns. If that view
//! is still blank although the disk is not empty, it is held back until the server publishes a non-blank view or takes
//! part in the protocol.

use labsim::disk::Image;
use raft_interface::{RoleName, View};

use crate::model::Log;

/// Returns true if a server that starts from this disk has something to restore.
pub fn has_past(disk: &Image) -> bool {
    disk.files().any(|(_, bytes)| !bytes.is_empty())
}

/// The views that one server has published during startup, which are buffered until its state is restored.
#[derive(Clone, Debug, Default)]
pub(super) struct StartupViews {
    is_constructing: bool,
    /// True if the server's disk has something to restore.
    has_past: bool,
    /// The latest view, with the complete log accumulated from all buffered views.
    merged: Option<View>,
}

impl StartupViews {
    /// Starts buffering views. Call this just before the server's constructor runs.
    pub(super) fn begin(has_past: bool) -> Self {
        Self { is_constructing: true, has_past, merged: None }
    }

    pub(super) fn end_construction(&mut self) {
        self.is_constructing = false;
    }

    /// Returns true until the views have been released.
    #[inline]
    pub(super) fn is_holding(&self) -> bool {
        self.is_constructing || self.merged.is_some() || self.has_past
    }

    /// Merges `view` into the buffered views. For a candidate or a leader, returns false instead, because that server
    /// has already acted on its state and so has finished starting up.
    pub(super) fn hold(&mut self, view: &View) -> bool {
        if view.role != RoleName::Follower {
            return false;
        }
        self.merged = Some(match &self.merged {
            None => view.clone(),
            Some(earlier) => {
                let mut log = Log::default();
                log.fold(earlier);
                log.fold(view);
                let changed = log.entries().map(|(_, entry)| entry).collect();
                View { changed_from: view.base.index.saturating_add(1), changed, ..view.clone() }
            }
        });
        true
    }

    /// Like [`hold`](Self::hold), but also keeps a candidate's or leader's view if no view is buffered yet.
    pub(super) fn hold_first(&mut self, view: &View) -> bool {
        let is_held = self.hold(view);
        self.merged.get_or_insert_with(|| view.clone());
        is_held
    }

    /// Returns true if the views so far show what the server has restored.
    pub(super) fn is_restored(&self) -> bool {
        let has_state = |view: &View| view.term > 0 || view.last.index > 0;
        !self.is_constructing && (!self.has_past || self.merged.as_ref().is_some_and(has_state))
    }

    /// Stops holding views back. Returns the merged view, if the server has published any.
    pub(super) fn release(&mut self) -> Option<View> {
        std::mem::take(self).merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{S0, ViewExt, id, view};

    #[test]
    fn a_state_that_is_restored_in_pieces_becomes_one_first_view_2d() {
        let mut views = StartupViews::begin(true);
        let whole = view(S0, 4, &[1, 1, 3, 4]).with_snapshot(id(1, 2));
        let unchanged = View { changed_from: 5, changed: Vec::new(), ..whole.clone() };
        for piece in [view(S0, 0, &[]), View { term: 0, ..whole.clone() }, unchanged] {
            assert!(views.hold(&piece) && !views.is_restored());
        }
        views.end_construction();
        assert!(views.is_restored());
        assert_eq!(views.release(), Some(whole));
        assert!(!views.is_holding());
    }

    #[test]
    fn a_blank_view_outlasts_the_constructor_only_if_the_disk_is_not_empty_2c() {
        for has_past in [false, true] {
            let mut views = StartupViews::begin(has_past);
            views.hold(&view(S0, 0, &[]));
            views.end_construction();
            assert_eq!(views.is_restored(), !has_past);
            assert!(!views.hold(&view(S0, 1, &[]).leads()));
            assert!(views.hold(&view(S0, 2, &[])) && views.is_restored());
        }
    }
}
