//! Tells a failure that spans several groups, from events that carry their own sentences.
//!
//! A lab's watcher knows which of its events have led to a finding. It
//! gives each event a `narration`, and cites the events by their times. A client's call is cited by its start, or by
//! its return if the testbed's `Clients` have recorded it.
//!
//! That watcher sees only messages. So the story adds where a Raft server with the wrong answer has its state from. For that,
//! an event may name the Raft `group` that has executed a command, and the kind of that command as its `step`.

use grading::check::{Code, Finding};
use labsim::record::{Event, Record};
use raft_interface::ServerId;

use super::restored_states::{Restore, entry_of, restores};
use super::{Step, Story, headline, micros, rule_of, shortened, step, stepped};
use crate::events::RaftEvent::{Boot, Crash, Snapshot};
use crate::events::call_results;
use crate::events::event_descriptions::machine;
use crate::events::{Trace, TypedEvent};

/// The most cited events that a story shows: the first two, and the last ones. A race of two controllers needs this many.
const CITED_MAX: usize = 8;
/// The number of characters after which the text of a call, or of its result, is cut.
const CALL_CHARS_MAX: usize = 44;

/// Returns the story of a finding that cites narrated events or calls, in a run that has narrated events.
pub(super) fn cited(record: &Record, finding: &Finding) -> Option<Story> {
    let is_of_one_group = finding.group.is_some() && finding.code != Code::Registered;
    if is_of_one_group || record.events.iter().all(|event| narrated(event).is_none()) {
        return None;
    }
    let events = record.events.iter().filter(|event| finding.moments.contains(&event.at));
    let mut steps = Vec::from_iter(events.filter_map(|event| narrated(event).or_else(|| call(record, event))));
    if steps.is_empty() {
        return None;
    }
    if let (Some(since), Some(end)) = (finding.waited_since, record.events.iter().rfind(|end| end.kind == "violation"))
    {
        let waited = end.at.saturating_sub(since).as_secs_f64();
        steps.push(stepped(end, format!("The test gives up after waiting {waited:.1} s")));
    }
    steps.sort_by_key(|step| step.event);
    steps.dedup();
    if steps.len() > CITED_MAX {
        steps.drain(2..steps.len() + 2 - CITED_MAX);
    }
    let since_us = finding.waited_since.and_then(micros);
    let mut story = Story { headline: headline(finding), rule: rule_of(finding), since_us, steps, ..Story::default() };
    add_restore(&mut story, &Trace::new(record), finding);
    story.steps.sort_by_key(|step| step.event);
    Some(story)
}

/// Adds the last restart or installed snapshot of the server with the wrong answer, if that came after the first cited event.
fn add_restore(story: &mut Story, trace: &Trace<'_>, finding: &Finding) -> Option<()> {
    let (server, answered) = answering_server(story, trace)?;
    let begun = finding.moments.iter().min()?;
    let restore = restores(trace, server, answered).pop().filter(|restore| restore.event.at >= *begun)?;
    let name = |node| machine(trace.record, node);
    let earlier = || trace.events.iter().rev().filter(|event| event.number < restore.event.number);

    // The last cited step of a move that is in the snapshot.
    let is_in_snapshot = |step: &mut Step| {
        let event = trace.event(step.event).filter(|event| event.number < restore.event.number)?;
        event.raw.text_of("group").filter(|group| is_in_group(&name(server), group))?;
        let reply =
            trace.events.iter().rfind(|reply| reply.number < event.number && reply.node == event.node)?.sent()?;
        let entry = entry_of(trace, reply.delivery?).filter(|entry| *entry <= restore.index)?;
        step.text += &format!(", which is entry {entry} of its log");
        Some((event.raw.text_of("step")?, entry))
    };
    if let Some((kind, entry)) = story.steps.iter_mut().rev().find_map(is_in_snapshot) {
        story.hint = Some(format!(
            "{} learned of the {kind} (entry {entry}) only from a snapshot; `snapshot` and `restore` must preserve \
             everything that a {kind} changes",
            name(server)
        ));
    }
    if let Restore { sender: None, index, .. } = restore {
        let own = || earlier().filter(|event| event.node == Some(server));
        let saved = own().find(|event| matches!(event.what, Snapshot(base) if base.index == index && index > 0));
        let saves = |saved| step(saved, format!("{} saves a snapshot that ends with entry {index}", name(server)));
        story.steps.extend(saved.map(saves).map(|step| Step { place: None, ..step }));
        story.steps.extend(own().find(is!(Crash)).map(|crash| step(crash, format!("{} crashes", name(server)))));
    }
    story.steps.push(Step { place: None, ..step(restore.event, format!("{} {}", name(server), restore.words(name))) });
    Some(())
}

