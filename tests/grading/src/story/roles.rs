//! A role that a server takes, keeps or claims without a reason.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::failed::{entry_fact, fact};
use super::sentences::{entry, said};
use super::{Failed, Field, Relation, Story, step};
use crate::events::node_of;

/// The last change of a server's role or term: what it was before, and what led to the change.
pub(super) fn changed(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change = failed.last(server, |event| matches!(event.kind, "role" | "term"))?;
    let (then, now) = (failed.life_before(change)?, failed.now(server)?);
    let is_higher = |event: &Event| event.kind == "deliver" && event.number_of("term") > Some(then.term);
    let is = fact(change, Field::Role, format!("S{server} is a {} in term {}", now.role, now.term));
    let facts = if then.role == "leader" && failed.record.dropped == 0 && failed.last(server, is_higher).is_none() {
        vec![
            fact(
                change,
                Field::Message,
                format!("S{server} has won term {}, and has heard of no later one", then.term),
            ),
            is,
        ]
    } else if now.role != "follower" && now.vote != Some(server) {
        vec![is, fact(change, Field::Vote, "it has not voted for itself".to_owned())]
    } else {
        Vec::new()
    };
    Some(failed.story([failed.role(server, change), failed.occasion(change), failed.role(server, failed.end)], facts))
}

/// A leader takes a higher term on, and does not step down.
pub(super) fn kept(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let change =
        failed.last(server, |event| matches!(event.kind, "role" | "term")).filter(|event| event.kind == "term")?;
    let term = failed.now(server).filter(|life| life.role == "leader")?.term;
    let has_won = |event: &&Event| {
        event.kind == "role" && event.text_of("role") == Some("leader") && event.number_of("term") == Some(term)
    };
    let winner = failed.before.iter().find(has_won);
    let leads = |event: &Event| Some(fact(event, Field::Role, format!("S{} leads term {term}", node_of(event)?)));
    let facts = winner.and_then(|winner| Some(vec![leads(winner)?, leads(change)?])).unwrap_or_default();
    let steps = [
        failed.role(server, change),
        winner.and_then(|winner| said(failed.record, winner)),
        failed.occasion(change),
        Some(step(change, format!("S{server} takes term {term} on, and stays a leader"))),
    ];
    Some(Story { relation: Relation::Same, ..failed.story(steps, facts) })
}

/// A request that does not fit the role, the term or the log of its sender.
pub(super) fn wrong_request(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let sent = failed.just(server, &["send"]).filter(|sent| sent.text_of("leg") == Some("request"))?;
    let (life, term) = (failed.now(server)?, sent.number_of("term")?);
    let id = |index, term| sent.number_of(index).zip(sent.number_of(term));
    let claimed = id("prev", "prev_term").or(id("last", "last_term"))?;
    let (role, own) = match sent.text_of("method")? {
        "RequestVote" => ("candidate", Some(life.last())),
        _ => ("leader", life.entry(claimed.0).map(|(term, _)| (claimed.0, term))),
    };
    let mut steps = vec![failed.role(server, sent), said(failed.record, sent)];
    let facts = if (&*life.role, life.term) != (role, term) {
        vec![
            fact(sent, Field::Message, format!("the request is of a {role} in term {term}")),
            fact(sent, Field::Role, format!("S{server} is a {} in term {}", life.role, life.term)),
        ]
    } else if let Some((index, term)) = own.filter(|own| *own != claimed) {
        steps.push(failed.stored(server, index, sent));
        vec![
            fact(sent, Field::Message, format!("the request names {}", entry(claimed.0, claimed.1))),
            entry_fact(sent, server, index, format!("S{server} has {}", entry(index, term))),
        ]
    } else {
        return None;
    };
    Some(failed.story(steps, facts))
}
