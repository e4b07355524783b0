//! What a service has received from Raft: in a wrong order, or another command than on another server.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::causes::contradiction;
use super::failed::fact;
use super::sentences::{self, sentence};
use super::{Fact, Failed, Field, STEPS_MAX, Step, Story, headline, step};
use crate::events::node_of;

/// The last things that the service received, or the two commands at one index. None if the record has none of them.
pub(super) fn received(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let last = failed.last(server, |event| event.kind == "apply");
    let other = last.and_then(|last| {
        let is_other = |event: &&Event| {
            let differs = event.field("digest") != last.field("digest") && node_of(event) != Some(server);
            event.kind == "apply" && event.number_of("index") == last.number_of("index") && differs
        };
        Some((failed.before.iter().find(is_other)?, last))
    });
    let mut steps: Vec<Step> = match other {
        Some((one, another)) => [one, another].into_iter().filter_map(received_by).collect(),
        None => {
            let is_of_service = |event: &&Event| {
                matches!(event.kind, "apply" | "installed" | "crash" | "restart") && node_of(event) == Some(server)
            };
            failed.before.iter().rev().filter(is_of_service).take(STEPS_MAX - 1).filter_map(received_by).collect()
        }
    };
    if steps.is_empty() {
        return None;
    }
    steps.sort_by_key(|step| step.event);
    steps.push(failed.last_step(headline(failed.broken)));
    let fact = |event: &Event| {
        let (server, index) = (node_of(event)?, event.number_of("index"));
        let text = format!("S{server} executes {}", event.text_of("command")?);
        Some(Fact { event: event.number, server, field: Field::Entry, index, text })
    };
    let facts = other
        .and_then(|(one, another)| Some(vec![fact(one)?, fact(another)?]))
        .unwrap_or_else(|| contradiction(failed));
    Some(Story { facts, steps, ..Story::default() })
}

/// The entry, the commit index, the last applied index, and what the service has received: one of them does not fit.
pub(super) fn not_as_committed(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server_of_service().or(failed.server())?;
    let life = failed.now(server)?;
    let [commit, applied, received] = ["commit", "applied", "apply"].map(|kind| {
        failed.last(server, |event| event.kind == kind || event.kind == "boot").filter(|event| event.kind == kind)
    });
    let given = received.and_then(|event| event.number_of("index"));
    let other = match given {
        _ if life.applied > life.commit => Some(format!("its commit index is {}", life.commit)),
        Some(given) if given < life.applied && failed.broken.is_omission => {
            Some(format!("its service has entries up to {given}"))
        }
        _ => None,
    };
    let own = format!("S{server}'s last applied index is {}", life.applied);
    let both = |(event, other)| vec![fact(event, Field::Message, own), fact(event, Field::Message, other)];
    let index = given.filter(|_| failed.just(server, &["apply"]).is_some()).unwrap_or(life.applied);
    let steps = [commit, applied, received].map(|event| received_by(event?));
    Some(failed.story(
        steps.into_iter().chain([failed.stored(server, index, failed.end)]),
        applied.zip(other).map_or_else(|| contradiction(failed), both),
    ))
}

fn received_by(event: &Event) -> Option<Step> {
    Some(step(event, sentence(event).or_else(|| sentences::evidence(event))?))
}

#[cfg(test)]
mod tests {
    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;
    use crate::story::Story;

    fn story(applied: &[(u32, u64, &'static str)]) -> Story {
        let mut written = Written::default();
        (0..3).for_each(|server| _ = written.boots(server, 1, 0));
        for (server, index, command) in applied {
            let digest = ("digest", (command.len() as u64).into());
            written.add(*server, "apply", 0, &[("index", (*index).into()), ("command", (*command).into()), digest]);
        }
        written.add(1, "violation", 0, &[]);
        Story::of(&written.record(), 3, Some(&Broken::new(Kind::Safety, "ApplyOrder", "S1 applied index 4")))
    }

    #[test]
    fn two_commands_at_one_index_contradict_each_other_2b() {
        let both = story(&[(0, 1, "x"), (1, 1, "longer")]);
        assert_eq!(
            both.facts.iter().map(|fact| &*fact.text).collect::<Vec<_>>(),
            ["S0 executes x", "S1 executes longer"]
        );
        let alone = story(&[(0, 1, "x"), (1, 1, "x"), (1, 2, "y")]);
        assert_eq!(alone.facts, []);
        assert_eq!(
            alone.steps.iter().map(|step| &*step.text).collect::<Vec<_>>(),
            ["S1's service executes entry 1: x", "S1's service executes entry 2: y", "S1 applied index 4"]
        );
    }
}
