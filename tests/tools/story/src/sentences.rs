//! Turns recorded events into the sentences that explain a run.

use labsim::record::Record;
use raft_interface::{EntryId, Index, RoleName, ServerId};

use crate::events::event_descriptions::{machine, span};
use crate::events::{Body, Message, RaftEvent, ServerState, TypedEvent, chain, typed::role_name};

/// Describes an event as a sentence, or returns `None` for the kinds of events that explanations leave out.
pub(super) fn sentence(record: &Record, event: &TypedEvent<'_>) -> Option<String> {
    if let Some(text) = diverted(record, event) {
        return Some(text);
    }
    if let Some((message, term)) = event.sent().zip(event.won_term()) {
        return Some(format!("{}; this is its first request as the leader of term {term}", contents(record, message)));
    }
    if let Some(message) = event.sent().or(event.arrived()) {
        return Some(contents(record, message));
    }
    let server = event.node?;
    Some(match &event.what {
        RaftEvent::Crash => format!("{} crashes", machine(record, server)),
        RaftEvent::Pause => format!("{} is paused", machine(record, server)),
        RaftEvent::Resume => format!("{} resumes after its pause", machine(record, server)),
        RaftEvent::Kill => format!("The test calls `kill` on {server}"),
        RaftEvent::Restart => format!("{} restarts", machine(record, server)),
        RaftEvent::Role { role, term, .. } => match role {
            RoleName::Leader => format!("{server} becomes the leader of term {term}"),
            RoleName::Candidate => format!("{server} becomes a candidate in term {term}"),
            RoleName::Follower => format!("{server} is a follower in term {term}"),
        },
        RaftEvent::Term { term, .. } => format!("{server} enters term {term}"),
        RaftEvent::Vote { candidate: Some(candidate), term } => {
            format!("{server} votes for {} in term {term}", whom(server, *candidate))
        }
        RaftEvent::Vote { term, .. } => format!("{server} withdraws its vote in term {term}"),
        RaftEvent::Append { from, entries } => {
            format!("{server} adds {} to its log", span(&(*from..from + entries.len() as Index)))
        }
        RaftEvent::Truncate(indexes) => format!("{server} removes {} from its log", span(indexes)),
        RaftEvent::Snapshot(base) => format!("{server}'s snapshot covers its log up to entry {}", base.index),
        RaftEvent::Members { text, .. } => format!("{server}'s log requires it to use the configuration {text}"),
        RaftEvent::Installed { index } => format!("{server}'s service installs a snapshot up to entry {index}"),
        RaftEvent::Apply { index, command, .. } => format!("{server}'s service executes entry {index}: {command}"),
        RaftEvent::Commit { index, .. } if is_by_snapshot(record, event, *index) => {
            format!("{server} installs a snapshot, which raises its commit index to {index}")
        }
        RaftEvent::Commit { index, .. } => format!("{server} commits up to entry {index}"),
        RaftEvent::Applied { index, .. } => format!("{server} sets its last applied index to {index}"),
        RaftEvent::Values { changes, .. } => format!("{server} sets {changes}"),
        RaftEvent::Invoke { client, what } => format!("Client {client} calls {what}"),
        _ => return None,
    })
}

/// Returns true if the critical section of `commit` has also installed a snapshot that ends at `index`.
fn is_by_snapshot(record: &Record, commit: &TypedEvent<'_>, index: Index) -> bool {
    let section = chain(record, Some(commit.number));
    let mut section =
        section.take_while(|event| event.number_of("server").is_some() && event.thread == commit.raw.thread);
    section.any(|event| event.kind == "snapshot" && event.number_of("index") == Some(index))
}

/// Describes the sending of a message that a scenario drops, delays or duplicates. Returns `None` for any other event.
pub(super) fn diverted(record: &Record, event: &TypedEvent<'_>) -> Option<String> {
    let fate = event.raw.text_of("diverted")?;
    Some(format!("{}; the scenario {fate}", contents(record, event.sent()?)))
}

/// Describes a message as a sentence, with the terms and indexes that its receiver has to check.
fn contents(record: &Record, message: Message<'_>) -> String {
    let (from, to, term) = (machine(record, message.from), machine(record, message.to), message.term);
    match message.body {
        Body::VoteRequest { last } => {
            format!("{from} asks {to} for its vote in term {term}, reporting {}", log(last))
        }
        Body::VoteReply { granted: true } => format!("{from} grants {to} its vote in term {term}"),
        Body::VoteReply { .. } => format!("{from} denies {to} its vote in term {term}"),
        Body::AppendRequest { prev, terms, .. } => {
            let what = if terms.is_empty() { "a heartbeat".to_owned() } else { span(&message.indexes()) };
            let after = if prev.index == 0 { String::new() } else { format!(", after {}", entry(prev)) };
            format!("{from} sends {to} {what}{after}")
        }
        Body::AppendReply { success: true } => format!("{from} accepts a request from {to} in term {term}"),
        Body::AppendReply { .. } => format!("{from} rejects a request from {to} in term {term}"),
        Body::SnapshotRequest { last } => format!("{from} sends {to} a snapshot up to entry {}", last.index),
        Body::SnapshotReply => format!("{from} replies to {to}'s snapshot in term {term}"),
        Body::Other(_) => {
            format!("{from} sends {to} a {} ({})", if message.is_request { "request" } else { "reply" }, message.method)
        }
    }
}

/// Describes the arrival of a message as a sentence that gives its sender and its term, but no log details.
pub(super) fn heard(message: Message<'_>) -> String {
    let Message { from, to, term, method, .. } = message;
    match message.body {
        Body::VoteRequest { .. } => format!("{from} asks {to} for its vote in term {term}"),
        Body::VoteReply { granted: true } => format!("{from}'s vote for {to} arrives in term {term}"),
        _ if message.is_of_leader() => format!("{to} receives an {method} from {from}, the leader of term {term}"),
        Body::Other(_) => format!("{to} receives {method} from {from}"),
        _ => format!("{from} replies to {to}'s {method} with term {term}"),
    }
}

/// Names the candidate that `server` votes for, or returns `itself` for a vote for itself.
pub(super) fn whom(server: ServerId, candidate: ServerId) -> String {
    if candidate == server { "itself".to_owned() } else { candidate.to_string() }
}

/// Describes the role and the term of a server, as in `S0 is a leader in term 2`.
pub(super) fn standing(server: ServerId, state: &ServerState) -> String {
    format!("{server} is a {} in term {}", role_name(state.role), state.term)
}

/// Describes a log entry by its index and term, or as `no entry` for index 0.
pub(super) fn entry(EntryId { index, term }: EntryId) -> String {
    if index == 0 { "no entry".to_owned() } else { format!("entry {index} of term {term}") }
}

/// Describes a log by its last entry, or as `an empty log`.
pub(super) fn log(last: EntryId) -> String {
    if last.index == 0 { "an empty log".to_owned() } else { format!("a log that ends with {}", entry(last)) }
}
