//! Explains persistence failures: state that a server relies on before saving it, state lost in a restart, and
//! inconsistent files.
//!
//! Students choose their own file formats, so the recorded events show when a file was written and synced but not what
//! it contains.

use raft_interface::{EntryId, ServerId};

use super::failed_run::{Event, about_entry, entry_fact, fact};
use super::sentences::{entry, log};
use super::{FailedRun, Field, Step, Story, step};
use crate::events::RaftEvent::{
    Append, Boot, Commit, Crash, Deliver, Send, Snapshot, Sync, Term, Truncate, Vote, Write,
};
use crate::events::ServerState;
use crate::events::event_descriptions::{source_line, span};
use grading::check::{Code, Finding};

/// The most writes and syncs that a story shows of one save.
const DISK_STEPS_MAX: usize = 4;
/// The most syncs that a story shows before a crash.
const SYNCS_MAX: usize = 3;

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

/// Returns the change that is not saved according to `finding`. `events` are those of its server, the latest first.
pub(super) fn last_change<'a>(
    finding: &Finding,
    mut events: impl Iterator<Item = Event<'a>> + Clone,
) -> Option<Event<'a>> {
    let part = Part::of(finding.code)?;
    let index = finding.index.filter(|_| finding.code != Code::SnapshotNotSaved);
    let appended = index.and_then(|index| events.clone().find(|event| event.appended(index).is_some()));
    appended.or_else(|| events.find(|event| part.is_changed_by(event)))
}

/// Explains a failure to persist state in time. It shows the server's change of state, and its disk writes and syncs.
pub(super) fn unsaved(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = last_change(failed.finding, failed.events_of(server).rev())?;
    // A change is seen when its lock is released, which may be after its sync.
    let occasion = failed.occasion(change);
    let since = occasion.as_ref().map_or(change.number, |step| step.event);
    let disk = failed.last(server, is!(Write { .. } | Sync { .. })).filter(|disk| disk.number > since);
    let mut made = failed.described(change)?;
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
    // A leader may save in the background, so either the append or the commit can be at fault.
    let append = change.raw.text_of("place").filter(|_| failed.finding.code == Code::OwnUnsavedEntryCounted);
    let hint = append.map(source_line).map(|append| {
        format!("save the entry when it is appended ({append}), or count the leader's copy only after it is synced")
    });
    Some(Story { headline: format!("{server} makes a promise before persisting it"), hint, ..story })
}

/// Explains a candidacy that is saved late. It shows the vote request, and the sync that follows it.
pub(super) fn saved_late(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let request = failed.last(server, |event| event.sent().is_some() && event.at <= failed.finding.at)?;
    let sync = failed.last(server, is!(Sync { .. })).filter(|sync| sync.number > request.number);
    Some(failed.story([failed.described(request), sync.and_then(on_disk)]))
}

/// Explains a failure in which a server restarted without a term, vote or log entry that it had before its crash.
pub(super) fn forgotten(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let (boot, crash) = (failed.just(server, is!(Boot(_)))?, failed.last(server, is!(Crash))?);
    let now = failed.now(server)?;
    // The server may have advanced to a later term since it granted the forgotten vote.
    let vote = (failed.peer(), failed.finding.term);
    let promise = failed.last_before(server, crash, is!(Vote { candidate, term } if (candidate, Some(term)) == vote));
    let promise = promise.filter(|_| failed.finding.code == Code::VoteForgotten);
    let then = promise.map_or_else(|| failed.state_at_crash(server), |promise| failed.state_after(server, promise))?;
    let mut parts = Part::of(failed.finding.code).into_iter().chain([Part::Term, Part::Vote, Part::Log]);
    let part = parts.find(|part| part.words(&then) != part.words(now))?;
    let field = match part {
        Part::Term => Field::Role,
        Part::Vote => Field::Vote,
        Part::Log => Field::Message,
    };
    let change = failed.last_before(server, crash, |event| part.is_changed_by(event));
    let mut steps = Vec::from([promise, change].map(|event| failed.described(event?)));
    steps.extend(last_syncs(failed, promise.or(change), crash));
    let had = part.words(&then);
    let before = match promise {
        Some(promise) => fact(promise, field, format!("{server} has {had} in term {}", then.term)),
        None => fact(crash, field, format!("{server} crashes with {had}")),
    };
    Some(Story {
        headline: format!("{server} forgets {had} in a crash"),
        facts: vec![before, fact(boot, field, format!("{server} starts with {}", part.words(now)))],
        hint: mixed_vote(failed, server, now),
        steps: until_restart(failed, steps, crash, boot)?,
        ..Story::default()
    })
}

