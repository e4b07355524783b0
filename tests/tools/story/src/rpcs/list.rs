//! Lists the RPCs of a run as a packet capture would, with the result and the duration of each.

use std::io::{self, Write};

use labsim::record::Record;

use super::{Outcome, Rpc, Rpcs, reply_words};
use crate::events::What::{Duplicate, Loss};
use crate::events::descriptions::{message, millis, node_width, seconds, shortened};
use crate::events::{Event, LogFilter, Trace};

const RESULT_WIDTH: usize = 28;

/// Writes a header, and one line for each call whose request passes `filter`.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub fn write_calls(record: &Record, filter: &LogFilter, to: &mut dyn Write) -> io::Result<()> {
    let trace = Trace::new(record);
    let width = node_width(record);
    let mut write_row = |[call, sent, caller, server, took, result, request]: [&str; 7]| {
        let ends = format!("{caller:<width$} {server:<width$}");
        writeln!(to, "{call:>6} {sent:>8}  {ends} {took:>8}  {result:<RESULT_WIDTH$}  {request}")
    };
    write_row(["call", "sent", "from", "to", "took", "result", "request"])?;
    for rpc in Rpcs::new(&trace).iter().filter(|rpc| filter.admits(rpc.send)) {
        let is_duplicated = rpc.events.iter().any(is!(Duplicate { .. }));
        write_row([
            &rpc.request.call.to_string(),
            &seconds(rpc.send.at),
            &trace.name(rpc.request.from),
            &trace.name(rpc.request.to),
            &rpc.end().map_or("-".to_owned(), |end| millis(rpc.time_until(end))),
            &result(rpc),
            &(message(&rpc.request).replace('\n', " ") + if is_duplicated { " (duplicated)" } else { "" }),
        ])?;
    }
    to.flush()
}

/// Returns the result of the call with this number, as the list shows it.
pub fn result_of_call(record: &Record, number: u64) -> Option<String> {
    Rpcs::new(&Trace::new(record)).by_number.get(&number).map(result)
}

fn result(rpc: &Rpc<'_>) -> String {
    match rpc.outcome {
        Outcome::Replied(arrival) if rpc.is_refused_in(arrival) => "refused".to_owned(),
        Outcome::Replied(end) => shortened(&end.arrived().map(reply_words).unwrap_or_default(), RESULT_WIDTH, ".."),
        Outcome::Lost(end) => {
            // Prefer a loss on the caller's own thread, because one on another thread may concern only a duplicate.
            let own_loss = rpc.events.iter().filter(is!(Loss { .. })).find(|loss| loss.thread == end.thread);
            let earlier = || rpc.events.iter().filter(is!(Loss { .. })).rfind(|loss| loss.number < end.number);
            let has_timed_out = end.explanation().is_some_and(|explanation| explanation.is_timeout());
            match own_loss.filter(|loss| loss.number < end.number).or_else(earlier) {
                _ if has_timed_out => "timeout".to_owned(),
                Some(loss) => lost(loss),
                None => format!("no reply ({})", end.short_cause()),
            }
        }
        Outcome::Crashed(_) => "caller crashed".to_owned(),
        Outcome::Pending => "still waiting".to_owned(),
        Outcome::Unknown => rpc.events.iter().copied().find(is!(Loss { .. })).map_or("unknown".to_owned(), lost),
    }
}

fn lost(loss: Event<'_>) -> String {
    let what = match loss.what {
        _ if loss.is_loss_in_server() => "no reply",
        Loss { is_request: true, .. } => "request lost",
        _ => "reply lost",
    };
    format!("{what} ({})", loss.short_cause())
}
