//! An entry that is committed without the right to.
//!
//! Boundary: as `mod.rs`.

use super::failed::{entry_fact, fact};
use super::{Fact, Failed, Field, Story, step};
use crate::events::node_of;
use crate::events::words::numbers;

/// A leader commits an entry of an older term by counting the servers that have it: Figure 8.
pub(super) fn committed_too_early(failed: &Failed<'_>) -> Option<Story> {
    let leader = failed.end.number_of("server").or(failed.end.node.map(|node| node.0.into()))?;
    let commit = failed.last(leader, |event| event.kind == "commit")?;
    let index = commit.number_of("index")?;
    let life = failed.life(leader, commit)?;
    let entry = life.entry(index)?;
    let (entry_term, term) = (entry.0, life.term);
    if life.role != "leader" || entry_term >= term {
        return None;
    }
    let won = failed.last(leader, |event| event.kind == "role" && event.text_of("role") == Some("leader"))?;
    // The leader of that term has received it from a client.
    let received = failed.before.iter().find(|event| {
        let first = event.number_of("from").unwrap_or_default();
        let at = index.checked_sub(first).and_then(|at| usize::try_from(at).ok());
        event.kind == "append"
            && at.is_some_and(|at| {
                (numbers(event, "terms").get(at), numbers(event, "digests").get(at))
                    == (Some(&entry_term), Some(&entry.1))
            })
    });
    let mut steps = Vec::new();
    if let Some(received) = received {
        let first = node_of(received)?;
        steps.push(step(received, format!("S{first} receives entry {index} in term {entry_term}")));
        let over = failed.end_of_office(first, received).filter(|over| over.number < won.number);
        steps.extend(over.map(|over| match over.kind {
            "crash" => step(over, format!("S{first} crashes")),
            _ => step(over, format!("S{first} is no longer the leader")),
        }));
    }
    let has = failed.life(leader, won).is_some_and(|then| then.entry(index) == Some(entry));
    let with = if has { format!(", and has entry {index} in its log") } else { String::new() };
    steps.push(step(won, format!("S{leader} becomes the leader of term {term}{with}")));
    let confirmed = commit
        .causes
        .iter()
        .rev()
        .filter_map(|cause| failed.record.event(*cause))
        .find(|cause| cause.kind == "deliver");
    if let Some((event, peer)) = confirmed.and_then(|event| Some((event, event.number_of("from")?))) {
        let is_other = |(other, _, matched): &&(u64, u64, u64)| ![leader, peer].contains(other) && *matched >= index;
        let have = 2 + failed.now(leader)?.progress.iter().filter(is_other).count();
        let enough = if have * 2 > failed.servers { ", so that a majority has it" } else { "" };
        steps.push(step(event, format!("S{peer} confirms entry {index}{enough}")));
    }
    steps.push(step(commit, format!("S{leader} commits entry {index}, though it is of term {entry_term}")));
    let fact = |event: u64, field, text| Fact {
        event,
        server: leader,
        field,
        index: (field == Field::Entry).then_some(index),
        text,
    };
    Some(Story {
        headline: format!("S{leader} leads term {term} and commits an entry of term {entry_term}"),
        facts: vec![
            fact(won.number, Field::Role, format!("S{leader} leads term {term}")),
            fact(commit.number, Field::Entry, format!("entry {index} is of term {entry_term}")),
        ],
        steps,
        ..Story::default()
    })
}

/// A leader commits an entry that too few servers have confirmed.
pub(super) fn committed_by_few(failed: &Failed<'_>) -> Option<Story> {
    let leader = failed.server()?;
    let commit = failed.just(leader, &["commit"])?;
    let life = failed.now(leader).filter(|life| life.role == "leader")?;
    let index = life.commit;
    let have = 1 + life.progress.iter().filter(|(peer, _, matched)| *peer != leader && *matched >= index).count();
    let mut facts = vec![
        entry_fact(
            commit,
            leader,
            index,
            format!("by its match indexes, entry {index} is on {have} of {} servers", failed.servers),
        ),
        fact(commit, Field::Message, format!("a majority is {}", failed.servers / 2 + 1)),
    ];
    if life.progress.is_empty() || have * 2 > failed.servers {
        facts.clear();
    }
    let steps = [failed.role(leader, commit), failed.stored(leader, index, commit), failed.occasion(commit)];
    Some(failed.story(steps, facts))
}
