//! Finds and describes the point at which two recorded runs diverge.
//!
//! Two runs usually show tiny timing differences long before their behavior differs. This module therefore reports two
//! points: the first event that differs at all, and the first action that a server or client takes in only one of the
//! runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use labsim::record::Record;

use crate::events::What::{
    self, Apply, Boot, Call, Decision, Deliver, End, Installed, Kill, Link, Loss, Members, Preempt, Role, Send, Term,
    ThreadBegin, ThreadEnd, Vote, Waits, Write,
};
use crate::events::descriptions::{exactly, seconds, source_line};
use crate::events::{Event, Trace};

type Runs<'a> = [&'a Trace<'a>; 2];
/// The first differing event of each of two runs, or `None` for a run that has no further event.
type Parting<'a> = [Option<Event<'a>>; 2];

/// Describes in a few lines where two runs, called A and B, diverge. Returns `None` if they have the same events.
pub fn diff(runs: [&Record; 2]) -> Option<String> {
    let traces = runs.map(Trace::new);
    let runs = traces.each_ref();
    let [one, other] = comparable(runs);
    let described = |run: usize, event: Event<'_>| (event.node, runs[run].thread_name(event), runs[run].words(event));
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
        if a == b {
            format!("  A: {a}\n  B: the same, but less than a microsecond apart\n")
        } else {
            format!("  A: {a}\n  B: {b}\n")
        }
    };
    let after = match same {
        0 => "at their first event".to_owned(),
        1 => "after 1 event".to_owned(),
        _ => format!("after {same} events"),
    };
    let text = format!("the runs diverge {after} (times in seconds):\n{}", lines(first, "the run has ended"));
    let numbers = |parting: Parting<'_>| parting.map(|event| event.map(|event| event.number));
    let heading = "the first difference in a server's or client's behavior:\n";
    Some(match first_change(runs, [one, other]) {
        Some(change) if numbers(change) == numbers(first) => text,
        Some(change) => text + heading + &lines(change, "nothing more"),
        None => text + "apart from messages and timing, each server behaves the same until one of the runs ends\n",
    })
}

/// Briefly describes the earliest action before the failure that happens in only one of a failing and a passing run.
/// Messages and timing may differ before it. Returns `None` if there is no such action, or if the `passed` run also
/// ended with a failure, which makes the comparison meaningless.
pub fn first_effect(failed: &Record, passed: &Record) -> Option<String> {
    let traces = [failed, passed].map(Trace::new);
    let [failed, passed] = traces.each_ref();
    if passed.events.iter().any(is!(End)) {
        return None;
    }
    let is_complete = failed.is_complete() && passed.is_complete();
    let is_comparable = |event: &Event<'_>| !matches!(event.what, End) && (is_complete || is_lasting(event));
    let actions = [failed, passed].map(|run| {
        let actions = run.events.iter().filter(|event| is_action(event)).filter(is_comparable);
        Vec::from_iter(actions.map(|event| (event.at, sentence(run, event))))
    });
    let unique = [("failing", 0), ("passing", 1)].into_iter().filter_map(|(name, run)| {
        let others = BTreeSet::from_iter(actions[1 - run].iter().map(|(_, text)| text));
        actions[run].iter().find(|(_, text)| !others.contains(text)).map(|(at, text)| (*at, name, text))
    });
    let (at, run, what) = unique.min().filter(|(at, ..)| failed.events.last().is_some_and(|last| *at <= last.at))?;
    let what = what.strip_prefix("The ").map_or(what.clone(), |rest| format!("the {rest}"));
    Some(format!("at {}s, {what} ({run} run only)", seconds(at)))
}

