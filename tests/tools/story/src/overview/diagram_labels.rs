//! Annotates recorded events with the labels and connectivity information needed to draw the diagram on a run's HTML
//! page.
//!
//! In the diagram, a *mark* represents all the changes that a server made in one critical section.
//!
//! | Event | Added field | Value |
//! |---|---|---|
//! | A mark's first change, or a `warning` | `labels` | Alternative labels for the mark, from longest to shortest |
//! | Any later change in the same mark | `joins` | Always `true` |
//! | `send` | `label` | A summary of the Raft message |
//! | A change in which servers can reach a majority | `isolated` | The group's live servers that cannot reach one |
//! | The events of an RPC | `life`, `conclusion`, `decision` | See `rpcs/stages.rs` |
//!
//! `page_links.rs` adds further fields.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use labsim::record::{Field, Record, Value};
use raft_interface::{Index, RoleName, ServerId};

use super::page_links;
use crate::events::What::{
    Append, Commit, Crash, Link, Members, Pause, Restart, Resume, Role, Snapshot, Term, Truncate, Values, Vote, Warning,
};
use crate::events::{Body, ClusterState, Event, GroupRecord, Trace, add_fields};
use crate::rpcs;

/// A leader's appends of new commands within this time window are merged into one mark.
const MERGE_WINDOW: Duration = Duration::from_millis(20);

/// A labelled point on a server's timeline, with the changes of one critical section and the resulting role and term.
struct Mark<'a> {
    changes: Vec<Event<'a>>,
    role: RoleName,
    term: raft_interface::Term,
}

/// Returns a copy of a record with the labels that the HTML page needs. `servers` is the number of servers in the
/// test's setup.
pub fn labelled(record: &Record, servers: usize) -> Record {
    let mut copy = record.clone();
    let whole = Trace::new(record);
    for group in GroupRecord::all(record, servers) {
        let own = group.own_trace();
        let trace = own.as_ref().unwrap_or(&whole);
        add_fields(&mut copy, [labels(&group, trace), page_links::of(trace)].concat());
    }
    add_fields(&mut copy, rpcs::fields_for_page(&whole));
    copy
}

/// Computes the extra event fields that the HTML page needs to draw one server group: text labels, and which servers
/// are cut off from a majority. Each field is paired with the number of its event.
fn labels(group: &GroupRecord<'_>, trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let mut cluster = ClusterState::new(group.servers());
    let (mut fields, mut isolated): (Vec<(u64, Field)>, _) = (Vec::new(), Vec::new());
    let mut marks: BTreeMap<ServerId, Vec<Mark<'_>>> = BTreeMap::new();
    for event in &trace.events {
        cluster.step(event);
        let may_isolate = matches!(event.what, Link { .. } | Crash | Restart | Members { .. });
        if may_isolate && group.layout.is_raft && cluster.isolated() != isolated {
            isolated = cluster.isolated();
            fields.push((event.number, ("isolated", group.nodes(&isolated).into())));
        }
        fields
            .extend(event.sent().and_then(|sent| saying(sent.body)).map(|text| (event.number, ("label", text.into()))));
        if matches!(event.what, Warning) {
            fields.extend(warning(event, group).into_iter().map(|field| (event.number, field)));
        }
        let is_change = event.is_change()
            || matches!(event.what, Crash | Restart | Pause | Resume | Members { .. } | Values { .. });
        let Some(server) = event.node.filter(|node| is_change && cluster.is_server(*node)) else { continue };
        let (role, term) = cluster.server(server).map_or((RoleName::Follower, 0), |state| (state.role, state.term));
        let own = marks.entry(server).or_default();
        let mut changes = own.pop_if(|last| last.changes[0].at == event.at).map_or_else(Vec::new, |last| last.changes);
        changes.push(event);
        own.push(Mark { changes, role, term });
    }
    for mut own in marks.into_values() {
        own.dedup_by(|next, mark| {
            let joins =
                mark.is_receipt() && next.is_receipt() && next.changes[0].at < mark.changes[0].at + MERGE_WINDOW;
            mark.changes.extend(next.changes.iter().filter(|_| joins));
            joins
        });
        for mark in own {
            fields.push((mark.changes[0].number, ("labels", texts(mark.labels()))));
            fields.extend(mark.changes[1..].iter().map(|event| (event.number, ("joins", true.into()))));
        }
    }
    fields
}

/// Returns the extra fields with which the HTML page draws a warning event: its server, its labels and its sentence. A
/// warning that names no server is labelled `warning for the run`.
fn warning(event: Event<'_>, group: &GroupRecord<'_>) -> Vec<Field> {
    let Some(finding) = event.finding() else { return Vec::new() };
    if finding.group.is_some() && finding.group != group.layout.name {
        return Vec::new();
    }
    let server = finding.node.filter(|server| finding.group == group.layout.name && *server < group.layout.servers);
    let what = if server.is_some() { "warning" } else { "warning for the run" };
    let code = finding.definition();
    let labels = texts(vec![format!("{what}: {code}"), code.to_string(), "warning".to_owned()]);
    let node = group.layout.first + server.unwrap_or(0);
    vec![("server", node.into()), ("labels", labels), ("sentence", finding.sentence().into())]
}

