//! Lists the thread switches of a run, with the reason for each.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::time::Duration;

use labsim::Trace;
use labsim::record::Record;

use super::Switches;
use crate::events::descriptions::exactly;
use crate::events::{LogFilter, TypedEvent};

const THREAD_WIDTH: usize = 28;

/// Writes a header, and one line for each switch that passes `filter`.
///
/// A switch involves the nodes of both of its threads. A filter for methods or topics selects the switches that begin a
/// turn with such an event.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub fn write_switches(record: &Record, trace: &Trace, filter: &LogFilter, to: &mut dyn Write) -> io::Result<()> {
    let switches = Switches { record, trace };
    let chosen = filter.selects_events().then(|| {
        let events = record.events.iter().filter(|event| filter.admits(&TypedEvent::decode(event)));
        BTreeSet::from_iter(events.map(|event| trace.switch_before(event.number)))
    });
    let mut write_row =
        |[number, at, next, cause]: [&str; 4]| writeln!(to, "{number:>7} {at:>11}  {next:<THREAD_WIDTH$}  {cause}");
    write_row(["switch", "time", "runs next", "why the last thread stopped"])?;
    for (number, turn) in (1..).zip(&trace.steps) {
        let at = Duration::from_nanos(turn.nanos);
        let nodes = [turn.node, trace.switch(number - 1).and_then(|last| last.node)];
        if chosen.as_ref().map_or_else(|| filter.admits_switch(at, nodes), |chosen| chosen.contains(&number)) {
            write_row([&number.to_string(), &exactly(at), &switches.next_at(number), &switches.cause_of(number)])?;
        }
    }
    to.flush()
}
