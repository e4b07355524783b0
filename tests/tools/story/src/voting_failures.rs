//! Explains voting failures: a second vote in a term, a leader with too few votes, and two leaders in one term.

use std::collections::BTreeMap;

use raft_interface::{ServerId, Term};

use super::failed_run::{Event, fact};
use super::sentences::whom;
use super::{FailedRun, Field, Relation, Story, step};
use crate::events::RaftEvent::{self, Crash, Vote};
use crate::events::{Body, Message};
use grading::check::Code;
use grading::model::quorum::majority_of;

/// Explains a failure in which a server votes twice in one term.
pub(super) fn second_vote(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let second = failed.last(server, is!(Vote { candidate: Some(_), .. }))?;
    let (other, term) = vote(second)?;
    let first = failed.last_before(server, second, |event| vote(event).is_some_and(|(_, then)| then == term))?;
    let one = vote(first).map(|(one, _)| one).filter(|one| *one != other)?;
    let crash = failed.last_before(server, second, is!(Crash)).filter(|crash| crash.number > first.number);
    let asks_for_vote = |message: Message<'_>| matches!(message.body, Body::VoteRequest { .. });
    let request = failed.trace.origin(second).filter(|cause| cause.arrived().is_some_and(asks_for_vote));
    let steps = [
        failed.described(first),
        crash.and_then(|crash| failed.described(crash)),
        request.map(|request| step(request, format!("{other} asks it for its vote in term {term}"))),
    ];
    let votes =
        |event, candidate| fact(event, Field::Vote, format!("votes for {} in term {term}", whom(server, candidate)));
    Some(Story {
        headline: format!("{server} votes twice in term {term}"),
        facts: vec![votes(first, one), votes(second, other)],
        ..failed.story_until(steps, step(second, format!("{server} votes for {} too", whom(server, other))))
    })
}

/// Explains a failure in which a server withdraws its vote within a term, or carries it over into the next term.
pub(super) fn vote_changed(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = failed.last(server, is!(Vote { .. }))?;
    let first = failed.last_before(server, change, is!(Vote { .. }))?;
    let (candidate, then) = vote(first)?;
    let (does, relation) = match change.what {
        Vote { candidate: None, term } if term == then => {
            (format!("withdraws its vote in term {term}"), Relation::Differs)
        }
        Vote { candidate: Some(same), term } if same == candidate => {
            (format!("carries that vote into term {term}"), Relation::Same)
        }
        _ => return None,
    };
    let votes = failed.described(first)?;
    Some(Story {
        facts: vec![fact(first, Field::Vote, votes.text.clone()), fact(change, Field::Vote, format!("it {does}"))],
        relation,
        ..failed.story_until([Some(votes), failed.occasion(change)], step(change, format!("{server} {does}")))
    })
}

/// Explains a failure in which a server leads without a majority of votes, or does not lead although it has one.
pub(super) fn miscounted(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_unused = failed.finding.code == Code::MajorityNotUsed;
    let term = failed.finding.term.or_else(|| failed.last(server, |event| event.won_term().is_some())?.won_term())?;
    // A candidate that has not used its majority is found out by its next candidacy.
    let term = term.checked_sub(is_unused.into())?;
    // The vote and the role may come later, in the same critical section.
    let begun = failed.last(server, is!(RaftEvent::Term { term: begun, .. } if begun == term))?;
    let mut steps =
        vec![Some(step(begun, format!("{server} becomes a candidate in term {term} and votes for itself")))];
    steps.extend(failed.events_of(server).filter(|event| event.number > begun.number).map(|event| {
        let reply = granted(event)?;
        let given = Some(term_of_vote(failed, reply)).filter(|given| *given <= term)?;
        let of = if given == term { String::new() } else { format!(" from term {given}") };
        let with = if given == reply.term { String::new() } else { format!(", in a reply with term {}", reply.term) };
        Some(step(event, format!("{}'s vote{of} arrives{with}", reply.from)))
    }));
    // The watcher also counts the votes that were granted and have not arrived.
    let arrived = votes(failed, server, term).len() + 1;
    let given = failed.finding.actual.and_then(|count| usize::try_from(count).ok()).unwrap_or(arrived);
    let all = failed.cluster.configuration(server).members().count();
    let of_which = if arrived < given { format!(", of which it has received {arrived}") } else { String::new() };
    let last = match failed.last(server, |event| event.won_term() == Some(term)).filter(|_| !is_unused) {
        Some(won) => step(won, format!("{server} becomes the leader with {given} of {all} votes{of_which}")),
        None if is_unused => {
            failed.last_step(format!("{server} has {given} of {all} votes but does not become the leader"))
        }
        None => failed.last_step(format!("{server} acts as the leader with {given} of {all} votes{of_which}")),
    };
    let though = if is_unused { "it is not the leader, though " } else { "" };
    let texts = [format!("{server} has {given} of {all} votes"), format!("{though}a majority is {}", majority_of(all))];
    Some(Story { facts: failed.facts(Field::Role, texts), ..failed.story_until(steps, last) })
}

