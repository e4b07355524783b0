//! Faults of machines and links, in a few lines.
//!
//! A cut changes many links at once. The important result is which servers can still reach each
//! other.
//!
//! Boundary: chooses among events, and combines those of one moment.

use std::collections::BTreeSet;
use std::time::Duration;

use labsim::record::{Event, Record};

use super::Story;
use super::sentences::sentence;
use crate::events::Fold;
use crate::events::complete::TOGETHER;
use crate::events::words::{is, names, seconds, words};

/// How many faults are reported.
const FAULTS_SHOWN: usize = 4;

/// The last faults, one per line.
pub(super) fn last_faults(record: &Record, events: &[Event], servers: usize) -> Vec<String> {
    let mut fold = Fold::new(servers);
    // The moment, whether links have changed, and the text.
    let mut faults: Vec<(Duration, bool, String)> = Vec::new();
    for event in events {
        match event.kind {
            "crash" | "restart" | "pause" | "resume" => {
                let server = fold.server_of(event);
                faults.extend(server.map(|server| (event.at, false, format!("S{server} {}", words(record, event)))));
            }
            "cut" | "heal" | "link" => {
                let before = groups(&fold);
                fold.step(event);
                let now = groups(&fold);
                if before == now {
                    continue;
                }
                match faults.last_mut().filter(|(at, is_link, _)| *is_link && event.at < *at + TOGETHER) {
                    Some((_, _, groups)) => *groups = now,
                    None => faults.push((event.at, true, now)),
                }
            }
            _ => {}
        }
    }
    let last = &faults[faults.len().saturating_sub(FAULTS_SHOWN)..];
    last.iter().map(|(at, _, what)| format!("{} {what}", seconds(*at))).collect()
}

/// What a list of the faults of a run does not say: the repairs, the leaders, and the steps of its story.
pub fn between_faults(record: &Record, servers: usize, story: &Story) -> Vec<(Duration, String)> {
    let is_step = |event: &Event| story.steps.iter().any(|step| step.event == event.number);
    let is_leader = |event: &&Event| event.kind == "role" && event.text_of("role") == Some("leader") && !is_step(event);
    let leaders = record.events.iter().filter(is_leader).filter_map(|event| Some((event.at, sentence(event)?)));
    let is_said = |event: &Event| matches!(event.kind, "crash" | "restart" | "cut" | "heal" | "link");
    let steps = story.steps.iter().filter(|step| !record.event(step.event).is_some_and(is_said));
    repairs(record, servers).into_iter().chain(leaders).chain(steps.map(|step| (step.at, step.text.clone()))).collect()
}

/// The ends of faults: restarts, and links that carry messages again.
pub fn repairs(record: &Record, servers: usize) -> Vec<(Duration, String)> {
    let (mut fold, mut held) = (Fold::new(servers), BTreeSet::new());
    let mut lines: Vec<(Duration, String)> = Vec::new();
    // Links that change at one moment are one repair, if it leaves some link less cut.
    for moment in record.events.chunk_by(|one, next| one.at == next.at) {
        let cut = fold.cut.clone();
        for event in moment {
            let link = event.number_of("from").zip(event.number_of("to"));
            if matches!(event.kind, "cut" | "heal" | "link") {
                fold.step(event);
            }
            let text = match (event.kind, link) {
                ("link", Some(link)) if is(event, "held") => held.replace(link).and(None),
                ("link", Some(link)) => {
                    held.take(&link).map(|(from, _)| format!("what was held back of S{from} is released"))
                }
                ("restart", _) => sentence(event),
                _ => None,
            };
            lines.extend(text.map(|text| (event.at, text)));
        }
        if cut.iter().any(|link| !fold.cut.contains(link)) {
            lines.push((moment[0].at, format!("links are repaired: {}", groups(&fold))));
        }
    }
    lines.dedup_by(|next, one| one.1 == next.1 && next.0 < one.0 + TOGETHER);
    lines
}

/// Which servers reach each other: as `S1 S3 S4 | S0 | S2`.
fn groups(fold: &Fold) -> String {
    let servers = fold.servers.len() as u64;
    let groups = fold.groups();
    if let [_] = groups[..] {
        return "all servers reach each other".to_owned();
    }
    let mut text = groups.iter().map(|group| names(group, " ")).collect::<Vec<_>>().join(" | ");
    // Links outside those groups, and those that are open in one direction only.
    let group_of = |server: &u64| groups.iter().position(|group| group.contains(server));
    let pairs = (0..servers).flat_map(|from| (0..servers).map(move |to| (from, to)));
    let open = pairs.filter(|(from, to)| group_of(from) != group_of(to) && !fold.cut.contains(&(*from, *to)));
    let open: Vec<String> = open.map(|(from, to)| format!("S{from}>S{to}")).collect();
    if !open.is_empty() {
        text += &format!(", and open: {}", open.join(" "));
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
        assert_eq!(
            last_faults(&record, &record.events, 3),
            [
                "0.003 S0 | S1 S2, and open: S1>S0 S2>S0",
                "0.004 S0 S2 | S1, and open: S1>S0 S1>S2 S2>S1",
                "0.005 all servers reach each other",
                "0.006 S2 crashes",
            ]
        );
    }
}
