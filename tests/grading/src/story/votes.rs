//! Votes: a second one in a term, too few for a leader, and two leaders of one term.
//!
//! Boundary: as `mod.rs`.

use std::collections::BTreeMap;

use labsim::record::Event;

use super::failed::fact;
use super::{Fact, Failed, Field, Relation, Story, at_most, step};
use crate::events::node_of;
use crate::events::words::is;

/// A server votes twice in one term.
pub(super) fn second_vote(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_vote = |event: &Event| event.kind == "vote" && event.number_of("candidate").is_some();
    let second = failed.last(server, is_vote)?;
    let term = second.number_of("term")?;
    let first = failed.last(server, |event| {
        is_vote(event) && event.number < second.number && event.number_of("term") == Some(term)
    })?;
    let candidate = |vote: &Event| vote.number_of("candidate");
    let (one, other) = (candidate(first)?, candidate(second)?);
    if one == other {
        return None;
    }
    let whom = |candidate: u64| if candidate == server { "itself".to_owned() } else { format!("S{candidate}") };
    let mut steps = vec![step(first, format!("S{server} votes for {} in term {term}", whom(one)))];
    let between = |event: &&Event| event.number > first.number && event.number < second.number;
    let crash =
        failed.before.iter().filter(between).find(|event| event.kind == "crash" && node_of(event) == Some(server));
    steps.extend(crash.map(|crash| step(crash, format!("S{server} crashes, and starts again"))));
    let request =
        second.causes.iter().filter_map(|cause| failed.record.event(*cause)).find(|cause| cause.kind == "deliver");
    steps.extend(request.map(|request| step(request, format!("S{other} asks it for its vote in term {term}"))));
    steps.push(step(second, format!("S{server} votes for {} too", whom(other))));
    let fact = |vote: &Event, whom: String| Fact {
        event: vote.number,
        server,
        field: Field::Vote,
        index: None,
        text: format!("votes for {whom} in term {term}"),
    };
    Some(Story {
        headline: format!("S{server} votes twice in term {term}"),
        facts: vec![fact(first, whom(one)), fact(second, whom(other))],
        steps,
        ..Story::default()
    })
}

/// A server takes its vote back within a term, or takes it along into the next one.
pub(super) fn vote_changed(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = failed.last(server, |event| event.kind == "vote")?;
    let first = failed.last(server, |event| event.kind == "vote" && event.number < change.number)?;
    let (candidate, then, now) = (first.number_of("candidate")?, first.number_of("term")?, change.number_of("term")?);
    let does = match change.number_of("candidate") {
        None if then == now => format!("withdraws its vote of term {now}"),
        Some(same) if same == candidate && then < now => format!("has that vote in term {now} too"),
        _ => return None,
    };
    let votes = format!("S{server} votes for S{candidate} in term {then}");
    let steps =
        [Some(step(first, votes.clone())), failed.occasion(change), Some(step(change, format!("S{server} {does}")))];
    Some(Story {
        facts: vec![fact(first, Field::Vote, votes), fact(change, Field::Vote, format!("it {does}"))],
        relation: if then == now { Relation::Differs } else { Relation::Same },
        steps: at_most(steps.into_iter().flatten().collect()),
        ..Story::default()
    })
}

/// A server leads without the votes of a majority, or does not lead although it has them.
pub(super) fn miscounted(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let own = failed.last(server, |event| event.kind == "role" && event.text_of("role") == Some("leader"));
    let term = match own {
        Some(role) if failed.life(server, failed.end)?.role == "leader" => role.number_of("term")?,
        // It has become a candidate again, in the next term.
        _ => failed.life(server, failed.end)?.term.checked_sub(1)?,
    };
    let votes = votes(failed, server, term);
    // The vote and the role may come later, in the same critical section.
    let begun = failed.last(server, |event| event.kind == "term" && event.number_of("term") == Some(term))?;
    let mut steps = vec![step(begun, format!("S{server} becomes a candidate in term {term}, and votes for itself"))];
    steps.extend(votes.iter().map(|(voter, event)| step(event, format!("S{voter}'s vote arrives"))));
    let is_late = |event: &&Event| {
        event.number > begun.number && is_vote_for(event, server) && event.number_of("term") != Some(term)
    };
    steps.extend(failed.before.iter().filter(is_late).filter_map(|event| {
        let (voter, of) = (event.number_of("from")?, event.number_of("term")?);
        Some(step(event, format!("S{voter}'s vote of term {of} arrives")))
    }));
    let leads = own.filter(|role| role.number_of("term") == Some(term));
    let (given, all) = (votes.len() + 1, failed.servers);
    steps.push(match leads {
        Some(role) => step(role, format!("S{server} becomes the leader with {given} of {all} votes")),
        None => failed.last_step(format!("S{server} has {given} of {all} votes, and does not become the leader")),
    });
    let fact = |text| Fact { event: failed.end.number, server, field: Field::Role, index: None, text };
    Some(Story {
        facts: vec![
            fact(format!("S{server} has {given} of {all} votes")),
            fact(format!(
                "{}a majority is {}",
                if leads.is_some() { "" } else { "it does not lead, though " },
                all / 2 + 1
            )),
        ],
        steps: at_most(steps),
        ..Story::default()
    })
}

