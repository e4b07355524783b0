//! Verifies the servers, times, roles and terms mentioned in a report's story against the run's recorded events.
//!
//! This module parses the story's text and the raw events itself. It shares no logic with the code that generates
//! stories.

use std::time::Duration;

use labsim::record::Record;
use story::Step;
use story::events::node_of;

/// Phrases that appear between a server's name and a term number, each with the role that it implies, if any.
const ROLE_CLAIMS: [(&str, &str); 15] = [
    (" becomes a candidate in term ", "candidate"),
    (" is a candidate in term ", "candidate"),
    (" becomes the leader of term ", "leader"),
    (" stays a leader in term ", "leader"),
    (" is a leader in term ", "leader"),
    (" leads term ", "leader"),
    (" became the leader of term ", "leader"),
    (" was the leader of term ", "leader"),
    (" became a candidate in term ", "candidate"),
    (" is a follower in term ", "follower"),
    (" is in term ", ""),
    ("'s first view shows term ", ""),
    (" restarts with term ", ""),
    (" becomes a follower in term ", "follower"),
    (" enters term ", ""),
];

/// Returns true unless the record contradicts `step`. Roles are checked only for servers that publish views.
pub(super) fn is_true(step: &Step, record: &Record) -> bool {
    let (group, text) = match step.text.split_once(": ") {
        Some((group, text)) if !group.contains(' ') => (format!("{group}/"), text),
        _ => (String::new(), &*step.text),
    };
    // A step about a waiting thread refers to the last event before the wait.
    let is_in_time = record.event(step.event).is_some_and(|event| event.at <= step.at);
    let holds = |(phrase, role): &(&str, &str)| {
        let Some((subject, rest)) = text.split_once(phrase) else { return true };
        let Some(Ok(term)) = rest.split(|letter: char| !letter.is_ascii_digit()).next().map(str::parse::<u64>) else {
            return true;
        };
        let name = format!("{group}{}", subject.rsplit(' ').next().unwrap_or_default());
        record.nodes.iter().position(|node| *node == name).is_none_or(|server| {
            state_at(record, server as u64, step.at).is_none_or(|state| state.0.starts_with(role) && state.1 == term)
        })
    };
    is_in_time && ROLE_CLAIMS.iter().all(holds)
}

/// Returns the most recently recorded role and term of `server` at `time`.
fn state_at(record: &Record, server: u64, time: Duration) -> Option<(&str, u64)> {
    let changes = record.events.iter().filter(|event| ["boot", "state", "term", "role"].contains(&event.kind));
    let mut own = changes.rev().filter(|event| node_of(event) == Some(server) && event.at <= time);
    let role = own.clone().find_map(|event| event.text_of("role")).unwrap_or_default();
    Some((role, own.next()?.number_of("term").unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use labsim::node::Node;
    use labsim::{Config, record, simulate, thread};

    use super::*;

    #[test]
    fn a_wrong_server_time_role_or_term_is_noticed() {
        let outcome = simulate(Config::seed(0).record(true), || {
            let _nodes = ["S0", "S1"].map(Node::new);
            for (server, role, term) in [(1_u64, "follower", 1_u64), (0, "candidate", 1), (0, "follower", 2)] {
                thread::sleep(Duration::from_secs(1));
                record::emit("term", || vec![("server", server.into()), ("term", term.into())]);
                record::emit("role", || vec![("server", server.into()), ("role", role.into()), ("term", term.into())]);
            }
        });
        let roles = Vec::from_iter(outcome.record.events.iter().filter(|event| event.kind == "role"));
        for (nth, text, expected) in [
            (1, "S0 becomes a candidate in term 1; nobody is elected", true),
            (2, "S0 becomes a candidate in term 1", false),
            (2, "S0 becomes a candidate in term 2", false),
            (1, "S0 becomes the leader of term 1", false),
            (1, "S1 becomes a candidate in term 1", false),
        ] {
            assert_eq!(is_true(&story::stepped(roles[nth], text), &outcome.record), expected, "{text}");
        }
    }
}
