//! Describes the thread switches of a run, from labsim's [`Trace`].
//!
//! | File | Purpose |
//! |---|---|
//! | `list.rs` | Lists switches, one on each line |
//! | `explanation.rs` | Explains one switch, for `lab why` and the HTML page |
//!
//! Boundary: This module reports what the scheduler has traced. It does not compute ranks.

mod explanation;
mod list;

use std::panic::Location;

use labsim::node::NodeId;
use labsim::record::Record;
use labsim::{ThreadAt, Trace, TraceStep, TurnEnd};

pub use self::explanation::{explain_preemptions, explain_switch, preemption_before};
pub use self::list::write_switches;

/// A traced run.
#[derive(Clone, Copy)]
struct Switches<'a> {
    record: &'a Record,
    trace: &'a Trace,
}

impl Switches<'_> {
    fn full_name(self, thread: &str, node: Option<NodeId>) -> String {
        let node = node.and_then(|node| self.record.nodes.get(node.0 as usize));
        node.map_or_else(|| format!("`{thread}`"), |node| format!("`{thread}` of {node}"))
    }

    fn name(self, thread: &ThreadAt) -> String {
        self.full_name(&thread.name, thread.node)
    }

    fn runner_of(self, turn: &TraceStep) -> String {
        self.full_name(self.trace.name(turn.thread), turn.node)
    }

    /// Names the thread that the switch `number` runs. Threads can share a name, such as those of several calls.
    fn next_at(self, number: u64) -> String {
        let [last, turn] = [number - 1, number].map(|number| self.trace.switch(number));
        let name = turn.map(|turn| self.runner_of(turn)).unwrap_or_default();
        let is_namesake =
            last.zip(turn).is_some_and(|(last, turn)| last.thread != turn.thread && self.runner_of(last) == name);
        if is_namesake { format!("another {name}") } else { name }
    }

    /// Says how the turn before the switch `number` ends.
    fn cause_of(self, number: u64) -> String {
        match self.trace.switch(number - 1) {
            Some(turn) => format!("{} {}", self.runner_of(turn), ending(turn)),
            None => "the run begins".to_owned(),
        }
    }
}

/// Says how and where a turn ends, as a verb phrase.
fn ending(turn: &TraceStep) -> String {
    match turn.end {
        Some(TurnEnd::Stops(stop, place)) => format!("{stop} ({})", line(place)),
        Some(TurnEnd::Ends) => "ends".to_owned(),
        None => "runs until the run ends".to_owned(),
    }
}

fn line(place: &Location<'_>) -> String {
    format!("{}:{}", place.file().replace('\\', "/"), place.line())
}