/// Two servers lead the same term.
pub(super) fn two_leaders(failed: &Failed<'_>) -> Option<Story> {
    let is_leader = |event: &&Event| event.kind == "role" && event.text_of("role") == Some("leader");
    let second = failed.before.iter().rev().find(is_leader)?;
    let (term, other) = (second.number_of("term")?, node_of(second)?);
    let is_first = |event: &&Event| event.number_of("term") == Some(term) && node_of(event) != Some(other);
    let first = failed.before.iter().filter(is_leader).find(is_first)?;
    let one = node_of(first)?;
    // Somebody has voted for both, or one of them has counted wrong.
    let (for_one, for_other) = (votes(failed, one, term), votes(failed, other, term));
    let mut steps = vec![step(first, format!("S{one} becomes the leader of term {term}"))];
    let both = for_one.iter().find_map(|(voter, vote)| Some((*voter, *vote, *for_other.get(voter)?)));
    if let Some((voter, vote, again)) = both {
        steps.push(step(vote, format!("S{voter} has voted for S{one}")));
        steps.push(step(again, format!("S{voter} has voted for S{other} too")));
    } else {
        steps.extend(for_other.iter().map(|(voter, vote)| step(vote, format!("S{voter}'s vote for S{other} arrives"))));
    }
    steps.push(step(second, format!("S{other} becomes the leader of term {term} too")));
    let fact = |event: &Event, server| Fact {
        event: event.number,
        server,
        field: Field::Role,
        index: None,
        text: format!("S{server} leads term {term}"),
    };
    Some(Story {
        headline: format!("S{one} and S{other} both lead term {term}"),
        facts: vec![fact(first, one), fact(second, other)],
        relation: Relation::Same,
        steps: at_most(steps),
        ..Story::default()
    })
}

/// A vote reaches this candidate.
fn is_vote_for(event: &Event, candidate: u64) -> bool {
    event.kind == "deliver"
        && event.text_of("method") == Some("RequestVote")
        && is(event, "granted")
        && event.number_of("to") == Some(candidate)
}

/// The votes of a term that have reached a candidate: the first from each server, its own apart.
fn votes<'a>(failed: &Failed<'a>, candidate: u64, term: u64) -> BTreeMap<u64, &'a Event> {
    let mut votes = BTreeMap::new();
    let is_vote = |event: &&Event| is_vote_for(event, candidate) && event.number_of("term") == Some(term);
    for vote in failed.before.iter().filter(is_vote) {
        votes.entry(vote.number_of("from").unwrap_or_default()).or_insert(vote);
    }
    votes
}

#[cfg(test)]
mod tests {
    use labsim::record::Value;

    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;
    use crate::story::Story;

    /// Candidates in term 2, each with its voters; those in `leads` become leaders.
    fn story(rule: &'static str, elections: &[(u32, &[u32])], leads: &[u32]) -> Story {
        let mut written = Written::default();
        for server in 0..3 {
            written.boots(server, 1, 0);
        }
        let term = ("term", Value::Number(2));
        for (candidate, voters) in elections {
            written.add(*candidate, "term", 0, std::slice::from_ref(&term));
            written.add(*candidate, "vote", 0, &[("candidate", (*candidate).into()), term.clone()]);
            for voter in *voters {
                let fields = [term.clone(), ("granted", true.into())];
                written.message("deliver", (*voter, *candidate), ("RequestVote", "reply", 9), 0, &fields);
            }
            if leads.contains(candidate) {
                written.add(*candidate, "role", 0, &[("role", "leader".into()), term.clone()]);
            }
        }
        let last = elections.last().map_or(0, |(candidate, _)| *candidate);
        written.add(last, "violation", 0, &[]);
        Story::of(&written.record(), 3, Some(&Broken::new(Kind::Safety, rule, "it leads at 0.009s")))
    }

    fn said(story: &Story) -> (Vec<&str>, Vec<&str>) {
        let facts = story.facts.iter().map(|fact| &*fact.text).collect();
        (story.steps.iter().map(|step| &*step.text).collect(), facts)
    }

    #[test]
    fn a_leader_without_a_majority_has_its_votes_counted() {
        assert_eq!(
            said(&story("Candidates.2", &[(0, &[])], &[0])),
            (
                vec![
                    "S0 becomes a candidate in term 2, and votes for itself",
                    "S0 becomes the leader with 1 of 3 votes"
                ],
                vec!["S0 has 1 of 3 votes", "a majority is 2"]
            )
        );
    }

    #[test]
    fn two_leaders_of_a_term_have_the_votes_of_one_server() {
        let both = story("Figure3.ElectionSafety", &[(0, &[2]), (1, &[2])], &[0, 1]);
        assert_eq!(both.headline, "S0 and S1 both lead term 2");
        assert_eq!(
            said(&both).0,
            [
                "S2 has voted for S0",
                "S0 becomes the leader of term 2",
                "S2 has voted for S1 too",
                "S1 becomes the leader of term 2 too",
            ]
        );
        let alone = story("Figure3.ElectionSafety", &[(0, &[2]), (1, &[])], &[0, 1]);
        assert_eq!(said(&alone).0, ["S0 becomes the leader of term 2", "S1 becomes the leader of term 2 too"]);
    }
}
