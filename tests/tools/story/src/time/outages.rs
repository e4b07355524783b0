//! Finds the periods in which the test keeps two machines from working together.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use raft_interface::ServerId;

use crate::events::{Event, What};

/// The periods in which one of two machines is down or paused, or a link between them is cut or held. They are in order.
pub(super) struct Outages(Vec<Range<Duration>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Down(ServerId),
    Paused(ServerId),
    LinkFrom(ServerId),
}

impl Outages {
    /// Finds the outages of `pair` among the faults in `events`.
    pub(super) fn of(pair: [ServerId; 2], events: &[Event<'_>]) -> Self {
        let mut periods = Vec::new();
        let mut faults = BTreeSet::new();
        for event in events {
            let was_healthy = faults.is_empty();
            match (&event.what, event.node.filter(|node| pair.contains(node))) {
                (&What::Link { from, to, is_cut, is_held }, _) if pair == [from, to] || pair == [to, from] => {
                    faults.remove(&Fault::LinkFrom(from));
                    faults.extend((is_cut || is_held == Some(true)).then_some(Fault::LinkFrom(from)));
                }
                (What::Crash, Some(node)) => {
                    faults.remove(&Fault::Paused(node));
                    faults.insert(Fault::Down(node));
                }
                (What::Restart, Some(node)) => _ = faults.remove(&Fault::Down(node)),
                (What::Pause, Some(node)) => _ = faults.insert(Fault::Paused(node)),
                (What::Resume, Some(node)) => _ = faults.remove(&Fault::Paused(node)),
                _ => {}
            }
            match periods.last_mut() {
                _ if was_healthy && !faults.is_empty() => periods.push(event.at..Duration::MAX),
                Some(period) if !was_healthy && faults.is_empty() => period.end = event.at,
                _ => {}
            }
        }
        Self(periods)
    }

    /// Returns how much of `time` falls into an outage.
    pub(super) fn overlap(&self, time: &Range<Duration>) -> Duration {
        let later = &self.0[self.0.partition_point(|period| period.end <= time.start)..];
        let overlapping = later.iter().take_while(|period| period.start < time.end);
        overlapping.map(|period| period.end.min(time.end) - period.start.max(time.start)).sum()
    }
}
