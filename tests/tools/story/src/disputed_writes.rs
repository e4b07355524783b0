//! Explains a wrong answer by the write whose value it has: a write that was refused, or that another answer lacks.

use raft_interface::{Index, ServerId};

use super::answer_origins::Exchange;
use super::client_calls::{Served, says};
use super::failed_run::Event;
use super::restored_states::{Restore, restores};
use super::{FailedRun, Step, Story, step};
use crate::events::RaftEvent::Invoke;
use crate::events::event_descriptions::listed;

/// Shows the write, the gets that have and that lack its value, and the snapshot after which a server has executed it.
/// The finding cites the get with the value, then the other get if there is one, and then the write.
pub(super) fn with_its_readers(failed: &FailedRun<'_>) -> Option<Story> {
    let call = |moment| {
        let invoke = failed.before.iter().find(|event| event.at == moment && matches!(event.what, Invoke { .. }))?;
        Served::find(failed, invoke)
    };
    let (with, without, write) = match failed.finding.moments[..] {
        [with, without, write] => (call(with)?, Some(call(without)?), call(write)?),
        [with, write] => (call(with)?, None, call(write).filter(Served::has_failed)?),
        _ => return None,
    };
    let entries = Vec::from_iter(write.kept().map(|(_, entry)| entry.index));
    let in_log = match entries[..] {
        [] => "the log has no entry for it".to_owned(),
        [entry] => format!("it becomes entry {entry}"),
        [first, .., last] => format!("its attempts become entries {first} to {last}"),
    };
    let mut steps = vec![step(write.invoke, format!("client {} calls {}; {in_log}", write.client, write.what))];
    if let Some((server, reply)) = write.accepted_reply() {
        let end = if write.has_failed() { ", and the clerk returns an error" } else { "" };
        steps.push(step(reply, format!("{server} answers {} to that call{end}", says(reply))));
    }
    steps.push(answer(&with, "with")?);
    steps.extend(without.as_ref().and_then(|without| answer(without, "without")));

    let mut story = Story { steps, ..Story::default() };
    // After a refusal, the server that has the value is the odd one. Otherwise it may be either.
    let readers = [Some(&with), without.as_ref().filter(|_| !write.has_failed())];
    if let Some(entry) = entries.first() {
        add_state_origins(&mut story, failed, readers.into_iter().flatten(), *entry);
    }
    let headline = match write.has_failed() {
        true => "A Get returns the value of a call that ended in an error",
        false => "One reply reflects a write that another reply is missing",
    };
    Some(Story { headline: headline.to_owned(), ..story })
}

/// Adds the snapshots from which the servers that have answered `calls` have their states, since servers that have both
/// applied `entry` disagree on its effect. It also sorts the steps.
pub(super) fn add_state_origins<'a: 'b, 'b>(
    story: &mut Story,
    failed: &FailedRun<'a>,
    calls: impl IntoIterator<Item = &'b Served<'a>>,
    entry: Index,
) {
    let told = |restore: &Restore<'_>| {
        let words = restore.words(|sender| sender.to_string());
        Step { place: None, ..step(restore.event, format!("{} {words}", restore.server)) }
    };
    let calls = Vec::from_iter(calls);
    let mut restored = Vec::new();
    for (server, reply) in calls.iter().copied().filter_map(Served::accepted_reply) {
        let history = state_history(failed, server, reply, entry);
        // The restores between the first and the last only pass the state on.
        story.steps.extend([history.first(), history.last()].into_iter().flatten().map(told));
        restored.extend(history.last().filter(|last| (1..entry).contains(&last.index)).map(|last| last.server));
    }
    story.steps.sort_by_key(|step| step.event);
    story.steps.dedup_by_key(|step| step.event);
    restored.dedup();
    if !restored.is_empty() {
        let logged = calls.iter().find(|call| call.kept().next().is_some());
        let exchange = logged.and_then(|call| Exchange::of(failed.trace, call.invoke));
        let label = "the servers diverge here, when one applies a command to a restored state";
        failed.origin.set(exchange.and_then(|exchange| exchange.producing_section(label)));
        story.hint = Some(format!(
            "the servers seem to disagree on the effect of entry {entry}, which {} applied after restoring a \
             snapshot; a snapshot must contain the whole state, including sessions, and restoring it must replace \
             all of the old state",
            listed(&restored)
        ));
    }
}

fn answer(get: &Served<'_>, has: &str) -> Option<Step> {
    let (server, reply) = get.accepted_reply()?;
    Some(step(reply, format!("{server} answers client {}'s {} {has} that call's value", get.client, get.what)))
}

/// Follows the state from which `server` has sent `reply` back to the server that has applied `entry` itself. Returns the
/// restores on that way, the latest first. The list ends with the last restore before the entry, if there is one.
fn state_history<'a>(failed: &FailedRun<'a>, server: ServerId, reply: Event<'_>, entry: Index) -> Vec<Restore<'a>> {
    let mut history = Vec::new();
    let mut latest = restores(failed.trace, server, reply.number).pop();
    while let Some(restore) = latest {
        history.push(restore);
        let source = restore.sender.unwrap_or(restore.server);
        latest = restores(failed.trace, source, restore.event.number).pop().filter(|_| restore.index >= entry);
    }
    history
}
