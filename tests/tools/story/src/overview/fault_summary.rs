//! Summarizes a run's crashes, partitions and recoveries in a few lines of text.
//!
//! A partition changes many links at the same time, so the summary shows which servers can still reach each other
//! instead of listing every link.

use std::collections::BTreeSet;
use std::time::Duration;

use labsim::record::Record;
use labsim::shared_sort;
use raft_interface::ServerId;

use crate::Story;
use crate::events::What::{Crash, Link, Pause, Recovered, Recovery, Restart, Resume};
use crate::events::descriptions::{names, seconds};
use crate::events::{ClusterState, Event, GroupRecord, LinkChange, Trace, TypedEvent, link_changes};

/// How many of the latest faults the explanation of a failure lists.
const FAULTS_SHOWN: usize = 4;

/// Formats the last crashes, restarts, pauses and partitions among `events`, one per line.
pub(crate) fn last_faults(trace: &Trace<'_>, events: &[TypedEvent<'_>], group: &GroupRecord<'_>) -> Vec<String> {
    let servers = group.servers();
    let of_machine = |event: &TypedEvent<'_>| {
        let server = event.node.filter(|node| (node.0 as usize) < servers)?;
        Some((event.number, event.at, format!("{server} {}", trace.words(event))))
    };
    let recovery = events.iter().rfind(is!(Recovery | Recovered)).filter(is!(Recovery));
    let of_links = |LinkChange { event, before, after }| {
        let now = Some(partition(&after)).filter(|now| *now != partition(&before))?;
        let is_in_recovery = recovery.is_some_and(|recovery| recovery.number < event.number);
        Some((event.number, event.at, if is_in_recovery { format!("{now} (final recovery check)") } else { now }))
    };
    let machines = events.iter().filter(is!(Crash | Restart | Pause | Resume)).filter_map(of_machine);
    let mut faults: Vec<_> = machines.chain(link_changes(events, servers).into_iter().filter_map(of_links)).collect();
    faults.sort_unstable();
    let last = &faults[faults.len().saturating_sub(FAULTS_SHOWN)..];
    last.iter().map(|(_, at, what)| format!("{} {}", seconds(*at), group.named(what))).collect()
}

/// Returns the timestamped comments that a `.run` file shows between its faults. They describe repaired faults, new
/// leaders, and the events in `story` that led to the failure.
pub fn between_faults(record: &Record, servers: usize, story: &Story) -> Vec<(Duration, String)> {
    let trace = Trace::new(record);
    let is_step = |event: &TypedEvent<'_>| story.steps.iter().any(|step| step.event == event.number);
    let leaders = of_all_groups(record, servers, |trace, _| {
        let leaders = trace.events.iter().filter(|event| event.won_term().is_some() && !is_step(event));
        leaders.filter_map(|event| Some((event.at, trace.sentence(event)?))).collect()
    });
    let is_fault: fn(Event<'_>) -> bool = is!(Crash | Restart | Pause | Resume | Link { .. });
    let steps = story.steps.iter().filter(|step| !trace.event(step.event).is_some_and(is_fault));
    repairs(record, servers).into_iter().chain(leaders).chain(steps.map(|step| (step.at, step.text.clone()))).collect()
}

/// Returns a timed line for each repair of a fault: a restart, the end of a pause, or links that carry messages again.
pub fn repairs(record: &Record, servers: usize) -> Vec<(Duration, String)> {
    of_all_groups(record, servers, repairs_in_group)
}

/// Collects timed lines of text from all server groups of a run, sorted by time. `lines_of` makes the lines of one
/// group from its events and its number of servers.
fn of_all_groups(
    record: &Record,
    servers: usize,
    lines_of: impl for<'a> Fn(&'a Trace<'a>, usize) -> Vec<(Duration, String)>,
) -> Vec<(Duration, String)> {
    let mut all = Vec::new();
    for group in GroupRecord::all(record, servers) {
        let lines = lines_of(&Trace::new(&group.record), group.servers());
        all.extend(lines.into_iter().map(|(at, line)| (at, group.named(&line))));
    }
    shared_sort::by_key(&mut all, |(at, _)| *at);
    all
}

fn repairs_in_group<'a>(trace: &'a Trace<'a>, servers: usize) -> Vec<(Duration, String)> {
    let mut held = BTreeSet::new();
    let of_events = trace.events.iter().filter_map(|event| match event.what {
        Link { from, to, is_held: Some(true), .. } => held.replace((from, to)).and(None),
        Link { from, to, is_held: Some(false), .. } => held
            .take(&(from, to))
            .map(|_| (event.at, format!("the held messages from {} are released", trace.name(from)))),
        Restart | Resume => Some((event.at, trace.sentence(event)?)),
        _ => None,
    });
    let of_links = |LinkChange { event, before, after }| {
        let (was_cut, is_cut) = (before.cut_links(), after.cut_links());
        let text = if is_cut.is_empty() {
            "all links are repaired".to_owned()
        } else if is_cut.iter().all(|link| was_cut.contains(link)) {
            format!("some links are repaired, but a partition remains: {}", partition(&after))
        } else {
            format!("the partition changes to: {}", partition(&after))
        };
        was_cut.iter().any(|link| !is_cut.contains(link)).then_some((event.at, text))
    };
    let mut lines: Vec<_> = of_events.collect();
    lines.dedup_by(|next, one| one.1 == next.1 && next.0 < one.0 + Duration::from_millis(1));
    lines.extend(link_changes(&trace.events, servers).into_iter().filter_map(of_links));
    lines
}

/// Formats a partition as its sides, such as `S1 S3 | S0 | S2`. A partial partition is formatted as its cut links.
pub(super) fn partition(cluster: &ClusterState) -> String {
    let (groups, cut) = (cluster.groups(), cluster.cut_links());
    let links_between: usize = groups.iter().map(|group| group.len() * (cluster.ids().count() - group.len())).sum();
    if cut.is_empty() {
        return "all links are up".to_owned();
    }
    if cut.len() == links_between {
        return Vec::from_iter(groups.iter().map(|group| names(group, " "))).join(" | ");
    }
    let cut_from = |from: ServerId| {
        let receivers = Vec::from_iter(cluster.ids().filter(|to| cut.contains(&(from, *to))));
        (!receivers.is_empty()).then(|| format!("from {from} to {}", names(&receivers, " ")))
    };
    format!("links cut {}", Vec::from_iter(cluster.ids().filter_map(cut_from)).join(", "))
}
