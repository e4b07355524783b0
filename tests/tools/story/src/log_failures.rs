//! Explains failures in which a server's log changes when it should not, conflicts with another server's log, or is
//! missing a committed entry.

use raft_interface::{EntryId, Index, ServerId};

use super::failed_run::{Event, entry_fact, fact};
use super::sentences::{entry, log, standing};
use super::{FailedRun, Field, Story, step};
use crate::events::RaftEvent::{Append, Apply, Call, Commit, Snapshot, Truncate};
use crate::events::{Body, ServerState};
use grading::check::Code;

/// Explains a failure in which a server changed its log wrongly, in the run's last critical section.
pub(super) fn changed(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let (snapshot, removal) = (failed.just(server, is!(Snapshot(_))), failed.just(server, is!(Truncate(_))));
    let change = snapshot.or(removal).or(failed.just(server, is!(Append { .. })))?;
    let (then, now) = (failed.state_before(change)?, failed.now(server)?);
    let index = match &change.what {
        Truncate(indexes) => indexes.start,
        Append { from, .. } => *from,
        _ => now.log.base.index,
    };
    let had = entry_at(&then, index);
    let steps = [
        snapshot.map_or_else(|| failed.role(server, change), |snapshot| failed.described(snapshot)),
        had.as_ref().and_then(|_| failed.stored(server, index, change)),
        failed.occasion(change),
    ];
    let role = fact(change, Field::Role, standing(server, now));
    let both = match (snapshot, removal) {
        (Some(_), _) => had.map(|had| {
            let ends = fact(change, Field::Message, format!("the snapshot ends with {}", entry(now.log.base)));
            let does = if removal.is_some() { "removes" } else { "keeps" };
            (ends, format!("{server}, which had {had}, {does} the later entries"))
        }),
        (None, Some(_)) if failed.finding.code == Code::EntriesRemoved => had.map(|had| {
            (fact(change, Field::Message, format!("no request conflicts with {had}")), format!("{server} removes it"))
        }),
        (None, Some(_)) => had.map(|had| (role, format!("it removes {had}"))),
        (None, None) => entry_at(now, index).map(|new| (role, format!("it adds {new}"))),
    };
    let facts = both.map_or_else(Vec::new, |(one, other)| vec![one, entry_fact(change, server, index, other)]);
    Some(Story { facts, ..failed.story(steps) })
}

/// Explains a failure in which two servers have committed different entries at one index.
pub(super) fn differ(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, peer, index) = (failed.server()?, failed.peer()?, failed.finding.index?);
    let (mut steps, mut facts) = (vec![failed.occasion(failed.end)], Vec::new());
    let theirs = first_commit(failed, peer, index)?;
    for (server, moment) in [(peer, theirs), (server, failed.end)] {
        let own = failed.state_after(server, moment)?.log.at(index)?;
        let command = failed.before.iter().find_map(|event| match event.what {
            Call { command, digest, .. } | Apply { command, digest, .. } if digest == Some(own.digest) => {
                Some(format!("`{command}`"))
            }
            _ => None,
        });
        let command = command.unwrap_or_else(|| format!("digest {:04x}", own.digest & 0xffff));
        let has = format!("{server} has {}: {command}", entry(EntryId { index, term: own.term }));
        facts.push(entry_fact(failed.end, server, index, has));
        steps.push(failed.stored(server, index, moment));
    }
    steps.push(failed.described(theirs));
    Some(Story { facts, ..failed.story(steps) })
}

/// Explains a failure in which two requests carry different entries with the same index and term.
pub(super) fn sent_twice(failed: &FailedRun<'_>) -> Option<Story> {
    let (term, index) = (failed.finding.term?, failed.finding.index?);
    let carries = |event: &Event<'_>| {
        let Some(Body::AppendRequest { prev, terms, .. }) = event.sent().map(|sent| sent.body) else { return false };
        (prev.index + 1..).zip(terms).any(|carried| carried == (index, &term))
    };
    let sent = [failed.before.iter().find(carries)?, failed.before.iter().rfind(carries)?];
    let steps = sent.map(|sent| [sent.node.and_then(|by| failed.stored(by, index, sent)), failed.described(sent)]);
    Some(failed.story(steps.concat()))
}

/// Explains a violation of Leader Completeness: a new leader lacks a committed entry, or a server that lacks one could
/// be elected.
pub(super) fn incomplete(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, peer, index) = (failed.server()?, failed.peer()?, failed.finding.index?);
    let (by, lacking) =
        if failed.finding.code == Code::ElectableWithoutEntry { (server, peer) } else { (peer, server) };
    let commit = first_commit(failed, by, index)?;
    let commits = format!("{by} commits {}", entry_at(&failed.state_after(by, commit)?, index)?);
    let state = failed.now(lacking).cloned().or_else(|| failed.state_at_crash(lacking))?;
    let has = format!("{lacking} has {}", entry_at(&state, index).unwrap_or_else(|| log(state.log.last())));
    let steps = [
        failed.stored(by, index, commit),
        Some(step(commit, commits.clone())).filter(|step| step.at < failed.end.at),
        failed.stored(lacking, index.min(state.log.last().index), failed.end),
        failed.occasion(failed.end),
    ];
    let facts = vec![entry_fact(commit, by, index, commits), entry_fact(failed.end, lacking, index, has)];
    Some(Story { facts, ..failed.story(steps) })
}

/// Explains a failure by showing how the last leader received, appended and committed its last command.
pub(super) fn offered(failed: &FailedRun<'_>) -> Option<Story> {
    let won = failed.before.iter().rfind(|event| event.won_term().is_some())?;
    let append = failed.last(won.node?, is!(Append { .. })).filter(|append| append.number > won.number)?;
    let Append { from, .. } = append.what else { return None };
    let commit = first_commit(failed, won.node?, from).filter(|commit| commit.number > append.number);
    let steps = [Some(won), Some(append), commit].map(|event| failed.described(event?));
    Some(failed.story(steps.into_iter().chain([failed.occasion(append)])))
}

/// The event with which a server first commits an index.
fn first_commit<'a>(failed: &FailedRun<'a>, server: ServerId, wanted: Index) -> Option<Event<'a>> {
    failed.events_of(server).find(is!(Commit { index, before } if before < wanted && wanted <= index))
}

/// Describes the entry that a server has at `index`, or returns `None` if it is compacted or missing.
fn entry_at(state: &ServerState, index: Index) -> Option<String> {
    state.log.at(index).map(|own| entry(EntryId { index, term: own.term }))
}
