//! Keeps a story coherent: if a server restarts between its crash or its service's work and its next line, the story
//! shows that restart.
//!
//! The analyses and `needed_faults.rs` each limit their lines, so either may omit a restart. This pass has no limit,
//! because it adds at most one line for each of the story's lines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::events::Event;
use crate::events::What::{Boot, Crash, End, Flow, Restart, Warning};
use crate::facts::Run;
use crate::{Step, step};

/// `needed_faults.rs` lets the restarts of several machines within this time share a line.
const SHARED_LINE: Duration = Duration::from_millis(5);

/// Inserts the missing restarts into `steps`. `analyzed` are the steps from before the faults were added.
pub(crate) fn add<'a>(steps: &mut Vec<Step>, run: &Run<'a>, analyzed: &[Step]) {
    let told = Vec::from_iter(steps.iter().filter_map(|step| run.trace.event(step.event)));
    let analyzed = BTreeSet::from_iter(analyzed.iter().map(Step::event_number));
    let shared = Vec::from_iter(told.iter().copied().filter(is!(Restart)).filter(|it| !analyzed.contains(&it.number)));
    let earlier = told.iter().filter(is!(Crash | Flow(..)));
    let restarts = earlier.filter_map(|event| run.trace.on_node_after(event).find(is!(Restart)));
    for restart in BTreeMap::from_iter(restarts.map(|restart| (restart.number, restart))).into_values() {
        // The thread that detects a failure may belong to any server.
        let actor = |event: Event<'a>| if matches!(event.what, End | Warning) { run.server() } else { event.node };
        let Some(next) = told.iter().find(|it| it.number >= restart.number && actor(it) == restart.node) else {
            continue;
        };
        let is_shared = shared.iter().any(|it| it.number < restart.number && restart.at < it.at + SHARED_LINE);
        if matches!(next.what, Restart | Boot(_)) || is_shared {
            continue;
        }

        // The line for the server's first view also says that it restarts, so move that line instead of repeating it.
        let boot = run.trace.on_node_after(restart).find(is!(Boot(_) | Crash)).filter(is!(Boot(_)));
        let moved = boot.and_then(|boot| steps.extract_if(.., |step| step.event == boot.number).next());
        let Some(text) = moved.map(|step| step.text).or_else(|| run.trace.sentence(restart)) else { continue };
        let position = steps.iter().position(|step| step.event > restart.number).unwrap_or(steps.len());
        steps.insert(position, step(restart, text));
    }
}
