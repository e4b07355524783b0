//! Lists the highlights, or *chapters*, of a passing run: new leaders, split votes, log repairs, crashes, partitions,
//! and any messages that a scenario drops, delays or duplicates.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{RoleName, ServerId, Term};

use super::narrated_events::is_exit;
use super::sentences::diverted;
use super::{Step, step};
use crate::events::event_descriptions::{names, span};
use crate::events::{ClusterState, RaftEvent, Trace, TypedEvent};

/// The most highlights (chapters) that are listed for a run that passed.
const CHAPTERS_MAX: usize = 40;

/// The kind of a run's highlight, from least to most important. If there are too many, the least important go first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Topic {
    Diversion,
    Partition,
    Change,
    Leader,
}

pub(super) fn chapters(trace: &Trace<'_>, servers: usize) -> Vec<Step> {
    let mut cluster = ClusterState::new(servers);
    let won: BTreeSet<Term> = trace.events.iter().filter_map(TypedEvent::won_term).collect();
    let mut candidates: BTreeMap<Term, Vec<ServerId>> = BTreeMap::new();
    let mut is_in_recovery = false;
    let chapter = |event: &TypedEvent<'_>| {
        cluster.step(event);
        is_in_recovery |= event.raw.kind == "recovery";
        if let Some(text) = diverted(trace.record, event) {
            return Some((Topic::Diversion, step(event, text)));
        }
        // An event of a lab may have a field of the same name.
        if event.raw.field("groups").is_some() && event.raw.field("narration").is_none() {
            let text = if is_in_recovery { recovery_check(&cluster) } else { partition(&cluster) };
            return Some((Topic::Partition, step(event, text)));
        }
        let server = event.node.filter(|node| (node.0 as usize) < servers)?;
        if let Some(term) = event.won_term() {
            return Some((Topic::Leader, step(event, format!("{server} leads term {term}"))));
        }
        let text = match &event.what {
            RaftEvent::Members { text, .. } if cluster.server(server)?.role == RoleName::Leader => {
                format!("{server} appends {text}")
            }
            RaftEvent::Crash if is_exit(trace.record, event.number) => return None,
            RaftEvent::Crash => format!("{server} crashes"),
            RaftEvent::Pause => format!("{server} is paused"),
            RaftEvent::Truncate(gone) => format!("{server} removes {}, which its leader does not have", span(gone)),
            _ => {
                // A candidate that reaches no majority takes no votes from another candidate.
                let term =
                    event.candidacy().filter(|term| !won.contains(term) && !cluster.isolated().contains(&server))?;
                let all = candidates.entry(term).or_default();
                all.push(server);
                (all.len() == 2).then(|| format!("{} split the vote in term {term}", names(all, " and ")))?
            }
        };
        Some((Topic::Change, step(event, text)))
    };
    let mut all: Vec<(Topic, Step)> = trace.events.iter().filter_map(chapter).collect();
    for left_out in [Topic::Diversion, Topic::Partition, Topic::Change] {
        if all.len() > CHAPTERS_MAX {
            all.retain(|(topic, _)| *topic != left_out);
        }
    }
    all.into_iter().take(CHAPTERS_MAX).map(|(_, step)| step).collect()
}

/// Lists the first call of each client. They are the highlights of servers without Raft, and give each client a column
/// on the page.
pub(super) fn first_calls(trace: &Trace<'_>) -> Vec<Step> {
    let mut clients = BTreeSet::new();
    let first = |event: &TypedEvent<'_>| {
        let RaftEvent::Invoke { client, what } = event.what else { return None };
        clients.insert(client).then(|| step(event, format!("C{client} begins with {what}")))
    };
    trace.events.iter().filter_map(first).take(CHAPTERS_MAX).collect()
}

/// Describes a change of the links that the final recovery check makes, so that it is not taken for a scenario's fault.
fn recovery_check(cluster: &ClusterState) -> String {
    if cluster.cut_links().is_empty() {
        return "The final recovery check connects all servers".to_owned();
    }
    let majority = cluster.groups().into_iter().max_by_key(Vec::len).unwrap_or_default();
    format!("The final recovery check connects only a bare majority: {}", names(&majority, " "))
}

/// Names the sides of a partition, or else the cut links if some link between the sides is still up.
fn partition(cluster: &ClusterState) -> String {
    let (groups, cut) = (cluster.groups(), cluster.cut_links());
    let links_between: usize = groups.iter().map(|group| group.len() * (cluster.ids().count() - group.len())).sum();
    if cut.is_empty() {
        return "All links are up".to_owned();
    }
    if cut.len() == links_between {
        return format!("Partition: {}", Vec::from_iter(groups.iter().map(|group| names(group, " "))).join(" | "));
    }
    let cut_from = |from: ServerId| {
        let receivers = Vec::from_iter(cluster.ids().filter(|to| cut.contains(&(from, *to))));
        (!receivers.is_empty()).then(|| format!("from {from} to {}", names(&receivers, " ")))
    };
    format!("Cut links: {}", Vec::from_iter(cluster.ids().filter_map(cut_from)).join(", "))
}