/// Returns the events of each of two runs, without those that cannot be compared. The recorder drops early events of a
/// long run, so such events are left out of both runs.
fn comparable(runs: Runs<'_>) -> [Vec<Event<'_>>; 2] {
    let last_gap = |run: &Trace<'_>| {
        run.events.windows(2).rfind(|pair| pair[1].number > pair[0].number + 1).map(|pair| pair[1].at)
    };
    let lacking = runs.into_iter().filter_map(last_gap).max();
    // Only a saved run records its decisions, and those events shift the periodic copies of the state.
    let is_in_both = |event: &Event<'_>| {
        !matches!(event.what, Decision | What::State(_)) && (Some(event.at) > lacking || is_lasting(event))
    };
    runs.map(|run| run.events.iter().filter(is_in_both).filter(|event| !event.is_for_tracing()).collect())
}

/// Finds the first point at which a node acts differently in two runs. It compares each node's `comparable` events in
/// order, and ignores times.
fn first_change<'a>(runs: Runs<'a>, comparable: [Vec<Event<'a>>; 2]) -> Option<Parting<'a>> {
    let mut lanes: BTreeMap<_, [Vec<Event<'_>>; 2]> = BTreeMap::new();
    for (run, events) in comparable.into_iter().enumerate() {
        for event in events.into_iter().filter(|event| is_action(event)) {
            // A service runs concurrently with its Raft, so their events are compared separately.
            let is_of_service = matches!(event.what, Apply { .. } | Installed { .. });
            let lane = (!matches!(event.what, End)).then_some((event.node, is_of_service));
            lanes.entry(lane).or_default()[run].push(event);
        }
    }
    let partings = lanes.into_values().map(|[one, other]| {
        let same = one.iter().zip(&other).take_while(|(one, other)| runs[0].words(one) == runs[1].words(other)).count();
        [one.get(same).copied(), other.get(same).copied()]
    });
    let when = |parting: &Parting<'_>| parting.iter().flatten().map(|event| (event.at, event.number)).min();
    let end = runs.iter().map(|run| run.events.last().map_or(Duration::ZERO, |event| event.at)).min()?;
    let counts = |parting: &Parting<'_>| parting.iter().flatten().any(|it| it.at <= end || matches!(it.what, End));
    partings.filter(counts).min_by_key(when)
}

/// True for the kinds of events that the recorder never drops.
fn is_lasting(event: Event<'_>) -> bool {
    matches!(event.what, Boot(_) | Term { .. } | Role { .. } | Vote { .. } | Members { .. } | What::Result { .. } | End)
}

/// Returns true if an event shows a node's behavior. For a lab without Raft, these are its narrated events.
fn is_action(event: Event<'_>) -> bool {
    let is_of_service = matches!(event.what, Apply { .. } | Installed { .. });
    is_lasting(event) || event.is_change() || is_of_service || event.narration().is_some()
}

/// Formats an event as a line with its time, its description and its source location.
fn line<'a>(trace: &'a Trace<'a>, event: Event<'a>) -> String {
    let text = sentence(trace, event);
    let place = event.place().map(source_line).filter(|place| !text.contains(place));
    format!("{} {text}{}", exactly(event.at), place.map_or(String::new(), |place| format!(" ({place})")))
}

/// Describes an event as a sentence that names the acting node or thread. Messages are shown with all their fields.
fn sentence<'a>(trace: &'a Trace<'a>, event: Event<'a>) -> String {
    let node = trace.actor(event);
    let thread = trace.thread_name(event);
    let words = trace.words(event);
    match event.what {
        Send(_) => format!("{node} sends {words}"),
        Deliver(_) => format!("{node} receives {words}"),
        ThreadBegin => format!("`{thread}` of {node} begins"),
        Preempt => format!("`{thread}` of {node} is preempted"),
        ThreadEnd | Waits(_) => format!("`{thread}` of {node} {words}"),
        Boot(_) | Vote { .. } | Apply { .. } | What::Result { .. } | Write { .. } | Members { .. } => {
            format!("{node} {words}")
        }
        Link { .. } | Loss { .. } | Call { .. } | Kill | End => words,
        _ => trace.sentence(event).unwrap_or_else(|| format!("{node}: {words}")),
    }
}
