//! A rule of §6 is broken: the configurations that the server had, and what it did then.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::sentences::said;
use super::{Failed, Story, causes, step};
use crate::events::node_of;

/// How many of a server's configurations are shown.
const SHOWN: usize = 2;

pub(super) fn acted(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let changes = failed.before.iter().rev().filter(|event| event.kind == "members" && node_of(event) == Some(server));
    let changes = changes.filter(|event| event.at < failed.end.at);
    let mut steps: Vec<_> = changes.take(SHOWN).map(|event| said(failed.record, event)).collect();
    steps.push(failed.role(server, failed.end));
    steps.push(match failed.broken.rule? {
        "Membership.6" => failed.last(server, |event| event.kind == "term").and_then(|term| failed.occasion(term)),
        "Membership.7" => failed.last(server, |event| event.kind == "boot" || is_install(event)).map(|event| {
            let how = if event.kind == "boot" { "starts from its disk" } else { "is sent a snapshot" };
            step(event, format!("S{server} {how}"))
        }),
        _ if failed.broken.is_omission => None,
        _ => failed.occasion(failed.end),
    });
    Some(failed.story(steps, causes::contradiction(failed)))
}

/// The same for a rule whose usual story counts all servers, in a run where not all are members.
pub(super) fn counted(failed: &Failed<'_>) -> Option<Story> {
    failed.before.iter().any(|event| event.kind == "members").then(|| acted(failed))?
}

fn is_install(event: &Event) -> bool {
    (event.kind, event.text_of("method"), event.text_of("leg")) == ("deliver", Some("InstallSnapshot"), Some("request"))
}
