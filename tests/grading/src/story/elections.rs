//! A wait for a leader, or leaders that follow each other.
//!
//! Boundary: as `mod.rs`. How each election went is in `contacts.rs`.

use std::collections::BTreeMap;

use labsim::record::Event;

use super::contacts::Election;
use super::sentences::listed;
use super::{Fact, Failed, Field, Relation, Story, step};
use crate::events::complete::TOGETHER;
use crate::events::node_of;

/// Two intervals count as equal if they differ by less.
const ALIKE_US: u128 = 3_000;
/// How many of the first terms have a step. The last one has one too.
const FIRST_TERMS_SHOWN: usize = 2;

/// Elections that nobody wins, or no elections at all. None if one leader lasted.
pub(super) fn without_leader(failed: &Failed<'_>) -> Option<Story> {
    let since = failed.broken.waited_since?;
    let reaches_one = |server: u64| !failed.fold.joined_to(server).is_empty();
    let elections = failed.contacts.elections.iter().filter(|one| one.at >= since && reaches_one(one.candidate));
    let won = elections.filter(|election| election.is_won).count();
    if failed.broken.rule != Some("NoLeader") && won < 2 {
        return None;
    }
    // Becoming a candidate again changes the term only: the vote shows it.
    let mut terms: BTreeMap<u64, Vec<&Event>> = BTreeMap::new();
    for vote in failed.before.iter().filter(|event| event.at >= since && event.kind == "vote") {
        let candidate = vote.number_of("candidate").filter(|candidate| Some(*candidate) == node_of(vote));
        if candidate.is_some_and(reaches_one) {
            terms.entry(vote.number_of("term")?).or_default().push(vote);
        }
    }
    let fault = failed.before.iter().rev().find(|event| event.at <= since && matches!(event.kind, "cut" | "crash"));
    // A fault that was repaired before the wait began explains nothing.
    let is_over = |fault: &Event| {
        let repairs = if fault.kind == "cut" { "heal" } else { "restart" };
        failed.before.iter().any(|event| event.kind == repairs && event.at > fault.at + TOGETHER && event.at <= since)
    };
    let mut steps = Vec::new();
    steps.extend(fault.filter(|fault| !is_over(fault)).and_then(|fault| match fault.kind {
        "crash" => Some(step(fault, format!("S{} crashes", node_of(fault)?))),
        _ => Some(step(fault, cut_off(failed, fault)?)),
    }));
    let shown = |at: usize| at < FIRST_TERMS_SHOWN || at + 1 == terms.len();
    let chosen = terms.iter().enumerate().filter(|(at, _)| shown(*at));
    steps.extend(chosen.map(|(_, (term, votes))| step(votes[0], round(failed, *term, votes))));
    let lasted = failed.end.at.saturating_sub(since).as_secs_f64();
    let (headline, end) = match (terms.len(), won) {
        (0, _) => (format!("No connected server becomes a candidate for {lasted:.1} s"), "Still none does".to_owned()),
        (1, 0) => (format!("Nobody wins an election for {lasted:.1} s"), "Nobody has won".to_owned()),
        (count, 0) => (
            format!("Nobody wins an election for {lasted:.1} s"),
            format!("Nobody has won, in {count} terms since {:.1} s", since.as_secs_f64()),
        ),
        (count, _) => (String::new(), format!("In {count} terms {won} elections were won")),
    };
    steps.push(failed.last_step(end));
    Some(Story {
        headline,
        facts: same_intervals(&terms).filter(|_| won == 0).unwrap_or_default(),
        relation: Relation::Same,
        steps,
        since_us: u64::try_from(since.as_micros()).ok(),
        ..Story::default()
    })
}

/// The elections of a term, in words.
fn round(failed: &Failed<'_>, term: u64, votes: &[&Event]) -> String {
    let candidates: Vec<u64> = votes.iter().filter_map(|vote| node_of(vote)).collect();
    let elections: Vec<&Election> = failed.contacts.elections.iter().filter(|one| one.term == term).collect();
    match (&candidates[..], &elections[..]) {
        ([candidate], [election]) if election.candidate == *candidate => election.to_string(),
        ([candidate], []) if failed.record.dropped == 0 => {
            format!("S{candidate} becomes a candidate in term {term}, and asks no server for its vote")
        }
        ([candidate], _) => format!("S{candidate} becomes a candidate in term {term}"),
        _ => format!("{} become candidates in term {term}; each votes for itself", listed(&candidates)),
    }
}

/// The servers that reach no majority after a link was cut, in words.
fn cut_off(failed: &Failed<'_>, fault: &Event) -> Option<String> {
    let fold = failed.fold_after(fault);
    let reached = |server: u64| 1 + fold.joined_to(server).iter().filter(|peer| !fold.down[**peer as usize]).count();
    let alone: Vec<u64> = (0..failed.servers as u64).filter(|server| reached(*server) * 2 <= failed.servers).collect();
    match &alone[..] {
        [] => None,
        [one] => Some(format!("S{one} is cut off from the others")),
        all if all.len() == failed.servers => Some("No majority of servers is connected".to_owned()),
        all => Some(format!("{} are cut off from a majority", listed(all))),
    }
}

/// Two servers that become candidates at equal intervals will do so for ever.
fn same_intervals(terms: &BTreeMap<u64, Vec<&Event>>) -> Option<Vec<Fact>> {
    let mut times: BTreeMap<u64, Vec<&Event>> = BTreeMap::new();
    terms.values().flatten().for_each(|vote| times.entry(node_of(vote).unwrap_or_default()).or_default().push(vote));
    let interval = |votes: &[&Event]| {
        let gaps: Vec<u128> = votes.windows(2).map(|pair| (pair[1].at - pair[0].at).as_micros()).collect();
        let first = *gaps.first()?;
        (gaps.len() > 1 && gaps.iter().all(|gap| gap.abs_diff(first) < ALIKE_US)).then_some(first)
    };
    let steady: Vec<(u64, &Vec<&Event>, u128)> =
        times.iter().filter_map(|(server, votes)| Some((*server, votes, interval(votes)?))).collect();
    let [one, other, ..] = steady[..] else { return None };
    let fact = |(server, votes, gap): (u64, &Vec<&Event>, u128)| Fact {
        event: votes[1].number,
        server,
        field: Field::Role,
        index: None,
        text: format!("S{server} asks for votes every {} ms", (gap + 500) / 1000),
    };
    (one.2.abs_diff(other.2) < ALIKE_US).then(|| vec![fact(one), fact(other)])
}
