//! A request of another server that was answered wrongly: what it asked, and what the receiver had.
//!
//! Boundary: as `mod.rs`. Which answer is right is judged elsewhere.

use labsim::record::Event;

use super::failed::fact;
use super::sentences::{entry, log, said};
use super::{Fact, Failed, Field, Story};
use crate::events::Life;
use crate::events::node_of;
use crate::events::why::origin;
use crate::events::words::numbers;

/// What a request says, and what its receiver has instead.
struct Conflict {
    asked: String,
    own: String,
    /// The index of the entry in which they differ.
    index: Option<u64>,
}

/// From the receiver's own state to its wrong answer. None if no request led to it.
pub(super) fn answered_wrongly(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_request = |event: &&Event| event.kind == "deliver" && event.text_of("leg") == Some("request");
    // A handler has one request. Another thread that answers was woken by one.
    let own = failed.before.iter().filter(is_request).rfind(|event| event.thread == failed.end.thread);
    let arrival = own
        .or_else(|| origin(failed.record, failed.end).filter(is_request))
        .filter(|event| node_of(event) == Some(server))?;
    let (from, term) = (arrival.number_of("from")?, arrival.number_of("term")?);
    let own = failed.life(server, arrival)?;
    let answer = failed.just(server, &["send"]);
    let conflict = match failed.broken.rule {
        Some("AppendEntries.5") => committed(failed, arrival),
        _ if answer.is_some_and(is_refusal) => agreement(arrival, &own, server),
        Some("AppendEntries.3") => removed(failed, arrival).or_else(|| conflict(arrival, &own, server)),
        _ => conflict(arrival, &own, server),
    };

    // How the receiver came to what it has.
    let had = match conflict.as_ref().and_then(|conflict| conflict.index) {
        _ if own.term > term => failed.role(server, arrival),
        Some(index) if index > own.base.0 => failed.stored(server, index, arrival),
        _ => None,
    };
    let has_snapshot = arrival.number_of("prev").is_some_and(|prev| prev <= own.base.0);
    let snapshot =
        failed.last(server, |event| has_snapshot && event.kind == "snapshot" && event.number < arrival.number);
    let is_role = |event: &Event| {
        let is_senders = event.kind == "role" && event.text_of("role") != Some("follower");
        is_senders && event.number_of("term") == Some(term) && event.number < arrival.number
    };
    let events = [snapshot, failed.last(from, is_role), Some(arrival)];
    let facts = conflict.map_or_else(Vec::new, |Conflict { asked, own, index }| {
        vec![fact(arrival, Field::Message, asked), Fact { index, ..fact(arrival, Field::Entry, own) }]
    });
    Some(failed.story(events.map(|event| said(failed.record, event?)).into_iter().chain([had]), facts))
}

/// True if an answer says no.
pub(super) fn is_refusal(answer: &Event) -> bool {
    answer.field("success").or(answer.field("granted")) == Some(&false.into())
}

/// The receiver refuses a request although its log gives no reason to.
fn agreement(arrival: &Event, own: &Life, server: u64) -> Option<Conflict> {
    let id = |index, term| arrival.number_of(index).zip(arrival.number_of(term));
    if let Some((index, term)) = id("prev", "prev_term") {
        let has = own.base == (index, term) || own.entry(index).is_some_and(|(own, _)| own == term);
        let asked = format!("S{server} refuses a request that comes after {}", entry(index, term));
        return has.then(|| Conflict { asked, own: format!("S{server} has that entry"), index: Some(index) });
    }
    let ((index, term), (own_index, own_term)) = (id("last", "last_term")?, own.last());
    ((term, index) >= (own_term, own_index)).then(|| Conflict {
        asked: format!("no vote for {}", log((index, term))),
        own: format!("S{server} has {}, which is no more up to date", log(own.last())),
        index: Some(own_index),
    })
}

/// In what a request and its receiver differ.
fn conflict(arrival: &Event, own: &Life, server: u64) -> Option<Conflict> {
    let number = |name| arrival.number_of(name).unwrap_or_default();
    let (term, last) = (number("term"), own.last());
    if term < own.term {
        let asked = format!("the request is of term {term}");
        return Some(Conflict { asked, own: format!("S{server} is in term {}", own.term), index: None });
    }
    let has = |index| own.entry(index).map(|(term, _)| term);
    match arrival.text_of("method")? {
        "RequestVote" => {
            let theirs = (number("last_term"), number("last"));
            (theirs < (last.1, last.0)).then(|| Conflict {
                asked: format!("the candidate's last entry: {}", entry(theirs.1, theirs.0)),
                own: format!("S{server}'s last entry: {}", entry(last.0, last.1)),
                index: Some(last.0),
            })
        }
        "AppendEntries" => {
            let prev = number("prev");
            let expected =
                std::iter::once((prev, number("prev_term"))).chain((prev + 1..).zip(numbers(arrival, "terms")));
            // What its snapshot covers is the same everywhere.
            let mut expected = expected.filter(|(index, _)| *index > own.base.0);
            let (index, theirs) = expected.find(|(index, term)| has(*index) != Some(*term))?;
            let what = if index == prev { "the request comes after" } else { "the request has" };
            let asked = format!("{what} {}", entry(index, theirs));
            Some(match has(index) {
                Some(own) => {
                    Conflict { asked, own: format!("S{server} has {} there", entry(index, own)), index: Some(index) }
                }
                None => {
                    Conflict { asked, own: format!("S{server}'s log ends with entry {}", last.0), index: Some(last.0) }
                }
            })
        }
        "InstallSnapshot" => {
            let theirs = number("last");
            let own = if own.base.0 >= theirs { own.base.0 } else { own.commit };
            (own >= theirs).then(|| Conflict {
                asked: format!("the snapshot goes up to entry {theirs}"),
                own: format!("S{server} has committed up to entry {own}"),
                index: None,
            })
        }
        _ => None,
    }
}