/// Returns the Raft server whose answer ends the story, and the number of an event by which it has answered. That is the
/// server of the last step, or the sender of the last reply to the client or the controller of that step. If the test has
/// waited in vain, it is the last leader of the group that the story last mentions.
fn answering_server(story: &Story, trace: &Trace<'_>) -> Option<(ServerId, u64)> {
    let last = trace.event(story.steps.last()?.event)?;
    let is_raft =
        |node: &ServerId| trace.events.iter().any(|event| event.node == Some(*node) && matches!(event.what, Boot(_)));
    let mut earlier = trace.events.iter().rev().filter(|event| event.number < last.number);
    let server = if story.since_us.is_some() {
        let group = story.steps.iter().rev().find_map(|step| trace.event(step.event)?.raw.text_of("group"))?;
        let is_its_leader = |event: &&TypedEvent<'_>| {
            event.won_term().is_some()
                && event.node.is_some_and(|node| is_in_group(&machine(trace.record, node), group))
        };
        earlier.find(is_its_leader)?.node
    } else if last.raw.kind == "result" {
        earlier.filter_map(TypedEvent::arrived).find(|reply| Some(reply.to) == last.node).map(|reply| reply.from)
    } else {
        last.node
    };
    Some((server.filter(is_raft)?, last.number))
}

fn is_in_group(server: &str, group: &str) -> bool {
    server.split_once('/').is_some_and(|(own, _)| own == group)
}

/// Returns the narrated events that belong into the story of a run without a failure.
pub(super) fn highlights(record: &Record) -> impl Iterator<Item = Step> {
    record.events.iter().filter(|event| event.field("is_highlight").is_some()).filter_map(narrated)
}

/// True if the event before the crash with this number says that a program has ended. Such a crash only ends its threads.
pub(super) fn is_exit(record: &Record, crash: u64) -> bool {
    let earlier = &record.events[..record.events.partition_point(|event| event.number < crash)];
    earlier.last().is_some_and(|event| event.field("is_exit").is_some())
}

fn narrated(event: &Event) -> Option<Step> {
    Some(stepped(event, event.text_of("narration")?))
}

/// Describes the call that begins or ends with the event `cited`, at its result if it has one.
fn call(record: &Record, cited: &Event) -> Option<Step> {
    let invoke = match call_results::reply_of_any_service(cited) {
        Some(_) => record.events.iter().find(|event| cited.number_of("invoke") == Some(event.number))?,
        None => cited,
    };
    let client = invoke.number_of("client").filter(|_| invoke.kind == "invoke")?;
    let what = shortened(invoke.text_of("what")?, CALL_CHARS_MAX);
    let is_result = |event: &&Event| event.kind == "result" && event.number_of("invoke") == Some(invoke.number);
    let Some(result) = record.events.iter().find(is_result) else {
        return Some(stepped(invoke, format!("C{client} calls {what}")));
    };
    let value = match call_results::reply_of_any_service(result) {
        Some(reply) => format!(" {}", shortened(reply, CALL_CHARS_MAX)),
        None => call_results::quoted_value(result).map_or_else(String::new, |value| format!(" {}", end_of(&value))),
    };
    let (seconds, millis) = (invoke.at.as_secs(), invoke.at.subsec_millis());
    Some(stepped(result, format!("C{client}'s {what}, called at {seconds}.{millis:03}, returns{value}")))
}

/// Returns the end of a long value, since the latest appends are there.
fn end_of(value: &str) -> String {
    match value.char_indices().nth_back(CALL_CHARS_MAX) {
        Some((start, _)) => format!("\"..{}", &value[start..]),
        None => value.to_owned(),
    }
}
