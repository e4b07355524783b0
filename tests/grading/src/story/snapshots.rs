//! A snapshot that is not what it should be.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::causes::contradiction;
use super::sentences::sentence;
use super::{Failed, STEPS_MAX, Step, Story, headline, step};
use crate::events::node_of;

/// What the server did with snapshots until then, and its crashes between. If the failure names no server, it is the one
/// that made the last snapshot.
pub(super) fn wrong_snapshot(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server().or_else(|| node_of(failed.before.iter().rfind(|event| event.kind == "snapshot")?))?;
    let is_meant = |event: &&Event| {
        let has_come = event.kind == "deliver" && event.text_of("method") == Some("InstallSnapshot");
        let is_own = matches!(event.kind, "snapshot" | "installed" | "crash" | "restart");
        node_of(event) == Some(server) && (is_own || has_come)
    };
    let told = failed.before.iter().rev().filter(is_meant).filter_map(|event| Some(step(event, sentence(event)?)));
    let mut steps: Vec<Step> = told.take(STEPS_MAX - 1).collect();
    steps.reverse();
    steps.push(failed.last_step(headline(failed.broken)));
    (steps.len() > 1).then(|| Story { steps, facts: contradiction(failed), ..Story::default() })
}
