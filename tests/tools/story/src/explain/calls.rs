//! Explains client calls that did not return.

use std::collections::BTreeMap;

use super::threads;
use crate::events::What;
use crate::events::descriptions::seconds;
use crate::facts::Run;
use crate::walk::Walk;
use crate::{Story, step};

/// Builds a story about how the servers handled the calls that the finding cites.
pub(super) fn cited<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut walk = Walk::new(run);
    walk.show_cited();
    (!run.cited_calls().is_empty()).then(|| walk.with_subjects(&[]))
}

/// Explains what the test was waiting for at its time limit: its latest unfinished call, or else a thread.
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
    let (what, wait) = match open.pop_last() {
        Some((event, call)) => ("call", step(run.trace.event(event)?, format!("{call} is called and never returns"))),
        None => ("thread", threads::wait_of_test(run)?),
    };
    let note = format!("the test is waiting for a {what}: at {}s, {}", seconds(wait.at), wait.text);
    Some(Story { beside: vec![note], ..run.story([Some(wait)]) })
}