/// Explains a failure in which two servers lead the same term.
pub(super) fn two_leaders(failed: &FailedRun<'_>) -> Option<Story> {
    let second = failed.before.iter().rfind(|event| event.won_term().is_some())?;
    let (term, other) = (second.won_term()?, second.node?);
    let first = failed.before.iter().find(|event| event.won_term() == Some(term) && event.node != Some(other))?;
    let one = first.node?;
    // A server has voted for both, or one of them has counted wrong.
    let (for_one, for_other) = (votes(failed, one, term), votes(failed, other, term));
    let mut steps = match for_one.iter().find_map(|(voter, vote)| Some((voter, vote, for_other.get(voter)?))) {
        Some((voter, vote, again)) => {
            vec![
                step(vote, format!("{voter} has voted for {one}")),
                step(again, format!("{voter} has voted for {other} too")),
            ]
        }
        None => {
            let arrivals = for_one.iter().map(|vote| (one, vote)).chain(for_other.iter().map(|vote| (other, vote)));
            arrivals.map(|(leader, (voter, vote))| step(vote, format!("{voter}'s vote for {leader} arrives"))).collect()
        }
    };
    steps.extend(failed.described(first));
    let does = if second.sent().is_some() { "acts as" } else { "becomes" };
    let without = if for_other.is_empty() && failed.trace.record.dropped == 0 {
        ", although it has received no vote in that term"
    } else {
        ""
    };
    let last = step(second, format!("{other} {does} the leader of term {term} too{without}"));
    let leads = |event, server| fact(event, Field::Role, format!("{server} leads term {term}"));
    Some(Story {
        headline: format!("{one} and {other} both lead term {term}"),
        facts: vec![leads(first, one), leads(second, other)],
        relation: Relation::Same,
        ..failed.story_until(steps.into_iter().map(Some), last)
    })
}

/// The candidate for which a server votes with this event, and the term.
fn vote(event: Event<'_>) -> Option<(ServerId, Term)> {
    if let Vote { candidate, term } = event.what { Some((candidate?, term)) } else { None }
}

/// Returns the reply if this event delivers a granted vote to a candidate.
fn granted(event: Event<'_>) -> Option<Message<'_>> {
    event.arrived().filter(|reply| reply.body == Body::VoteReply { granted: true })
}

/// Returns the term in which a vote was given. That is the term of its request, whichever term the reply has.
fn term_of_vote(failed: &FailedRun<'_>, reply: Message<'_>) -> Term {
    failed.request_of(reply).and_then(|sent| sent.sent()).map_or(reply.term, |request| request.term)
}

/// Returns the first vote from each other server that has reached `candidate` for `term`.
fn votes<'a>(failed: &FailedRun<'a>, candidate: ServerId, term: Term) -> BTreeMap<ServerId, Event<'a>> {
    let voter = |event| {
        granted(event)
            .filter(|vote| term_of_vote(failed, *vote) == term && vote.from != candidate)
            .map(|vote| (vote.from, event))
    };
    failed.events_of(candidate).rev().filter_map(voter).collect()
}

#[cfg(test)]
mod tests {
    use labsim::record::Value;

    use crate::Story;
    use crate::events::testing::Written;
    use grading::check::{Kind, Violation};

    /// Returns the explanation of hand-written `elections` in term 2, each a candidate with its voters. The candidates
    /// in `leads` become leaders.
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
        Story::of(&written.record(), 3, Some(&Violation::new(Kind::Safety, rule, "it leads")))
    }

    fn described(story: &Story) -> (Vec<&str>, Vec<&str>) {
        let facts = story.facts.iter().map(|fact| &*fact.text).collect();
        (story.steps.iter().map(|step| &*step.text).collect(), facts)
    }

    #[test]
    fn a_leader_without_a_majority_has_its_votes_counted() {
        assert_eq!(
            described(&story("Candidates.2", &[(0, &[])], &[0])),
            (
                vec![
                    "S0 becomes a candidate in term 2 and votes for itself",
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
            described(&both).0,
            [
                "S2 has voted for S0",
                "S0 becomes the leader of term 2",
                "S2 has voted for S1 too",
                "S1 becomes the leader of term 2 too",
            ]
        );
        let alone = story("Figure3.ElectionSafety", &[(0, &[2]), (1, &[])], &[0, 1]);
        assert_eq!(
            described(&alone).0,
            [
                "S2's vote for S0 arrives",
                "S0 becomes the leader of term 2",
                "S1 becomes the leader of term 2 too, although it has received no vote in that term"
            ]
        );
    }
}
