//! A message that a server should have followed: of a higher term, or of the leader of its own term.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::sentences::heard;
use super::{Fact, Failed, Field, Story, headline, step};
use crate::events::node_of;

/// The server goes on as if that message had not come. None if there is none.
pub(super) fn ignored(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let own = failed.life(server, failed.end)?;
    let of_leader =
        |event: &Event| event.text_of("method") == Some("AppendEntries") && event.text_of("leg") == Some("request");
    let is_meant = |event: &Event| {
        let term = event.number_of("term").unwrap_or_default();
        let is_of_peer = event.kind == "deliver" && event.number_of("to") == Some(server);
        is_of_peer && (term > own.term || term == own.term && own.role == "candidate" && of_leader(event))
    };
    let arrival = failed.last(server, is_meant)?;
    let (from, term) = (arrival.number_of("from")?, arrival.number_of("term")?);
    let is_role = |event: &Event| {
        matches!(event.kind, "role" | "term")
            && event.number_of("term") == Some(own.term)
            && event.number < arrival.number
    };
    let role = match &*own.role {
        "leader" => format!("S{server} leads term {}", own.term),
        "candidate" => format!("S{server} is a candidate in term {}", own.term),
        _ => format!("S{server} is in term {}", own.term),
    };
    let mut steps: Vec<_> = failed.last(server, is_role).map(|event| step(event, role.clone())).into_iter().collect();
    steps.push(step(arrival, heard(arrival)?));
    steps.push(failed.last_step(headline(failed.broken)));
    let fact = |event: u64, server, text| Fact { event, server, field: Field::Role, index: None, text };
    Some(Story {
        facts: vec![
            fact(arrival.number, node_of(arrival).unwrap_or(from), format!("S{from} tells S{server} of term {term}")),
            fact(failed.end.number, server, format!("{role} still")),
        ],
        steps,
        ..Story::default()
    })
}

#[cfg(test)]
mod tests {
    use labsim::record::Value;

    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;
    use crate::story::Story;

    #[test]
    fn a_higher_term_that_is_ignored_has_its_message_2a() {
        let mut written = Written::default();
        written.boots(0, 3, 0);
        let term = |term: u64| [("term", Value::Number(term))];
        written.add(0, "term", 0, &term(4));
        written.add(0, "role", 0, &[("role", "candidate".into()), ("term", Value::Number(4))]);
        written.message("deliver", (1, 0), ("RequestVote", "reply", 1), 0, &term(5));
        written.message("deliver", (2, 0), ("RequestVote", "reply", 2), 0, &term(4));
        written.add(2, "violation", 0, &[]);
        let broken = Broken::new(Kind::Safety, "AllServers.2", "S0 is a candidate in term 4 still").by_omission();
        let story = Story::of(&written.record(), 3, Some(&broken));
        assert_eq!(
            story.steps.iter().map(|step| &*step.text).collect::<Vec<_>>(),
            ["S0 is a candidate in term 4", "S1 answers S0 in term 5", "S0 is a candidate in term 4 still"]
        );
        assert_eq!(story.facts[0].text, "S1 tells S0 of term 5");
    }
}
