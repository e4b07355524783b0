//! Finds and describes the point at which two recorded runs diverge.
//!
//! Two runs usually show tiny timing differences long before their behavior differs. This module therefore reports two
//! points: the first event that differs at all, and the first action that a server or client takes in only one of the
//! runs.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::record::{Event, Record};

use super::sentences;
use crate::events::event_descriptions::{exactly, node, seconds, source_line, thread, words};
use crate::events::typed::is_for_tracing;
use crate::events::{TypedEvent, node_of};

/// The kinds of events that are never dropped from a run's record. The recorder drops early events of other kinds when
/// a run gets long.
const LASTING: [&str; 7] = ["boot", "term", "role", "vote", "members", "result", "violation"];
/// The kinds of events that show what a server does, such as appending or committing. Together with those in `LASTING`,
/// they are compared to find where a server first acts differently in two runs.
const CHANGES: [&str; 7] = ["truncate", "append", "snapshot", "commit", "apply", "installed", "fail"];

/// The first differing event of each of two runs, or `None` for a run that has no further event.
type Parting<'a> = [Option<&'a Event>; 2];

/// Describes in a few lines where two runs, called A and B, diverge. Returns `None` if they have the same events.
pub fn diff(runs: [&Record; 2]) -> Option<String> {
    let [one, other] = comparable(runs);
    let described =
        |run: usize, event: &Event| (event.kind, node_of(event), thread(runs[run], event), words(runs[run], event));
    let pairs = || one.iter().zip(&other);
    let mut same = pairs().take_while(|(one, other)| described(0, one) == described(1, other)).count();
    // Compare times only if nothing else differs, because every operation's duration depends on the seed.
    if same == one.len().max(other.len()) {
        same = pairs().take_while(|(one, other)| one.at == other.at).count();
    }
    let first = [one.get(same).copied(), other.get(same).copied()];
    first[0].or(first[1])?;
    let lines = |parting: Parting<'_>, nothing: &str| {
        let [a, b] = [0, 1].map(|run| parting[run].map_or(nothing.to_owned(), |event| line(runs[run], event)));
        format!("  A: {a}\n  B: {b}\n")
    };
    let after = match same {
        0 => "at their first event".to_owned(),
        1 => "after 1 event".to_owned(),
        _ => format!("after {same} events"),
    };
    let text = format!("the runs diverge {after} (times in seconds):\n{}", lines(first, "the run has ended"));
    Some(match first_change(runs) {
        Some(change) if change == first => text,
        Some(change) => {
            text + "the first difference in a server's or client's behavior:\n" + &lines(change, "nothing more")
        }
        None => text + "every server behaves identically until one of the runs ends\n",
    })
}

/// Describes briefly the first action that happens in only one of two runs, of which one failed and one passed.
pub fn first_effect(failed: &Record, passed: &Record) -> Option<String> {
    let (run, record, event) = match first_change([failed, passed])? {
        [Some(own), other] if other.is_none_or(|other| own.at <= other.at) => ("failing", failed, own),
        [_, other] => ("passing", passed, other?),
    };
    let what = if is_end(event) { "the rule is violated".to_owned() } else { sentence(record, event) };
    let what = what.strip_prefix("The ").map_or(what.clone(), |rest| format!("the {rest}"));
    Some(format!("the runs first differ at {}s: {what} ({run} run only)", seconds(event.at)))
}

/// Returns the events of each of two runs, without those that cannot be compared. The recorder drops early events of a
/// long run, so such events are left out of both runs.
fn comparable(runs: [&Record; 2]) -> [Vec<&Event>; 2] {
    let last_gap =
        |run: &Record| run.events.windows(2).rfind(|pair| pair[1].number > pair[0].number + 1).map(|pair| pair[1].at);
    let lacking = runs.into_iter().filter_map(last_gap).max();
    let is_in_both =
        |event: &&Event| event.kind != "decision" && (Some(event.at) > lacking || LASTING.contains(&event.kind));
    runs.map(|run| run.events.iter().filter(is_in_both).filter(|event| !is_for_tracing(event)).collect())
}

/// Finds the first point at which a node acts differently in two runs. It compares each node's events in order, and
/// ignores times.
fn first_change(runs: [&Record; 2]) -> Option<Parting<'_>> {
    let mut lanes: BTreeMap<_, [Vec<&Event>; 2]> = BTreeMap::new();
    for (run, events) in comparable(runs).into_iter().enumerate() {
        for event in events.into_iter().filter(|event| is_action(event)) {
            // A service runs beside its Raft.
            let lane = (!is_end(event)).then(|| (node_of(event), matches!(event.kind, "apply" | "installed")));
            lanes.entry(lane).or_default()[run].push(event);
        }
    }
    let partings = lanes.into_values().map(|[one, other]| {
        let same =
            one.iter().zip(&other).take_while(|(one, other)| words(runs[0], one) == words(runs[1], other)).count();
        [one.get(same).copied(), other.get(same).copied()]
    });
    let when = |parting: &Parting<'_>| parting.iter().flatten().map(|event| (event.at, event.number)).min();
    let end = runs.iter().map(|run| run.events.last().map_or(Duration::ZERO, |event| event.at)).min()?;
    let counts = |parting: &Parting<'_>| parting.iter().flatten().any(|event| event.at <= end || is_end(event));
    partings.filter(counts).min_by_key(when)
}

/// True for an event that shows what a node does. A lab without Raft shows that by its narrated events.
fn is_action(event: &Event) -> bool {
    LASTING.contains(&event.kind) || CHANGES.contains(&event.kind) || event.field("narration").is_some()
}

fn is_end(event: &Event) -> bool {
    matches!(event.kind, "violation" | "fail")
}

/// Formats an event as a line with its time, its description and its source location.
fn line(record: &Record, event: &Event) -> String {
    let text = sentence(record, event);
    let place = event.text_of("place").map(source_line).filter(|place| !text.contains(place));
    format!("{} {text}{}", exactly(event.at), place.map_or(String::new(), |place| format!(" ({place})")))
}

/// Describes an event as a sentence that names the node or the thread that acts.
fn sentence(record: &Record, event: &Event) -> String {
    let node = node_of(event).map_or("the test".to_owned(), |_| node(record, event));
    let (thread, words) = (thread(record, event), words(record, event).replace('\n', " "));
    match event.kind {
        "send" => format!("{node} sends {words}"),
        "deliver" => format!("{node} receives {words}"),
        "thread" => format!("`{thread}` of {node} begins"),
        "preempt" => format!("`{thread}` of {node} is preempted"),
        "thread_end" | "lock_wait" => format!("`{thread}` of {node} {words}"),
        "boot" | "vote" | "apply" | "result" | "write" => {
            format!("{node} {words}")
        }
        "cut" | "heal" | "link" | "loss" | "duplicate" | "call" | "kill" | "violation" | "fail" => words,
        "members" => format!("{node} {words}"),
        _ if event.field("narration").is_some() => words,
        _ => {
            let typed = TypedEvent::decode(event);
            match (sentences::sentence(record, &typed), typed.node) {
                // The sentence calls a server by its node's number, which is not its name in a named group.
                (Some(text), Some(server)) if event.kind != "invoke" && !text.starts_with(&node) => {
                    text.replacen(&server.to_string(), &node, 1)
                }
                (text, _) => text.unwrap_or_else(|| format!("{node}: {words}")),
            }
        }
    }
}
