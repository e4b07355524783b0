//! Writes an HTML page that shows a history of client operations and its longest valid linearization.

use std::io::{self, Write};
use std::time::Duration;

use history_reader::History;
use labsim::record::{Event, Record};
use labsim::shared_sort;
use linear::{Call, Clock, Operation, Outcome, Verdict};
use serde_json::json;
use story::{Story, stepped};

/// The maximum number of operations shown up to the first non-linearizable one. A tenth as many may follow it.
const CALLS_MAX: usize = 5_000;

/// Writes an HTML page that shows a history of client operations and whether it is linearizable.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub(crate) fn write_history(name: &str, history: &History, verdict: &Verdict, to: &mut dyn Write) -> io::Result<()> {
    let breach = if let Verdict::Broken(breach) = verdict { Some(breach) } else { None };
    let operations = &history.operations;
    let end = breach.map_or(operations.len(), |breach| breach.first_bad + 1);
    let mut chosen: Vec<usize> = (end.saturating_sub(CALLS_MAX)..operations.len().min(end + CALLS_MAX / 10)).collect();
    chosen.extend(breach.and_then(|breach| breach.other).filter(|other| !chosen.contains(other)));
    let (record, invokes) = record(history, &chosen, breach.map_or(&[], |breach| &breach.prefix));
    let invoke_of = |operation: usize| {
        let at = chosen.iter().position(|other| *other == operation)?;
        record.event(invokes[at])
    };
    let mut steps = Vec::new();
    if let Some(breach) = breach {
        for operation in breach.other.into_iter().chain([breach.first_bad]) {
            let Operation { client, call, .. } = &operations[operation];
            let Some(invoke) = invoke_of(operation) else { continue };
            steps.push(stepped(invoke, format!("client {client} calls {call}")));
            let result = record.events.iter().find(|event| event.number_of("invoke") == Some(invoke.number));
            steps.extend(
                result.map(|result| stepped(result, format!("it returns {}", outcome_text(&operations[operation])))),
            );
        }
        shared_sort::by_key(&mut steps, |step| step.event);
    }
    let (verdict, headline) = match verdict {
        Verdict::Linearizable => ("pass", "The history is linearizable".to_owned()),
        Verdict::Broken(breach) => ("fail", breach.message.clone()),
        Verdict::Unknown(why) => ("unknown", format!("Could not determine whether the history is linearizable: {why}")),
    };
    let story = Story { headline, steps, ..Story::default() };
    let header = json!({
        "version": story::events::VERSION,
        "test": name,
        "clock": match history.clock { Clock::Seconds => "seconds", Clock::Lines => "line", Clock::Events => "event" },
        "servers": 0,
        "nodes": [],
        "verdict": verdict,
        "end_us": record.events.last().map_or(0, |event| event.at.as_micros() as u64),
        "events": record.events.len(),
        "dropped": operations.len() - chosen.len(),
        "story": story,
    });
    page::write(&header, &record, story::events::words, &[], to)
}

/// Converts the client operations at the indexes `chosen` into a record with an event for each call and each return.
/// Also returns the event number of each call. `order` lists the indexes of the linearized operations in their order.
fn record(history: &History, chosen: &[usize], order: &[usize]) -> (Record, Vec<u64>) {
    // Display each line number or event number as that many microseconds.
    let at = |moment: u64| match history.clock {
        Clock::Seconds => Duration::from_nanos(moment),
        Clock::Lines | Clock::Events => Duration::from_micros(moment),
    };
    let mut place = vec![None; history.operations.len()];
    order.iter().zip(1_u64..).for_each(|(operation, nth)| place[*operation] = Some(nth));
    // At equal times, calls sort before returns, so that an operation never returns before it is called.
    let mut moments: Vec<(Duration, bool, usize)> = Vec::new();
    for (slot, operation) in chosen.iter().enumerate() {
        let Operation { called_at, returned_at, outcome, .. } = &history.operations[*operation];
        moments.push((at(*called_at), false, slot));
        if *outcome != Outcome::Unknown {
            moments.push((at(*returned_at), true, slot));
        }
    }
    moments.sort_unstable();
    let mut invokes = vec![0; chosen.len()];
    let events = moments.into_iter().zip(1..).map(|((at, is_result, slot), number)| {
        let operation = &history.operations[chosen[slot]];
        let (kind, fields) = if is_result {
            ("result", vec![("invoke", invokes[slot].into()), ("outcome", outcome_text(operation).into())])
        } else {
            invokes[slot] = number;
            let order = place[chosen[slot]].into();
            let what = operation.call.to_string().into();
            ("invoke", vec![("client", operation.client.into()), ("what", what), ("order", order)])
        };
        Event { number, at, node: None, thread: 0, kind, causes: Vec::new(), fields }
    });
    (Record { events: events.collect(), ..Record::default() }, invokes)
}

fn outcome_text(Operation { call, outcome, .. }: &Operation) -> String {
    match outcome {
        Outcome::Value(None) => "nil".to_owned(),
        Outcome::Value(Some(value)) if matches!(call, Call::Get { .. }) => linear::quoted(value),
        Outcome::Value(Some(value)) => value.to_string(),
        Outcome::Done => "done".to_owned(),
        Outcome::Failed => "failed".to_owned(),
        Outcome::Unknown => "nothing".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use linear::{Limits, Model};

    use super::*;

    /// The page of a stale read shows the conflicting operations and a linearization of the others.
    #[test]
    fn a_page_has_the_calls_that_contradict_each_other_and_an_order_of_the_others() {
        let text = "{:process 1, :type :invoke, :f :write, :value 1}\n{:process 1, :type :ok, :f :write, :value 1}\n\
                    {:process 1, :type :invoke, :f :write, :value \"</script>\"}\n\
                    {:process 1, :type :ok, :f :write, :value \"</script>\"}\n\
                    {:process 2, :type :invoke, :f :read, :value nil}\n{:process 2, :type :ok, :f :read, :value 1}\n";
        let history = history_reader::read(text, true).expect("it is a history");
        let judgement =
            linear::check(Model::Register, &history.operations, &Limits { clock: history.clock, ..Limits::default() });
        let mut page = Vec::new();
        write_history("a.edn", &history, &judgement.verdict, &mut page).expect("memory takes it");
        let page = String::from_utf8(page).expect("it is text");
        assert_eq!(page.matches("</script>").count(), page.matches("<script").count(), "a value stays text");
        for part in ["client 2 calls Read()", "it returns 1", "\"order\":[1,2,null]", "\"clock\":\"line\""] {
            assert!(page.contains(part), "{part}");
        }
    }
}
