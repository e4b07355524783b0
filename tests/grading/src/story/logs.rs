//! A log that changes without a reason, differs from another one, or lacks what is committed.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::causes::contradiction;
use super::failed::{entry_fact, fact};
use super::sentences::{entry, log, said};
use super::{Failed, Field, Story, number_after, step};
use crate::events::words::numbers;
use crate::events::{Life, node_of};

/// The critical section that ends the run has changed a log.
pub(super) fn changed(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let [snapshot, removal, append] = ["snapshot", "truncate", "append"].map(|kind| failed.just(server, &[kind]));
    let change = snapshot.or(removal).or(append)?;
    let (then, now) = (failed.life_before(change)?, failed.now(server)?);
    let index = change.number_of("from").unwrap_or(now.base.0);
    let had = then.entry(index).map(|(term, _)| entry(index, term));
    let role = fact(change, Field::Role, format!("S{server} is a {} in term {}", now.role, now.term));
    let (one, other) = match (snapshot, removal) {
        (Some(_), _) => {
            let ends = format!("the snapshot ends with {}", entry(index, now.base.1));
            let does = if removal.is_some() { "removes" } else { "keeps" };
            (fact(change, Field::Message, ends), format!("S{server} had {}, and {does} those after it", had.as_ref()?))
        }
        (None, Some(_)) => (role, format!("it removes {}", had.as_ref()?)),
        (None, None) => (role, format!("it adds {}", entry(index, now.entry(index)?.0))),
    };
    let steps = [
        snapshot.map_or_else(|| failed.role(server, change), |snapshot| said(failed.record, snapshot)),
        had.and_then(|_| failed.stored(server, index, change)),
        failed.occasion(change),
    ];
    Some(failed.story(steps, vec![one, entry_fact(change, server, index, other)]))
}

/// Two servers have different entries at an index, though both have committed it, or share a later entry's term.
pub(super) fn differ(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let own = failed.now(server)?;
    let (peer, theirs, index) = (0..failed.servers as u64).find_map(|peer| {
        let theirs = failed.now(peer).or(failed.crashed[peer as usize].as_ref())?;
        Some((peer, theirs, first_difference(own, theirs)?))
    })?;
    let (mut steps, mut facts) = (Vec::new(), Vec::new());
    for (server, life) in [(peer, theirs), (server, own)] {
        let (term, digest) = life.entry(index)?;
        let command = failed.before.iter().find(|event| event.number_of("digest") == Some(digest));
        let command = command.and_then(|event| event.text_of("command"));
        let command = command.map_or_else(|| format!("digest {:04x}", digest & 0xffff), |text| format!("`{text}`"));
        facts.push(entry_fact(failed.end, server, index, format!("S{server} has {}: {command}", entry(index, term))));
        let commit = failed.last(server, |event| commits(event, index) && event.at < failed.end.at);
        steps.extend([failed.stored(server, index, failed.end), commit.and_then(|commit| said(failed.record, commit))]);
    }
    steps.push(failed.occasion(failed.end));
    Some(failed.story(steps, facts))
}

/// Two requests carry different entries with one index and term.
pub(super) fn sent_twice(failed: &Failed<'_>) -> Option<Story> {
    let message = &failed.broken.message;
    let (term, index) = (number_after(message, "two entries of term ")?, number_after(message, " at index ")?);
    let carries = |event: &&Event| {
        let first = event.number_of("prev").unwrap_or_default() + 1;
        event.kind == "send" && (first..).zip(numbers(event, "terms")).any(|carried| carried == (index, term))
    };
    let sent = [failed.before.iter().find(carries)?, failed.before.iter().rfind(carries)?];
    let steps =
        sent.map(|sent| [node_of(sent).and_then(|by| failed.stored(by, index, sent)), said(failed.record, sent)]);
    Some(failed.story(steps.concat(), contradiction(failed)))
}

/// The first index at which two logs differ, and must not.
fn first_difference(one: &Life, other: &Life) -> Option<u64> {
    let mut both =
        (one.base.0 + 1..=one.last().0).filter_map(|index| Some((index, one.entry(index)?, other.entry(index)?)));
    let shared = both.clone().rfind(|(_, own, theirs)| own.0 == theirs.0).map_or(0, |(index, ..)| index);
    let (index, ..) = both.find(|(_, own, theirs)| own != theirs)?;
    (index <= shared.max(one.commit.min(other.commit))).then_some(index)
}

/// True if the event raises a commit index to this index, or past it.
fn commits(event: &Event, index: u64) -> bool {
    event.kind == "commit" && event.number_of("before") < Some(index) && event.number_of("index") >= Some(index)
}

/// A new leader lacks a committed entry; or the most up-to-date server that lacks it could be elected.
pub(super) fn incomplete(failed: &Failed<'_>) -> Option<Story> {
    let all = failed.before.iter().filter(|event| event.kind == "commit");
    let commit = all.rev().max_by_key(|event| event.number_of("index"))?;
    let (by, index) = (node_of(commit)?, commit.number_of("index")?);
    let committed = failed.life(by, commit)?.entry(index)?;
    let lives = (0..failed.servers as u64).filter_map(|server| Some((server, failed.now(server)?)));
    let lacking = lives.filter(|(_, life)| life.base.0 < index && life.entry(index) != Some(committed));
    let (server, life) =
        lacking.max_by_key(|(server, life)| (Some(*server) == failed.server(), life.last().1, life.last().0))?;
    let has = match life.entry(index) {
        Some((term, _)) => format!("S{server} has {}", entry(index, term)),
        None => format!("S{server} has {}", log(life.last())),
    };
    let text = format!("S{by} commits {}", entry(index, committed.0));
    let steps = [
        failed.stored(by, index, commit),
        Some(step(commit, text.clone())).filter(|step| step.at < failed.end.at),
        failed.stored(server, index.min(life.last().0), failed.end),
        failed.occasion(failed.end),
    ];
    Some(failed.story(steps, vec![entry_fact(commit, by, index, text), entry_fact(failed.end, server, index, has)]))
}

/// What the last leader did with the last command that it appended.
pub(super) fn offered(failed: &Failed<'_>) -> Option<Story> {
    let won = failed.before.iter().rfind(|event| event.kind == "role" && event.text_of("role") == Some("leader"))?;
    let leader = node_of(won)?;
    let append = failed.last(leader, |event| event.kind == "append" && event.number > won.number)?;
    let index = append.number_of("from")?;
    let commit = failed.last(leader, |event| commits(event, index) && event.number > append.number);
    let steps = [Some(won), Some(append), commit].map(|event| said(failed.record, event?));
    Some(failed.story(steps.into_iter().chain([failed.occasion(append)]), Vec::new()))
}
