//! Explains persistence failures: state that a server relies on before saving it, state lost in a restart, and
//! inconsistent files.
//!
//! A student's files have a format of their own. So the record shows when a file was written and synced, and not what
//! is in it.

use super::failed_run::{Event, about_entry, fact};
use super::sentences::log;
use super::{FailedRun, Field, Step, Story, step};
use crate::events::RaftEvent::{Append, Boot, Commit, Crash, Snapshot, Sync, Term, Truncate, Vote, Write};
use crate::events::ServerState;
use grading::check::Code;

/// The parts of the state that a server has to save.
#[derive(Clone, Copy)]
enum Part {
    Term,
    Vote,
    Log,
}

impl Part {
    /// Returns which part of the persistent state (term, vote or log) was unsaved or lost, according to the finding's
    /// `code`. Returns `None` for other findings.
    fn of(code: Code) -> Option<Self> {
        use Code::*;
        match code {
            TermNotSaved | TermForgotten => Some(Self::Term),
            VoteNotSaved | VoteForgotten => Some(Self::Vote),
            EntryNotSaved | EntryForgotten | SnapshotNotSaved | OwnUnsavedEntryCounted | CommitNotDurable => {
                Some(Self::Log)
            }
            _ => None,
        }
    }

    fn is_changed_by(self, event: Event<'_>) -> bool {
        matches!(
            (self, &event.what),
            (Self::Term, Term { .. })
                | (Self::Vote, Vote { .. })
                | (Self::Log, Append { .. } | Truncate(_) | Snapshot(_))
        )
    }

    fn words(self, state: &ServerState) -> String {
        match self {
            Self::Term => format!("term {}", state.term),
            Self::Vote => state.vote.map_or("no vote".to_owned(), |vote| format!("a vote for {vote}")),
            Self::Log => log(state.log.last()),
        }
    }
}

/// Explains a failure to persist state in time. It shows the server's change of state, and its disk writes and syncs.
pub(super) fn unsaved(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, part) = (failed.server()?, Part::of(failed.finding.code)?);
    let appended = failed.finding.index.filter(|_| failed.finding.code != Code::SnapshotNotSaved);
    let appended = appended.and_then(|index| failed.last(server, |event| event.appended(index).is_some()));
    let change = appended.or_else(|| failed.last(server, |event| part.is_changed_by(event)))?;
    // A change is seen when its lock is released, which may be after its sync.
    let occasion = failed.occasion(change);
    let since = occasion.as_ref().map_or(change.number, |step| step.event);
    let disk = failed.last(server, is!(Write { .. } | Sync { .. })).filter(|disk| disk.number > since);
    let mut made = failed.said(change)?;
    match disk {
        None => made.text += ", in memory only",
        Some(disk) if disk.number < change.number => {
            let synced = if matches!(disk.what, Write { .. }) { "; no sync follows" } else { "" };
            made.text += &format!(", and {}{synced}", disk_words(disk)?);
        }
        Some(_) => {}
    }
    let later = disk.filter(|disk| disk.number > change.number).and_then(on_disk);
    let confirmation = failed.just(server, is!(Commit { .. })).and_then(|commit| failed.occasion(commit));
    let story = about_entry(failed.story([occasion, Some(made), later, confirmation]), failed.finding.index);
    Some(Story { headline: format!("{server} promises what a restart would forget"), ..story })
}

/// Explains a failure in which a server restarted without a term, vote or log entry that it had before its crash.
pub(super) fn forgotten(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let (boot, crash) = (failed.just(server, is!(Boot(_)))?, failed.last(server, is!(Crash))?);
    let (then, now) = (failed.state_at_crash(server)?, failed.now(server)?);
    let mut parts = Part::of(failed.finding.code).into_iter().chain([Part::Term, Part::Vote, Part::Log]);
    let part = parts.find(|part| part.words(&then) != part.words(now))?;
    let field = match part {
        Part::Term => Field::Role,
        Part::Vote => Field::Vote,
        Part::Log => Field::Message,
    };
    let (had, starts) = (part.words(&then), format!("{server} starts with {}", part.words(now)));
    let steps = [
        failed.last_before(server, crash, |event| part.is_changed_by(event)).and_then(|change| failed.said(change)),
        failed.last_before(server, crash, is!(Sync { .. })).and_then(on_disk),
        failed.said(crash),
    ];
    Some(Story {
        headline: format!("{server} forgets {had} in a crash"),
        facts: vec![fact(crash, field, format!("{server} crashes with {had}")), fact(boot, field, starts.clone())],
        ..failed.story_until(steps, step(boot, starts))
    })
}

/// Explains a failure in which a server cannot restart from its synced disk. It shows the last sync and the writes
/// before it.
pub(super) fn synced_wrongly(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let sync = failed.last(server, is!(Sync { .. }))?;
    let earlier = failed.events_of(server).rev().filter(|event| event.number < sync.number);
    let writes = earlier.take_while(|event| !matches!(event.what, Sync { .. })).filter(is!(Write { .. })).take(2);
    let headline = format!("After a sync, {server} could not restore its state from its disk");
    Some(Story { headline, ..failed.story(writes.chain([sync]).map(on_disk)) })
}

/// Returns a story line for an event in which a server writes a file or syncs its disk, or `None` for any other event.
pub(super) fn on_disk(event: Event<'_>) -> Option<Step> {
    Some(step(event, format!("{} {}", event.node?, disk_words(event)?)))
}

fn disk_words(event: Event<'_>) -> Option<String> {
    match &event.what {
        Write { file, before, after } => Some(format!("writes the file `{file}`: {before} -> {after} bytes")),
        Sync { files } if files.is_empty() => Some("syncs its disk, and has written nothing".to_owned()),
        Sync { files } => Some(format!("syncs `{}`", files.join("`, `"))),
        _ => None,
    }
}
