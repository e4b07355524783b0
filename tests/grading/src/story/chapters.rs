//! What there is to see in a run that passed: leaders, split votes, repaired logs, crashes, and partitions.
//!
//! Boundary: as `mod.rs`.

use std::collections::{BTreeMap, BTreeSet};

use labsim::record::{Event, Record};

use super::{Step, step};
use crate::events::words::names;
use crate::events::{Fold, node_of};

/// The most chapters. Of more, partitions are left out first, and then all but leaders.
const CHAPTERS_MAX: usize = 40;

pub(super) fn chapters(record: &Record, servers: usize) -> Vec<Step> {
    let mut fold = Fold::new(servers);
    let is_won = |event: &&Event| event.kind == "role" && event.text_of("role") == Some("leader");
    let won: BTreeSet<Option<u64>> = record.events.iter().filter(is_won).map(|event| event.number_of("term")).collect();
    let mut candidates: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    let mut chapter = |event: &Event| {
        fold.step(event);
        if event.field("groups").is_some() {
            return Some(step(event, partition(&fold)));
        }
        let server = node_of(event)?;
        let text = match event.kind {
            "role" if is_won(&event) => format!("S{server} leads term {}", event.number_of("term")?),
            "members" if fold.servers[server as usize].as_ref()?.role == "leader" => {
                format!("S{server} appends {}", event.text_of("configuration")?)
            }
            "crash" => format!("S{server} crashes"),
            // A candidate that reaches no majority takes no votes from another one.
            "vote" if event.number_of("candidate") == Some(server) && has_majority(&fold, server) => {
                let term = event.number_of("term")?;
                let all = candidates.entry(term).or_default();
                all.push(server);
                if all.len() != 2 || won.contains(&Some(term)) {
                    return None;
                }
                format!("{} split the votes of term {term}", names(&*all, " and "))
            }
            "truncate" => {
                let (from, to) = (event.number_of("from")?, event.number_of("to")?);
                let which = if from == to { format!("entry {from}") } else { format!("entries {from} to {to}") };
                format!("S{server} removes {which}, which its leader does not have")
            }
            _ => return None,
        };
        Some(step(event, text))
    };
    let mut all: Vec<Step> = record.events.iter().filter_map(&mut chapter).collect();
    if all.len() > CHAPTERS_MAX {
        all.retain(|step| record.event(step.event).is_some_and(|event| event.field("groups").is_none()));
    }
    if all.len() > CHAPTERS_MAX {
        all.retain(|step| step.text.contains(" leads "));
    }
    all.truncate(CHAPTERS_MAX);
    all
}

fn partition(fold: &Fold) -> String {
    let groups: Vec<String> = fold.groups().iter().map(|group| names(group, " ")).collect();
    if groups.len() == 1 { "All links are up".to_owned() } else { format!("A partition: {}", groups.join(" | ")) }
}

/// True if a server could be elected: with itself, it reaches more than half of all.
fn has_majority(fold: &Fold, server: u64) -> bool {
    let up = fold.joined_to(server).into_iter().filter(|peer| !fold.down[*peer as usize]).count();
    (up + 1) * 2 > fold.servers.len()
}
