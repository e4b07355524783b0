//! Detects the no-ops that new leaders append (§8). A no-op must have an empty command, and must be applied like any entry.
//!
//! Any other no-op makes the tests report wrong indexes, terms or commands, and none of those findings would reveal the cause.

use std::collections::{BTreeMap, BTreeSet};

use grading::events::short_digest;
use raft_interface::{Bytes, Entry, EntryId, Index, ServerId, Shown, Term};

use super::Run;
use crate::events::Event;
use crate::events::What::{Append, Call, Invoke, Return};

/// Returns true if `digest` is that of an empty command.
pub(crate) fn is_empty_command(digest: u64) -> bool {
    digest == short_digest(Shown::of(&Entry { term: 0, command: Bytes::new() }).digest)
}

impl<'a> Run<'a> {
    /// Returns whether the entry `id` has an empty command, or `None` if no message in the record contains it. A view cannot
    /// tell, because it may use any hash function.
    pub(crate) fn has_empty_command(&self, id: EntryId) -> Option<bool> {
        let mut sent = self.before.iter().flat_map(|event| event.sent_entries());
        let (_, entry) = sent.find(|(index, entry)| *index == id.index && entry.term == id.term)?;
        Some(is_empty_command(entry.digest))
    }

    /// Returns the first entry that a new leader appended without a call of `start`, and the event that shows it. The entry's
    /// command may be empty or not.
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
            let new = added.filter(|(index, term)| index > highest && unasked.contains(&(server, *term)));
            if let Some((index, term)) = new.filter(|entry| !started.contains(entry)) {
                return Some((event, EntryId { index, term }));
            }
            let received = event.arrived().and_then(|request| request.indexes().next_back());
            *highest = added.map(|(index, _)| index).or(received).unwrap_or(0).max(*highest);
        }
        None
    }
}
