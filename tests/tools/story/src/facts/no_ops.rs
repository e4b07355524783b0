//! Detects no-op entries appended by a new leader (§8), which the handouts do not allow.
//!
//! A no-op shifts the index of every later entry. If a Raft implementation hides the no-op from its service, the tests
//! report incorrect terms or out-of-order commands, and none of those findings would reveal the real cause.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{EntryId, Index, ServerId, Term};

use super::Run;
use crate::events::Event;
use crate::events::What::{Append, Call, Invoke, Return};

impl<'a> Run<'a> {
    /// Returns the first entry that a new leader appended without a call of `start`, and the event that shows it.
    pub(crate) fn first_no_op(&self) -> Option<(Event<'a>, EntryId)> {
        // A service's calls of `start` are not recorded, so no-ops cannot be detected in runs with clients.
        let has_clients = self.trace.events.iter().any(is!(Invoke { .. }));
        let is_plain = self.group.is_of_setup() && !has_clients && !self.may_have_configurations();
        // Nor can they be detected in a lab that calls its service directly, which shows as narrated events.
        if !is_plain || self.trace.events.iter().any(|event| event.narration().is_some()) {
            return None;
        }
        // The unfinished calls of `start`, and the leaders, with their terms, that have had no call since they won.
        let mut open: BTreeMap<u64, ServerId> = BTreeMap::new();
        let mut unasked: BTreeSet<(ServerId, Term)> = BTreeSet::new();
        // The highest index that each server has had. Entries up to it are not new, even if their terms change.
        let mut highest: BTreeMap<ServerId, Index> = BTreeMap::new();
        // Without a view, a win is visible only in the leader's first request, and `start` may be called before that.
        let mut started: BTreeSet<(Index, Term)> = BTreeSet::new();
        let mut last = 0;
        for event in self.before {
            // A dropped event may have been a call.
            if event.number != std::mem::replace(&mut last, event.number) + 1 {
                unasked.clear();
            }
            if let Call { server, .. } = event.what {
                open.insert(event.number, server);
                unasked.retain(|(leader, _)| *leader != server);
            } else if let Return { call, entry } = event.what {
                open.remove(&call);
                started.extend(entry.map(|entry| (entry.index, entry.term)));
            }
            let Some(server) = event.node else { continue };
            if let Some(term) = event.won_term().filter(|_| open.values().all(|called| *called != server)) {
                unasked.insert((server, term));
            }
            // Check outgoing requests too, because a view may hide the entry.
            let added = match &event.what {
                Append { from, entries } => (*from..).zip(entries.iter().map(|entry| entry.term)).last(),
                _ => event.sent().and_then(|request| request.entries().last()),
            };
            let highest = highest.entry(server).or_default();
            if let Some((index, term)) =
                added.filter(|(index, term)| index > highest && unasked.contains(&(server, *term)))
                && !started.contains(&(index, term))
            {
                return Some((event, EntryId { index, term }));
            }
            let received = event.arrived().and_then(|request| request.indexes().next_back());
            *highest = added.map(|(index, _)| index).or(received).unwrap_or(0).max(*highest);
        }
        None
    }
}
