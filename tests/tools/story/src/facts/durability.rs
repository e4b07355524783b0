//! Finds out whether a change has reached a server's disk.
//!
//! Students choose their own file formats, so the record shows when a file was written and synced, but not what it
//! contains. Only a restart reveals that, or a *probe*, which starts a copy of the server from a copy of its disk.

use grading::check::Code;
use raft_interface::{Index, ServerId, Term};

use super::Run;
use crate::events::What::{self, Append, Boot, Crash, Probe, Restart, Snapshot, Sync, Truncate, Vote, Write};
use crate::events::{Event, Promise};

impl<'a> Run<'a> {
    /// Returns the crash of `server` that follows `event` before any sync, provided that the server restarts later.
    pub(crate) fn crash_undoing(&self, event: Event<'a>, server: ServerId) -> Option<Event<'a>> {
        let mut later = self.trace.after(event).filter(|later| later.node == Some(server));
        let crash = later.find(is!(Sync { .. } | Crash)).filter(is!(Crash))?;
        later.any(is!(Restart)).then_some(crash)
    }

    /// Returns the last change before `until` of the state that the finding reports as unsaved or forgotten.
    pub(crate) fn promised_change(&self, server: ServerId, until: Event<'a>) -> Option<Event<'a>> {
        use Code::*;
        let finding = self.finding;
        let mut earlier = self.trace.before(until).filter(|event| event.node == Some(server));
        let is_of_log = |event: &Event<'_>| matches!(event.what, Append { .. } | Truncate(_) | Snapshot(_));
        match finding.code {
            TermNotSaved | TermForgotten => earlier.find(is!(What::Term { .. })),
            // The server may have advanced to a later term since it granted the vote.
            VoteNotSaved | VoteForgotten => {
                earlier.find(is!(Vote { term, .. } if finding.term.is_none_or(|own| own == term)))
            }
            EntryNotSaved | EntryForgotten | OwnUnsavedEntryCounted | CommitNotDurable => {
                let adds = |event: &Event<'_>| {
                    is_of_log(event) && finding.index.and_then(|index| event.appended(index)).is_some()
                };
                earlier.clone().find(adds).or_else(|| earlier.find(is_of_log))
            }
            SnapshotNotSaved | RestartWithOtherLog => earlier.find(is_of_log),
            _ => None,
        }
    }

    /// Returns the server's writes and syncs from the critical section that made `change` until the next crash. A
    /// change is recorded only when the lock is released, so its sync may come before it in the record.
    pub(crate) fn disk_events_for(&self, change: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone + use<'a> {
        let since = self.section_before(change).or(self.trace.trigger(change)).unwrap_or(change);
        let end = self.end.number;
        let later = self.trace.after(since).filter(move |event| event.node == change.node && event.number < end);
        later.take_while(|event| !matches!(event.what, Crash)).filter(is!(Write { .. } | Sync { .. }))
    }

    /// Finds the last time that `server` appended this entry, and returns the first later event that removes it.
    pub(crate) fn removal_of(&self, server: ServerId, index: Index, term: Term) -> Option<Event<'a>> {
        let adds = |event: Event<'_>| event.appended(index).is_some_and(|entry| entry.term == term);
        let added = self.last(server, |event| !matches!(event.what, Boot(_)) && adds(event))?;
        self.trace.on_node_after(added).find(is!(Truncate(ref gone) if gone.contains(&index)))
    }

    /// If the last probes of `server` all found a vote missing (or an entry, if `!is_vote`), returns the first of them.
    pub(crate) fn failed_probe(&self, server: ServerId, is_vote: bool) -> Option<Event<'a>> {
        let probes = self.events_of(server).rev().filter(is!(Probe { .. }));
        probes.take_while(is!(Probe { lacks: Some(lacks) } if (lacks == Promise::Vote) == is_vote)).last()
    }
}
