//! Formats the state of the servers at a failure as a table, with a row for each server.

use std::ops::Range;

use grading::check::Kind;
use grading::model::Log;
use raft_interface::{RoleName, ServerId};

use crate::events::What::{Boot, Clock, Crash, Deadline, Restart, Values, Write};
use crate::events::descriptions::{names, role_name, seconds};
use crate::events::{Body, ClusterState, Event, ServerState};
use crate::facts::Run;

/// How many of a log's last terms are listed in the table.
const TERMS_SHOWN: usize = 3;

/// The column headings of the table of servers. A last column, about links, has no heading: its cells explain
/// themselves.
const HEADING: [&str; 11] =
    ["", "role", "term", "voted", "log", "at sync", "commit", "applied", "election timer", "leader contact", "refused"];
/// The table columns that are about the log. They are hidden if all logs are empty.
const OF_LOGS: Range<usize> = 4..8;
/// The column that shows the log's last index at the last sync. It is hidden if the run does not use disks.
const OF_DISKS: usize = 5;
/// The columns of the server table that show the election timer, when a leader was last heard, and the last rejected
/// request. They appear only for a timeout or another failure to make progress.
const OF_TIME: Range<usize> = 8..11;

/// Formats the table of the servers' states at a failure: their Raft state, and any values that a test's own watcher
/// has recorded. `is_late` adds the columns about timers, for a failure to make progress.
pub(crate) fn table(run: &Run<'_>, is_late: bool) -> Vec<String> {
    let (cluster, is_raft) = (&run.cluster, run.group.is_raft);
    let up_or_down = |server| if cluster.is_down(server) { "down" } else { "up" }.to_owned();
    let line = |server| {
        let state = watched_values(run, server)
            .or_else(|| (!is_raft && run.group.name.is_some()).then(|| up_or_down(server)))?;
        let links = links(cluster, server).filter(|_| !is_raft && cluster.ids().count() > 1);
        let links = links.map_or(String::new(), |links| format!(", {links}"));
        Some(format!("{}  {state}{links}", run.group.name_of(server)))
    };
    let raft = if is_raft { raft_table(run, is_late) } else { Vec::new() };
    raft.into_iter().chain(cluster.ids().filter_map(line)).collect()
}

/// Formats the values that a test's own watcher last recorded for `server`, as `name value, name value`. Returns `None`
/// if it has recorded none since the server started.
fn watched_values(run: &Run<'_>, server: ServerId) -> Option<String> {
    let last = run.last(server, is!(Values { .. } | Crash | Restart))?;
    let Values { names, values, .. } = &last.what else { return None };
    Some(names.iter().zip(values).map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", "))
}

/// Formats the servers' Raft state as a heading and a row for each. It is empty if no server has published its state.
fn raft_table(run: &Run<'_>, is_late: bool) -> Vec<String> {
    let cluster = &run.cluster;
    if cluster.ids().all(|server| cluster.server(server).is_none() && !cluster.is_down(server)) {
        return Vec::new();
    }
    let has_logs = cluster.states().any(|(_, state)| state.log.last().index > 0);
    let has_disks =
        run.finding.kind == Kind::PromisedBeforePersisted || run.before.iter().any(is!(Write { .. } | Crash));
    let is_shown = |column: usize| {
        (has_logs || !OF_LOGS.contains(&column))
            && (has_disks || column != OF_DISKS)
            && (is_late || !OF_TIME.contains(&column))
    };
    let mut rows = vec![HEADING.map(str::to_owned).to_vec()];
    rows.extend(cluster.ids().map(|server| row(run, server)));
    // The row of a server without a known state has only two cells, and does not follow the columns.
    for row in rows.iter_mut().filter(|row| row.len() > 2) {
        let mut column = 0..;
        row.retain(|_| column.next().is_none_or(is_shown));
    }
    let whole = || rows.iter().filter(|row| row.len() > 2);
    let width = |column: usize| whole().filter_map(|row| row.get(column)).map(String::len).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows[0].len()).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(widths.iter().chain(std::iter::repeat(&0)));
        let line: String = cells.map(|(cell, width)| format!("{cell:<width$}  ")).collect();
        line.trim_end().to_owned()
    };
    let mut lines: Vec<String> = rows.iter().map(line).collect();
    lines.extend(progress(cluster).filter(|_| has_logs));
    lines
}

/// Formats the line below the server table that lists the leader's match index and next index for each peer. Of several
/// leaders, it takes the one with the highest term.
fn progress(cluster: &ClusterState) -> Option<String> {
    let leaders = cluster.states().filter(|(_, state)| state.role == RoleName::Leader && !state.progress.is_empty());
    let (leader, state) = leaders.max_by_key(|(_, state)| state.term)?;
    let all: Vec<String> =
        state.progress.iter().map(|peer| format!("{} {} and {}", peer.server, peer.matched, peer.next)).collect();
    Some(format!("match and next index at {leader}: {}", all.join(", ")))
}

