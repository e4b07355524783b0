//! Explains a panic by looking for inconsistencies in the state of the server that panicked.

use grading::check::Kind;
use raft_interface::{EntryId, PeerProgress, ServerId};

use super::about;
use crate::Story;
use crate::events::descriptions::span;
use crate::events::{Action, Event, Key, ServerState, What};
use crate::facts::{Run, is_empty_command};
use crate::walk::Walk;

/// Tells what was unusual about the state or the input of a server that panicked.
pub(super) fn impossible<'a>(run: &'a Run<'a>) -> Option<Story> {
    let server = run.server().filter(|_| run.finding.kind == Kind::Panic && run.group.is_raft)?;
    let story = inconsistencies(run, server);
    let Some(line) = no_op_in_service(run, server) else { return story };
    let mut story = story.unwrap_or_else(|| about(run, &[]));
    story.beside.insert(0, line);
    Some(story)
}

/// Lists the inconsistent indexes in the server's state, and shows the changes that led to an invalid next index.
fn inconsistencies<'a>(run: &'a Run<'a>, server: ServerId) -> Option<Story> {
    let Some(state) = run.now(server) else {
        let crash = run.last(server, is!(What::Crash))?;
        let state = run.state_after(server, |event| event.number < crash.number);
        let base = state.map(|state| state.log.base.index).filter(|base| *base > 0)?;
        let entries = span(&(1..base + 1));
        let line = format!("{server} has published no view since it restarted; its snapshot contained {entries}");
        return Some(Story { beside: vec![line], ..about(run, &[]) });
    };
    let mut beside = oddities(server, state);
    let mut walk = Walk::new(run);
    let invalid = state.progress.iter().find(|peer| peer.next <= peer.matched);
    if let Some(PeerProgress { server: peer, next, matched }) = invalid {
        beside.push(match next {
            0 => format!("{server}'s next index for {peer} is 0, but log indexes start at 1"),
            _ => format!("{server}'s next index for {peer} is {next}, but its match index is {matched}"),
        });
        walk.show_progress(*peer, "next index", |progress| progress.next);
    }
    Some(Story { beside, ..walk.with_subjects(&[]) })
}

/// Returns a note if the panicking thread had just decoded or received an empty command.
fn no_op_in_service(run: &Run<'_>, server: ServerId) -> Option<String> {
    let is_input = |event: &Event<'_>| event.does(Action::Decode) || event.received_index().is_some();
    let last = run.events_of(server).rev().filter(|event| event.thread == run.end.thread).find(is_input)?;
    // An empty snapshot is not a command.
    let is_command = |receipt: Event<'_>| !receipt.is_snapshot_message();
    let is_no_op = match last.received_index() {
        Some(index) => run.has_empty_command(EntryId { term: last.get(Key::TERM)?, index })? && is_command(last),
        None => is_empty_command(last.digest()?) && run.received_before(last).next().is_some_and(is_command),
    };
    let advice =
        "If your Raft appends no-ops, the service must skip such a command, but still count its index as applied";
    is_no_op.then(|| format!("{server}'s service had just received an empty command. {advice} (raft/docs/2b.md)"))
}

fn oddities(server: ServerId, state: &ServerState) -> Vec<String> {
    let base = state.log.base.index;
    let last = state.log.last().index;
    let commit = state.commit;
    let mut odd = Vec::new();
    if base > 0 {
        let rest = if last > base { span(&(base + 1..last + 1)) } else { "no entries".to_owned() };
        odd.push(format!("{server} has {} in its snapshot and {rest} in its log", span(&(1..base + 1))));
    }
    if commit < base {
        odd.push(format!("its commit index is {commit}, but everything in a snapshot is committed"));
    }
    if commit > last {
        odd.push(format!("its commit index is {commit}, but its log ends at index {last}"));
    }
    odd
}