/// Explains a disk that lacks what its server has promised. It shows the promise, and the last write and sync.
pub(super) fn broken_promise(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let since = failed.finding.since?;
    let promise = failed.last(server, |event| event.at == since && matches!(event.what, Send(_) | Deliver(_)))?;
    let write = failed.last(server, is!(Write { .. })).and_then(on_disk);
    let sync = failed.last(server, is!(Sync { .. })).and_then(on_disk);
    Some(failed.story([failed.occasion(promise), failed.described(promise), write, sync]))
}

/// Returns steps for a server's last syncs between `change` and its `crash`, or else for its last sync before `change`.
fn last_syncs(failed: &FailedRun<'_>, change: Option<Event<'_>>, crash: Event<'_>) -> Vec<Option<Step>> {
    // A change may be saved before its critical section shows it.
    let since = change.map_or(0, |change| failed.trace.origin(change).unwrap_or(change).number);
    let is_its_sync = |event: &Event<'_>| {
        event.node == crash.node && event.number < crash.number && matches!(event.what, Sync { .. })
    };
    let syncs = || failed.before.iter().rev().filter(is_its_sync);
    let count = syncs().take(SYNCS_MAX).filter(|sync| sync.number > since).count();
    let mut steps = Vec::from_iter(syncs().take(count.max(1)).map(on_disk));
    // The server may have crashed while it saved a later change, which no view has shown.
    steps.push(syncs().next().and_then(|sync| failed.occasion(sync)).filter(|occasion| occasion.event > since));
    steps
}

/// Returns a hint if a server has restarted with a vote that it has not given in the term with which it restarts.
fn mixed_vote(failed: &FailedRun<'_>, server: ServerId, now: &ServerState) -> Option<String> {
    let vote = now.vote?;
    let had_both = failed.last(server, is!(Vote { candidate, term } if candidate == Some(vote) && term == now.term));
    had_both.is_none().then(|| {
        format!(
            "{server} never published term {} together with a vote for {vote}, so the term and vote on its disk \
             come from different saves. A crash can occur between any two syncs",
            now.term
        )
    })
}

/// Explains a restart with a log that the server never had. It shows how the first wrong entry came and went, and what
/// the server wrote to its disk when it removed that entry, or else when it last changed its log.
pub(super) fn mixed_log(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let id = EntryId { index: failed.finding.index?, term: failed.finding.term? };
    let boot = failed.last(server, is!(Boot(_)))?;
    let crash = failed.last(server, is!(Crash))?;
    let added = failed.last(server, |event| event.appended(id.index).is_some_and(|entry| entry.term == id.term));
    let removal = added.and_then(|added| {
        let mut later = failed.events_of(server).filter(|event| event.number > added.number);
        later.find(is!(Truncate(ref gone) if gone.contains(&id.index)))
    });
    let mut steps = vec![added.map(|added| step(added, format!("{server} adds {} to its log", entry(id))))];
    if let Some(change) = removal.or_else(|| failed.last(server, |event| Part::Log.is_changed_by(event))) {
        let cause = failed.trace.origin(change).filter(|cause| cause.node == change.node).unwrap_or(change);
        let after = failed.cluster_after(|event| event.at <= change.at).server(server)?.log.last();
        let does = match &change.what {
            Truncate(gone) => format!("{server} removes {}, leaving {}", span(gone), log(after)),
            _ => failed.described(change)?.text,
        };
        // The view shows the change only after the writes, so the step has the time of its cause.
        steps.push(Some(match failed.described(cause).filter(|_| cause.arrived().is_some()) {
            Some(request) => step(cause, format!("{}; {does}", request.text)),
            None => step(change, does),
        }));
        let disk: Vec<Event<'_>> = failed
            .events_of(server)
            .filter(|event| event.number > cause.number && event.number < crash.number)
            .filter(is!(Write { .. } | Sync { .. }))
            .collect();
        let save = disk.split_inclusive(|event| matches!(event.what, Sync { .. })).next().unwrap_or_default();
        steps.extend(save.iter().rev().take(DISK_STEPS_MAX).copied().map(on_disk));
    }
    let before = failed.state_at_crash(server).map(|state| log(state.log.last()));
    let starts = format!("{server} starts with {}", log(failed.now(server)?.log.last()));
    let facts = before.map_or_else(Vec::new, |before| {
        vec![
            fact(crash, Field::Message, format!("{server} crashes with {before}")),
            entry_fact(boot, server, id.index, starts),
        ]
    });
    Some(Story { facts, steps: until_restart(failed, steps, crash, boot)?, ..Story::default() })
}

