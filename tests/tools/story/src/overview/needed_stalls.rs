//! Selects the stalls and pauses that a story shows. This module calls both of them *suspensions*.
//!
//! A shrunk run needs every suspension that remains in it, on whichever server. Any other run may have hundreds, so its
//! story shows only those that delay one of its lines.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::Step;
use crate::events::What::{Crash, Pause, Resume, ServiceStall, Stall, StallEnd};
use crate::events::{Event, TypedEvent};
use crate::facts::Run;

/// The maximum number of suspensions in a story. Each takes up to two lines.
const SUSPENSIONS_MAX: usize = 4;
/// How long after a suspension an event still counts as delayed by it. This allows for a lock and a disk sync.
const AFTERMATH: Duration = Duration::from_millis(20);

/// The suspensions of a story.
pub(super) struct Selection<'a> {
    /// The numbers of the events in which the shown suspensions begin and end.
    pub(super) shown: BTreeSet<u64>,
    /// The beginnings of those that do not fit.
    pub(super) omitted: Vec<Event<'a>>,
}

/// The stall of a thread or a service, or the pause of a machine.
struct Suspension<'a> {
    start: Event<'a>,
    /// The event that ends the suspension, if there is one. It may be a crash.
    end: Option<Event<'a>>,
}

/// Selects the suspensions that begin among `events`, for the story that consists of `steps`.
pub(super) fn select<'a>(
    run: &Run<'a>,
    events: &'a [TypedEvent<'a>],
    steps: &[Step],
    is_shrunk: bool,
) -> Selection<'a> {
    let mut told = Vec::from_iter(steps.iter().filter_map(|step| run.trace.event(step.event)));
    // The thread that notices an omission has no part in it.
    told.retain(|event| !run.finding.is_omission || event.number != run.end.number);

    let starts = events.iter().filter(is!(Stall | ServiceStall(_) | Pause));
    // A lab may narrate a fault in its own words.
    let is_narrated = |start: Event<'_>| told.iter().any(|it| it.at == start.at && it.narration().is_some());
    let starts = starts.filter(|start| !matches!(start.what, Pause) || !is_narrated(start));
    let all = starts.map(|start| Suspension::beginning_in(run, start));
    let (delaying, mut needed): (Vec<_>, Vec<_>) = all.partition(|it| told.iter().any(|event| it.delays(event)));
    if !is_shrunk {
        needed.clear();
    }

    // Prefer those that delay a line, and then the latest.
    needed.extend(delaying);
    let shown = needed.split_off(needed.len().saturating_sub(SUSPENSIONS_MAX));
    let ends = shown.iter().filter_map(|it| it.end).filter(is!(StallEnd | Resume));
    Selection {
        shown: shown.iter().map(|it| it.start).chain(ends).map(|event| event.number).collect(),
        omitted: needed.iter().map(|it| it.start).collect(),
    }
}

impl<'a> Suspension<'a> {
    fn beginning_in(run: &Run<'a>, start: Event<'a>) -> Self {
        let ends_it = |event: &Event<'_>| match (&start.what, &event.what) {
            (Stall, StallEnd) => event.thread == start.thread,
            (Pause, Resume) | (Stall | Pause, Crash) => true,
            _ => false,
        };
        let end = match start.what {
            ServiceStall(_) => None,
            _ => run.trace.on_node_after(start).find(ends_it),
        };
        Self { start, end }
    }

    /// Returns true if `event` belongs to what is suspended, and happens during the suspension or right after it.
    fn delays(&self, event: Event<'_>) -> bool {
        let (is_suspended, until) = match self.start.what {
            Stall => (event.thread == self.start.thread, self.end.map(|end| end.at)),
            ServiceStall(duration) => (event.node == self.start.node, Some(self.start.at + duration)),
            _ => (event.node == self.start.node, self.end.map(|end| end.at)),
        };
        is_suspended && event.number > self.start.number && until.is_none_or(|until| event.at <= until + AFTERMATH)
    }
}