fn texts(all: Vec<String>) -> Value {
    Value::List(all.into_iter().map(Value::from).collect())
}

fn saying(body: Body<'_>) -> Option<&'static str> {
    Some(match body {
        Body::VoteRequest { .. } => "asks for a vote",
        Body::VoteReply { granted: true } => "a vote",
        Body::VoteReply { .. } => "no vote",
        Body::AppendRequest { terms: [], .. } => "heartbeat",
        Body::AppendRequest { .. } => "entries",
        Body::AppendReply { success: true } => "yes",
        Body::AppendReply { .. } => "no",
        Body::SnapshotRequest { .. } | Body::SnapshotReply | Body::Other(_) => return None,
    })
}

impl Mark<'_> {
    /// Returns true if this mark shows only a leader appending new commands.
    fn is_receipt(&self) -> bool {
        self.role == RoleName::Leader && self.changes.iter().all(is!(Append { .. }))
    }

    /// Returns the possible labels of this mark, longest first, so that the page can pick one that fits. The longest
    /// names all changes, the next ones drop changes from the end, and the shortest abbreviate the first change.
    fn labels(&self) -> Vec<String> {
        let parts: Vec<Vec<String>> = self.election().into_iter().chain(self.others()).collect();
        let joined = |count: usize| parts[..count].iter().map(|forms| &*forms[0]).collect::<Vec<_>>().join(", ");
        (2..=parts.len()).rev().map(joined).chain(parts.first().into_iter().flatten().cloned()).collect()
    }

    /// Returns the possible labels for the change of role, term or vote at this point of a server's timeline, longest
    /// first: `leads term 2`, `leads 2`, `leads`. Returns `None` if there is no such change.
    fn election(&self) -> Option<Vec<String>> {
        let (term, owned) = (self.term, str::to_owned);
        let (has_role, has_term) =
            (self.changes.iter().any(is!(Role { .. })), self.changes.iter().any(is!(Term { .. })));
        let mut changes = self.changes.iter().map(|event| &event.what);
        let vote = changes.find_map(|what| if let Vote { candidate, .. } = *what { Some(candidate) } else { None });
        Some(match (self.role, vote) {
            (RoleName::Leader, _) if has_role => {
                vec![format!("leads term {term}"), format!("leads {term}"), owned("leads")]
            }
            (RoleName::Candidate, _) if has_role || has_term => {
                vec![format!("candidate in term {term}"), owned("candidate")]
            }
            (_, Some(Some(candidate))) => {
                let both = has_role.then(|| format!("steps down, votes for {candidate}"));
                both.into_iter().chain([format!("votes for {candidate}"), format!("for {candidate}")]).collect()
            }
            _ if has_role => vec![format!("steps down for term {term}"), owned("steps down"), owned("ends")],
            (_, Some(None)) => vec![owned("withdraws its vote")],
            _ if has_term => vec![format!("sees term {term}"), format!("sees {term}")],
            _ => return None,
        })
    }

    /// Returns a list of possible labels, longest first, for each change at this point of a server's timeline, such as
    /// an append or a commit. Changes of role, term and vote are left to `election`.
    fn others(&self) -> Vec<Vec<String>> {
        let end = |event: &Event<'_>| {
            if let Append { from, entries } = &event.what { Some(from + entries.len() as Index) } else { None }
        };
        let (mut appended_to, owned) = (self.changes.iter().filter_map(end).max(), str::to_owned);
        let forms = |event: &Event<'_>| match &event.what {
            Crash => Some(vec![owned("crashes")]),
            Pause => Some(vec![owned("is paused"), owned("paused")]),
            Resume => Some(vec![owned("resumes")]),
            Restart => Some(vec![owned("restarts"), owned("is up")]),
            Truncate(gone) => Some(vec![format!("drops {}", span(gone))]),
            Append { from, .. } => {
                let new = span(&(*from..appended_to.take()?));
                Some(vec![format!("{} {new}", if self.role == RoleName::Leader { "receives" } else { "stores" }), new])
            }
            Snapshot(base) => Some(vec![format!("snapshot up to {}", base.index), owned("snapshot")]),
            Members { text, .. } => Some(vec![format!("must use {text}"), (*text).to_owned()]),
            Values { changes, .. } => Some(vec![(*changes).to_owned()]),
            Commit { index, .. } => Some(vec![format!("commits {index}")]),
            _ => None,
        };
        self.changes.iter().filter_map(forms).collect()
    }
}

fn span(indexes: &Range<Index>) -> String {
    let (first, last) = (indexes.start, indexes.end.saturating_sub(1));
    if first == last { first.to_string() } else { format!("{first}\u{2013}{last}") }
}
