//! Summarizes a run's crashes, partitions and recoveries in a few lines of text.
//!
//! A partition changes many links at the same time, so the summary shows which servers can still reach each other
//! instead of listing every link.

use std::collections::BTreeSet;
use std::time::Duration;

use labsim::record::Record;
use raft_interface::ServerId;

use super::Story;
use super::sentences::sentence;
use crate::events::RaftEvent::{Crash, Link, Pause, Restart, Resume};
use crate::events::derived_fields::{LinkChange, link_changes};
use crate::events::event_descriptions::{machine, names, seconds, words};
use crate::events::{ClusterState, GroupRecord, Trace, TypedEvent};

/// How many of the latest faults the explanation of a failure lists.
const FAULTS_SHOWN: usize = 4;

/// Formats the last crashes, restarts, pauses and partitions among `events`, one per line.
pub(super) fn last_faults(trace: &Trace<'_>, events: &[TypedEvent<'_>], group: &GroupRecord<'_>) -> Vec<String> {
    let servers = group.servers();
    let of_machine = |event: &TypedEvent<'_>| {
        let server = event.node.filter(|node| (node.0 as usize) < servers)?;
        Some((event.number, event.at, format!("{server} {}", words(trace.record, event.raw))))
    };
    let recovery = events.iter().find(|event| event.raw.kind == "recovery");
    let of_links = |LinkChange { event, before, after }| {
        let now = Some(groups(&after)).filter(|now| *now != groups(&before))?;
        let is_in_recovery = recovery.is_some_and(|recovery| recovery.number < event.number);
        Some((event.number, event.at, if is_in_recovery { format!("{now} (final recovery check)") } else { now }))
    };
    let machines = events.iter().filter(is!(Crash | Restart | Pause | Resume)).filter_map(of_machine);
    let mut faults: Vec<_> = machines.chain(link_changes(events, servers).into_iter().filter_map(of_links)).collect();
    faults.sort_unstable();
    let last = &faults[faults.len().saturating_sub(FAULTS_SHOWN)..];
    last.iter().map(|(_, at, what)| format!("{} {}", seconds(*at), group.named(what))).collect()
}

/// Returns the comments that a `.run` file has between its faults, each with its time. They tell of repaired faults, of
/// new leaders, and of the events in `story` that led to the failure.
pub fn between_faults(record: &Record, servers: usize, story: &Story) -> Vec<(Duration, String)> {
    let trace = Trace::new(record);
    let is_step = |event: &TypedEvent<'_>| story.steps.iter().any(|step| step.event == event.number);
    let leaders = of_all_groups(record, servers, |record, _| {
        let trace = Trace::new(record);
        let leaders = trace.events.iter().filter(|event| event.won_term().is_some() && !is_step(event));
        leaders.filter_map(|event| Some((event.at, sentence(record, event)?))).collect()
    });
    let steps = story
        .steps
        .iter()
        .filter(|step| !trace.event(step.event).is_some_and(is!(Crash | Restart | Pause | Resume | Link { .. })));
    repairs(record, servers).into_iter().chain(leaders).chain(steps.map(|step| (step.at, step.text.clone()))).collect()
}

/// Returns a timed line for each repair of a fault: a restart, the end of a pause, or links that carry messages again.
pub fn repairs(record: &Record, servers: usize) -> Vec<(Duration, String)> {
    of_all_groups(record, servers, repairs_in_group)
}

/// Collects timed lines of text from all server groups of a run, sorted by time. `lines_of` makes the lines of one
/// group from its record and its number of servers.
fn of_all_groups(
    record: &Record,
    servers: usize,
    lines_of: impl Fn(&Record, usize) -> Vec<(Duration, String)>,
) -> Vec<(Duration, String)> {
    let mut all = Vec::new();
    for group in GroupRecord::all(record, servers) {
        all.extend(lines_of(&group.record, group.servers()).into_iter().map(|(at, line)| (at, group.named(&line))));
    }
    all.sort_by_key(|(at, _)| *at);
    all
}