/// Sorts `steps`, and ends them with a server's `crash` and with its first view afterwards, `boot`.
fn until_restart(
    failed: &FailedRun<'_>,
    steps: Vec<Option<Step>>,
    crash: Event<'_>,
    boot: Event<'_>,
) -> Option<Vec<Step>> {
    let server = crash.node?;
    let crashes = crash_words(failed.events_of(server).filter(|event| event.number < crash.number));
    let mut steps: Vec<Step> = steps.into_iter().flatten().collect();
    steps.sort_by_key(Step::event_number);
    steps.dedup();
    steps.push(step(crash, format!("{server} {}", crashes.as_deref().unwrap_or("crashes"))));
    steps.push(step(boot, format!("{server} {}", restart_words(boot)?)));
    Some(steps)
}

/// Returns a hint if a finding is about the state that a server shows first after a restart.
pub(super) fn shown_at_restart(failed: &FailedRun<'_>) -> Option<String> {
    let server = failed.server().filter(|_| !failed.finding.is_omission)?;
    failed.restart_shown_by(failed.end).filter(|boot| boot.node == Some(server))?;
    Some(format!("this is {server}'s first view after a restart; check what it saves and how `Raft::new` restores it"))
}

/// Describes the crash of a server that has written files since its last sync, as words that follow its name. `earlier`
/// are its events before the crash. Returns `None` if all its writes were synced.
pub(super) fn crash_words<'a>(earlier: impl DoubleEndedIterator<Item = Event<'a>>) -> Option<String> {
    let unsynced = earlier.rev().take_while(|event| !matches!(event.what, Sync { .. } | Crash));
    let mut files: Vec<&str> =
        unsynced.filter_map(|event| if let Write { file, .. } = event.what { Some(file) } else { None }).collect();
    files.sort_unstable();
    files.dedup();
    (!files.is_empty()).then(|| format!("crashes before syncing its writes to `{}`", files.join("`, `")))
}

/// Describes `boot`, the first view of a server after a restart, as words that follow its name.
pub(super) fn restart_words(boot: Event<'_>) -> Option<String> {
    let Boot(whole) = &boot.what else { return None };
    let state = &whole.state;
    let mut parts = vec![Part::Term.words(state), Part::Vote.words(state)];
    let base = state.log.base.index;
    parts.extend((base > 0).then(|| format!("a snapshot up to entry {base}")));
    parts.extend((base == 0 || state.log.last().index > base).then(|| Part::Log.words(state)));
    let last = parts.pop()?;
    Some(format!("restarts from disk with {} and {last}", parts.join(", ")))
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

pub(super) fn disk_words(event: Event<'_>) -> Option<String> {
    match &event.what {
        Write { file, before, after } => Some(format!("writes the file `{file}`: {before} -> {after} bytes")),
        Sync { files } if files.is_empty() => Some("syncs its disk with no pending writes".to_owned()),
        Sync { files } => Some(format!("syncs `{}`", files.join("`, `"))),
        _ => None,
    }
}