fn row(run: &Run<'_>, server: ServerId) -> Vec<String> {
    let links = links(&run.cluster, server);
    let Some(ServerState { term, role, vote, log, commit, applied, saved, .. }) = run.now(server) else {
        let what = if run.cluster.is_down(server) { "down" } else { "has no view" }.to_owned();
        return vec![run.group.name_of(server), links.map_or(what.clone(), |links| format!("{what}, {links}"))];
    };
    let started = run.last(server, is!(Boot(_))).map_or(0, |boot| boot.number);
    let events = || run.events_of(server).rev().take_while(|event| event.number >= started);
    // Skip requests that the server answered with a higher term, because they came from a deposed leader.
    let heard = events().filter(|_| *role != RoleName::Leader).find_map(|event| {
        let request = event.arrived().filter(|request| request.is_of_leader())?;
        let is_current = run.trace.reply_message(event).map_or(*term, |reply| reply.term) <= request.term;
        is_current.then(|| format!("{} {}", request.from, seconds(event.at)))
    });
    let rejected = events().find_map(|event| {
        let reply = event.sent().filter(|reply| reply.is_rejection())?;
        let what = if matches!(reply.body, Body::VoteReply { .. }) { "vote for" } else { "entries from" };
        Some(format!("{what} {} {}", reply.to, seconds(event.at)))
    });
    let settings: Vec<Event<'_>> = events().filter(is!(Boot(_) | Deadline(_))).collect();
    let cells = [
        Some(run.group.name_of(server)),
        Some(role_name(*role).to_owned()),
        Some(term.to_string()),
        vote.map(|candidate| candidate.to_string()),
        Some(log_in_short(log)),
        Some(saved.to_string()),
        Some(commit.to_string()),
        Some(applied.to_string()),
        timer(run, server, &settings, *role),
        heard,
        rejected,
    ];
    cells.into_iter().map(|cell| cell.unwrap_or_else(|| "-".to_owned())).chain(links).collect()
}

/// Summarizes a log by its index range and the index at which each term begins, as in `1-6, terms 1@1 2@2 3@3`.
fn log_in_short(log: &Log) -> String {
    let first = log.base.index + 1;
    let last = log.last().index;
    let mut starts = Vec::from_iter(log.entries());
    starts.dedup_by_key(|(_, entry)| entry.term);
    let omitted = starts.len().saturating_sub(TERMS_SHOWN);
    match &starts[..] {
        [] if last == 0 => "empty".to_owned(),
        [] => format!("snapshot to {last}"),
        [(_, only)] => format!("{first}-{last}, term {}", only.term),
        _ => {
            let terms =
                String::from_iter(starts[omitted..].iter().map(|(index, entry)| format!(" {}@{index}", entry.term)));
            format!("{first}-{last}, terms{}{terms}", if omitted > 0 { " .." } else { "" })
        }
    }
}

/// Returns a server's `election timer` cell in the server table: when the timer fires, or that it is off or unknown.
/// `settings` are the events that set the timer since the server started, newest first.
fn timer(run: &Run<'_>, server: ServerId, settings: &[Event<'_>], role: RoleName) -> Option<String> {
    let Some(last) = settings.first().filter(|_| settings.iter().any(|setting| setting.deadline().is_some())) else {
        return Some("not shown".to_owned());
    };
    // Long runs drop timer resets, oldest first. If `last` predates all the kept ones, a later reset may be missing.
    let first_kept = run.before.iter().find(is!(Deadline(Some(_))));
    let is_last = run.trace.is_complete() || first_kept.is_some_and(|first| first.at <= last.at);
    match last.deadline() {
        None if role == RoleName::Leader => None,
        _ if !is_last => Some("not recorded".to_owned()),
        None => Some(format!("OFF since {}", seconds(last.at))),
        // The deadline refers to the server's own clock, whose speed was changed, so showing it would mislead.
        Some(_) if run.events_of(server).any(is!(Clock)) => Some("set".to_owned()),
        Some(due) => Some(format!("{} {}", if due < run.end.at { "was due" } else { "expires" }, seconds(due))),
    }
}

/// Describes whether `server` is paused and which servers it reaches. Returns `None` if it runs and reaches all.
fn links(cluster: &ClusterState, server: ServerId) -> Option<String> {
    let joined = cluster.joined_to(server);
    let reach = if joined.is_empty() { "cut off".to_owned() } else { format!("reaches {}", names(&joined, " ")) };
    let reach = (joined.is_empty() || joined.len() + 1 < cluster.ids().count()).then_some(reach);
    let paused = cluster.paused.contains(&server).then(|| "paused".to_owned());
    paused.into_iter().chain(reach).reduce(|paused, reach| format!("{paused}, {reach}"))
}
