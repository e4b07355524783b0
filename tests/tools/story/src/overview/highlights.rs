//! Lists the highlights, or *chapters*, of a passing run: new leaders, split votes, log repairs, crashes, partitions,
//! and any messages that a scenario drops, delays or duplicates.

use std::collections::{BTreeMap, BTreeSet};

use labsim::record::Record;
use labsim::shared_sort;
use raft_interface::{RoleName, ServerId, Term};

use crate::events::descriptions::names;
use crate::events::{ClusterState, Event, GroupRecord, Trace, TypedEvent, What};
use crate::{Step, Story, step};

const CHAPTERS_MAX: usize = 40;

/// The kind of a highlight, from least to most important. If there are too many, the least important are omitted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Topic {
    Diversion,
    Partition,
    Change,
    Leader,
}

/// Returns the story of a passing run: the highlights of all server groups, and the lab's own events that it has flagged
/// as highlights. A note says how many did not fit.
pub(crate) fn of_run(record: &Record, servers: usize) -> Story {
    let whole = Trace::new(record);
    let mut steps = Vec::new();
    let mut omitted = 0;
    for group in GroupRecord::all(record, servers) {
        let own_trace = group.own_trace();
        let trace = own_trace.as_ref().unwrap_or(&whole);
        let all = chapters(trace, group.servers());
        let has_calls = group.layout.name.is_none() && !group.layout.is_raft;
        let calls = if has_calls { first_calls(trace) } else { Vec::new() };
        let total = all.len() + calls.len();
        let mut own = most_important(all);
        own.extend(calls.into_iter().take(CHAPTERS_MAX));
        omitted += total - own.len();
        steps.extend(own.into_iter().map(|step| Step { text: group.named(&step.text), ..step }));
    }
    let narrated = whole.events.iter().filter(|event| event.is_highlight());
    steps.extend(narrated.filter_map(|event| Some(step(event, event.narration()?))));
    shared_sort::by_key(&mut steps, Step::event_number);
    let note = format!("This story shows only {} of the run's {} notable events", steps.len(), steps.len() + omitted);
    let beside = Vec::from_iter((omitted > 0).then_some(note));
    Story { headline: "All checks passed".to_owned(), steps, beside, ..Story::default() }
}

fn chapters<'a>(trace: &'a Trace<'a>, servers: usize) -> Vec<(Topic, Step)> {
    let mut cluster = ClusterState::new(servers);
    let won: BTreeSet<Term> = trace.events.iter().filter_map(TypedEvent::won_term).collect();
    let mut candidates: BTreeMap<Term, Vec<ServerId>> = BTreeMap::new();
    let mut is_in_recovery = false;
    let chapter = |event: Event<'a>| {
        cluster.step(event);
        is_in_recovery |= matches!(event.what, What::Recovery);
        is_in_recovery &= !matches!(event.what, What::Recovered);
        if let Some(text) = event.is_diverted_by_scenario().then(|| trace.sentence(event)).flatten() {
            return Some((Topic::Diversion, step(event, text)));
        }
        if event.changes_partition() {
            return Some((Topic::Partition, step(event, link_change(&cluster, is_in_recovery))));
        }
        let server = event.node.filter(|node| (node.0 as usize) < servers)?;
        if let Some(term) = event.won_term() {
            return Some((Topic::Leader, step(event, format!("{server} leads term {term}"))));
        }
        let text = match &event.what {
            What::Members { text, .. } if cluster.server(server)?.role == RoleName::Leader => {
                format!("{server} appends {text}")
            }
            What::Crash if trace.is_exit(event) => return None,
            What::Crash => format!("{server} crashes"),
            What::Pause | What::Truncate(_) => trace.sentence(event)?,
            _ => {
                // A candidate that is cut off from a majority does not count towards a split vote.
                let term =
                    event.candidacy().filter(|term| !won.contains(term) && !cluster.isolated().contains(&server))?;
                let all = candidates.entry(term).or_default();
                all.push(server);
                (all.len() == 2).then(|| format!("{} split the vote in term {term}", names(all, " and ")))?
            }
        };
        Some((Topic::Change, step(event, text)))
    };
    trace.events.iter().filter_map(chapter).collect()
}

/// Returns at most `CHAPTERS_MAX` of `all` chapters. If even the new leaders are too many, it keeps the first ones and
/// the last, whose line counts those in between.
fn most_important(mut all: Vec<(Topic, Step)>) -> Vec<Step> {
    for left_out in [Topic::Diversion, Topic::Partition, Topic::Change] {
        if all.len() > CHAPTERS_MAX {
            all.retain(|(topic, _)| *topic != left_out);
        }
    }
    let mut steps = Vec::from_iter(all.into_iter().map(|(_, step)| step));
    if steps.len() > CHAPTERS_MAX {
        let skipped = steps.drain(CHAPTERS_MAX - 1..steps.len() - 1).count();
        let elections = if skipped == 1 { "election that is" } else { "elections that are" };
        steps[CHAPTERS_MAX - 1].text += &format!(", after {skipped} more {elections} not listed");
    }
    steps
}

/// Lists the first call of each client. These are highlights for servers without Raft, and they ensure that each client
/// gets a column on the HTML page.
fn first_calls(trace: &Trace<'_>) -> Vec<Step> {
    let mut clients = BTreeSet::new();
    let first = |event: &TypedEvent<'_>| {
        let What::Invoke { client, what } = event.what else { return None };
        clients.insert(client).then(|| step(event, format!("C{client} begins with {what}")))
    };
    trace.events.iter().filter_map(first).collect()
}

/// Describes a change to the links. Changes by the final recovery check say so, to distinguish them from faults.
fn link_change(cluster: &ClusterState, is_in_recovery: bool) -> String {
    let majority = cluster.groups().into_iter().max_by_key(Vec::len).unwrap_or_default();
    let sides = super::fault_summary::partition(cluster);
    let links = sides.strip_prefix("links cut ");
    match (is_in_recovery, cluster.cut_links().is_empty()) {
        (true, true) => "The final recovery check connects all servers".to_owned(),
        (true, false) => format!("The final recovery check connects only a bare majority: {}", names(&majority, " ")),
        (false, true) => "All links are up".to_owned(),
        (false, false) => links.map_or(format!("Partition: {sides}"), |links| format!("Cut links: {links}")),
    }
}
