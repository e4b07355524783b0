//! Replaces impossible values in a view before any watcher reads them.
//!
//! The watchers do arithmetic on a view's indexes and use its IDs to look up servers. A view that numbers servers from
//! 1, or uses `u64::MAX` to mean "none", is wrong even though the Raft implementation behind it may be correct. The
//! tests therefore report the invalid field, and continue with the value that was most likely intended.

use raft_interface::{EntryId, Index, ServerId, View};

/// The largest plausible log index. A larger value is a sentinel for "none", or a negative number cast to unsigned.
const INDEX_MAX: Index = i32::MAX as Index - 1;
/// The largest plausible term. It is higher than `INDEX_MAX`, because a buggy Raft can increase its term very quickly.
const TERM_MAX: u64 = i64::MAX as u64 - 1;

/// The result of repairing a view that contained impossible values.
pub(super) struct Repair {
    /// The corrected view, or `None` if the server that published it cannot be identified.
    pub(super) view: Option<View>,
    /// A message that describes the first invalid field and how to fix it.
    pub(super) error: String,
}

/// Repairs a view that contains impossible values, or returns `None` if it is valid. `owner` is the server whose node
/// created the lock that published the view, and `servers` is the size of the group.
#[inline]
pub(super) fn repair(view: &View, owner: Option<ServerId>, servers: usize) -> Option<Repair> {
    let is_server = |id: ServerId| (id.0 as usize) < servers;
    let indexes = [view.last.index, view.base.index, view.commit_index, view.last_applied, view.changed_from];
    let is_possible = owner.map_or(is_server(view.server), |owner| owner == view.server)
        && view.voted_for.is_none_or(is_server)
        && indexes.iter().all(|index| *index <= INDEX_MAX)
        && [view.term, view.last.term, view.base.term].iter().all(|term| *term <= TERM_MAX)
        && view.progress.iter().all(|peer| is_server(peer.server) && peer.next.max(peer.matched) <= INDEX_MAX);
    (!is_possible).then(|| replace_values(view, owner, servers))
}

#[cold]
fn replace_values(view: &View, owner: Option<ServerId>, servers: usize) -> Repair {
    let is_server = |id: ServerId| (id.0 as usize) < servers;
    let mut view = view.clone();
    let mut errors = Vec::new();
    let server = owner.or(Some(view.server).filter(|id| is_server(*id)));
    if server != Some(view.server) {
        errors.push(format!("`server` is {}, but must be the `me` argument of `Raft::new`", view.server.0));
    }
    if let Some(candidate) = view.voted_for.take_if(|candidate| !is_server(*candidate)) {
        errors.push(format!("`voted_for` is {}, but there is no such server; use `None` for no vote", candidate.0));
    }
    if let Some(peer) = view.progress.iter().find(|peer| !is_server(peer.server)) {
        errors.push(format!("`progress` lists server {}, but there is no such server", peer.server.0));
        view.progress.clear();
    }

    let mut reset = |name: &str, value: &mut u64, max: u64| {
        if *value > max {
            errors.push(format!("`{name}` is {value}; use 0 if there is no such term or index yet"));
            *value = 0;
        }
    };
    reset("term", &mut view.term, TERM_MAX);
    for (name, EntryId { term, index }) in [("base", &mut view.base), ("last", &mut view.last)] {
        reset(&format!("{name}.term"), term, TERM_MAX);
        reset(&format!("{name}.index"), index, INDEX_MAX);
    }
    reset("commit_index", &mut view.commit_index, INDEX_MAX);
    reset("last_applied", &mut view.last_applied, INDEX_MAX);
    for peer in &mut view.progress {
        reset("next", &mut peer.next, INDEX_MAX);
        reset("matched", &mut peer.matched, INDEX_MAX);
    }
    if view.changed_from > INDEX_MAX {
        errors.push(format!("`changed_from` is {}; use `last.index + 1` if nothing has changed", view.changed_from));
        view.changed_from = (view.last.index + 1).saturating_sub(view.changed.len() as Index);
    }
    Repair { view: server.map(|server| View { server, ..view }), error: errors.swap_remove(0) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{S0, S1, S2, ViewExt, view};

    #[test]
    fn an_impossible_value_is_named_and_replaced_by_what_was_meant_2b() {
        let meant = View { changed_from: 3, changed: Vec::new(), ..view(S2, 4, &[1, 4]).believes(&[(S0, 0), (S1, 2)]) };
        assert!(repair(&meant, Some(S2), 3).is_none() && repair(&meant, None, 3).is_none());
        type Bug = fn(&mut View);
        let bugs: [(&str, Bug); 6] = [
            ("`server` is 3", |view| view.server = ServerId(3)),
            ("`server` is 0", |view| view.server = S0),
            ("`voted_for` is 4294967295", |view| view.voted_for = Some(ServerId(u32::MAX))),
            ("`changed_from` is 18446744073709551615", |view| view.changed_from = Index::MAX),
            ("`base.index` is 4294967295", |view| view.base.index = u32::MAX.into()),
            ("`matched` is 18446744073709551615", |view| view.progress[0].matched = Index::MAX),
        ];
        for (named, bug) in bugs {
            let mut shown = meant.clone();
            bug(&mut shown);
            let Repair { view, error } = repair(&shown, Some(S2), 3).expect(named);
            assert!(error.starts_with(named), "{error}");
            assert_eq!(view.as_ref(), Some(&meant), "{named}");
        }
    }

    #[test]
    fn a_view_of_no_known_server_is_left_out_2a() {
        assert_eq!(repair(&view(ServerId(3), 1, &[]), None, 3).expect("there is no S3").view, None);
    }
}
