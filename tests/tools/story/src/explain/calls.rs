//! Explains client calls that did not return.

use std::collections::BTreeMap;

use super::threads;
use crate::events::What;
use crate::facts::Run;
use crate::walk::Walk;
use crate::{Story, step};

/// Builds a story about how the servers handled the calls that the finding cites.
pub(super) fn cited<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut walk = Walk::new(run);
    walk.show_cited();
    (!run.cited_calls().is_empty()).then(|| walk.with_subjects(&[]))
}

/// Shows what was unfinished at the test's time limit: its latest open call, or else the wait of its own thread.
pub(super) fn unfinished<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut open = BTreeMap::new();
    for event in run.before {
        match event.what {
            What::Call { server, .. } => open.insert(event.number, format!("`start` on {}", run.trace.name(server))),
            What::Invoke { client, what } => open.insert(event.number, format!("C{client}'s {what}")),
            What::Return { call, .. } | What::Result { invoke: call, .. } => open.remove(&call),
            _ => None,
        };
    }
    let wait = match open.pop_last() {
        Some((event, call)) => step(run.trace.event(event)?, format!("{call} is called and has not returned")),
        None => threads::wait_of_test(run)?,
    };
    Some(run.story([Some(wait)]))
}