fn repairs_in_group(record: &Record, servers: usize) -> Vec<(Duration, String)> {
    let (trace, mut held) = (Trace::new(record), BTreeSet::new());
    let of_event = |event: &TypedEvent<'_>| match event.what {
        Link { from, to, is_held: true, .. } => held.replace((from, to)).and(None),
        Link { from, to, is_held: false, .. } if event.raw.kind == "link" => held
            .take(&(from, to))
            .map(|_| (event.at, format!("the held messages from {} are released", machine(record, from)))),
        Restart | Resume => Some((event.at, sentence(record, event)?)),
        _ => None,
    };
    let of_links = |LinkChange { event, before, after }| {
        let (was_cut, is_cut) = (before.cut_links(), after.cut_links());
        let text = if is_cut.is_empty() {
            "all links are repaired".to_owned()
        } else if is_cut.iter().all(|link| was_cut.contains(link)) {
            format!("some links are repaired, but a partition remains: {}", groups(&after))
        } else {
            format!("the partition changes to: {}", groups(&after))
        };
        was_cut.iter().any(|link| !is_cut.contains(link)).then_some((event.at, text))
    };
    let mut lines: Vec<_> = trace.events.iter().filter_map(of_event).collect();
    lines.dedup_by(|next, one| one.1 == next.1 && next.0 < one.0 + Duration::from_millis(1));
    lines.extend(link_changes(&trace.events, servers).into_iter().filter_map(of_links));
    lines
}

/// Formats the partition of a cluster, such as `S1 S3 S4 | S0 | S2`. It includes servers that are down.
fn groups(cluster: &ClusterState) -> String {
    let (groups, cut) = (cluster.groups(), cluster.cut_links());
    if cut.is_empty() {
        return "all links are up".to_owned();
    }
    let mut text = groups.iter().map(|group| names(group, " ")).collect::<Vec<_>>().join(" | ");
    // Links outside those groups, and those that are open in one direction only.
    let group_of = |server: &ServerId| groups.iter().position(|group| group.contains(server));
    let pairs = cluster.ids().flat_map(|from| cluster.ids().map(move |to| (from, to)));
    let open = pairs.filter(|(from, to)| group_of(from) != group_of(to) && !cut.contains(&(*from, *to)));
    let open: Vec<String> = open.map(|(from, to)| format!("{from}>{to}")).collect();
    if !open.is_empty() {
        text += &format!("; links still up: {}", open.join(" "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::testing::Written;

    #[test]
    fn a_cut_is_reported_by_the_groups_that_remain() {
        let mut written = Written::default();
        let mut link = |kind, from: u64, to: u64| written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
        link("cut", 0, 1);
        link("cut", 7, 1); // A client's link.
        link("cut", 0, 2);
        link("heal", 0, 2);
        link("heal", 0, 1);
        written.add(0, "crash", 0, &[("target", 2_u64.into())]);
        let record = written.record();
        let trace = Trace::new(&record);
        assert_eq!(
            last_faults(&trace, &trace.events, &GroupRecord::all(&record, 3)[0]),
            [
                "0.003 S0 | S1 S2; links still up: S1>S0 S2>S0",
                "0.004 S0 S2 | S1; links still up: S1>S0 S1>S2 S2>S1",
                "0.005 all links are up",
                "0.006 S2 crashes",
            ]
        );
    }

    #[test]
    fn a_partition_is_no_repair() {
        let mut written = Written::default();
        let changes: [&[(&str, u64)]; 4] =
            [&[("cut", 1)], &[("heal", 1), ("cut", 2), ("cut", 3)], &[("heal", 3)], &[("heal", 2)]];
        for (second, change) in (0..).zip(changes) {
            for (kind, server) in change {
                for peer in (0..4).filter(|peer| peer != server) {
                    for (from, to) in [(*server, peer), (peer, *server)] {
                        let event = written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
                        written.0[event as usize - 1].at = Duration::from_secs(second);
                    }
                }
            }
        }
        let lines: Vec<String> = repairs(&written.record(), 4).into_iter().map(|(_, line)| line).collect();
        assert_eq!(lines[0], "the partition changes to: S0 S1 | S2 | S3");
        assert!(lines[1].starts_with("some links are repaired, but a partition remains: S0 S1 S3 | S2"), "{lines:?}");
        assert_eq!(lines[2..], ["all links are repaired"]);
    }
}
