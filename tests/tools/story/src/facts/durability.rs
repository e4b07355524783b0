//! Finds out whether a change has reached a server's disk.
//!
//! Students choose their own file formats, so the record shows when a file was written and synced, but not what it
//! contains. Only a probe or a restart reveals that.

use grading::check::Code;
use raft_interface::{Index, ServerId, Term};

use super::Run;
use crate::events::What::{self, Append, Boot, Crash, Probe, Restart, Snapshot, Sync, Truncate, Vote, Write};
use crate::events::{Event, Promise};

impl<'a> Run<'a> {
    /// Returns the crash that `server` suffers after `event` and before its next sync, if it restarts afterwards.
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

    /// Returns the writes and syncs of the server of `change` from the input that led to the change on. A view shows a
    /// change only when its lock is released, which may be after the sync.
    pub(crate) fn disk_events_for(&self, change: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone + use<'a> {
        let since = self.section_before(change).or(self.trace.trigger(change)).unwrap_or(change);
        let end = self.end.number;
        let later = self.trace.after(since).filter(move |event| event.node == change.node && event.number < end);
        later.take_while(|event| !matches!(event.what, Crash)).filter(is!(Write { .. } | Sync { .. }))
    }

    /// Returns the event in which `server` first removed this entry after it had last appended it.
    pub(crate) fn removal_of(&self, server: ServerId, index: Index, term: Term) -> Option<Event<'a>> {
        let adds = |event: Event<'_>| event.appended(index).is_some_and(|entry| entry.term == term);
        let added = self.last(server, |event| !matches!(event.what, Boot(_)) && adds(event))?;
        self.trace.on_node_after(added).find(is!(Truncate(ref gone) if gone.contains(&index)))
    }

    /// Returns the first of the latest probes in a row that found the disk of `server` to lack a vote, or else an entry.
    pub(crate) fn failed_probe(&self, server: ServerId, is_vote: bool) -> Option<Event<'a>> {
        let probes = self.events_of(server).rev().filter(is!(Probe { .. }));
        probes.take_while(is!(Probe { lacks: Some(lacks) } if (lacks == Promise::Vote) == is_vote)).last()
    }
}
