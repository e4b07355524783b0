//! Fields that are known only when a run is over, since they depend on later events.
//!
//! Boundary: adds fields to events. It adds no event, so all numbers stay.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::record::{Event, Field, Record, Value};

use super::Fold;
use super::why::origin;

/// Links that change within this time count as one change.
pub(crate) const TOGETHER: Duration = Duration::from_micros(200);

/// Adds `groups`, `led_to`, `answered_by` and `entry` to the events that lack them.
pub fn complete(record: &mut Record, servers: usize) {
    for (number, (name, value)) in [groups(record, servers), timers(record), answers(record)].concat() {
        let at = record.events.partition_point(|event| event.number < number);
        if record.events[at].field(name).is_none() {
            record.events[at].fields.push((name, value));
        }
    }
}

/// A partition changes many links. The last of them says which servers reach each other now.
fn groups(record: &Record, servers: usize) -> Vec<(u64, Field)> {
    let is_server = |node: Option<u64>| node.is_some_and(|node| node < servers as u64);
    let is_link = |event: &&Event| {
        matches!(event.kind, "cut" | "heal" | "link")
            && is_server(event.number_of("from"))
            && is_server(event.number_of("to"))
    };
    let links: Vec<&Event> = record.events.iter().filter(is_link).collect();
    let mut fold = Fold::new(servers);
    let change = |together: &[&Event]| {
        let before = fold.groups();
        together.iter().for_each(|event| fold.step(event));
        let now = Some(fold.groups()).filter(|now| *now != before)?;
        Some((together.last()?.number, ("groups", Value::List(now.into_iter().map(Value::Numbers).collect()))))
    };
    links.chunk_by(|one, next| next.at < one.at + TOGETHER).filter_map(change).collect()
}

/// The first message or change of state that each timer has led to.
fn timers(record: &Record) -> Vec<(u64, Field)> {
    let timers = record.events.iter().filter(|event| event.kind == "timer");
    let mut led_to: BTreeMap<u64, Option<u64>> = timers.map(|timer| (timer.number, None)).collect();
    let is_effect = |event: &&Event| matches!(event.kind, "send" | "term" | "role" | "append" | "commit" | "applied");
    for event in record.events.iter().filter(is_effect) {
        if let Some(first) = origin(record, event).and_then(|cause| led_to.get_mut(&cause.number)) {
            first.get_or_insert(event.number);
        }
    }
    led_to.into_iter().map(|(timer, effect)| (timer, ("led_to", effect.into()))).collect()
}

/// The server whose reply ended a client's call, and the entry that it appended for the request.
fn answers(record: &Record) -> Vec<(u64, Field)> {
    let of_kind = |kind| record.events.iter().filter(move |event| event.kind == kind);
    let appended: BTreeMap<u64, u64> =
        of_kind("append").filter_map(|event| Some((origin(record, event)?.number, event.number_of("from")?))).collect();
    let answer = |result: &Event| {
        let is_own = |reply: &&Event| Some(reply.number) > result.number_of("invoke");
        let reply = origin(record, result).filter(|cause| cause.text_of("leg") == Some("reply")).filter(is_own)?;
        let entry = reply.number_of("delivery").and_then(|request| appended.get(&request)).copied();
        Some([("answered_by", reply.number_of("from")?.into()), ("entry", entry.into())].map(|it| (result.number, it)))
    };
    of_kind("result").filter_map(answer).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::testing::Written;

    fn completed(mut record: Record, name: &str) -> Vec<(u64, Value)> {
        complete(&mut record, 3);
        let once = record.clone();
        complete(&mut record, 3);
        assert_eq!(record, once, "a file that has the fields gets no more");
        record.events.iter().filter_map(|event| Some((event.number, event.field(name)?.clone()))).collect()
    }

    #[test]
    fn the_last_link_of_a_partition_has_the_groups() {
        let mut written = Written::default();
        for (kind, from, to) in [("cut", 0_u64, 1_u64), ("cut", 0, 2), ("cut", 7, 1), ("cut", 1, 0), ("heal", 0, 2)] {
            written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
        }
        written.0[0].at = written.0[1].at;
        let groups = |all: [&[u64]; 2]| Value::List(all.map(|group| group.to_vec().into()).into());
        assert_eq!(completed(written.record(), "groups"), [(2, groups([&[0], &[1, 2]])), (5, groups([&[0, 2], &[1]]))]);
    }

    #[test]
    fn a_timer_names_its_first_effect() {
        let mut written = Written::default();
        let idle = written.add(0, "timer", 0, &[]);
        let rung = written.add(0, "timer", idle, &[]);
        let term = written.add(0, "term", rung, &[]);
        written.add(0, "role", term, &[]);
        assert_eq!(completed(written.record(), "led_to"), [(idle, Value::Nothing), (rung, term.into())]);
    }

    #[test]
    fn a_result_names_its_server_and_entry() {
        let mut written = Written::default();
        let invoke = written.add(5, "invoke", 0, &[]);
        let request = written.message("deliver", (5, 2), ("Put", "request", 1), invoke, &[]);
        written.appends(2, request, 8, &[1]);
        let reply = written.message("deliver", (2, 5), ("Put", "reply", 1), 0, &[("delivery", request.into())]);
        let result = written.add(5, "result", reply, &[("invoke", invoke.into())]);
        // The clerk answers the next call by itself.
        let next = written.add(5, "invoke", result, &[]);
        written.add(5, "result", next, &[("invoke", next.into())]);
        let record = written.record();
        assert_eq!(completed(record.clone(), "answered_by"), [(result, Value::Number(2))]);
        assert_eq!(completed(record, "entry"), [(result, Value::Number(8))]);
    }
}