/// The receiver has committed more than the request has confirmed.
fn committed(failed: &Failed<'_>, arrival: &Event) -> Option<Conflict> {
    let server = failed.server()?;
    let commit = failed.last(server, |event| event.kind == "commit" && event.number > arrival.number)?;
    let (index, last) =
        (commit.number_of("index")?, arrival.number_of("prev")? + numbers(arrival, "terms").len() as u64);
    (index > last).then(|| Conflict {
        asked: format!("the request ends with entry {last}"),
        own: format!("S{server} commits up to entry {index}"),
        index: None,
    })
}

/// The first entry that the receiver has removed, although the request has no other in its place.
fn removed(failed: &Failed<'_>, arrival: &Event) -> Option<Conflict> {
    let server = failed.server()?;
    let removal = failed.just(server, &["truncate"]).filter(|event| event.number > arrival.number)?;
    let index = removal.number_of("from")?;
    let asked = format!("the request has no other entry {index}");
    Some(Conflict { asked, own: format!("S{server} removes entry {index}"), index: Some(index) })
}

#[cfg(test)]
mod tests {
    use labsim::record::Value;

    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;
    use crate::story::Story;

    /// S1 is in term 1 with the entries 1 to 3. S0 sends it a request of `term`, and `rule` is broken by the answer.
    fn story(rule: &'static str, method: &'static str, term: u64, fields: &[(&'static str, Value)]) -> Story {
        let mut written = Written::default();
        for server in 0..3 {
            written.boots(server, 1, 0);
        }
        written.appends(1, 0, 1, &[1, 1, 1]);
        let role = if method == "RequestVote" { "candidate" } else { "leader" };
        written.add(0, "role", 0, &[("role", role.into()), ("term", term.into())]);
        let fields = [&[("term", Value::Number(term))], fields].concat();
        let arrival = written.message("deliver", (0, 1), (method, "request", 7), 0, &fields);
        written.add(1, "violation", arrival, &[]);
        Story::of(&written.record(), 3, Some(&Broken::new(Kind::Safety, rule, "S1 accepts it at 0.008s")))
    }

    fn said(story: &Story) -> (Vec<&str>, Vec<&str>) {
        let facts = story.facts.iter().map(|fact| &*fact.text).collect();
        (story.steps.iter().map(|step| &*step.text).collect(), facts)
    }

    #[test]
    fn an_append_that_should_be_refused_has_both_entries() {
        let fields = |terms: &[u64], prev_term: u64| {
            [("prev", Value::Number(2)), ("prev_term", prev_term.into()), ("terms", terms.to_vec().into())]
        };
        let other = story("AppendEntries.2", "AppendEntries", 3, &fields(&[3], 2));
        assert_eq!(
            said(&other),
            (
                vec![
                    "S1 adds entry 2 of term 1 to its log",
                    "S0 becomes the leader of term 3",
                    "S0 sends S1 entry 3, after entry 2 of term 2",
                    "S1 accepts it",
                ],
                vec!["the request comes after entry 2 of term 2", "S1 has entry 2 of term 1 there"]
            )
        );
        let kept = story("AppendEntries.3", "AppendEntries", 3, &fields(&[3, 3], 1));
        assert_eq!(said(&kept).1, ["the request has entry 3 of term 3", "S1 has entry 3 of term 1 there"]);
        let lacking = story("AppendEntries.4", "AppendEntries", 3, &fields(&[1, 3], 1));
        assert_eq!(said(&lacking).1, ["the request has entry 4 of term 3", "S1's log ends with entry 3"]);
    }

    #[test]
    fn a_vote_that_should_be_refused_has_both_logs_or_terms() {
        let older = [("last", Value::Number(2)), ("last_term", Value::Number(1))];
        let shorter = story("RequestVote.2", "RequestVote", 2, &older);
        assert_eq!(
            said(&shorter),
            (
                vec![
                    "S1 adds entry 3 of term 1 to its log",
                    "S0 becomes a candidate in term 2",
                    "S0 asks S1 for its vote in term 2, and says that it has a log that ends with entry 2 of term 1",
                    "S1 accepts it",
                ],
                vec!["the candidate's last entry: entry 2 of term 1", "S1's last entry: entry 3 of term 1"]
            )
        );
        let late = story("RequestVote.1", "RequestVote", 0, &older);
        assert_eq!(said(&late).1, ["the request is of term 0", "S1 is in term 1"]);
    }
}
